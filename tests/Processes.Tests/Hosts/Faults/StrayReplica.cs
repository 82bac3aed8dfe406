using System.Text.RegularExpressions;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>
/// The replica us-0 follows a test restore that was made without <c>--copy</c>, and is then pointed at the real hub, which it fences.
/// The healing is <c>qs hub dismiss-restore</c>.
/// </summary>
internal sealed class StrayReplica : IFault
{
    private const int TestGatewayPort = 30_100;

    private string? _history;

    public async Task InjectAsync(HostRun run)
    {
        var (cluster, stray) = (run.Cluster, run.Cluster["us-0"]);
        var (backup, _) = await cluster.BackUpAsync(run.Stop);

        // Its clients would write to the test hub.
        foreach (var client in run.Load.At([stray]))
        {
            client.IsSuspended = true;
        }

        await run.Load.DrainAsync();
        run.Waiting.Add(stray);
        await FollowTestRestoreAsync(run, stray, backup);
        stray.Service.Start();

        // Fenced members take no writes, so the run must not expect any. Their reads are checked here.
        run.Waiting.UnionWith(cluster.Hubs);
        await StatusCheck.UntilAsync(run, "name the restore", status =>
        {
            _history = Regex.Match(status.Errors, "qs hub dismiss-restore ([0-9a-f]{32})").Groups[1].Value;
            return _history.Length > 0;
        });
        await cluster.ReadyAsync(cluster.Hubs, run.Stop);
        await Availability.LocalReadsAsync(run.Load.At(cluster.Hubs), Limits.LocalRead, run.Stop);
        run.Journal.Say($"{stray} has fenced the hub with {_history}");
    }

    /// <summary>The test hub borrows the host and the certificate of a member, with other ports.</summary>
    private static async Task FollowTestRestoreAsync(HostRun run, Host stray, string backup)
    {
        var (cluster, host, data) = (run.Cluster, run.Cluster.Hubs[^1], $"{backup}.restored");
        (await cluster.QsAsync([], ["restore", "--accept-loss", backup, data], run.Stop)).Success();
        await Task.WhenAll(host.Service.StopAsync(), stray.Service.StopAsync());
        var (ofHost, ofStray) = (host.Settings.ToList(), stray.Settings.ToList());
        host.Settings["Quicksilver__DataDirectory"] = data;
        host.Settings["Quicksilver__Hub__Members"] = $"{host.Name}={host.Address}:{Host.RaftPort + 100}";
        host.Settings["Quicksilver__Ports__Gateway"] = $"{TestGatewayPort}";
        host.Settings["Quicksilver__Ports__Http"] = $"{Host.HttpPort + 100}";
        stray.Settings["Quicksilver__Upstreams"] = $"{host.Address}:{TestGatewayPort}";
        var snapshots = SnapshotsOf(stray);
        host.Service.Start();
        stray.Service.Start();
        await Poll.UntilAsync(
            () => Task.FromResult(SnapshotsOf(stray) > snapshots), $"{stray} to follow the test hub", Limits.GiveUp,
            () => stray.Service.Log.LastOrDefault(), run.Stop);

        await Task.WhenAll(host.Service.KillAsync(), stray.Service.StopAsync());
        Directory.Delete(data, recursive: true);
        Reset(host, ofHost);
        Reset(stray, ofStray);
        host.Service.Start();
        await cluster.ReadyAsync([host], run.Stop);
    }

    private static int SnapshotsOf(Host node) =>
        node.Service.Log.Count(line => line.Contains("Installed snapshot", StringComparison.Ordinal));

    private static void Reset(Host host, List<KeyValuePair<string, string>> settings)
    {
        host.Settings.Clear();
        settings.ForEach(host.Settings.Add);
    }

    public async Task HealAsync(HostRun run) =>
        (await run.Cluster.QsAsync(run.Cluster.Hubs, ["hub", "dismiss-restore", _history!, "--timeout", "60"], run.Stop)).Success();

    public override string ToString() => "us-0 returns from a test restore";
}
