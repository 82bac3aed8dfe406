using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Quicksilver.Client;

/// <summary>Recognises a listener that would run the code of a grain outside that grain's scheduler.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "If a field or an interface is trimmed, only a warning is lost.")]
internal static class GrainListeners
{
    /// <summary>The class of the grain that a listener belongs to or has captured. Null if it has captured a grain reference.</summary>
    public static string? FindGrain(Delegate listener)
    {
        var captured = listener.Target is { } target ? CapturedBy(target).ToList() : [];

        // The lambdas of a method share their variables, so the grain may be there only for another lambda, such as that of a timer.
        if (captured.Exists(value => Implements(value, "Orleans.Runtime.IAddressable") && !IsGrain(value)))
        {
            return null;
        }

        return captured.Find(IsGrain)?.GetType().Name;
    }

    /// <summary>The compiler makes one closure for each scope, with a field that refers to the closure of the outer scope.</summary>
    private static IEnumerable<object> CapturedBy(object target)
    {
        yield return target;
        if (!target.GetType().IsDefined(typeof(CompilerGeneratedAttribute), inherit: false))
        {
            yield break;
        }

        foreach (var field in target.GetType().GetFields(BindingFlags.Instance | BindingFlags.Public))
        {
            if (field.GetValue(target) is not { } value)
            {
                continue;
            }

            foreach (var captured in field.Name.StartsWith("CS$<>", StringComparison.Ordinal) ? CapturedBy(value) : [value])
            {
                yield return captured;
            }
        }
    }

    private static bool IsGrain(object value) => Implements(value, "Orleans.IGrainBase");

    /// <summary>By name, because an application can be published without Orleans.</summary>
    private static bool Implements(object value, string name) => value.GetType().GetInterface(name) is not null;
}
