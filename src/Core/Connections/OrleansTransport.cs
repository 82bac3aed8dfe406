using System.Runtime.CompilerServices;

namespace Quicksilver.Core;

/// <summary>Finds the Orleans client. It is in the package Client, finds its types by reflection, and generates code.</summary>
internal static class OrleansTransport
{
    /// <summary>Is set by Trimming.targets of the package Client.</summary>
    private const string Switch = "Quicksilver.Client.IsOrleansSupported";

    /// <summary>Null if the application does not have the package Client, or cannot run Orleans.</summary>
    public static IOrleansTransport? Current { get; } = IsAllowed ? Load() : null;

    /// <summary>Throws <see cref="NotSupportedException"/> where <see cref="Current"/> is null.</summary>
    public static IOrleansTransport Required => Current ?? throw Unsupported("Name the HTTP ports of nodes instead.");

    /// <summary>If the switch is off, the trimmer and the AOT compiler remove the Orleans client, and its warnings with it.</summary>
#if NET9_0_OR_GREATER
    [System.Diagnostics.CodeAnalysis.FeatureSwitchDefinition(Switch)]
#endif
    private static bool IsAllowed => AppContext.TryGetSwitch(Switch, out var isSet) ? isSet : RuntimeFeature.IsDynamicCodeSupported;

    public static NotSupportedException Unsupported(string advice) => new(IsAllowed
        ? $"An Orleans gateway needs the package Quicksilver.Orleans.Client, and this application has only Quicksilver.Orleans.Core. {advice}"
        : $"Orleans is not available in an application with PublishAot or QuicksilverUseOrleans=false. {advice}");

    // Invariant: the name is a literal, so that the trimmer keeps the type.
    private static IOrleansTransport? Load() =>
        Type.GetType("Quicksilver.Client.GatewayTransport, Quicksilver.Orleans.Client") is { } type
            ? (IOrleansTransport?)Activator.CreateInstance(type)
            : null;
}
