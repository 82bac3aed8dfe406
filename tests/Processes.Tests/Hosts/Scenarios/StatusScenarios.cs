using System.Text.RegularExpressions;
using Quicksilver.Cluster;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>
/// Goal: <c>qs status</c> and the dashboard report what is wrong, and nothing else. Method: faults on a cluster of hosts under load, held
/// until the cluster has had the time to forget a node.
/// </summary>
[Collection(Alone.Name)]
public sealed class StatusScenarios : HostTest
{
    /// <summary>Several times as long as a link needs to notice that a node is gone.</summary>
    private static readonly TimeSpan Forgotten = TimeSpan.FromSeconds(25);

    [Fact(Explicit = true)]
    public Task Status_fails_if_there_are_two_histories() => RunAsync(async run =>
    {
        var (cluster, restore) = (run.Cluster, new Restore());
        await restore.InjectAsync(run);
        await restore.StartFirstMemberAsync(run);
        await Restore.FollowedAsync(run);

        // No node can tell the old members of the restore. Only the operator reaches both hubs.
        var old = cluster.Hubs.Skip(1).ToList();
        await run.InjectAsync(new Cut("hub-1 hub-2", "hub-0 eu us"));
        await Restore.StartOldMembersAsync(run);
        await cluster.ReadyAsync(old, Stop);
        var status = await StatusCheck.AskAsync(run);
        Assert.True(status.Code != 0 && Regex.IsMatch(status.Errors, "histor|restore"), $"Two hubs commit, and {status}");
        await run.HealAsync();
        await Restore.RestartedAsync(run, old);
        await run.SettleAsync();
    });

    [Fact(Explicit = true)]
    public Task Node_that_is_gone_is_a_problem_until_it_is_retired() => RunAsync(async run =>
    {
        var cluster = run.Cluster;
        Host[] gone = [cluster["eu-0"], cluster["us-0"]];
        await using (var dashboard = await DashboardProcess.StartAsync(run))
        {
            await run.InjectAsync(new Kill("eu-0"));
            await run.HoldAsync(Forgotten);
            var overview = await dashboard.ReadAsync(Stop);
            run.Expect(!overview.SaysInSync, "The dashboard does not report all regions in sync", overview);
        }

        var status = await StatusCheck.AskAsync(run);
        Assert.True(status.Blames(gone[0]), $"eu-0 was killed, and {status}");

        await run.InjectAsync(new Kill("us-0", isGraceful: true));
        await run.HoldAsync(Forgotten);
        status = await StatusCheck.AskAsync(run);
        run.Expect(status.Blames(gone), "qs status names the only node of a region after its graceful stop", status);

        var restart = new Kill("hub", isGraceful: true);
        await restart.InjectAsync(run);
        await restart.HealAsync(run);
        await Convergence.WaitAsync(run, [.. cluster.Nodes.Except(gone)]);
        await run.ExpectAsync("The hub remembers nodes across its restart", StatusCheck.UntilAsync(run, "name both", s => s.Blames(gone)));

        foreach (var node in gone)
        {
            (await cluster.QsAsync(cluster.Hubs, ["node", "retire", node.Name], Stop)).Success();
        }

        await StatusCheck.HealthyAsync(run);
    });

    /// <summary>The member is the first gateway of the dashboard, which must not take its view for that of the cluster.</summary>
    [Fact(Explicit = true)]
    public Task Dashboard_reports_no_outage_if_one_member_is_partitioned() => WatchPartitionAsync("hub-0");

    /// <summary>The dashboard asks a member of the majority, for which the partitioned one is missing.</summary>
    [Fact(Explicit = true)]
    public Task Dashboard_offers_no_repair_for_a_partitioned_member() => WatchPartitionAsync("hub-2");

    [Fact(Explicit = true)]
    public Task Status_gives_the_reason_why_a_starting_node_waits() => RunAsync(async run =>
    {
        const string Reason = "waiting for 'qs hub repair hub-2'";
        await run.InjectAsync(new LostDisk("hub-2"));
        HostAnswer? ready = null;
        await Poll.UntilAsync(
            async () => (ready = await run.Cluster.ReadinessAsync(run.Cluster["hub-2"])).Body.Contains(Reason, StringComparison.Ordinal),
            "hub-2 to wait for its repair", Limits.GiveUp, () => ready, Stop);
        await run.ExpectAsync(
            "qs status gives the reason",
            StatusCheck.UntilAsync(
                run, $"print \"{Reason}\"",
                status => status.Code != 0 && $"{status.Output}{status.Errors}".Contains(Reason, StringComparison.Ordinal)
                    && !Regex.IsMatch(status.Errors, "Connection refused|Start it")));
        await run.HealAndSettleAsync();
    });

    private Task WatchPartitionAsync(string member) => RunAsync(async run =>
    {
        await using var dashboard = await DashboardProcess.StartAsync(run);
        var seen = new List<(TimeSpan After, DashboardProcess.Overview Overview)>();
        await run.InjectAsync(new Cut(member, "hub"));
        await run.HoldAsync(Limits.Status + Forgotten, async after => seen.Add((after, await dashboard.ReadAsync(Stop))));
        seen.Add((TimeSpan.MaxValue, await dashboard.ReadAsync(Stop)));

        var settled = seen.Where(look => look.After > Limits.Status).Select(look => look.Overview).ToList();
        var all = seen.ConvertAll(look => look.Overview);
        Never("The dashboard reports no outage of the hub", settled, o => Regex.IsMatch(o.Headline, "takes no writes|does not answer"));
        Never("The dashboard names the member", settled, o => !o.ToString().Contains(member, StringComparison.Ordinal));
        Never("The dashboard offers no repair", all, o => o.ToString().Contains("qs hub repair", StringComparison.Ordinal));
        Never("The dashboard shows no stack trace", all, o => Regex.IsMatch(o.ToString(), @"\sat (Orleans|System|Quicksilver)\."));
        await run.ExpectAsync("qs status names the member", StatusCheck.AgreesAsync(run, Expectations.Of(run.Cluster, run.Waiting)));
        await run.HealAndSettleAsync();

        void Never(string name, List<DashboardProcess.Overview> overviews, Predicate<DashboardProcess.Overview> isWrong) =>
            run.Expect(!overviews.Exists(isWrong), name, overviews.Find(isWrong));
    });
}
