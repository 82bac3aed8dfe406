using System.Text.RegularExpressions;

namespace Quicksilver.Core;

/// <summary>
/// Where the common readers of .env files differ from <see cref="EnvFile"/>. There is no standard, and they differ from each other too.
/// Source: runs of python-dotenv 1.2, dotenv 18 of npm, Docker Compose 5.5 and Bash.
/// </summary>
internal static class EnvDifferences
{
    public const string Variable = "a $ is kept as text. Docker Compose and shells expand it, and python-dotenv expands ${NAME}. "
        + "If it is a variable, write its value";

    private const string Shell = "a value is taken as it is written. A shell would interpret a blank, a quote or another character of it";

    // Goes through a value in double quotes escape by escape, so that the second half of \\ starts none.
    private const string Escaped = @"^""(?:[^\\]|\\.)*?";

    private static readonly (Regex Pattern, string Warning)[] Unquoted =
    [
        (Of(@"\$[\w{($@*#?!-]"), Variable),
        (Of("#"), "a # without a blank before it is part of the value. npm's dotenv starts a comment there"),
        (Of(@"^\s*`"), "backticks are part of the value. npm's dotenv takes them for quotes"),
        (Of(@"\s\S|[""'`\\;&|<>()]|^~|:~"), Shell),
    ];

    private static readonly (Regex Pattern, string Warning)[] Quoted =
    [
        (Of(Escaped + @"\$[\w{($@*#?!-]"), Variable),
        (Of(Escaped + @"\\[nr]"), @"\n and \r are line ends. A shell keeps them as text"),
        (Of(Escaped + @"\\t"), @"\t is a tab. npm's dotenv and shells keep it as text"),
        (Of(Escaped + @"\\[""\\]"), @"\"" and \\ lose their backslash. npm's dotenv keeps it"),
        (Of(Escaped + @"\\\$"), @"\$ loses its backslash. python-dotenv and npm's dotenv keep it"),
        (Of(Escaped + @"\\[abfv']"),
            @"\a, \b, \f, \v and \' are kept as text. python-dotenv, and in part Docker Compose, take them for escapes"),
        (Of(Escaped + @"(?:`|\\`|\\\n)"), Shell),
        (Of(@"^'.*\$\{"), "${NAME} in single quotes is kept as text. python-dotenv expands it"),
        (Of(@"^'.*\\[\\']"), @"a backslash in single quotes is kept as text. python-dotenv takes \\ and \' for escapes, Docker Compose \'"),
    ];

    /// <param name="value">From the equals sign to the comment.</param>
    /// <param name="comment">With its <c>#</c>; empty if there is none.</param>
    public static List<string> OfUnquoted(string value, ReadOnlySpan<char> comment)
    {
        var warnings = Matching(Unquoted, value);
        if (!comment.IsEmpty && (string.IsNullOrWhiteSpace(value) || value[^1] != ' '))
        {
            warnings.Add(
                "a # after a tab or in place of the value starts a comment. Docker Compose, and in part python-dotenv, keep it as text");
        }

        return warnings;
    }

    /// <param name="value">As it is written, with its quotes.</param>
    public static List<string> OfQuoted(string value) => Matching(Quoted, value);

    private static List<string> Matching((Regex Pattern, string Warning)[] rules, string value) =>
        [.. rules.Where(rule => rule.Pattern.IsMatch(value)).Select(rule => rule.Warning)];

    private static Regex Of(string pattern) => new(pattern, RegexOptions.Singleline);
}
