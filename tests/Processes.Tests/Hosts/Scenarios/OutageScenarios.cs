namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>
/// Goal: a node serves its disk whatever else is down, and no fault of the network ends a process.
/// Method: long cuts, and restarts of a whole hub or region, on a cluster of hosts under load.
/// </summary>
[Collection(Alone.Name)]
public sealed class OutageScenarios : HostTest
{
    [Fact(Explicit = true)]
    public Task Region_serves_its_disk_after_a_restart_without_the_hub() => RunAsync(async run =>
    {
        await run.InjectAsync(new Cut("eu", "hub"));
        await RestartAsync(run, "eu");
        await Availability.LocalReadsAsync(run.Load.At(run.Find("eu")), Limits.Start, Stop);
        await run.HoldAsync(TimeSpan.FromSeconds(10));
        await run.HealAndSettleAsync();
    });

    [Fact(Explicit = true)]
    public Task Hub_takes_writes_after_a_restart_of_all_members() => RunAsync(async run =>
    {
        await RestartAsync(run, "hub");
        await run.ExpectAsync("The hub takes writes", Availability.WritesAsync(run.Load.Clients, Limits.Start, Stop));
        await run.ExpectAsync(
            "qs status reports no member as unreachable",
            StatusCheck.UntilAsync(run, "mention no refusal", status => !status.Errors.Contains("refused", StringComparison.OrdinalIgnoreCase)));
        await run.HealAndSettleAsync();
    });

    [Fact(Explicit = true)]
    public Task Partition_of_90_seconds_stops_no_node() => RunAsync(async run =>
    {
        await run.InjectAsync(new Cut("follower", "hub"), new Cut("eu-0", "eu-1"));
        await run.HoldAsync(TimeSpan.FromSeconds(90));
        await run.HealAndSettleAsync();
    });

    [Fact(Explicit = true)]
    public Task Members_keep_running_when_the_old_leader_returns() => RunAsync(async run =>
    {
        await run.InjectAsync(Cut.Drop("leader"));
        await run.HoldAsync(TimeSpan.FromSeconds(45));
        await run.HealAndSettleAsync();
    });

    [Fact(Explicit = true)]
    public Task Regions_leave_a_member_that_has_no_leader() => RunAsync(async run =>
    {
        var cluster = run.Cluster;
        await run.InjectAsync(new Cut("hub-0", "hub"));
        var start = TimeProvider.System.GetTimestamp();
        await Convergence.WaitAsync(run, [.. cluster.Nodes.Where(node => node.Name != "hub-0")]);
        await Availability.WritesAsync(run.Load.At(cluster.Replicas), Limits.Write, Stop);
        await Availability.SessionReadsAsync(run.Load.At(cluster.Replicas), Limits.Write, Stop);
        var took = TimeProvider.System.GetElapsedTime(start);
        run.Journal.Say($"the regions replicate again after {Journal.Text(took)}");
        run.Expect(took <= Limits.Write, $"Regions leave their first upstream within {Journal.Text(Limits.Write)}", Journal.Text(took));
        await run.HealAndSettleAsync();
    });

    [Fact(Explicit = true)]
    public Task Relay_does_not_flood_its_log_about_its_downstream_while_the_hub_is_down() => RunAsync(async run =>
    {
        var (relay, downstream) = (run.Cluster["eu-0"], run.Cluster["eu-1"]);
        var before = relay.Service.Log.Length;
        await run.InjectAsync(new Kill("hub"));
        await run.HoldAsync(TimeSpan.FromSeconds(20));
        var warnings = relay.Service.Log.Skip(before).Where(line => line.Contains(" warn: ", StringComparison.Ordinal)
            && (line.Contains(downstream.Name, StringComparison.Ordinal)
                || line.Contains(downstream.Gateway, StringComparison.Ordinal))).ToList();
        run.Expect(warnings.Count <= 4, "At most 4 warnings about eu-1 in 20 s", $"{warnings.Count}, such as: {warnings.LastOrDefault()}");
        await run.HealAndSettleAsync();
    });

    private static async Task RestartAsync(HostRun run, string hosts)
    {
        var kill = new Kill(hosts);
        await kill.InjectAsync(run);
        await kill.HealAsync(run);
        run.Journal.Say($"restarted [{hosts}]");
    }
}
