using System.Globalization;
using Quicksilver.Testing;
using Quicksilver.Testing.Kubernetes;
using static Quicksilver.Processes.Tests.Kubernetes.HelmRelease;

namespace Quicksilver.Processes.Tests.Kubernetes;

/// <summary>
/// Goal: the runbook for two clusters keeps every replicated write, and the old hub stops when it returns. Method: the values and
/// commands of <c>docs/several-clusters.md</c> on real kubelets, under a load in each cluster. The old hub is only cut off, and keeps writing.
/// </summary>
[Collection(Alone.Name)]
public sealed class HubTakeoverTests
{
    /// <summary>In place of <c>example.com</c>. The Services of a site are <c>NAME.REGION</c> in it.</summary>
    private const string Domain = "svc.cluster.local";

    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(80);
    private static readonly string[] OldMembers = ["store-hub-0", "store-hub-1", "store-hub-2"];
    private static readonly string[] NewMembers = ["store-hub-us-0", "store-hub-us-1", "store-hub-us-2"];

    private static int Mebibytes => Environment.GetEnvironmentVariable("QS_TAKEOVER_MIB") is { } size
        ? int.Parse(size, CultureInfo.InvariantCulture)
        : 16 * Math.Min(Soak.Rounds(64), 64);

    /// <summary>For a step that may copy all data.</summary>
    private static int StepSeconds => 300 + (Mebibytes / 2);

    [Fact(Explicit = true)]
    public Task The_runbook_keeps_every_replicated_write_and_fences_the_old_hub() => Site.InSitesAsync(["eu", "us"], TakeOverAsync);

    private static async Task TakeOverAsync(KubeCluster cluster, KubeSites network, Site[] sites)
    {
        var (eu, us) = (sites[0], sites[1]);
        await InstallAsync(cluster, eu, us);
        await using var euLoad = await eu.StartLoadAsync();
        await using var usLoad = await us.StartLoadAsync(eu);
        await eu.Release.QsAsync("keyspace", "create", "bulk");
        await euLoad.FillAsync("bulk", Mebibytes);
        await usLoad.VerifyAsync();
        Note($"{Mebibytes} MiB are written");
        await us.Release.BackUpAsync("hourly");
        network.SetRoundTrip(eu.Machine, us.Machine, RoundTrip);
        await usLoad.ProgressAsync(SomeWrites, Eventually.Deadline);

        Note("cutting off eu");
        network.CutOff(eu.Machine);
        var acknowledged = euLoad.AcknowledgedKeys;
        await euLoad.ProgressAsync(SomeWrites, Eventually.Deadline);
        await euLoad.PauseAsync();
        var replicated = await ScanAsync(us);
        var before = usLoad.Acknowledged;
        var lost = acknowledged.Concat(usLoad.AcknowledgedKeys).Count(key => !replicated.Contains(key, StringComparison.Ordinal));
        Note($"FIGURE {lost} of {acknowledged.Count + before} writes were acknowledged before the loss, and not replicated");
        Assert.InRange(lost, 0, SomeWrites / 2);

        await RunAsync(cluster, us, "kubectl wait");
        await us.CopyAuthorityAsync(eu);
        await RunAsync(cluster, us, "hub.name=hub-us");
        await usLoad.ProgressAsync(SomeWrites, Eventually.Deadline);
        var outage = usLoad.LongestGap(before);
        Note($"FIGURE with {Mebibytes} MiB, writes resumed {outage.TotalSeconds:0} s after the loss: {usLoad}");
        Assert.Empty(replicated.Split('\n').Except((await ScanAsync(us)).Split('\n')));
        await us.Release.QsAsync("get", "bulk", "000000", "--range", "0-9");
        await us.Release.BackUpAsync("next");
        Assert.NotEmpty(Directory.GetFiles(Assert.Single(Directory.GetDirectories(cluster.PathOf("backups/store"), "restored-*"))));

        network.Reconnect();
        var fenced = await FencedAsync(eu);
        network.SetRoundTrip(eu.Machine, us.Machine, TimeSpan.Zero);
        await RunAsync(cluster, eu, "hub.enabled=false");
        await RunAsync(cluster, us, "restore.name= ");
        await usLoad.ProgressAsync(SomeWrites, Eventually.Deadline);
        await usLoad.PauseAsync();
        await Task.WhenAll(sites.Select(site => site.VerifyAsync(NewMembers)));

        var rows = await ScanAsync(eu);
        Assert.All(usLoad.AcknowledgedKeys.Skip(before), key => Assert.Contains(key, rows, StringComparison.Ordinal));
        Assert.DoesNotContain(euLoad.AcknowledgedKeys[^1], rows, StringComparison.Ordinal);
        Assert.InRange(outage, TimeSpan.Zero, TimeSpan.FromMinutes(10));
        Assert.InRange(fenced, TimeSpan.Zero, TimeSpan.FromMinutes(1));
    }

    private static async Task InstallAsync(KubeCluster cluster, Site eu, Site us)
    {
        await eu.ApplyAsync([$"hub.external.domain=eu.{Domain}", "tls.hubSigns=true"]);
        await us.Release.CreateBackupVolumeAsync();
        await eu.ReadyAsync(240);
        await us.GetCredentialsAsync(eu);
        var file = cluster.PathOf("us.yaml");
        await File.WriteAllTextAsync(file, Printed("upstreams:"), TestContext.Current.CancellationToken);
        await us.ApplyAsync([.. BackupValues, "backup.secret=", "tls.authoritySecret="], file);
        await us.ReadyAsync(240);

        // Without a restore, no hub starts beside a region with data.
        await us.Release.BeginUpgradeAsync("hub.enabled=true", "hub.name=hub-us", "tls.credentialsSecret=", "tls.authoritySecret=store-authority");
        await us.Release.StatusAsync("store-hub-us would start empty", 60);
        await cluster.HelmAsync("-n", us.Region, "rollback", "store");
        await us.ReadyAsync(120);
    }

    /// <summary>Returns the time until all old members are fenced. It reads their logs, since a client might fence them.</summary>
    private static async Task<TimeSpan> FencedAsync(Site eu)
    {
        Note("eu returns");
        var start = TimeProvider.System.GetTimestamp();
        foreach (var member in OldMembers)
        {
            await UntilAsync($"{member} to be fenced", () => "no such line in its log", async () =>
                (await eu.Release.KubectlAsync("logs", member)).Contains("takes no writes and serves only", StringComparison.Ordinal), 100);
        }

        var took = TimeProvider.System.GetElapsedTime(start);
        Note($"FIGURE the old hub was fenced after {took.TotalSeconds:0} s");
        var write = await eu.TryQsAsync(eu.Member, "put", KubeLoad.Keyspace, "late", "1", "--timeout", "5");
        Assert.Contains("takes no writes", write.Errors, StringComparison.Ordinal);
        return took;
    }

    /// <summary>The rows of the loads in the region's own copy.</summary>
    private static async Task<string> ScanAsync(Site site) =>
        (await site.TryQsAsync(site.Replica, "scan", KubeLoad.Keyspace, "--consistency", "eventual", "--timeout", "30")).OrThrow();

    /// <summary>Runs a block of the manual in a shell whose current cluster is the site.</summary>
    private static async Task RunAsync(KubeCluster cluster, Site site, string part)
    {
        Note($"{site.Region}: {Printed(part)}");
        await cluster.RunAsync("timeout", $"{StepSeconds}", "bash", "-euc", $$"""
            kubectl() { command kubectl -n {{site.Region}} "$@"; }
            helm() { command helm -n {{site.Region}} "$@"; }
            {{Printed("new=")}}
            {{Printed(part)}}
            """);
    }

    private static string Printed(string part) => Document.Read("docs/several-clusters.md").Blocks()
        .Select(block => string.Join('\n', block.Lines).Replace("example.com", Domain, StringComparison.Ordinal))
        .Single(text => text.Contains(part, StringComparison.Ordinal));
}
