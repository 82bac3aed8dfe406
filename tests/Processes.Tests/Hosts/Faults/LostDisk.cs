using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>
/// A node crashes and loses its disk. A hub member starts again at once and waits for <c>qs hub repair</c>, which is the healing.
/// A replica needs no operator, so its start is the healing.
/// </summary>
internal sealed class LostDisk(string host) : IFault
{
    public async Task InjectAsync(HostRun run)
    {
        var node = run.Find(host).Single();
        await node.Service.KillAsync();
        node.LoseDisk();
        run.Waiting.Add(node);
        if (node.IsHub)
        {
            node.Service.Start();
        }
    }

    public async Task HealAsync(HostRun run)
    {
        var node = run.Find(host).Single();
        if (!node.IsHub)
        {
            node.Service.Start();
            return;
        }

        // The command is rejected, with nothing begun, if another member needs more than a second to describe itself.
        var start = TimeProvider.System.GetTimestamp();
        var others = run.Cluster.Hubs.Where(hub => hub != node).ToList();
        QsResult? repair = null;
        await Poll.UntilAsync(
            async () => (repair = await run.Cluster.QsAsync(others, ["hub", "repair", node.Name], run.Stop)).Code == 0
                || !repair.Errors.Contains("does not respond", StringComparison.Ordinal),
            $"the repair of {node}", Limits.GiveUp, () => repair, run.Stop);
        repair!.Success();
        run.Journal.Say($"qs hub repair took {Journal.Text(TimeProvider.System.GetElapsedTime(start))}");
    }

    public override string ToString() => $"lose the disk of [{host}]";
}
