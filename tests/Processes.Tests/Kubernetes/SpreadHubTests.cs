using System.Text.Json.Nodes;
using Quicksilver.Testing;
using Quicksilver.Testing.Kubernetes;
using static Quicksilver.Processes.Tests.Kubernetes.HelmRelease;

namespace Quicksilver.Processes.Tests.Kubernetes;

/// <summary>
/// Goal: a hub over three clusters takes writes without any one of them, and loses none. Method: three releases on real kubelets, whose
/// pods reach each other only through Services and long links, under a checked load.
/// </summary>
[Collection(Alone.Name)]
public sealed class SpreadHubTests
{
    private static readonly string[] Regions = ["eu", "us", "asia"];
    private static readonly TimeSpan KillSwitchLimit = TimeSpan.FromSeconds(10);

    // Kubernetes gives the first addresses of its range only to Services that ask for them.
    private static readonly string[] Three =
        ["hub.spread.store-hub-0=10.96.0.10", "hub.spread.store-hub-us-0=10.96.0.20", "hub.spread.store-hub-asia-0=10.96.0.30"];

    private static readonly string[] Five = [.. Three, "hub.spread.store-hub-1=10.96.0.11", "hub.spread.store-hub-2=10.96.0.12"];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public Task Writes_survive_the_loss_of_any_cluster() => Site.InSitesAsync(Regions, LoseAsync);

    [Fact(Explicit = true)]
    public Task A_restore_ends_with_one_history_and_a_replaced_cluster_joins_it() => Site.InSitesAsync(Regions, RestoreAsync);

    [Fact(Explicit = true)]
    public Task A_running_hub_is_spread_upgraded_and_repaired_and_no_write_fails() => Site.InSitesAsync(Regions, ConvertAsync);

    /// <summary>This is how the guide for Azure moves from one small cluster to three.</summary>
    [Fact(Explicit = true)]
    public Task A_new_hub_starts_from_the_backup_of_a_small_cluster() => Site.InSitesAsync(Regions, async (cluster, _, sites) =>
    {
        var (eu, us, asia) = (sites[0], sites[1], sites[2]);
        string[] values = Three;
        await BackUpSmallClusterAsync(new(cluster, "small", eu.Region));

        await ApplyAsync(eu, [.. values, "backup.volumeClaim=backups", "restore.name=move", "restore.url=/backup/store"]);
        await us.Release.CreateBackupVolumeAsync();
        await Task.WhenAll(ApplyAsync(us, [.. values, .. BackupValues, "backup.url=/backup/spread"]), ApplyAsync(asia, values));
        await Task.WhenAll(us.CopyAuthorityAsync(eu), asia.CopyAuthorityAsync(eu));
        await Eventually.TrueAsync(
            async () => (await eu.Release.TryQsAsync("node", "retire", "small-local-0")).ExitCode == 0, "the retirement of the old replica",
            TestContext.Current.CancellationToken, TimeSpan.FromMinutes(5));
        await ReadyAsync(sites, 300);
        await Task.WhenAll(sites.Select(site => FlagAsync(site, isOn: true)));

        await ApplyAsync(eu, values);
        await eu.ReadyAsync(120);
        await asia.Release.QsAsync("flag", "off", "flags", "checkout");
        await Task.WhenAll(sites.Select(site => FlagAsync(site, isOn: false)));
        await us.Release.BackUpAsync("moved");
    });

    private static async Task BackUpSmallClusterAsync(HelmRelease small)
    {
        const string Place = @"nodeSelector.kubernetes\.io/hostname=node-1";
        await small.CreateBackupVolumeAsync();
        await small.InstallAsync(
            [.. BackupValues, "hub.members=1", "regions.local.replicas=1", $"nodes.{Place}", $"operator.{Place}"]);
        await small.QsAsync("keyspace", "create", "flags");
        await small.QsAsync("flag", "on", "flags", "checkout");
        await small.BackUpAsync("last");
    }

    private static async Task InstallAsync(KubeSites network, Site[] sites)
    {
        var (eu, us, asia) = (sites[0], sites[1], sites[2]);
        SetRoundTrips(network, 80);
        await ApplyAsync(eu, Three);
        await us.Release.CreateBackupVolumeAsync();
        await Task.WhenAll(us.CopyAuthorityAsync(eu), asia.CopyAuthorityAsync(eu));
        await ApplyAsync(us, [.. Three, .. BackupValues]);
        await AssertNoHubAsync([eu, us], asia);
        await ApplyAsync(asia, Three);
        await ReadyAsync(sites, 240);
    }

    private static async Task LoseAsync(KubeCluster cluster, KubeSites network, Site[] sites)
    {
        await InstallAsync(network, sites);
        await using var euLoad = await sites[0].StartLoadAsync();
        await using var usLoad = await sites[1].StartLoadAsync();
        await using var asiaLoad = await sites[2].StartLoadAsync();
        KubeLoad[] loads = [euLoad, usLoad, asiaLoad];
        await sites[0].Release.QsAsync("keyspace", "create", "flags");
        foreach (var site in sites)
        {
            // The qs of a replica's pod has the rights of its region.
            await sites[0].Release.QsAsync("access", "add", $"region.{site.Region}", "--write", "flags");
        }

        var times = new List<TimeSpan>();
        foreach (var near in (int[])[80, 20])
        {
            SetRoundTrips(network, near);
            foreach (var lost in sites)
            {
                times.Add(await CutOffAsync(network, sites, loads, lost));
            }
        }

        await FinishAsync(loads);
        Assert.All(times, time => Assert.InRange(time, TimeSpan.Zero, KillSwitchLimit));
    }

    private static async Task RestoreAsync(KubeCluster cluster, KubeSites network, Site[] sites)
    {
        var (eu, us, asia) = (sites[0], sites[1], sites[2]);
        await InstallAsync(network, sites);
        await using var euLoad = await eu.StartLoadAsync();
        await using var usLoad = await us.StartLoadAsync();
        await using var asiaLoad = await asia.StartLoadAsync();
        KubeLoad[] loads = [euLoad, usLoad, asiaLoad];
        await FinishAsync(loads);
        await us.Release.BackUpAsync("first");
        await eu.Release.QsAsync("put", KubeLoad.Keyspace, "mistake", "1");
        var start = TimeProvider.System.GetTimestamp();
        await us.Release.BeginUpgradeAsync("restore.name=good", "restore.acceptLoss=true");
        await us.ReadyAsync(180);
        await ReadyAsync([eu, asia], 60);
        Note($"FIGURE the restore took {TimeProvider.System.GetElapsedTime(start).TotalSeconds:0} s");
        await Task.WhenAll(loads.Select(load => load.ResumeAsync()));
        await ReplaceClusterAsync(us);
        await ReadyAsync(sites, 240);
        await FinishAsync(loads);
        await VerifyAsync(sites);
        Assert.Equal(3, (await eu.TryQsAsync(eu.Replica, "get", KubeLoad.Keyspace, "mistake")).ExitCode);
    }

    /// <summary>Installs a release again without anything that it had. Its values still name a restore, which must not repeat.</summary>
    private static async Task ReplaceClusterAsync(Site site)
    {
        await site.Release.UninstallAsync();
        await site.Release.KubectlAsync("wait", "--for=delete", $"service/{site.Member}", "--timeout=30s");
        await site.Release.KubectlAsync("delete", "configmap/store-operator", $"pvc/data-{site.Member}", $"pvc/data-{site.Replica}");
        await ApplyAsync(site, [.. Three, .. BackupValues, "restore.name=good"]);
        await site.Release.StatusAsync("restore good was refused", 60);
        await site.Release.BeginUpgradeAsync("restore.name=");
    }

    /// <summary>Two of three members are a majority, but a new hub needs all.</summary>
    private static async Task AssertNoHubAsync(Site[] present, Site missing)
    {
        foreach (var site in present)
        {
            var pods = new Dictionary<string, string>();
            await UntilAsync(
                $"{site.Member} to run", () => string.Join(' ', pods),
                async () => (pods = await site.Release.PodsAsync(".status.phase")).GetValueOrDefault(site.Member) == "Running", 90);
        }

        var write = await present[0].TryQsAsync(present[0].Member, "keyspace", "create", "early", "--timeout", "15");
        Assert.True(write.ExitCode == 6, write.ToString());
        await NamedAsync(present, missing);
    }

    /// <summary>Cuts a site off while its member leads. Returns the time until a flag was off in both other regions.</summary>
    private static async Task<TimeSpan> CutOffAsync(KubeSites network, Site[] sites, KubeLoad[] loads, Site lost)
    {
        Site[] others = [sites[lost.Machine % 3], sites[(lost.Machine + 1) % 3]];
        KubeLoad[] running = [.. others.Select(site => loads[site.Machine - 1])];
        await lost.Release.QsAsync("flag", "on", "flags", "checkout");
        await Task.WhenAll(others.Select(site => FlagAsync(site, isOn: true)));
        KubeResult? transfer = null;
        await UntilAsync($"{lost.Member} to lead", () => transfer, async () =>
        {
            transfer = await lost.Release.TryQsAsync("hub", "transfer", "--to", lost.Member);
            var said = $"{transfer.Output}{transfer.Errors}";
            return said.Contains($"{lost.Member} is the leader.", StringComparison.Ordinal)
                || said.Contains($"The leader is {lost.Member}.", StringComparison.Ordinal);
        }, 30);
        await ProgressAsync(loads, 3);

        // A new qs for each read would add its start to the time.
        await using var first = others[0].Watch("flags");
        await using var second = others[1].Watch("flags");
        await Task.WhenAll(first.WaitForOutputAsync("progress", Stop), second.WaitForOutputAsync("progress", Stop));

        var before = running.Select(load => load.Acknowledged).ToList();
        Note($"cutting off {lost.Region}");
        var start = TimeProvider.System.GetTimestamp();
        network.CutOff(lost.Machine);
        KubeResult? off = null;
        await UntilAsync("qs flag off", () => off, async () =>
        {
            off = await others[0].TryQsAsync(others[0].Replica, "flag", "off", "flags", "checkout");
            Note($"after {TimeProvider.System.GetElapsedTime(start).TotalSeconds:0.0} s: {off}");
            return off.ExitCode == 0;
        }, 60);
        await Task.WhenAll(first.WaitForOutputAsync("checkout", Stop), second.WaitForOutputAsync("checkout", Stop));
        var took = TimeProvider.System.GetElapsedTime(start);
        await Task.WhenAll(others.Select(site => FlagAsync(site, isOn: false)));

        var stalled = loads[lost.Machine - 1].Acknowledged;
        await ProgressAsync(running, 5);
        var gap = running.Zip(before, (load, since) => load.LongestGap(since)).Max();
        Note($"FIGURE without {lost.Region}: flag off in both others after {took.TotalSeconds:0.0} s, load's gap {gap.TotalSeconds:0.0} s");
        await NamedAsync(others, lost);

        // The cut is real, and the region behind it still serves reads.
        await FlagAsync(lost, isOn: true);
        Assert.Equal(stalled, loads[lost.Machine - 1].Acknowledged);

        network.Reconnect();
        await ProgressAsync(loads, 3);
        await FlagAsync(lost, isOn: false);
        await Task.WhenAll(sites.Select(site => site.Release.StatusAsync("ready", 90)));
        Note($"{lost.Region} is back");
        return took;
    }

    /// <summary>Waits until the region's own copy of the flag has that state.</summary>
    private static Task FlagAsync(Site site, bool isOn)
    {
        KubeResult? read = null;
        return UntilAsync($"the flag to be {isOn} in {site.Region}", () => read, async () =>
        {
            read = await site.TryQsAsync(site.Replica, "get", "flags", "checkout", "--consistency", "eventual");
            return read.ExitCode == 0 && (bool?)JsonNode.Parse(read.Output)?["enabled"] == isOn;
        }, 45);
    }

    private static async Task ConvertAsync(KubeCluster cluster, KubeSites network, Site[] sites)
    {
        var (eu, us, asia) = (sites[0], sites[1], sites[2]);
        SetRoundTrips(network, 20);
        await eu.ApplyAsync([]);
        await Task.WhenAll(us.CopyAuthorityAsync(eu), asia.CopyAuthorityAsync(eu));
        await eu.ReadyAsync(240);

        // The only replica of a region is replaced too, so each load needs a second gateway.
        await using var euLoad = await eu.StartLoadAsync(eu.Release.GatewayOf(eu.HubName));
        await eu.ApplyAsync(Five);
        await Task.WhenAll(ApplyAsync(us, Five), ApplyAsync(asia, Five));
        await ReadyAsync(sites, 600);
        Assert.Equal(5, (await MembersAsync(us)).Length);
        Note($"with five members: {euLoad}");

        await Task.WhenAll(sites.Select(site => ApplyAsync(site, Three)));
        await ReadyAsync(sites, 600);
        Assert.Equal([eu.Member, asia.Member, us.Member], await MembersAsync(us));
        await eu.Release.KubectlAsync(
            "wait", "--for=delete", "--timeout=30s", "pod/store-hub-1", "pod/store-hub-2", "service/store-hub-1", "service/store-hub-2");
        Note($"with three members: {euLoad}");

        await using var usLoad = await us.StartLoadAsync(us.Release.GatewayOf(us.HubName));
        KubeLoad[] loads = [euLoad, usLoad];
        await UpgradeAtOnceAsync(cluster, sites);
        Note($"after the upgrades: {euLoad}; {usLoad}");

        var before = usLoad.Acknowledged;
        var start = TimeProvider.System.GetTimestamp();
        await us.Release.KubectlAsync("delete", "--wait=false", $"pvc/data-{us.Member}", $"pod/{us.Member}");
        await UntilAsync("the repair", () => usLoad, async () =>
            (await us.Release.KubectlAsync("logs", "deployment/store-operator"))
                .Contains($"hub repair {us.Member}", StringComparison.Ordinal), 180);
        await ReadyAsync(sites, 240);
        var took = TimeProvider.System.GetElapsedTime(start);
        Note($"FIGURE a lost volume: repaired after {took.TotalSeconds:0} s, load's gap {usLoad.LongestGap(before).TotalSeconds:0.0} s");

        await FinishAsync(loads);
        await VerifyAsync(sites);
        Assert.All(loads, load => Assert.Equal(0, load.Failed + load.Unknown));
    }

    /// <summary>Upgrades all releases at the same time, and fails if two members are down together.</summary>
    private static async Task UpgradeAtOnceAsync(KubeCluster cluster, Site[] sites)
    {
        await using var watch = cluster.Start(
            "kubectl", "get", "pods", "--all-namespaces", "-l", "quicksilver-orleans/role=hub", "--no-headers", "--watch");
        await watch.WaitForOutputAsync(sites[0].Member, Stop);
        await Task.WhenAll(sites.Select(site => site.Release.BeginUpgradeAsync($"image.tag={KubeCluster.SecondTag}")));
        await ReadyAsync(sites, 600);

        var (down, stopped) = (new HashSet<string>(), new HashSet<string>());
        foreach (var words in watch.Output.Split('\n').Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)))
        {
            if (words is [_, var pod, "1/1", "Running", ..])
            {
                down.Remove(pod);
            }
            else if (words is [_, var other, ..] && down.Add(other))
            {
                stopped.Add(other);
                Assert.True(down.Count == 1, $"{string.Join(" and ", down)} were down at one time:\n{watch.Output}");
            }
        }

        Assert.Equal(3, stopped.Count);
        foreach (var site in sites)
        {
            var images = await site.Release.PodsAsync(".spec.containers[0].image");
            Assert.Equal($"{KubeCluster.ImageName}:{KubeCluster.SecondTag}", Assert.Single(images.Values.Distinct()));
        }
    }

    private static void SetRoundTrips(KubeSites network, int nearMilliseconds)
    {
        Note($"FIGURE round trips: eu to us {nearMilliseconds} ms, both to asia 80 ms");
        network.SetRoundTrip(1, 2, TimeSpan.FromMilliseconds(nearMilliseconds));
        network.SetRoundTrip(1, 3, TimeSpan.FromMilliseconds(80));
        network.SetRoundTrip(2, 3, TimeSpan.FromMilliseconds(80));
    }

    private static Task ApplyAsync(Site site, string[] values) => site.ApplyAsync([$"hub.name={site.HubName}", "hub.members=1", .. values]);

    private static Task ReadyAsync(Site[] sites, int seconds) => Task.WhenAll(sites.Select(site => site.ReadyAsync(seconds)));

    private static Task NamedAsync(Site[] sites, Site missing) => Task.WhenAll(
        sites.Select(async site => Note($"{site.Region}: {await site.Release.StatusAsync($"{missing.Member} does not answer", 60)}")));

    private static async Task<string[]> MembersAsync(Site site) =>
    [
        .. (await site.Release.QsAsync("hub", "list")).Split('\n').Where(line => !line.EndsWith("invited", StringComparison.Ordinal))
            .Select(line => line.Split(' ')[0]).Order(StringComparer.Ordinal),
    ];

    private static Task VerifyAsync(Site[] sites) => Task.WhenAll(sites.Select(site => site.VerifyAsync(sites.Select(one => one.Member))));

    private static Task ProgressAsync(KubeLoad[] loads, int writes) =>
        Task.WhenAll(loads.Select(load => load.ProgressAsync(writes, Eventually.Deadline)));

    /// <summary>Pauses the loads, and fails if an acknowledged write is lost.</summary>
    private static Task FinishAsync(KubeLoad[] loads) => Task.WhenAll(loads.Select(async load =>
    {
        await load.ProgressAsync(SomeWrites, Eventually.Deadline);
        await load.PauseAsync();
        Note($"{load}, longest gap {load.LongestGap().TotalSeconds:0.0} s\n{string.Join('\n', load.Errors.Take(10))}");
        await load.VerifyAsync();
    }));
}
