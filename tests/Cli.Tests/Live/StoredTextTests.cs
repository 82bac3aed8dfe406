using System.CommandLine;
using System.Text;
using System.Text.RegularExpressions;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: a name stays text at a terminal, and an advised command acts on exactly that name. Method: each command of the tree runs at a
/// terminal with an awkward name in each argument and option. Bash then splits the commands that it has printed.
/// </summary>
public sealed partial class StoredTextTests(LiveNode node)
{
    /// <summary>Its ends show where it is printed, whatever has happened to the characters between them.</summary>
    private const string Name = "zq R&D 'a' \"b\" $HOME `id` \\ ! \e[2K\u009b\u202e\r\n\tqz";

    private const string Segment = "segments/" + Name;

    /// <summary>These commands and options run until they are interrupted.</summary>
    private static readonly string[] s_endless = ["watch", "dashboard", "lag", "login", "rollout probe", "rollout wait", "--wait", "--follow"];

    private static readonly string[] s_paths = ["file", "data", "path", "--file", "--directory", "--output", "--schema", "--ca"];

    /// <summary>A value may have several lines, so its line ends and tabs are not escaped.</summary>
    private static string Value => Name.Replace("\r\n\t", "", StringComparison.Ordinal);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static TheoryData<string> Commands => [.. Leaves(QsCommand.Build(Stream.Null, TextWriter.Null), "").Keys.Except(s_endless)];

    private static Dictionary<string, Command> Leaves(Command parent, string path) => parent.Subcommands
        .SelectMany(command => Leaves(command, $"{path}{command.Name} ")
            .Concat(command.Action is null ? [] : [KeyValuePair.Create(path + command.Name, command)]))
        .ToDictionary();

    [Theory]
    [MemberData(nameof(Commands))]
    public async Task A_command_prints_an_awkward_name_as_text(string words)
    {
        using var directory = new TempDirectory();
        var command = Leaves(QsCommand.Build(Stream.Null, TextWriter.Null), "")[words];
        var hasKeyspace = command.Arguments.Any(argument => argument.Name == "keyspace");
        var (path, screen) = (directory.Sub(Name), new StringBuilder());
        foreach (var isStaged in hasKeyspace ? [false, true] : new[] { false })
        {
            var keyspace = await node.KeyspaceAsync();
            var target = await node.KeyspaceAsync();
            var before = (await node.Client.Keyspace(keyspace).PutAsync("first", "on", cancellation: Stop)).Revision;
            await FillAsync(keyspace);
            if (isStaged)
            {
                await node.QsAsync("rollout", "set", keyspace, "--ring", "hub", "--ring", "-", "--bake", "1h", "--quiet", "60");
            }

            var written = isStaged && !words.StartsWith("rollout", StringComparison.Ordinal) ? $"{keyspace}.next" : keyspace;
            string ValueOf(Symbol symbol) => symbol switch
            {
                { Name: "keyspace" } => written,
                { Name: "percent" } => "5",
                Option { HelpName: Moment.HelpName } => $"{before}",
                Option { HelpName: "KEYSPACE" } => target,
                Option { HelpName: "CONSTRAINT" } => "country=DE",
                _ => s_paths.Contains(symbol.Name) ? path : Name,
            };

            foreach (var line in LinesOf(command, ValueOf).Where(line => hasKeyspace || line.Contains(Name) || line.Contains(path)))
            {
                await FillAsync(isStaged ? $"{keyspace}.next" : keyspace);
                if (hasKeyspace)
                {
                    await File.WriteAllTextAsync(path, $$"""{"key":{{Json(Name + "2")}},"value":{{Json(Value)}}}""", Stop);
                }

                screen.AppendLine(await AtTerminalAsync([.. words.Split(' '), .. line]));
            }
        }

        AssertIsText(screen.ToString());
        foreach (var advice in Advice().Matches(screen.ToString()).Select(match => match.Value).Distinct().Where(HasName))
        {
            var pasted = await node.ShellAsync($"qs() {{ printf '%s\\0' \"$@\"; }}; {advice}", Stop);
            var arguments = pasted.Output.Split('\0')[..^1];
            Assert.True(pasted is { Code: 0, Errors: "" } && arguments.Any(HasName), $"{advice}: {pasted.Errors}");
            Assert.All(arguments.Where(HasName), argument => Assert.Contains(argument, (string[])[Name, Name + "2", $"team/{Name}", Segment, path, path + ".key"]));
            Assert.Empty(QsCommand.Parse(QsCommand.Build(Stream.Null, TextWriter.Null), arguments).Errors);
        }
    }

    [Fact]
    public async Task A_watch_prints_an_awkward_name_as_text()
    {
        var keyspace = await node.KeyspaceAsync();
        var watch = AtTerminalAsync(["watch", keyspace, "--limit", "1"]);
        await Eventually.TrueAsync(
            async () => (await node.Client.Keyspace(keyspace).PutAsync(Name, Name, cancellation: Stop)).Status == CommitStatus.Committed
                && watch.IsCompleted,
            "a change that the watch has printed", Stop);
        var screen = await watch;
        Assert.Contains("zq R&D", screen, StringComparison.Ordinal);
        AssertIsText(screen);
    }

    [Fact]
    public async Task A_pipe_gets_the_rows_of_a_scan_as_they_are()
    {
        var keyspace = await node.KeyspaceAsync();
        await node.Client.Keyspace(keyspace).PutAsync(Name, Name, cancellation: Stop);
        Assert.Equal($"{Name}\t{Name}\n", (await node.QsAsync("scan", keyspace)).Output);
    }

    [Fact]
    public async Task Bash_reads_each_quoted_name_as_that_one_word()
    {
        var special = Enumerable.Range(1, 0xa0).Select(code => (char)code).Append('\u202e').ToList();
        string[] names = ["", "äß😀", .. special.SelectMany(c => (string[])[$"{c}", $"a{c}1", $"{c}\e'{c}"])];
        var words = string.Join(' ', names.Select(Shell.Word));
        Assert.DoesNotContain(words, Terminal.IsControl);
        Assert.Equal(names, (await node.ShellAsync($"printf '%s\\0' {words}", Stop)).Output.Split('\0')[..^1]);
    }

    private static bool HasName(string text) => text.Contains("zq", StringComparison.Ordinal) || text.Contains("qz", StringComparison.Ordinal);

    private static string Json(string text) => System.Text.Json.JsonSerializer.Serialize(text);

    private static void AssertIsText(string screen)
    {
        // The progress line erases itself.
        var lines = screen.Replace("\r\e[K", "", StringComparison.Ordinal).Split('\n');
        Assert.All(lines, line => Assert.False(
            line.Replace('\t', ' ').Any(Terminal.IsControl) || line.Contains("\tqz", StringComparison.Ordinal), Terminal.Line(line)));
    }

    /// <summary>The command with what it requires, and then with each other option that is a switch or takes a text.</summary>
    private static IEnumerable<string[]> LinesOf(Command command, Func<Symbol, string> valueOf)
    {
        string[] WordsOf(Option option) => option.ValueType == typeof(bool) ? [option.Name] : [option.Name, valueOf(option)];

        // Without --directory, a command would write into the working directory.
        var required = command.Options.Where(option => option.Required || option.Name == "--directory").ToList();
        string[] least = [.. command.Arguments.Select(valueOf), .. required.SelectMany(WordsOf)];
        Type[] kinds = [typeof(bool), typeof(string), typeof(string[])];
        var others = command.Options.Except(required).Where(option => kinds.Contains(option.ValueType) && !s_endless.Contains(option.Name));

        // The first run may have changed what the second finds.
        return [least, .. others.Select(option => (string[])[.. least, .. WordsOf(option)]), least];
    }

    /// <summary>A flag that is on, an override of it, a segment that it uses, and a value that is not a flag.</summary>
    private async Task FillAsync(string name)
    {
        var keyspace = node.Client.Keyspace(name);
        try
        {
            await Task.WhenAll(
                keyspace.PutAsync(Name, "on", cancellation: Stop).AsTask(),
                keyspace.PutAsync($"team/{Name}", "on", cancellation: Stop).AsTask(),
                keyspace.PutAsync($"text/{Name}", Value, cancellation: Stop).AsTask());
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.KeyspaceNotFound)
        {
            // The command has deleted the keyspace, or has ended its staging.
        }
    }

    private async Task<string> AtTerminalAsync(string[] line)
    {
        using var output = new MemoryStream();
        var around = new Surroundings(output, TextWriter.Null) { Width = 200, ErrorsAreSeen = true, Input = () => Stream.Null };
        var (_, errors) = await node.QsAsync(around, line);
        return $"{Encoding.UTF8.GetString(output.ToArray())}\n{errors}";
    }

    /// <summary>A command ends with its quotation, its sentence or its line.</summary>
    [GeneratedRegex(@"(?<=')qs [a-z][^'\n]*|(?<!')\bqs [a-z](?:(?!\. |, |; )[^\n])*")]
    private static partial Regex Advice();
}
