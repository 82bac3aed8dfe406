using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>An operator pauses the replication of replicas. It needs their gateways, so it comes before other faults of its step.</summary>
internal sealed class PausedReplication(string hosts) : IFault
{
    public async Task InjectAsync(HostRun run)
    {
        await SteerAsync(run, "pause", "--for", "1h");
        await StatusCheck.UntilAsync(run, $"name the pause of [{hosts}]", status => status.Names(run.Find(hosts)));
    }

    public Task HealAsync(HostRun run) => SteerAsync(run, "resume");

    /// <summary>With retries: another fault may have ended only just now.</summary>
    private Task SteerAsync(HostRun run, params string[] words) => Task.WhenAll(run.Find(hosts).Select(node =>
    {
        QsResult? last = null;
        return Poll.UntilAsync(
            async () => (last = await run.Cluster.QsAsync([node], ["replication", .. words, "--node", node.Name], run.Stop)).Code == 0,
            $"qs replication {words[0]} at {node}", Limits.GiveUp, () => last, run.Stop);
    }));

    public override string ToString() => $"pause the replication of [{hosts}]";
}
