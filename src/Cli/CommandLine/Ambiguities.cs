using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;

namespace Quicksilver.Cli.CommandLine;

/// <summary>Finds values of options that are valid, but probably mean something else than their writer thinks. They keep their meaning: scripts rely on it.</summary>
internal static class Ambiguities
{
    /// <summary>One sentence for each, which says how it is read.</summary>
    public static IEnumerable<string> In(ParseResult parsed) =>
        from result in parsed.CommandResult.Children.OfType<OptionResult>()
        from token in result.Tokens
        let meaning = MeaningOf(result.Option, token.Value)
        where meaning is not null
        select $"{result.Option.Name} '{token.Value}' {meaning}";

    private static string? MeaningOf(Option option, string text) => option.Name switch
    {
        "--prefix" when text.EndsWith('*') => $"is read as the keys that start with exactly this text, including the '*'. A prefix needs no '*': write '{text.TrimEnd('*')}'.",
        "--read" or "--write" when text.Split('/', 2) is [var keyspace, var prefix] =>
            prefix.Contains('*') ? $"permits only keys with the character '*' at this place. For all keys with a prefix, write '{keyspace}/{prefix.Split('*')[0]}'; for the character, %2A."
            : prefix.Contains(',') ? $"is read as one prefix with a comma in it. For several, repeat {option.Name}; for the character, write %2C."
            : null,
        "--host" when Uri.CheckHostName(text.StartsWith("*.", StringComparison.Ordinal) ? text[2..] : text) == UriHostNameType.Unknown =>
            "is read as one host name, which no client will match. Leave out scheme and port, and repeat --host for several.",
        _ when option.HelpName == Moment.HelpName && Moment.TimeIfAmbiguous(text) is { } time =>
            string.Create(CultureInfo.InvariantCulture, $"is read as {time:d MMMM yyyy, HH:mm:ss zzz}. Write a time as 2026-01-31T12:00:00Z, or how long ago as 15m."),
        _ => null,
    };
}
