using System.Text;
using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: new files have the format of .editorconfig and CONTRIBUTING.md. Method: rules for the text of all sources, except those in
/// unformatted.txt. <c>dotnet format</c> is not used, because it would put each member of an initializer on a line of its own.
/// </summary>
public sealed partial class FormatTests
{
    private const int MaxCodeColumns = 200;

    private static readonly string[] Extensions =
        [".cs", ".csproj", ".props", ".targets", ".proto", ".sh", ".md", ".yml", ".yaml", ".ts", ".tsx", ".mjs"];

    private static readonly string[] Folders = [".github", "bench", "docs", "infra", "samples", "src", "tests"];

    [Fact]
    public void New_files_are_formatted()
    {
        var exempt = File.ReadAllLines(Repository.PathOf("tests", "Architecture.Tests", "unformatted.txt")).ToHashSet();
        var files = Folders.SelectMany(folder => FilesBelow(Repository.PathOf(folder))).Concat(Directory.GetFiles(Repository.Root))
            .Where(file => Extensions.Contains(Path.GetExtension(file)))
            .Select(file => Path.GetRelativePath(Repository.Root, file).Replace('\\', '/'))
            .Where(file => !exempt.Contains(file))
            .ToList();
        Assert.Contains("tests/Architecture.Tests/FormatTests.cs", files);

        var problems = files.SelectMany(file => Check(file, Encoding.UTF8.GetString(File.ReadAllBytes(Repository.PathOf(file))))).ToList();
        Assert.True(problems.Count == 0, string.Join('\n', problems));
    }

    [Theory]
    [InlineData("\uFEFFclass A;\n", "A.cs:1: save the file as UTF-8 without a byte order mark")]
    [InlineData("class A;\r\nclass B;\r\n", "A.cs:1: end all lines with LF, not CR LF")]
    [InlineData("class A;", "A.cs:1: end the file with a line break")]
    [InlineData("class A;\nclass B; \n", "A.cs:2: remove the white space at the end of the line")]
    [InlineData("\tclass A;\n", "A.cs:1: indent with spaces")]
    [InlineData("class A;\n\n\nclass B;\n", "A.cs:3: remove the second empty line")]
    [InlineData("    if (a) {\n", "A.cs:1: put the brace on a line of its own")]
    [InlineData("var a = \"\"\"\n\tif (a) { \n\n\n\"\"\";\n", null)]
    public void Mistake_is_reported_with_its_line(string text, string? problem) => Assert.Equal(problem, Check("A.cs", text).SingleOrDefault());

    [Fact]
    public void Strings_do_not_count_for_the_length_of_a_line()
    {
        var word = new string('a', MaxCodeColumns);
        Assert.Empty(Check("A.cs", $"F(\"{word}\");\n"));
        Assert.Single(Check("A.cs", $"F({word});\n"));
    }

    private static IEnumerable<string> FilesBelow(string folder) => Directory.GetDirectories(folder)
        .Where(child => Path.GetFileName(child) is not ("node_modules" or "bin" or "obj"))
        .SelectMany(FilesBelow)
        .Concat(Directory.GetFiles(folder));

    private static IEnumerable<string> Check(string file, string text)
    {
        if (text.StartsWith('\uFEFF'))
        {
            yield return $"{file}:1: save the file as UTF-8 without a byte order mark";
        }

        if (text.Contains('\r'))
        {
            yield return $"{file}:1: end all lines with LF, not CR LF";
        }

        var lines = text.Replace("\r", "", StringComparison.Ordinal).Split('\n');
        if (lines[^1].Length > 0)
        {
            yield return $"{file}:{lines.Length}: end the file with a line break";
        }

        var isCSharp = file.EndsWith(".cs", StringComparison.Ordinal);
        var isInRawString = false;
        for (var i = 0; i < lines.Length - 1; i++)
        {
            var advice = isInRawString ? null : CheckSpaces(lines[i]) ?? (isCSharp ? CheckCode(lines[i], i > 0 ? lines[i - 1] : null) : null);
            if (advice is not null)
            {
                yield return $"{file}:{i + 1}: {advice}";
            }

            isInRawString ^= isCSharp && RawQuotes().Count(lines[i]) % 2 == 1;
        }
    }

    private static string? CheckSpaces(string line) => line switch
    {
        [.., ' ' or '\t'] => "remove the white space at the end of the line",
        ['\t', ..] => "indent with spaces",
        _ => null,
    };

    private static string? CheckCode(string line, string? previous) => line switch
    {
        "" when previous is "" => "remove the second empty line",
        [.., '{'] when Statement().IsMatch(line) => "put the brace on a line of its own",
        { Length: > MaxCodeColumns } when Literal().Replace(line, "").Length > MaxCodeColumns => $"break the line: it has more than {MaxCodeColumns} columns",
        _ => null,
    };

    [GeneratedRegex("\"{3,}")]
    private static partial Regex RawQuotes();

    [GeneratedRegex(@"^\s*(\} )?(if|else|for|foreach|while|do|switch|try|catch|finally|lock|using|namespace|public|internal|private)\b[^""]*$")]
    private static partial Regex Statement();

    /// <summary>From the first quote of a line to its last: strings can be nested.</summary>
    [GeneratedRegex("\".*\"")]
    private static partial Regex Literal();
}
