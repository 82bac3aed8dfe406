using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>What <c>qs status</c> reports to an operator who has the gateways of the hub.</summary>
internal static class StatusCheck
{
    public static Task<QsResult> AskAsync(HostRun run, IEnumerable<Host>? gateways = null) =>
        run.Cluster.QsAsync(gateways ?? run.Cluster.Hubs, ["status"], run.Stop);

    /// <summary>Whether it fails and names all these nodes as problems.</summary>
    public static bool Blames(this QsResult status, params IEnumerable<Host> nodes) =>
        status.Code != 0 && status.Names(nodes);

    /// <summary>Whether it names all these nodes as problems. A pause and a replica's low disk do not change the exit code.</summary>
    public static bool Names(this QsResult status, params IEnumerable<Host> nodes) =>
        nodes.All(node => status.Errors.Contains(node.Name, StringComparison.Ordinal));

    public static Task HealthyAsync(HostRun run) => UntilAsync(run, "exit with 0", status => status.Code == 0);

    /// <summary>Waits until it agrees with the faults. Those that stop no node and leave each member a leader may go unreported.</summary>
    public static Task AgreesAsync(HostRun run, Expectations expected) =>
        expected.Troubled.Count == 0 ? Task.CompletedTask
        : expected.Majority.Count == 0 ? UntilAsync(run, "fail", status => status.Code != 0)
        : UntilAsync(run, $"fail and name {string.Join(", ", expected.Troubled)}", status => status.Blames(expected.Troubled));

    public static async Task UntilAsync(HostRun run, string what, Func<QsResult, bool> isRight, IEnumerable<Host>? gateways = null)
    {
        QsResult? last = null;
        await Poll.UntilAsync(
            async () => isRight(last = await AskAsync(run, gateways)), $"qs status to {what}", Limits.Status, () => last, run.Stop);
    }
}
