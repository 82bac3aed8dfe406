using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>
/// An operator removes or repairs a healthy member, and does not wait for it. So the faults that follow in the same step meet a hub of two, or a node that joins.
/// </summary>
/// <param name="isRepair">True if the member may join again at once; otherwise the healing adds it.</param>
internal sealed class MemberChange(string host, bool isRepair) : IFault
{
    /// <summary>The exit code of a member that was removed while it served.</summary>
    private const int Removed = 15;

    /// <summary>The exit code of <c>qs</c> if it has stopped waiting for a change that continues.</summary>
    private const int InProgress = 6;

    public async Task InjectAsync(HostRun run)
    {
        var node = run.Find(host).Single();
        run.Waiting.Add(node);
        run.AllowedExits.Add((node, Removed));
        string[] command = isRepair ? ["hub", "repair", node.Name, "--force", "--wait", "0"] : ["hub", "remove", node.Name, "--force"];
        await ChangeAsync(run, node, command, result => result.Code is 0 or InProgress);
    }

    public Task HealAsync(HostRun run)
    {
        var node = run.Find(host).Single();
        return ChangeAsync(run, node, ["hub", "add", node.Name, "--endpoint", $"{node.Address}:{Host.RaftPort}", "--wait", "60"], result => result.Code == 0);
    }

    /// <summary>Repeats a command, because it is rejected while another member is starting or slow.</summary>
    private static Task ChangeAsync(HostRun run, Host node, string[] command, Func<QsResult, bool> isDone)
    {
        var others = run.Cluster.Hubs.Where(hub => hub != node).ToList();
        QsResult? last = null;
        return Poll.UntilAsync(
            async () => isDone(last = await run.Cluster.QsAsync(others, command, run.Stop)), $"qs {string.Join(' ', command)}", Limits.GiveUp, () => last, run.Stop);
    }

    public override string ToString() => $"{(isRepair ? "repair" : "remove")} the member [{host}]";
}
