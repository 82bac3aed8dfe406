using System.CommandLine;
using Quicksilver.Cli.Streams;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: every write to a staged keyspace says what happens to it, and <c>--now</c> pushes that write and nothing else. Method: the
/// declared commands against a node.
/// </summary>
public sealed class StagedWriteTests(LiveNode node) : KeyspaceStory(node)
{
    private static readonly Dictionary<string, string> s_arguments = new()
    {
        ["put"] = "put 1", ["delete"] = "old", ["undo"] = "put --to REVISION --yes", ["import"] = "~/keys --format env",
        ["apply"] = "~/keys --format env --into applied/", ["flag on"] = "f", ["flag off"] = "f", ["flag percent"] = "f 5",
        ["flag target"] = "f --user ada", ["flag schedule"] = "f --from 2027-01-04T08:00Z", ["flag variant"] = "f green",
        ["flag set"] = "f --telemetry", ["flag segment"] = "pro --where country=DE", ["flag copy"] = "copied --yes", ["flag delete"] = "copied",
    };

    private static IEnumerable<string> CommandsWith(string option, Command? parent = null, string path = "") =>
        (parent ?? QsCommand.Build(Stream.Null, TextWriter.Null)).Subcommands.SelectMany(command =>
            command.Options.Any(one => one.Name == option)
                ? [path + command.Name]
                : CommandsWith(option, command, $"{path}{command.Name} "));

    private static string LineOf(string command, string keyspace, string source) => command == "flag copy"
        ? $"{command} {source} {s_arguments[command]} --to {keyspace}"
        : $"{command} {keyspace} {s_arguments[command]}";

    /// <summary>Another keyspace, with a flag to copy.</summary>
    private async Task<string> SourceAsync()
    {
        var source = await Node.KeyspaceAsync();
        await Node.Client.Keyspace(source).PutAsync("copied", "on", cancellation: Stop);
        return source;
    }

    private async Task<Revision> PutAsync(string copy, string key, string value) =>
        (await Node.Client.Keyspace(Name + copy).PutAsync(key, value, cancellation: Stop)).Revision;

    private async Task AssertServedAsync(string keys) =>
        Assert.Equal((keys, keys, keys), (await KeysAsync(".stable"), await KeysAsync(".ring1"), await KeysAsync(".ring2")));

    [Fact]
    public async Task Every_command_that_writes_says_what_happens_to_the_write()
    {
        Write("keys", "a=1");
        Assert.Equal("", (await QsAsync("put KS old 1")).Errors);
        await StageAsync();
        var revision = await PutAsync(".next", "put", "0");
        var deleted = await Node.KeyspaceAsync();
        await Node.Client.Keyspace(deleted).PutAsync("back", "1", cancellation: Stop);
        await Node.Client.Catalog.DeleteAsync(deleted, Stop);
        var source = await SourceAsync();

        // A guard can refuse any write, so the commands that write have this option.
        var lines = CommandsWith("--override-guard").Except(["plan"]).Select(command => LineOf(command, "KS.next", source));
        foreach (var line in lines.Concat([$"keyspace undelete {deleted} --into KS.next", "delete KS.next --prefix p --yes --json"]))
        {
            var run = await QsAsync(line.Replace("REVISION", $"{revision}"));
            Assert.True(run.Errors.Contains($"Readers of '{Name}'", StringComparison.Ordinal), $"{line}: {run.Errors}");
            Assert.DoesNotContain("Readers", run.Output, StringComparison.Ordinal);
            Assert.All(run.Errors.TrimEnd().Split('\n'), said => Assert.Matches($"^(qs|As written in '{Name}.next'): ", said));
        }

        Assert.Equal("", (await QsAsync("put KS.next f off --if-absent", ExitCodes.ConditionFailed)).Errors);
    }

    [Fact]
    public async Task Every_command_with_now_reaches_all_rings_and_is_a_plain_write_without_them()
    {
        Assert.Equal("", (await QsAsync("put KS old 1 --now")).Errors);
        await StageAsync();
        await QsAsync("put KS old 2", ExitCodes.Guarded);
        var revision = await PutAsync(".next", "z", "waits");
        var source = await SourceAsync();
        Assert.Equal(s_arguments.Keys.Except(["import", "apply"]).Order(), CommandsWith("--now").Order());
        foreach (var (i, command) in CommandsWith("--now").Index())
        {
            var before = await KeysAsync();
            await QsAsync($"{LineOf(command, i % 2 == 0 ? "KS" : "KS.next", source)} --now".Replace("REVISION", $"{revision}"));
            Assert.NotEqual(before, await KeysAsync());
            await AssertServedAsync((await KeysAsync(".next")).Replace("z=waits", "").Trim());
        }
    }

    [Fact]
    public async Task Now_pushes_what_the_writers_copy_had_already()
    {
        await PutAsync("", "f", "on");
        await PutAsync("", "p/1", "1");
        await StageAsync();
        var revision = await PutAsync(".next", "f", "off");
        await QsAsync("put KS u 1 --now");
        await Node.Client.Keyspace($"{Name}.next").CommitAsync([], [Mutation.Delete("p/1"), Mutation.Delete("u")], cancellation: Stop);

        await QsAsync("flag off KS f --now");
        await QsAsync("delete KS --prefix p/ --yes --now");
        await QsAsync($"undo KS u --to {revision} --yes --now");
        await AssertServedAsync("f=off");
    }

    [Fact]
    public async Task Kill_switch_during_a_bake_neither_carries_nor_loses_other_edits()
    {
        await PutAsync("", "f", "on");
        await StageAsync(quietSeconds: 0);
        await QsAsync("flag variant KS.next f unbaked --value 1 --when-off --exact");
        await Eventually.TrueAsync(async () => await KeysAsync(".ring1") != "f=on", "the change in the first ring", Stop);
        await QsAsync("flag percent KS.next New 5");

        await QsAsync("flag on KS new --now", ExitCodes.Usage);
        await QsAsync("flag off KS new --now");
        Assert.Contains("other edits", (await QsAsync("flag off KS f --now")).Errors, StringComparison.Ordinal);
        Assert.Equal("""New={"id":"New","enabled":false} f=off""", await KeysAsync(".ring2"));
        Assert.Matches("New=.*\"enabled\":false.*Percentage.* f=.*\"enabled\":false.*unbaked", await KeysAsync(".next"));
    }

    [Fact]
    public async Task Too_many_keys_are_refused_before_the_write()
    {
        Write("keys", string.Join('\n', Enumerable.Range(0, RolloutOrder.MaxPushedKeys + 1).Select(i => $"k{i}=1")));
        await QsAsync("import KS ~/keys --format env");
        await StageAsync();
        Assert.Contains("at most", (await QsAsync("delete KS --prefix k --yes --now", ExitCodes.Usage)).Errors, StringComparison.Ordinal);
        await AssertServedAsync(await KeysAsync(".next"));
    }

    [Fact]
    public async Task Write_of_another_writer_before_the_push_is_not_pushed()
    {
        await StageAsync();
        await using var output = new InterruptedOutput(() => PutAsync(".next", "k", "theirs"));
        var (code, errors) = await Task.Run(
            () => Node.QsAsync(new Surroundings(output, TextWriter.Null), "put", Name, "k", "ours", "--now"), Stop);
        Assert.True(code == ExitCodes.ConditionFailed && errors.Contains("NOT pushed", StringComparison.Ordinal), errors);
        await AssertServedAsync("");
    }
}
