using System.Text;
using System.Text.RegularExpressions;
using Quicksilver.Cli;
using Quicksilver.Cli.Streams;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Types what a page tells a newcomer to type, and compares what is printed with what the page says is printed. Ports and directory are those of a
/// test; hashes are any. A tour begins on any page with a <c>text</c> block that shows the start of the development cluster, and goes on to the end of
/// that page: each <c>sh</c> block of <c>qs</c> or of a sample is run, and a <c>text</c> block right after it is what its last command prints.
/// </summary>
internal sealed partial class ReadmeTour(DevelopmentProcess cluster)
{
    private const string Start = "Quicksilver development cluster is ready";

    private static readonly Dictionary<string, (string Project, string Executable)> Programs = new()
    {
        ["samples/PublicSuffix"] = ("PublicSuffix", "PublicSuffix"),
    };

    /// <summary>Commands that change nothing: a region may need a moment until they say what they are to say.</summary>
    private static readonly string[] Reads = ["get", "lookup", "scan", "status", "verify"];

    /// <summary>For what a read is to say: each try is a process of its own, which takes seconds to start where others use the machine.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private bool _isToolProven;

    /// <summary>Pages with a tour. Each needs a cluster of its own.</summary>
    public static IReadOnlyList<Document> Pages { get; } = [.. Document.All.Where(page => page.Blocks().Any(IsStart))];

    public async Task RunAsync(Document page, CancellationToken stop)
    {
        var blocks = page.Blocks().SkipWhile(block => !IsStart(block)).ToList();
        var started = Normal(cluster.Process.Output);
        Assert.All(blocks[0].Lines, line => Assert.Contains(Normal(Here(line)), started, StringComparison.Ordinal));

        // No port is the default here, so a command that the cluster suggests needs its gateway.
        Assert.All(cluster.Process.Output.Split('\n').Where(line => line.Contains(" flags", StringComparison.Ordinal)), line => Assert.Contains("--gateway 127.0.0.1:", line, StringComparison.Ordinal));

        var commands = 0;
        for (var i = 1; i < blocks.Count; i++)
        {
            var block = blocks[i].Language == "sh" ? blocks[i].Commands().ToList() : [];
            if (!block.Exists(command => Parse(command) is not null))
            {
                continue;
            }

            // A block of commands, and then what the last of them prints.
            var expected = i + 1 < blocks.Count && blocks[i + 1].Language == "text" ? string.Join('\n', blocks[i + 1].Lines) : null;
            commands += block.Count;
            foreach (var command in block)
            {
                await RunAsync(blocks[i].Place, command, command == block[^1] ? expected : null, stop);
            }
        }

        Assert.True(commands > 0, $"{page.Path} shows the start of a cluster and no command");
    }

    private static bool IsStart(DocumentBlock block) => block.Language == "text" && block.Lines.Any(line => line.StartsWith(Start, StringComparison.Ordinal));

    /// <summary>The program of a command and its arguments, or null if it is none that a tour can run.</summary>
    private static (string Project, string Executable, string[] Args)? Parse(string command) => DocumentBlock.Words(command).ToArray() switch
    {
        ["qs" or "./qs", .. var args] => ("Quicksilver.Cli", "qs", args),
        ["dotnet", "run", "--project", var project, "--", .. var args] when Programs.TryGetValue(project, out var program) => (program.Project, program.Executable, args),
        _ => null,
    };

    private async Task RunAsync(string place, string command, string? expected, CancellationToken stop)
    {
        var parsed = Parse(Here(command));
        Assert.True(parsed is not null, $"{place}: a tour cannot run '{command}'; put it into another block");
        var (project, executable, args) = parsed.Value;
        args = args.Contains("--gateway") ? args : [.. args, "--gateway", cluster.Gateway("hub")];

        // The machine may do something else: a command that was given up in time shows nothing.
        args = executable == "qs" ? [.. args, "--timeout", "60"] : args;
        var said = "";
        try
        {
            await Eventually.TrueAsync(
                async () =>
                {
                    var (code, output, errors) = await RunAsync(project, executable, args, isHere: _isToolProven && expected is not null, stop);
                    said = $"exit code {code}: {output}{errors}";
                    var isRight = expected is null ? code == 0 : Normal(output) == Normal(expected);

                    // Where no gateway answered in time, nothing has happened yet.
                    var mayRepeat = Reads.Contains(args[0]) || errors.Contains("No Quicksilver gateway is reachable", StringComparison.Ordinal)
                        || errors.Contains("The connection to the gateway was not complete in time", StringComparison.Ordinal);
                    return isRight || (mayRepeat ? false : throw new InvalidOperationException(said));
                },
                "what the page says", stop, Patience);
        }
        catch (Exception e) when (e is InvalidOperationException or TimeoutException)
        {
            Assert.Fail($"{place}: '{command}' is to print\n{expected}\nand printed, with {said}");
        }
    }

    /// <summary>
    /// Runs a command of the tool here, or any program as a process. More starts of the tool than one, of more than a second each on an idle machine,
    /// would show nothing.
    /// </summary>
    private async Task<(int Code, string Output, string Errors)> RunAsync(string project, string executable, string[] args, bool isHere, CancellationToken stop)
    {
        if (isHere && executable == "qs" && cluster.Wine is null)
        {
            using var output = new MemoryStream();
            await using var errors = new StringWriter();

            // A page shows what a person sees at a terminal.
            var answer = await QsCommand.RunAsync(args, new Surroundings(output, errors) { Width = 200 });
            return (answer, Encoding.UTF8.GetString(output.ToArray()), errors.ToString());
        }

        await using var process = cluster.Wine?.Start(executable, args) ?? ChildProcess.Start(project, executable, args);
        var code = await process.WaitAsync(stop, Patience);
        _isToolProven |= executable == "qs";
        return (code, process.Output, process.Errors);
    }

    /// <summary>With the addresses and the directory of this test.</summary>
    private string Here(string text) => Address().Replace(text, address => address.Value switch
    {
        "127.0.0.1:30000" => cluster.Gateway("hub"),
        "127.0.0.1:30001" => cluster.Gateway("eu"),
        "127.0.0.1:30002" => cluster.Gateway("us"),
        "127.0.0.1:8080" => cluster.Http("hub").Authority,
        "127.0.0.1:8081" => cluster.Http("eu").Authority,
        "127.0.0.1:8082" => cluster.Http("us").Authority,
        "127.0.0.1:8090" => cluster.Dashboard,
        _ => address.Value,
    }).Replace(".quicksilver/", cluster.DataPrefix, StringComparison.Ordinal);

    private static string Normal(string text) => Blanks().Replace(Hash().Replace(Key().Replace(text, "#KEY"), "HASH"), " ").Trim();

    [GeneratedRegex(@"127\.0\.0\.1:\d+")]
    private static partial Regex Address();

    [GeneratedRegex(@"\b[0-9a-f]{32}\b")]
    private static partial Regex Hash();

    /// <summary>What lets people in, in the address of the dashboard.</summary>
    [GeneratedRegex(@"#[\w-]{43}")]
    private static partial Regex Key();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Blanks();
}
