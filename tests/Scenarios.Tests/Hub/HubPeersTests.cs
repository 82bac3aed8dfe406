using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: the members of a hub find each other by <c>Hub:Members</c> alone, say what they wait for, and stop when the hub was restored without them. Method: live
/// clusters whose members lose their disks, or come back with those from before a restore.
/// </summary>
public sealed class HubPeersTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private async Task<LiveCluster> StartWithBackupAsync()
    {
        var cluster = await LiveCluster.StartAsync(Stop, hubs: 3);

        // They would tell the old members of the restore, too.
        await cluster.StopAsync("eu");
        await cluster.StopAsync("us");
        await using var client = cluster.Connect(cluster.Hubs[0]);
        await client.Catalog.CreateAsync("flags", cancellation: Stop);
        await client.Keyspace("flags").PutAsync("k", "saved", cancellation: Stop);
        await client.Keyspace("flags").GetAsync("k", cancellation: Stop);
        Assert.Equal(0, (await cluster.QsAsync(cluster.Hubs[0], "backup", _directory.Sub("backup"))).ExitCode);
        await client.Keyspace("flags").PutAsync("k", "dropped", cancellation: Stop);
        Assert.Equal(0, (await QsRun.StartAsync("restore", "--accept-loss", _directory.Sub("backup"), _directory.Sub("restored"))).ExitCode);

        // A member without data would not be fenced, and would wait for the others at its next start.
        await Task.WhenAll(cluster.Hubs.Select(hub => cluster.LevelAsync(hub, Stop)));
        return cluster;
    }

    private static async Task StartingStepAsync(string gateway, string expected)
    {
        var address = GatewayAddress.Parse(gateway);
        var said = "";
        await Eventually.TrueAsync(
            async () => (said = (await GatewayProbe.AskAsync(address.Host, address.Port, Eventually.Deadline, TimeProvider.System, Stop)).Detail).Contains(expected, StringComparison.Ordinal),
            $"a node that says '{expected}'", Stop, found: () => said);
    }

    [Fact]
    public async Task Members_from_before_a_restore_stop_are_fenced_after_a_restart_and_join_the_restored_hub()
    {
        await using var cluster = await StartWithBackupAsync();
        await cluster.StopAsync("hub-0");
        await cluster.StopAsync("hub-2");
        cluster.Change("hub-0", settings => settings with { DataDirectory = _directory.Sub("restored") });
        await cluster.StartAsync("hub-0", Stop);
        Assert.Equal(ExitCode.MemberRemoved, ExitCode.For(await cluster["hub-1"].Fault.WaitAsync(Eventually.Deadline, Stop)));
        await cluster.StopAsync("hub-1");

        // It remembers that, also while the restored hub is down.
        await cluster.StopAsync("hub-0");
        await cluster.StartAsync("hub-1", Stop);
        Assert.Equal(NodeCondition.Fenced, cluster["hub-1"].Status.Condition);
        await cluster.StartAsync("hub-0", Stop);

        // It cannot archive data that it serves.
        Assert.Equal(ExitCode.MemberRemoved, ExitCode.For(await cluster["hub-1"].Fault.WaitAsync(Eventually.Deadline, Stop)));
        await cluster.StopAsync("hub-1");

        // hub-2 has not heard of the restore, and asks before it takes part.
        await Task.WhenAll(cluster.StartAsync("hub-1", Stop), cluster.StartAsync("hub-2", Stop));
        foreach (var member in cluster.Hubs)
        {
            await using var client = cluster.Connect(member);
            Assert.Equal("saved", (await client.Keyspace("flags").GetAsync("k", ReadOptions.Linearizable, Stop))!.Text);
            Assert.False(cluster[member].Fault.IsCompleted);
            Assert.Equal(member == "hub-0" ? 0 : 1, Directory.GetDirectories(cluster[member].Settings.DataDirectory, "set-aside-*").Length);
        }
    }

    [Fact(Explicit = true)]
    public async Task Status_says_that_a_member_waits_for_its_repair()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop, hubs: 3);
        await using (var client = cluster.Connect("hub-0"))
        {
            await client.Catalog.CreateAsync("flags", cancellation: Stop);
        }

        await cluster.StopAsync("hub-2");
        cluster.Change("hub-2", settings => settings with { DataDirectory = _directory.Sub("empty") });
        var waiting = cluster.StartAsync("hub-2", Stop);
        await StartingStepAsync(cluster.Gateway("hub-2"), "waiting for 'qs hub repair hub-2'");

        await using var reader = new OverviewReader([cluster.Gateway("hub-1")], TimeProvider.System, NullLoggerFactory.Instance);
        await Eventually.TrueAsync(
            async () =>
            {
                try
                {
                    return (await reader.LookAsync(Stop)).Problems.Any(problem => problem.Command == "qs hub repair hub-2");
                }
                catch (QuicksilverException e) when (e.IsTransient)
                {
                    return false;
                }
            },
            "the command that helps", Stop);
        var status = await cluster.QsAsync("hub-0", "status");
        Assert.Equal(ExitCodes.Unavailable, status.ExitCode);
        Assert.Contains("Hub member hub-2 is starting: waiting for 'qs hub repair hub-2'", status.Errors, StringComparison.Ordinal);
        Assert.DoesNotContain("refused", status.Errors, StringComparison.Ordinal);

        Assert.Equal(0, (await cluster.QsAsync("hub-0", "hub", "repair", "hub-2")).ExitCode);
        await waiting;
        await cluster.EqualAsync("hub-2", Stop);
    }

    public void Dispose() => _directory.Dispose();
}
