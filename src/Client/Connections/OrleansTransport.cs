using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Quicksilver.Client;

/// <summary>Whether this application can run an Orleans client, which finds its types by reflection and generates code.</summary>
internal static class OrleansTransport
{
    /// <summary>Is set by Trimming.targets.</summary>
    private const string Switch = "Quicksilver.Client.IsOrleansSupported";

    /// <summary>If the switch is off, the trimmer and the AOT compiler remove the Orleans client, and its warnings with it.</summary>
    [FeatureSwitchDefinition(Switch)]
    public static bool IsSupported => AppContext.TryGetSwitch(Switch, out var isSet) ? isSet : RuntimeFeature.IsDynamicCodeSupported;

    public static NotSupportedException Unsupported(string advice) =>
        new($"Orleans is not available in an application with PublishAot or QuicksilverUseOrleans=false. {advice}");
}
