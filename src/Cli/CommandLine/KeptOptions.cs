using System.CommandLine;

namespace Quicksilver.Cli.CommandLine;

/// <summary>Reads options whose stored value stays if they are left out.</summary>
internal static class KeptOptions
{
    /// <summary>The value that removes a stored one.</summary>
    public const string None = "none";

    public static bool IsGiven(this ParseResult parsed, Option option) => parsed.GetResult(option) is { Implicit: false };

    public static bool Choose(this ParseResult parsed, Option<bool> option, bool stored) => parsed.IsGiven(option) ? parsed.GetValue(option) : stored;

    /// <summary>Returns the default of the type for <see cref="None"/>.</summary>
    public static T? Choose<T>(this ParseResult parsed, Option<string?> option, T? stored, Func<string, T?> read) => parsed.GetValue(option) switch
    {
        null => stored,
        None => default,
        var text => read(text),
    };
}
