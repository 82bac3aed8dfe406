using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>The whole hub goes down some writes after a backup. The healing restores that backup on the first member.</summary>
/// <param name="keepsOldDisks">
/// Whether the other members return with their data from before, once the regions follow the restored hub. Else their disks are empty.
/// </param>
internal sealed class Restore(bool keepsOldDisks = false) : IFault
{
    /// <summary>The exit code of a member that learns that it is no longer one.</summary>
    private const int Removed = 15;

    private string? _backup;

    public async Task InjectAsync(HostRun run)
    {
        var cluster = run.Cluster;
        (_backup, var revision) = await cluster.BackUpAsync(run.Stop);

        // Every node gets writes that the restore will drop.
        await Availability.WritesAsync([run.Load.Roaming], Limits.Write, run.Stop);
        await Convergence.WaitAsync(run, cluster.Nodes);
        await Task.WhenAll(cluster.Hubs.Select(hub => hub.Service.KillAsync()));
        run.Log.EndEra(revision);
        await run.Load.DrainAsync();
        run.Journal.Say($"the hub is down; the backup has revision {revision}");
    }

    public async Task HealAsync(HostRun run)
    {
        await StartFirstMemberAsync(run);
        if (keepsOldDisks)
        {
            await FollowedAsync(run);
            await StartOldMembersAsync(run);
            return;
        }

        // In the order of the manual. Three processes that start together on two cores would only measure those.
        await run.Cluster.ReadyAsync([run.Cluster.Hubs[0]], run.Stop);
        foreach (var hub in run.Cluster.Hubs.Skip(1))
        {
            hub.LoseDisk();
            hub.Service.Start();
        }
    }

    public async Task StartFirstMemberAsync(HostRun run)
    {
        var first = run.Cluster.Hubs[0];
        first.LoseDisk();
        (await run.Cluster.QsAsync([], ["restore", "--accept-loss", _backup!, first.Data], run.Stop)).Success();
        first.Service.Start();
        run.Journal.Say($"restored on {first}");
    }

    /// <summary>Waits until the regions, and the client that has the gateways of all members, have seen the restored hub.</summary>
    public static async Task FollowedAsync(HostRun run)
    {
        await Convergence.WaitAsync(run, [run.Cluster.Hubs[0], .. run.Cluster.Replicas]);
        await Availability.WritesAsync([run.Load.Roaming], Limits.GiveUp, run.Stop);
        run.Journal.Say("the regions follow the restored hub");
    }

    /// <summary>
    /// Starts the other members with their old disks. Clients that know no other node cannot be protected, and are suspended.
    /// </summary>
    public static async Task StartOldMembersAsync(HostRun run)
    {
        var old = run.Cluster.Hubs.Skip(1).ToList();
        foreach (var client in run.Load.At(old))
        {
            client.IsSuspended = true;
        }

        await run.Load.DrainAsync();
        Boot(run, old);
    }

    /// <summary>Starts members that have data from before the restore.</summary>
    public static void Boot(HostRun run, IReadOnlyList<Host> old)
    {
        foreach (var hub in old)
        {
            run.Waiting.Add(hub);
            run.AllowedExits.Add((hub, Removed));
            hub.Service.Start();
        }

        run.Journal.Say($"started {string.Join(" and ", old)} with the old disks");
    }

    /// <summary>Waits until the old members serve reads, fenced or not, or have reached the restored hub.</summary>
    public static Task DecidedAsync(HostRun run, IReadOnlyList<Host> old) => Task.WhenAll(old.Select(hub =>
    {
        HostAnswer? last = null;
        return Poll.UntilAsync(
            async () => old.Any(member => member.Service.Exits.Contains(Removed))
                || (last = await run.Cluster.ReadinessAsync(hub)).IsOk
                || last.Body.Contains("from before the hub was restored", StringComparison.Ordinal),
            $"the old {hub} to serve or to exit", Limits.GiveUp, () => last, run.Stop);
    }));

    /// <summary>
    /// Waits until the old members have restarted, because they cannot archive data that they serve. As after every restore, the time to
    /// be in sync counts from their start.
    /// </summary>
    public static Task RestartedAsync(HostRun run, IReadOnlyList<Host> old) => Poll.UntilAsync(
        () => Task.FromResult(old.All(hub => hub.Service.Exits.Contains(Removed) && hub.Service.IsRunning)),
        $"the old members to exit with {Removed} and start again", Limits.Sync, () => null, run.Stop);

    public override string ToString() => keepsOldDisks ? "restore, and two members return with their old disks" : "restore";
}
