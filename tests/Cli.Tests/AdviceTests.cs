using System.CommandLine;
using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests;

/// <summary>Goal: every command that a message advises exists as it is written. Method: the sources, against the command tree of <c>qs</c>.</summary>
public sealed partial class AdviceTests
{
    private static readonly string[] s_wholeIn =
        ["Cluster/Administration/", "Cluster/Status/", "Cli/Shards/", "Cli/Commands/Shard", "Cli/Commands/Node", "Replica/Shards/"];

    private readonly RootCommand _qs = QsCommand.Build(Stream.Null, TextWriter.Null);

    private static IEnumerable<(string Place, string Line)> Lines() =>
        from file in Directory.EnumerateFiles(Repository.PathOf("src"), "*.cs", SearchOption.AllDirectories)
        from line in File.ReadLines(file).Index()
        where line.Item.Contains("qs ", StringComparison.Ordinal) && !line.Item.TrimStart().StartsWith("//", StringComparison.Ordinal)
        select ($"{Path.GetRelativePath(Repository.PathOf("src"), file).Replace('\\', '/')}:{line.Index + 1}", line.Item);

    [Fact]
    public void Advice_about_nodes_shards_and_pauses_is_a_whole_command()
    {
        var advised = (
            from source in Lines()
            where s_wholeIn.Any(folder => source.Place.StartsWith(folder, StringComparison.Ordinal))
            from match in Quoted().Matches(Hole().Replace(source.Line, "1"))
            let words = match.Groups[1].Value.Split(' ')
            select (source.Place, match.Value, QsCommand.Parse(_qs, words).Errors)).ToList();
        Assert.True(advised.Count > 30, $"{advised.Count} commands");
        Assert.Empty(advised.Where(found => found.Errors.Count > 0).Select(found => $"{found.Place}: {found.Value}: {found.Errors[0].Message}"));
    }

    [Fact]
    public void Every_command_and_option_that_a_message_names_exists()
    {
        var wrong =
            from source in Lines()
            from match in Named().Matches(source.Line)
            let words = match.Groups[1].Value.Split(' ')
            let command = words.Aggregate((Command)_qs, (found, word) => found.Subcommands.FirstOrDefault(next => next.Name == word) ?? found)
            let options = command.Options.Concat(_qs.Options).Select(option => option.Name)
            where words[0] != "reads" && (command is RootCommand || words.Where(word => word.StartsWith("--", StringComparison.Ordinal)).Except(options).Any())
            select $"{source.Place}: {match.Value}";
        Assert.Empty(wrong);
    }

    [GeneratedRegex(@"\{[^{}]*\}")]
    private static partial Regex Hole();

    [GeneratedRegex("""['"]qs ([a-z][^'"]*)['"]""")]
    private static partial Regex Quoted();

    /// <summary>Up to the end of the quotation or the clause.</summary>
    [GeneratedRegex("""(?<=[ '"(])qs ([a-z][^'",;.)]*)""")]
    private static partial Regex Named();
}
