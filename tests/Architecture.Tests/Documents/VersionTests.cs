using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests.Documents;

/// <summary>
/// Goal: the manual describes today's product. Method: search each page for the earlier versions in the changelog, in phrases that
/// tell a version from a measurement.
/// </summary>
public sealed partial class VersionTests
{
    private static readonly string[] s_pagesWithHistory =
    [
        "CHANGELOG.md", "docs/upgrade.md", "docs/internals/log-format.md",
        "docs/internals/snapshot-format.md", "tests/Upgrade.Tests/Released/README.md",
    ];

    /// <summary>Major and minor number of each release, except the newest.</summary>
    private static readonly HashSet<string> s_earlier =
    [
        .. Document.Read("CHANGELOG.md").Lines.Select(line => Release().Match(line)).Where(match => match.Success)
            .Select(match => match.Groups[1].Value).Distinct().Skip(1),
    ];

    [Fact]
    public void Only_the_pages_on_upgrades_and_formats_name_an_earlier_version()
    {
        var problems = (
            from document in Document.All
            where !s_pagesWithHistory.Contains(document.Path)
            from line in document.Prose()
            from phrase in FindEarlier(line.Text)
            select $"{document.Path}:{line.Number} says '{phrase}'. State today's rule, or move the remark to docs/upgrade.md").ToList();
        Assert.True(problems.Count == 0, string.Join('\n', problems));
    }

    [Theory]
    [InlineData("Nodes before version 0.7 send none.", true)]
    [InlineData("A member of 0.6 has no receipt.", true)]
    [InlineData("Clients before 0.4 do not mark their ids.", true)]
    [InlineData("It is needed during an upgrade from 0.1.", true)]
    [InlineData("The abort of `qs` 0.3 replaces it.", true)]
    [InlineData("Use 0.5.0 or later.", true)]
    [InlineData("The election timeout of 0.5 to 1 s.", false)]
    [InlineData("It ends before 0.5 s, with 0.6 times the rate, or a share of 0.1.", false)]
    [InlineData("The p99 rises from 0.2 to 0.4 ms.", false)]
    [InlineData("| Go | 0.1.7 | 0.4 |", false)]
    [InlineData("A provider for version 0.3.0 of the protocol, or version 0.10.", false)]
    public void Version_is_told_from_other_numbers(string text, bool isVersion) => Assert.Equal(isVersion, FindEarlier(text).Any());

    private static IEnumerable<string> FindEarlier(string text) =>
        Mention().Matches(text).Where(match => s_earlier.Contains(match.Groups["version"].Value)).Select(match => match.Value);

    [GeneratedRegex(@"^## \[(\d+\.\d+)\.\d+\]")]
    private static partial Regex Release();

    [GeneratedRegex(
        """
        \b(versions? | releases? | Quicksilver | qs`? | runs? | before | since | until | (upgrad\w+ | back) \s (from | to)
            | (node | member | hub | client | replica | package | program | application | cluster | qs`?)s? \s (of | with))
        \s (?<version>\d+\.\d+) (?>(\.\d+)?)
        (?! \d | \s (s | ms | % | seconds | times | of \s the)(?!\w))
        | (?<![\d.]) (?<version>\d+\.\d+) (\.\d+)? \s (or | and) \s (later | earlier | newer | older)
        """,
        RegexOptions.IgnoreCase | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Mention();
}
