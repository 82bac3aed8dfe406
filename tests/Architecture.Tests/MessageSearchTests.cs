using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: a message can be reworded without changing what a program does. Method: the C# and TypeScript sources may search in a message,
/// or for words, only in KnownTexts.cs and in the listed lines, which read the texts of other software or data.
/// </summary>
public sealed partial class MessageSearchTests
{
    private const string Home = "Core/Errors/KnownTexts.cs";

    /// <summary>The end of a name that stands for a message.</summary>
    private const string Message = @"(message|detail|problem|reason|error|why|refusal|trouble|warning|notReady|readiness|sentence|advice"
        + @"|\bsaid|(?<!new )\b(?-i:Step)|\.state|\.waiting|(fault|problem|trouble)\.text)";

    private const string Search = @"[!?]?(\.(AsSpan|Trim\w*|To(Lower|Upper)\w*)\(\))*"
        + @"\s*\.(Contains|includes|(Starts|Ends)With|(Last)?IndexOf|Replace(All)?|Split|Equals|match|search)\(\s*";

    /// <summary>The start of a literal with two words in a row.</summary>
    private const string Words = """(\$?"[^"\n]*|'[^'\n]*|`[^`\n]*)(?-i:[a-z] [a-z]{2})""";

    [GeneratedRegex(
        $"""{Message}{Search}|{Search}{Words}|([!=]=|\bis|\bis not|\bcase) {Words}|{Message} ([!=]==?|is|is not) \$?"[^"]"""
        + $@"|\.(IsMatch|Match|Matches|Replace|test|exec)\([\w.]*{Message}\b",
        RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture)]
    private static partial Regex Searches { get; }

    [Theory]
    [InlineData("e.Message.Contains(Busy, StringComparison.Ordinal)")]
    [InlineData("node.NotReady?.StartsWith(prefix) == true")]
    [InlineData("e.Status.Detail.AsSpan()\n    .IndexOf(mark)")]
    [InlineData("text.Replace(\"Nothing was changed\", \"\")")]
    [InlineData("outcome.Problem == \"busy\"")]
    [InlineData("line is \"no leader\"")]
    [InlineData("Regex.IsMatch(e.Message, pattern)")]
    [InlineData("problem.message.includes(overrideAdvice)")]
    [InlineData("now === 'On for everybody.'")]
    [InlineData("/guard/.test(error.message)")]
    public void Each_way_to_search_is_noticed(string code) => Assert.Matches(Searches, code);

    [Fact]
    public void Only_one_file_searches_our_own_messages()
    {
        var permitted = File.ReadLines(Repository.PathOf("tests", "Architecture.Tests", "other-searches.txt"))
            .Where(line => line is not ("" or ['#', ..])).Select(line => line.Split(": ", 2)).ToList();
        var found = FindSearches().ToList();
        static bool Covers(string[] entry, (string File, string Line) search) =>
            entry[0] == search.File && search.Line.Contains(entry[1], StringComparison.Ordinal);

        var others = found.Where(search => search.File != Home && !permitted.Exists(entry => Covers(entry, search))).ToList();

        Assert.Contains(found, search => search.File == Home);
        Assert.True(
            others.Count == 0,
            "Decide by a typed reason (docs/internals/design/reasons.md). If the text is not a message of ours, list the line in "
            + $"other-searches.txt:\n{string.Join('\n', others.Select(search => $"{search.File}: {search.Line}"))}");
        Assert.DoesNotContain(permitted, entry => !found.Exists(search => Covers(entry, search)));
    }

    [Fact]
    public void Each_released_text_is_compared_with_its_producer()
    {
        var tests = Directory.EnumerateFiles(Repository.PathOf("tests"), "*.cs", SearchOption.AllDirectories).Select(File.ReadAllText).ToList();
        Assert.All(typeof(ReleasedTexts).GetFields(), text => Assert.True(
            tests.Exists(test => test.Contains($"{nameof(ReleasedTexts)}.{text.Name}", StringComparison.Ordinal)), text.Name));
    }

    private static IEnumerable<(string File, string Line)> FindSearches()
    {
        var root = Repository.PathOf("src");
        var page = Directory.EnumerateFiles(Path.Combine(root, "Dashboard", "page", "src"), "*.ts*", SearchOption.AllDirectories);
        return from path in Directory.EnumerateFiles(root, "*.cs", SearchOption.AllDirectories).Concat(page)
               let text = File.ReadAllText(path)
               from match in Searches.Matches(text)
               let line = text[(text.LastIndexOf('\n', match.Index) + 1)..text.IndexOf('\n', match.Index + match.Length)].Trim()
               where line is not (['/', '/' or '*', ..] or ['*', ..])
               select (Path.GetRelativePath(root, path).Replace('\\', '/'), line);
    }
}
