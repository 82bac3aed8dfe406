using System.Net;
using Quicksilver.Cli;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a right to a staged keyspace covers its copies and its state, and only a right by name steers rollouts. Method: principals use
/// HTTP and <c>qs</c> at a secured cluster while a change is in the first ring.
/// </summary>
[Collection(Audited.Name)]
public sealed class RolloutRightsTests(AuditedCluster secured)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Rights_to_a_staged_keyspace_open_its_copies_and_its_state_but_not_the_orders()
    {
        await AdminAsync("keyspace create lanes");
        await AdminAsync("put lanes k old");
        await AddAsync("lanes-reader", "--read lanes");
        await AddAsync("lanes-writer", "--write lanes");
        await AddAsync("lanes-any", "--read * --write *");
        await AddAsync("lanes-operator", $"--read {RolloutNames.Keyspace} --write {RolloutNames.Keyspace}");
        using var reader = secured.Http("eu", (await AdminAsync("access secret add lanes-reader")).Output.Trim());
        var set = await AdminAsync("rollout set lanes --ring eu --ring us --bake 1h --quiet 0");
        Assert.DoesNotContain("lanes-", set.Errors, StringComparison.Ordinal);

        await AdminAsync("put lanes.next k new");
        await Eventually.TrueAsync(async () => await ReadAsync(reader, "lanes") == (HttpStatusCode.OK, "new"), "the change", Stop);
        Assert.Equal((HttpStatusCode.OK, "old"), await ReadAsync(reader, "lanes.ring2"));
        Assert.Equal((HttpStatusCode.OK, "old"), await ReadAsync(reader, "lanes.stable"));
        Assert.Equal(HttpStatusCode.OK, (await ReadAsync(reader, "lanes.next")).Status);
        Assert.Equal(HttpStatusCode.OK, (await ReadAsync(reader, RolloutNames.Keyspace.Value, "lanes/state")).Status);

        // In a region the name means a ring, and at the hub the stable copy.
        await RefusedAsync("lanes-writer", "eu", "put lanes k mine", ExitCodes.Guarded, "write to 'lanes.next'");
        await RefusedAsync("lanes-writer", "hub", "put lanes k mine", ExitCodes.Guarded, "write to 'lanes.next'");
        await RefusedAsync("lanes-reader", "hub", "put lanes.next k mine", ExitCodes.Error, "lanes.next");
        await RefusedAsync("lanes-any", "hub", "put lanes.ring2 k mine", ExitCodes.Guarded, "write to 'lanes.next'");
        await RefusedAsync("lanes-any", "hub", "rollout abort lanes", ExitCodes.Error, "the right must name it");
        await RefusedAsync("lanes-operator", "hub", $"delete {RolloutNames.Keyspace} lanes/state", ExitCodes.Error, "Only the hub");
        Assert.Equal((HttpStatusCode.OK, "new"), await ReadAsync(reader, "lanes"));

        // Not a hold, which the other tests of this cluster would find in its status.
        var discarded = await AsAsync("lanes-operator", "hub", "rollout discard lanes");
        Assert.True(discarded.ExitCode == 0, discarded.Errors);
        await Eventually.TrueAsync(async () => await ReadAsync(reader, "lanes") == (HttpStatusCode.OK, "old"), "the stable value", Stop);
    }

    private static async Task<(HttpStatusCode Status, string Body)> ReadAsync(HttpClient http, string keyspace, string key = "k")
    {
        using var response = await http.GetAsync($"/v1/{keyspace}/{key}", Stop);
        return (response.StatusCode, await response.Content.ReadAsStringAsync(Stop));
    }

    private async Task<QsRun> AdminAsync(string line)
    {
        var run = await secured.Cluster.QsAsync("hub", [.. line.Split(' '), "--certificate", secured.Certificate]);
        Assert.True(run.ExitCode == 0, $"{line}: {run.Errors}");
        return run;
    }

    private async Task AddAsync(string principal, string rights) =>
        await File.WriteAllTextAsync(secured.PathOf(principal), (await AdminAsync($"access add {principal} {rights}")).Output, Stop);

    private Task<QsRun> AsAsync(string principal, string node, string line) => QsRun.StartAsync(
        [.. line.Split(' '), "--credentials", secured.PathOf(principal), "--gateway", secured.HttpPort(node), "--timeout", "60"]);

    private async Task RefusedAsync(string principal, string node, string line, int code, string why)
    {
        var run = await AsAsync(principal, node, line);
        Assert.True(run.ExitCode == code && run.Errors.Contains(why, StringComparison.Ordinal), $"{line}: {run.ExitCode}, {run.Errors}");
    }
}
