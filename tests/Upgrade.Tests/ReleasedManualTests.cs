using System.Text.RegularExpressions;
using Quicksilver.Processes.Tests;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: the commands that the last release documented give the same results today. Method: the commands for data in its manual run
/// in their order with the released qs and nodes, and with today's. Exit codes and output must be equal.
/// A command that ends with a message runs with <c>--json</c>, because the words of a message may change.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed partial class ReleasedManualTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Commands_of_the_released_manual_give_the_same_results()
    {
        using var released = new ReleasedBuild(Releases.Last);
        await using var before = new DevelopmentProcess { Program = released.PathOf("Quicksilver.Orleans.Silo") };
        await using var today = new DevelopmentProcess();
        await Task.WhenAll(PrepareAsync(before), PrepareAsync(today));
        var todaysQs = Repository.PathOf("artifacts", "bin", "Quicksilver.Cli", new DirectoryInfo(AppContext.BaseDirectory).Name, "qs");

        var succeeded = 0;
        List<string> differences = [];
        foreach (var command in CommandsOf(before.Directory.Path))
        {
            var results = await Task.WhenAll(RunAsync(released.PathOf("qs"), before, command), RunAsync(todaysQs, today, command));
            succeeded += results[0].Code == 0 ? 1 : 0;
            if (results[0] != (results[1].Code, AddedFields().Replace(results[1].Output, "")))
            {
                differences.Add($"{command}\nreleased: {results[0]}\ntoday: {results[1]}");
            }
        }

        Assert.True(differences.Count == 0, string.Join("\n\n", differences));
        Assert.True(succeeded >= 40, $"Only {succeeded} commands succeeded, so the test compares mostly errors.");
    }

    private static async Task PrepareAsync(DevelopmentProcess cluster)
    {
        var directory = cluster.Directory;
        Releases.Extract(Releases.Last, directory.Path);

        // The manual expects its reader to have these files.
        Directory.CreateDirectory(directory.Sub("prod"));
        foreach (var file in new[] { "appsettings.json", "prod/appsettings.json", "base.json", "staging.json", "prod.json" })
        {
            File.Copy(directory.Sub("samples/Shop/settings.json"), directory.Sub(file));
        }

        await File.WriteAllTextAsync(directory.Sub("route.schema.json"), """{"properties":{"host":{"type":"string"}}}""", Stop);
        await cluster.StartAsync(Stop);
    }

    /// <summary>Keyspaces are created first, and staged last: the progress of a rollout would depend on timing.</summary>
    private static IEnumerable<string> CommandsOf(string source) => Directory.GetFiles(source, "*.md", SearchOption.AllDirectories)
        .Order(StringComparer.Ordinal)
        .SelectMany(page => Document.Read(page).Blocks())
        .Where(block => block.Language == "sh")
        .SelectMany(block => block.Commands())
        .Select(command => Gateway().Replace(command, ""))
        .Where(command => CommandForData().IsMatch(command))
        .Distinct()
        .OrderBy(command => DocumentBlock.Words(command) switch
        {
            [_, "keyspace", "create", ..] => 0,
            [_, "rollout", ..] => 2,
            _ => 1,
        });

    private static async Task<(int Code, string Output)> RunAsync(string qs, DevelopmentProcess cluster, string command)
    {
        var json = CommandWithMessage().IsMatch(command) && !command.Contains("--json", StringComparison.Ordinal) ? " --json" : "";
        await using var process = ChildProcess.StartFile(
            "bash", ["-c", $"qs() {{ \"$0\" --gateway {cluster.Gateway("hub")} --timeout 60 \"$@\"{json}; }}; {command}", qs],
            directory: cluster.Directory.Path);
        process.Input.Close();
        var code = await process.WaitAsync(Stop);
        return (code, Varying().Replace(process.Output.Replace(cluster.Directory.Path, "", StringComparison.Ordinal), "*"));
    }

    /// <summary>The other commands need further machines, an issuer or running applications.</summary>
    [GeneratedRegex(@"^qs (keyspace|put|get|delete|scan|flag|guard|history|undo|export|import|plan|apply|audit|readers|rollout (set|off)) ")]
    private static partial Regex CommandForData();

    [GeneratedRegex(@"^qs (keyspace (size|undelete)|undo|export|import|plan|apply) ")]
    private static partial Regex CommandWithMessage();

    [GeneratedRegex(@" (--gateway|-g)[ =]\S+")]
    private static partial Regex Gateway();

    /// <summary>The result of an import or export has more fields than in the release, after all of the released ones.</summary>
    [GeneratedRegex("""(?<=^\{"(im|ex)ported":.*)(,"atomic":true)?,"revision":\d+(?=\})""")]
    private static partial Regex AddedFields();

    /// <summary>Times, hashes and random IDs.</summary>
    [GeneratedRegex(@"(\d{4}-\d\d-\d\d[ T])?\d\d:\d\d:\d\d(\.\d+)?|\b[0-9a-f]{16,}\b")]
    private static partial Regex Varying();
}
