using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Hosts;

/// <summary>
/// The worst host to lose: it has the leader of the hub, the leader of etcd, and the first upstream of both regions. All its packets are
/// dropped, while clients write through the other hosts.
/// </summary>
internal static class DroppedLeader
{
    /// <summary>A region waits up to five minutes before it returns to a member that fails soon after each return.</summary>
    private static readonly TimeSpan FailbackLimit = TimeSpan.FromMinutes(7);

    public static async Task<Figures> MeasureAsync(HostCluster cluster, int rounds, CancellationToken stop)
    {
        var figures = new Figures();
        var (leader, follower) = (cluster.Hubs[0], cluster.Hubs[1]);
        await using var etcd = new EtcdHosts(cluster);
        etcd.Start();
        await using var eu = await WriteThroughAsync(cluster["eu-1"]);
        await using var us = await WriteThroughAsync(cluster["us-0"]);
        await using var hub = await WriteThroughAsync(follower);
        await using var peer = await Caller.StartAsync(() => etcd.PutAsync(follower), stop);
        (string What, Caller Caller)[] callers =
            [("through region eu", eu), ("through region us", us), ("through a hub member", hub), ("etcd", peer)];
        for (var round = 0; round < rounds; round++)
        {
            await PrepareAsync(cluster, leader, stop);
            await etcd.LeadFromAsync(leader, stop);
            await PausesAsync(TimeProvider.System.GetTimestamp());

            var cut = TimeProvider.System.GetTimestamp();
            await cluster.Network.CutAsync([leader.Place], [.. cluster.Hosts.Select(host => host.Place), HostNetwork.Clients], stop);
            foreach (var (caller, pause) in callers.Zip(await PausesAsync(cut)))
            {
                figures.Add(caller.What, pause);
            }

            await cluster.Network.HealAsync(stop);
        }

        return figures;

        Task<Caller> WriteThroughAsync(Host node) =>
            Caller.StartAsync(
                async () => (await cluster.Http.PutAsync(node, $"/v1/{HostCluster.Keyspace}/{node}", "v", Caller.Deadline)).IsOk, stop);

        Task<TimeSpan[]> PausesAsync(long since) => Task.WhenAll(callers.Select(caller => caller.Caller.LongestPauseAsync(since, stop)));
    }

    /// <summary>Waits until the regions have failed back to a member, and makes it the leader.</summary>
    private static Task PrepareAsync(HostCluster cluster, Host member, CancellationToken stop) => Eventually.TrueAsync(
        async () =>
        {
            var status = await cluster.QsAsync(cluster.Hubs, ["status", "--json"], stop);
            var regions = status.Output.Split('\n').Where(line => line.Contains("\"path\":", StringComparison.Ordinal)).ToList();
            if (status.Code != 0 || regions.Count != cluster.Replicas.Count
                || !regions.TrueForAll(line => line.Contains($"\"{member.Name}\"]", StringComparison.Ordinal)))
            {
                return false;
            }

            return await cluster.LeaderAsync(stop) == member
                || (await cluster.QsAsync(cluster.Hubs, ["hub", "transfer", "--to", member.Name], stop)).Code == 0;
        },
        $"{member} to lead, and to be the upstream of the regions", stop, FailbackLimit);
}
