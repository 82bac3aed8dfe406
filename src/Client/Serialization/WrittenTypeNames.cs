using System.Text.RegularExpressions;
using Microsoft.Extensions.Options;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization;
using Orleans.Serialization.TypeSystem;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>
/// Makes an application's grain calls and grain state name our types as version 0.7 does, which <see cref="StoredTypeNames"/> reads. So
/// its silos can be upgraded one at a time, and rolled back.
/// </summary>
internal sealed partial class WrittenTypeNames : ITypeConverter, IValidateOptions<OrleansJsonSerializerOptions>
{
    /// <summary>Orleans replaces a name with its alias afterwards, and finds the alias only by the present name.</summary>
    public bool TryFormat(Type type, out string formatted)
    {
        var present = RuntimeTypeNameFormatter.Format(type);
        formatted = Rename(present, type, part => !part.IsDefined(typeof(AliasAttribute), inherit: false));
        return formatted != present;
    }

    public bool TryParse(string formatted, out Type type)
    {
        type = null!;
        return false;
    }

    /// <summary>Orleans sets its binder in a late step of the options. Only validation is sure to come after that step.</summary>
    public ValidateOptionsResult Validate(string? name, OrleansJsonSerializerOptions options)
    {
        if (options.JsonSerializerSettings is { SerializationBinder: { } binder } settings)
        {
            settings.SerializationBinder = new Binder(binder);
        }

        return ValidateOptionsResult.Success;
    }

    /// <param name="name">Has the assembly of each generic argument before that of the type itself.</param>
    private static string Rename(string name, Type type, Func<Type, bool> isRenamed)
    {
        var parts = new Queue<Type>(PartsOf(type).Where(part => part.Assembly == typeof(Key).Assembly));

        // The namespace of each moved type names the assembly that had it: Quicksilver.Model was in Quicksilver.Orleans.Model.
        return CoreAssembly().Replace(name, core => parts.TryDequeue(out var part) && StoredTypeNames.Moved.Contains(part) && isRenamed(part)
            ? part.Namespace!.Replace("Quicksilver.", "Quicksilver.Orleans.", StringComparison.Ordinal)
            : core.Value);
    }

    private static IEnumerable<Type> PartsOf(Type type) => type switch
    {
        { HasElementType: true } => PartsOf(type.GetElementType()!),
        { IsConstructedGenericType: true } => type.GenericTypeArguments.SelectMany(PartsOf).Append(type.GetGenericTypeDefinition()),
        _ => [type],
    };

    [GeneratedRegex(@"Quicksilver\.Orleans\.Core(?=[,\]]|$)")]
    private static partial Regex CoreAssembly();

    private sealed class Binder(ISerializationBinder inner) : ISerializationBinder
    {
        public Type BindToType(string? assemblyName, string typeName) => inner.BindToType(assemblyName, typeName);

        public void BindToName(Type serializedType, out string? assemblyName, out string? typeName)
        {
            inner.BindToName(serializedType, out assemblyName, out typeName);
            if (assemblyName is not null && Rename($"{typeName}\n{assemblyName}", serializedType, _ => true).Split('\n') is [var type, var assembly])
            {
                (typeName, assemblyName) = (type, assembly);
            }
        }
    }
}
