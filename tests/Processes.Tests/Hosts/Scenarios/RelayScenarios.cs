using System.Globalization;
using System.Text.RegularExpressions;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>
/// Goal: a region pulls over the WAN once, and another node takes over within 10 s if its relay fails.
/// Method: a hub and three replicas on hosts that all start at once, under load; the metrics of the nodes count sessions and bytes.
/// </summary>
[Collection(Alone.Name)]
public sealed class RelayScenarios : HostTest
{
    private static readonly string[] Names = ["hub-0", "eu-0", "eu-1", "eu-2"];

    /// <summary>The manual promises it, so a slow machine gets no more.</summary>
    private static readonly TimeSpan Takeover = TimeSpan.FromSeconds(10);

    [Fact(Explicit = true)]
    public Task Region_pulls_once_and_replaces_a_relay_that_is_killed() => RunAsync(
        async run =>
        {
            await ExpectOnePullAsync(run, "eu-0", "eu-0<hub-0 eu-1<eu-0 eu-2<eu-0");
            await TakeoverAsync(run, new Kill("eu-0"));
            await run.HealAndSettleAsync();
        },
        Names);

    [Fact(Explicit = true)]
    public Task Region_replaces_a_relay_that_is_cut_off_from_the_hub_and_feeds_it() => RunAsync(
        async run =>
        {
            await SourcesAsync(run, "eu-0<hub-0 eu-1<eu-0 eu-2<eu-0");
            var start = await TakeoverAsync(run, new Cut("eu-0", "hub"));
            await SourcesAsync(run, "eu-0<eu-[12] eu-1<hub-0 .*");
            run.Journal.Say($"eu-0 replicates from a neighbour after {Journal.Text(TimeProvider.System.GetElapsedTime(start))}");
            await ExpectOnePullAsync(run, "eu-1", "eu-0<eu-[12] eu-1<hub-0 eu-2<eu-[01]");
            await run.HealAndSettleAsync();
        },
        Names);

    [Fact(Explicit = true)]
    public Task Region_replaces_a_relay_that_loses_its_network() => SilentRelayAsync(Cut.Drop("eu-0"));

    [Fact(Explicit = true)]
    public Task Region_replaces_a_relay_that_is_cut_off_from_its_peers() => SilentRelayAsync(new Cut("eu-0", "eu-1 eu-2"));

    private Task SilentRelayAsync(IFault fault) => RunAsync(
        async run =>
        {
            await SourcesAsync(run, "eu-0<hub-0 eu-1<eu-0 eu-2<eu-0");
            await TakeoverAsync(run, fault);
            await run.HealAndSettleAsync();
        },
        Names);

    /// <summary>Waits until eu-1 and eu-2 have a write from after the fault, and one of them pulls from the other. Returns when the fault began.</summary>
    private static async Task<long> TakeoverAsync(HostRun run, IFault fault)
    {
        await run.InjectAsync(fault);
        var start = TimeProvider.System.GetTimestamp();
        var path = $"/v1/{HostCluster.Keyspace}/takeover";
        Assert.True((await run.Cluster.Http.PutAsync(run.Cluster["hub-0"], path, "after", Limits.Write)).IsOk);
        foreach (var node in run.Find("eu-1 eu-2"))
        {
            await Poll.UntilAsync(
                async () => (await run.Cluster.Http.GetAsync(node, $"{path}?consistency=eventual", Limits.Call)).IsOk,
                $"the write at {node}", Limits.GiveUp, () => null, Stop);
        }

        var took = TimeProvider.System.GetElapsedTime(start);
        run.Journal.Say($"eu-1 and eu-2 replicate again after {Journal.Text(took)}");
        run.Expect(took <= Takeover, $"Another node takes over within {Journal.Text(Takeover)}", Journal.Text(took));
        await SourcesAsync(run, "eu-1<hub-0 eu-2<eu-[01]", "eu-1 eu-2");
        run.Journal.Say($"only eu-1 pulls from the hub after {Journal.Text(TimeProvider.System.GetElapsedTime(start))}");
        return start;
    }

    /// <summary>The hub sends as many bytes as one node applies, and not two or three times as many.</summary>
    private static async Task ExpectOnePullAsync(HostRun run, string relay, string sources)
    {
        // On shared cores a relay can stall for 150 ms, and its successor then rightly pulls from the hub for a while.
        int CountStalls() =>
            run.Find("eu").SelectMany(node => node.Service.Log).Count(line => line.Contains("relay has not delivered", StringComparison.Ordinal));

        for (var attempt = 1; ; attempt++)
        {
            var stalls = CountStalls();
            await SourcesAsync(run, sources);
            var sent = await MeasurePullAsync(run, relay);
            if (CountStalls() == stalls || attempt == 3)
            {
                run.Expect(sent is > 1_000_000 and < 1_500_000, "1 MB of values crosses the WAN once", sent);
                return;
            }
        }
    }

    /// <summary>Writes 1 MB of values, and returns the bytes of records that the hub has sent meanwhile.</summary>
    private static async Task<double> MeasurePullAsync(HostRun run, string relay)
    {
        async Task<(double Sent, double Applied)> CountAsync() =>
            (await CounterAsync(run, "hub-0", "quicksilver_pages_records"), await CounterAsync(run, relay, "quicksilver_replication_bytes"));

        var before = await CountAsync();
        for (var i = 0; i < 10; i++)
        {
            var path = $"/v1/{HostCluster.Keyspace}/bulk";
            Assert.True((await run.Cluster.Http.PutAsync(run.Cluster["hub-0"], path, new((char)('a' + i), 100_000), Limits.Write)).IsOk);
        }

        await Convergence.WaitAsync(run, run.Cluster.Nodes);

        // The exporter repeats its last answer for 300 ms, and the puts can take less.
        var after = before;
        await Poll.UntilAsync(
            async () => (after = await CountAsync()).Sent > before.Sent && after.Applied > before.Applied,
            "new values of the counters", Limits.GiveUp, () => $"{after}", Stop);
        var (sent, applied) = (after.Sent - before.Sent, after.Applied - before.Applied);
        run.Journal.Say($"the hub sent {sent} bytes of records, and {relay} applied {applied}");
        return sent;
    }

    private static async Task<double> CounterAsync(HostRun run, string node, string name)
    {
        var found = Regex.Match(await MetricsAsync(run, run.Cluster[node]), $@"^{name}\w*(?:\{{.*\}})? (\S+)", RegexOptions.Multiline);
        return double.Parse(found.Groups[1].Value, CultureInfo.InvariantCulture);
    }

    /// <param name="pattern">For the words NODE&lt;SOURCE.</param>
    private static async Task SourcesAsync(HostRun run, string pattern, string nodes = "eu")
    {
        var found = "";
        await Poll.UntilAsync(
            async () => Regex.IsMatch(found = string.Join(' ', await Task.WhenAll(run.Find(nodes).Select(SourceAsync))), $"^{pattern}$"),
            $"the sources {pattern}", Limits.GiveUp, () => found, Stop);

        async Task<string> SourceAsync(Host node) => $"{node}<{Regex.Match(await MetricsAsync(run, node), "source=\"([^\"]*)\"").Groups[1]}";
    }

    private static async Task<string> MetricsAsync(HostRun run, Host node) => (await run.Cluster.Http.GetAsync(node, "/metrics", Limits.Call)).Body;
}
