using System.CommandLine;
using System.CommandLine.Parsing;
using Quicksilver.Core;

namespace Quicksilver.Cli.CommandLine;

/// <summary>Refuses values of options that would mean something other than what their writer intends.</summary>
internal static class Ambiguities
{
    /// <summary>Throws <see cref="ArgumentException"/> for the first such value.</summary>
    public static void Refuse(ParseResult parsed)
    {
        foreach (var result in parsed.CommandResult.Children.OfType<OptionResult>())
        {
            foreach (var token in result.Tokens)
            {
                if (ProblemOf(result.Option.Name, token.Value) is { } problem)
                {
                    throw new ArgumentException($"{result.Option.Name} '{token.Value}' {problem}");
                }
            }
        }
    }

    private static string? ProblemOf(string option, string text) => option switch
    {
        "--prefix" when text.EndsWith('*') =>
            $"is not a pattern. For keys that have a '*' there, add their next character. For all keys with the prefix, write {Shell.Word(text.TrimEnd('*'))}",
        "--read" or "--write" or "--evaluate" when text.Split('/', 2) is [var keyspace, var prefix] =>
            prefix.Contains('*') ? $"is not a pattern. For the character '*', write %2A. For all keys with the prefix, write {Shell.Word($"{keyspace}/{prefix.Split('*')[0]}")}"
            : prefix.Contains(',') ? $"has a comma. For several prefixes, repeat {option}. For the character, write %2C."
            : null,
        "--host" when Uri.CheckHostName(text.StartsWith("*.", StringComparison.Ordinal) ? text[2..] : text) == UriHostNameType.Unknown =>
            "is not a host name. Leave out scheme and port, and repeat --host for several names.",
        _ => null,
    };
}
