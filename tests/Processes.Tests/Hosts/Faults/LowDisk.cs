using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>
/// A replica is low on disk. All hosts share one file system, so it is restarted with a minimum that no disk has, and the
/// healing is another restart. No other fault of its step may end its process.
/// </summary>
internal sealed class LowDisk(string host) : IFault
{
    private const string Minimum = "Quicksilver__Limits__MinFreeDiskBytes";

    public async Task InjectAsync(HostRun run)
    {
        var node = run.Find(host).Single();
        await node.Service.StopAsync();
        node.Settings[Minimum] = $"{1L << 50}";
        node.Service.Start();
        HostAnswer? last = null;
        await Poll.UntilAsync(
            async () => (last = await run.Cluster.ReadinessAsync(node)) is { IsOk: false } answer
                && answer.Body.Contains("MinFreeDiskBytes", StringComparison.Ordinal),
            $"{node} to report its low disk", Limits.Start, () => last, run.Stop);
        await StatusCheck.UntilAsync(run, $"name {node}", status => status.Names(node));
    }

    public async Task HealAsync(HostRun run)
    {
        var node = run.Find(host).Single();
        await node.Service.StopAsync();
        node.Settings.Remove(Minimum);
        node.Service.Start();
    }

    public override string ToString() => $"low disk of [{host}]";
}
