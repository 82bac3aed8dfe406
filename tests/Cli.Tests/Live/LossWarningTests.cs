using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: a command that removes more than its user may expect says so, and its advice works. Method: a node, and the printed advice.
/// </summary>
public sealed class LossWarningTests(LiveNode node) : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(100, 49, "--yes", "lacks 51 of 100 keys. If it is incomplete")]
    [InlineData(100, 49, "--dry-run", "lacks 51 of 100 keys. To refuse")]
    [InlineData(100, 50, "--yes", null)]
    [InlineData(9, 1, "--yes", null)]
    [InlineData(100, 49, "--yes --max-delete 100%", null)]
    [InlineData(100, 49, "--yes --max-delete 60", null)]
    public async Task Import_without_a_limit_warns_if_it_deletes_most_keys_of_its_prefix(
        int before, int after, string options, string? warning)
    {
        var keyspace = await node.KeyspaceAsync();
        await QsAsync($"import {keyspace} {ListOf(1000)} --format list --into large/");
        await QsAsync($"import {keyspace} {ListOf(before)} --format list --into small/");

        var run = await QsAsync($"import {keyspace} {ListOf(after)} --format list --into small/ --delete-missing {options}");

        Assert.Equal(warning is not null, run.Errors.Contains("add --max-delete", StringComparison.Ordinal));
        Assert.Contains(warning ?? "", run.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Upgrade_of_a_hub_with_a_guard_on_deletes_reminds_of_old_import_jobs()
    {
        await QsAsync($"guard set {await node.KeyspaceAsync()} --deletes 5% --yes");

        Assert.Contains("in your import jobs too", (await QsAsync("hub upgrade")).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Deletion_of_a_flag_that_is_on_names_a_preview_of_its_undo()
    {
        var keyspace = await node.KeyspaceAsync();
        await node.QsAsync("put", keyspace, "it's", "on");
        await QsAsync($"put {keyspace} unused off");
        await QsAsync($"flag percent {keyspace} unreached 0");
        Assert.Equal("", (await QsAsync($"flag delete {keyspace} unused")).Errors);
        Assert.Equal("", (await QsAsync($"flag delete {keyspace} unreached")).Errors);

        var advice = (await node.QsAsync("flag", "delete", keyspace, "it's")).Errors.Split("run: ")[1].Trim();
        await node.QsAsync("put", keyspace, "it's-killed", "off");
        var preview = await node.ShellAsync(advice, TestContext.Current.CancellationToken);
        Assert.Contains("it's-killed", preview.Output, StringComparison.Ordinal);
        Assert.Equal("off", (await node.QsAsync("get", keyspace, "it's-killed")).Output.Trim());

        await node.ShellAsync($"{advice} --yes", TestContext.Current.CancellationToken);
        Assert.Equal("on", (await node.QsAsync("get", keyspace, "it's")).Output.Trim());
    }

    private string ListOf(int keys)
    {
        var file = _directory.Sub($"{keys}.txt");
        File.WriteAllLines(file, Enumerable.Range(0, keys).Select(number => $"k{number}"));
        return file;
    }

    private async Task<QsRun> QsAsync(string line)
    {
        var run = await node.QsAsync([.. DocumentBlock.Words(line)]);
        Assert.True(run.Code == 0, run.Errors);
        return run;
    }
}
