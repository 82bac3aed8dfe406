using Quicksilver.Testing;
using Quicksilver.Testing.Kubernetes;
using static Quicksilver.Processes.Tests.Kubernetes.HelmRelease;

namespace Quicksilver.Processes.Tests.Kubernetes;

/// <summary>
/// Goal: a second cluster joins, grows, shards and renews with only the credentials of its region, and is cut off with them. Method: two
/// sites on real kubelets, under a load that writes through the second.
/// </summary>
[Collection(Alone.Name)]
public sealed class JoinedSiteTests
{
    [Fact(Explicit = true)]
    public Task A_cluster_without_the_authority_does_all_its_work_until_its_principal_is_removed() => Site.InSitesAsync(["eu", "us"], RunAsync);

    private static async Task RunAsync(KubeCluster cluster, KubeSites network, Site[] sites)
    {
        var (eu, us) = (sites[0], sites[1]);
        string[] hub = ["hub.members=1", "hub.external.domain=eu.svc.cluster.local", "dashboard.enabled=true", "tls.hubSigns=true"];
        string[] joined =
        [
            "hub.enabled=false", "tls.authoritySecret=", "tls.credentialsSecret=us", "workloadIdentity=true",
            "regions.us.upstreams={store-hub-0.eu.svc.cluster.local:30000}",
        ];
        await Task.WhenAll(eu.ApplyAsync(hub), us.ApplyAsync(joined));
        await us.Release.StatusAsync("qs access add region.us");
        await eu.ReadyAsync(240);
        Assert.Equal("limited", (await eu.Release.QsAsync("access", "certificates")).Trim());
        Assert.Contains("principal/dashboard", await eu.Release.QsAsync("access", "list"), StringComparison.Ordinal);
        await us.GetCredentialsAsync(eu);
        await us.ReadyAsync(240);
        Assert.Contains("reaches the hub", await us.Release.TestAsync(), StringComparison.Ordinal);
        var warnings = await us.Release.KubectlAsync("get", "configmap", "store-operator", "-o", "jsonpath={.data.warnings}");
        await eu.Release.QsAsync(warnings.Split('\n').Single(line => line.Contains("issuer add", StringComparison.Ordinal)).Split(": qs ")[1].Split(' '));
        Assert.Contains("may not change", (await us.TryQsAsync(us.Replica, "keyspace", "create", "own")).Errors, StringComparison.Ordinal);

        await using var load = await us.StartLoadAsync(eu);
        var before = await CertificateAsync(us);
        await us.ApplyAsync([.. joined, "regions.us.replicas=null", "regions.us.owners=2", "regions.us.edges=1", "tls.days=70"]);
        await us.ReadyAsync(360);
        Assert.Contains("store-us-owner-1", (await us.TryQsAsync(us.Replica, "region", "shard", "status", "us")).OrThrow(), StringComparison.Ordinal);
        Assert.NotEqual(before, await CertificateAsync(us));
        await load.ProgressAsync(SomeWrites, Eventually.Deadline);
        await load.PauseAsync();
        await load.VerifyAsync();
        Assert.True(load.Failed == 0, string.Join('\n', load.Errors));
        var authority = await eu.Release.KubectlAsync("get", "secret", "store-authority", "-o", @"jsonpath={.data.tls\.key}");
        Assert.DoesNotContain(authority[40..120], await us.Release.KubectlAsync("get", "secrets", "-o", "yaml"), StringComparison.Ordinal);

        Note("the operator restarts without the hub");
        network.CutOff(eu.Machine);
        await us.Release.KubectlAsync("rollout", "restart", "deployment/store-operator");
        await UntilAsync("its warning", () => warnings, async () => (warnings = await us.Release.KubectlAsync(
            "get", "configmap", "store-operator", "-o", "jsonpath={.data.warnings}")).Contains("are not renewed", StringComparison.Ordinal));
        network.Reconnect();
        await us.ReadyAsync(180);

        const string Closed = "connections with quicksilver://store/us/";
        var (start, log) = (TimeProvider.System.GetUtcNow(), "");
        await eu.Release.QsAsync("access", "remove", "region.us");
        await UntilAsync("closed connections", () => log, async () =>
            (log = await eu.Release.KubectlAsync("logs", eu.Member)).Contains(Closed, StringComparison.Ordinal));
        var took = DateTimeOffset.Parse(log.Split('\n').Last(line => line.Contains(Closed, StringComparison.Ordinal)).Split(' ')[0], null) - start;
        Note($"FIGURE the region was cut off {took.TotalSeconds:0.0} s after the start of the command");
        Assert.InRange(took, TimeSpan.Zero, TimeSpan.FromSeconds(5));
    }

    private static Task<string> CertificateAsync(Site site) =>
        site.Release.KubectlAsync("get", "secret", "store-us-certificates", "-o", @"jsonpath={.data.store-us-0\.pem}");
}
