using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Orleans.Serialization.Configuration;
using Quicksilver.Client;

[assembly: TypeManifestProvider(typeof(StoredTypeNames))]

namespace Quicksilver.Client;

/// <summary>
/// Lets Orleans load grain state of version 0.7 and earlier. That state names each type with its assembly: Client, Contracts or Model.
/// Orleans finds this class by its attribute, so it also works in a silo that registers no client.
/// </summary>
internal sealed class StoredTypeNames : TypeManifestProviderBase
{
    private static readonly Assembly s_client = typeof(StoredTypeNames).Assembly;

    // The runtime asks only for an assembly that the application lacks. This assembly forwards the types of both to Core.
    static StoredTypeNames() => AppDomain.CurrentDomain.AssemblyResolve += (_, missing) =>
        missing.Name.Split(',')[0] is "Quicksilver.Orleans.Contracts" or "Quicksilver.Orleans.Model" ? s_client : null;

    /// <summary>The types that <c>MovedTypes.cs</c> lists.</summary>
    public static HashSet<Type> Moved { get; } = FindMoved();

    /// <summary>Orleans allows a type that has a serializer only with the name of its present assembly. These names have none.</summary>
    protected override void ConfigureInner(TypeManifestOptions options) => options.AllowedTypes.UnionWith(Moved.Select(type => type.FullName!));

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "Trimming.targets keeps this assembly with its forwarded types.")]
    private static HashSet<Type> FindMoved() => [.. s_client.GetForwardedTypes()];
}
