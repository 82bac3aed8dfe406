using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>
/// Packets between two groups of hosts are dropped silently. The word <c>clients</c> stands for all clients and <c>qs</c>.
/// </summary>
internal sealed class Cut(string one, string other, bool isOneWay = false) : IFault
{
    /// <summary>A host loses its network.</summary>
    public static Cut Drop(string host) => new(host, "hosts clients");

    public Task InjectAsync(HostRun run) => isOneWay
        ? run.Cluster.Network.CutOneWayAsync(Places(run, one), Places(run, other), run.Stop)
        : run.Cluster.Network.CutAsync(Places(run, one), Places(run, other), run.Stop);

    public async Task HealAsync(HostRun run)
    {
        // The first of several cuts that heals ends them all.
        if (await run.Cluster.Network.HealAsync(run.Stop) is > 0 and var dropped)
        {
            run.Journal.Say($"{dropped} packets were dropped");
        }
    }

    private static List<int> Places(HostRun run, string words) =>
        [.. words.Split(' ').SelectMany(word => word == "clients" ? [HostNetwork.Clients] : run.Find(word).Select(host => host.Place))];

    public override string ToString() => $"cut [{one}] {(isOneWay ? "->" : "<->")} [{other}]";
}
