using System.Text.RegularExpressions;

namespace Quicksilver.Testing;

/// <summary>Splits a command line of the manual or the help into arguments.</summary>
public static partial class ShellWords
{
    /// <summary>Spaces between quotes stay in their argument, and the quotes are removed.</summary>
    public static string[] Split(string line) =>
        [.. Word().Matches(line).Select(word => string.Concat(word.Groups["part"].Captures.Select(part => part.Value)))];

    [GeneratedRegex("""(?:'(?<part>[^']*)'|"(?<part>[^"]*)"|(?<part>[^ ']))+""")]
    private static partial Regex Word();
}
