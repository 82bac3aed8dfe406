using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>
/// Goal: a restore drops only the writes after its backup, whatever the members from before it do, and sessions continue across it.
/// Method: restores on a cluster of hosts under load.
/// </summary>
[Collection(Alone.Name)]
public sealed class RestoreScenarios : HostTest
{
    /// <summary>Long enough for regions and clients to fail over to another member.</summary>
    private static readonly TimeSpan Failover = TimeSpan.FromSeconds(20);

    [Fact(Explicit = true)]
    public Task Regions_do_not_write_to_members_from_before_a_restore() => RunAsync(async run =>
    {
        var (restore, first, old) = (new Restore(), run.Cluster.Hubs[0], run.Cluster.Hubs.Skip(1).ToList());
        await restore.InjectAsync(run);
        await restore.StartFirstMemberAsync(run);
        await Restore.FollowedAsync(run);

        // While the restored hub is down, an acknowledgement can come from the old members only.
        await first.Service.KillAsync();
        var down = TimeProvider.System.GetTimestamp();
        await Restore.StartOldMembersAsync(run);
        await Restore.DecidedAsync(run, old);
        await run.HoldAsync(Failover);
        var misled = run.Log.Calls.Where(call => call.Called > down && call.IsAcknowledgedWrite).ToList();
        var clients = string.Join(", ", misled.Select(call => call.Where).Distinct());
        Assert.True(misled.Count == 0, $"The old members acknowledged {misled.Count} writes, through {clients}.");

        run.Expect(old.TrueForAll(hub => hub.Service.Exits.Count == 0), "A member that only hears of a restore keeps running", "an exit");
        await run.Cluster.ReadyAsync(old, Stop);

        first.Service.Start();
        await Restore.RestartedAsync(run, old);
        await run.SettleAsync();
    });

    [Fact(Explicit = true)]
    public Task A_replica_from_a_test_restore_stops_writes_until_the_restore_is_dismissed() => RunAsync(async run =>
    {
        await run.InjectAsync(new StrayReplica());
        await run.HoldAsync(Failover);
        await run.HealAndSettleAsync();
    });

    [Fact(Explicit = true)]
    public Task Old_members_do_not_disturb_a_hub_restored_on_new_hosts() => RunAsync(async run =>
    {
        var (cluster, restore) = (run.Cluster, new Restore());
        await restore.InjectAsync(run);
        await run.StopLoadAsync();
        var old = cluster.ReplaceHubHosts().Skip(1).ToList();
        await restore.HealAsync(run);
        foreach (var replica in cluster.Replicas)
        {
            await replica.Service.StopAsync();
            replica.Service.Start();
        }

        await Convergence.WaitAsync(run, cluster.Nodes);
        run.StartLoad();
        await Availability.WritesAsync(run.Load.Clients, Limits.GiveUp, Stop);

        // They are the youngest processes with their names. If one of these names leads, they can be mistaken for the leader.
        if ((await cluster.LeaderAsync(Stop)).Name != old[0].Name)
        {
            (await cluster.QsAsync(cluster.Hubs, ["hub", "transfer", "--to", old[0].Name, "--wait", "60"], Stop)).Success();
        }

        Restore.Boot(run, old);
        await Restore.DecidedAsync(run, old);
        await run.HoldAsync(Failover);
        var status = await cluster.QsAsync(cluster.Hubs, ["status", "--json"], Stop);
        run.Expect(
            cluster.Hubs.All(hub => status.Output.Contains($"\"{hub.Gateway}\"", StringComparison.Ordinal)),
            "qs status shows the new members", status);

        await Task.WhenAll(old.Select(hub => hub.Service.KillAsync()));
        await run.SettleAsync();
    });

    [Fact(Explicit = true)]
    public Task Sessions_read_their_writes_across_a_restore() => RunAsync(async run =>
    {
        var replicas = run.Cluster.Replicas;
        await run.InjectAsync(new Restore());
        await run.HealAsync();

        // A region forwards writes to the restored hub before it has its data. That moment is short, so these clients do not pause.
        var followed = Convergence.WaitAsync(run, replicas);
        await Task.WhenAll(run.Load.At(replicas).Select(client => Eventually.TrueAsync(
            async () =>
            {
                if ((await client.WriteNewKeyAsync()).IsDone)
                {
                    await client.CallAsync(CallKind.SessionRead, client.LastKey);
                }

                return followed.IsCompleted;
            },
            "the regions to follow", Stop, 2 * Limits.GiveUp)));
        await followed;
        foreach (var replica in replicas)
        {
            await Eventually.TrueAsync(() => Directory.GetDirectories(replica.Data, "quarantined-*").Length > 0, "the old database", Stop);
            var kept = Directory.GetDirectories(replica.Data, "quarantined-*");
            run.Expect(
                kept.Length == 1, "A region keeps the dropped writes in quarantined-*", $"{kept.Length} such directories at {replica}");
        }

        await run.SettleAsync();
    });
}
