using System.Diagnostics;

namespace Quicksilver.Core;

/// <summary>Names an exception by its type and by the method that it came from, as in "FormatException in Shop.Cart.Add".</summary>
/// <remarks>Invariant: a name comes from the code of the application, never from a message or a value.</remarks>
internal static class ExceptionKind
{
    private const string Ours = "Quicksilver.";

    /// <summary>These throw for their callers, or handle their own exceptions, as a connection does that is lost and opened again.</summary>
    private static readonly string[] s_plumbing =
    [
        Ours, "System.", "Internal.", "Interop.", "Microsoft.AspNetCore.Server.", "Orleans.", "OrleansCodeGen.", "Grpc.", "Google.",
        "DotNext.", "RocksDbSharp.",
    ];

    /// <summary>Returns null for an exception that has not concerned the application.</summary>
    public static string? Of(Exception exception)
    {
        // Only the text has the names of methods in every runtime, also after trimming and native compilation.
        var methods = new StackTrace(exception, fNeedFileInfo: false).ToString().Split('\n').Select(MethodOf).OfType<string>().ToList();
        var places = methods.FindAll(method => !s_plumbing.Any(space => method.StartsWith(space, StringComparison.Ordinal)));

        // A framework can fail without any code of the application, as when it cannot create a component.
        var place = places.Find(method => !method.StartsWith("Microsoft.", StringComparison.Ordinal))
            ?? (methods.Exists(method => method.StartsWith(Ours, StringComparison.Ordinal)) ? null : places.FirstOrDefault());
        if (place is null)
        {
            return null;
        }

        var type = StateReport.Cut(exception.GetType().Name.Split('`')[0], StateReport.MaxNameLength / 2);
        var name = string.Join('.', Plain(place));
        return $"{type} in {name[Math.Max(0, type.Length + " in ".Length + name.Length - StateReport.MaxNameLength)..]}";
    }

    /// <summary>A frame is "at Shop.Cart.Add[T](Int32 id)". Methods that were compiled at run time have no type.</summary>
    private static string? MethodOf(string frame) =>
        frame.Trim().Split(' ', '(', '[') is [_, var method, ..] && method.Contains('.', StringComparison.Ordinal) ? method : null;

    /// <summary>The compiler turns a lambda in Cart.Add into "Cart.&lt;&gt;c.&lt;Add&gt;b__4_0", and adds "d.MoveNext" if it awaits.</summary>
    private static IEnumerable<string> Plain(string method)
    {
        foreach (var part in method.Split('.').Where(part => part.Length > 0 && !part.StartsWith("<>", StringComparison.Ordinal)))
        {
            var words = part.Split(['<', '>', '$', '`', '|'], StringSplitOptions.RemoveEmptyEntries);
            yield return words switch
            {
                [var outer, ['b', '_', '_', .. var number], ..] => $"{outer} (lambda {number})",
                [var outer, ['g', '_', '_', .. var local], ..] => $"{outer}.{local}",
                _ => words.FirstOrDefault(part),
            };

            if (part[0] == '<')
            {
                yield break;
            }
        }
    }
}
