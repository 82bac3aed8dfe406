using Quicksilver.Testing;
using Quicksilver.Testing.Kubernetes;
using static Quicksilver.Processes.Tests.Kubernetes.HelmRelease;

namespace Quicksilver.Processes.Tests.Kubernetes;

/// <summary>
/// One of several clusters, played by a machine of <see cref="KubeSites"/>. It has the release <c>store</c> with a region of one replica,
/// in a namespace with the name of that region. The first site generates the authority, and its hub has the default name.
/// </summary>
internal sealed class Site(KubeCluster cluster, int machine, string region)
{
    private const string Authority = "store-authority";
    private const string Operator = "deployment/store-operator";

    public int Machine => machine;

    public string Region => region;

    public string HubName => machine == 1 ? "hub" : $"hub-{region}";

    /// <summary>The first member of the hub in this site.</summary>
    public string Member => $"store-{HubName}-0";

    public string Replica => $"store-{region}-0";

    public HelmRelease Release => new(cluster, "store", region, HubName);

    /// <summary>Runs a story in a new cluster, with a site for each region.</summary>
    public static Task InSitesAsync(string[] regions, Func<KubeCluster, KubeSites, Site[], Task> story) =>
        InClusterAsync(regions, async cluster =>
        {
            await using var network = await KubeSites.CreateAsync(cluster);
            await story(cluster, network, [.. regions.Select((name, index) => new Site(cluster, index + 1, name))]);
        });

    /// <summary>Installs or upgrades the release without waiting. No earlier value is kept.</summary>
    /// <param name="file">More values, which the others override.</param>
    public Task ApplyAsync(string[] values, string file = "/dev/null")
    {
        Note($"{region}: helm upgrade --install {string.Join(' ', values)}");
        var place = $@"nodeSelector.kubernetes\.io/hostname=node-{machine}";
        string[] all =
        [
            $"image.repository={KubeCluster.ImageName}", $"image.tag={KubeCluster.Tag}", $"nodes.minReadySeconds={DnsSeconds}",
            $"nodes.{place}", $"operator.{place}", "hub.external.type=ClusterIP", $"tls.authoritySecret={(machine == 1 ? "" : Authority)}",
            "regions.local.enabled=false", $"regions.{region}.replicas=1", .. values,
        ];
        return cluster.HelmAsync(
            ["-n", region, "upgrade", "--install", "store", "infra/chart", "-f", file, .. all.Select(value => $"--set={value}")]);
    }

    public async Task CopyAuthorityAsync(Site first)
    {
        await first.Release.KubectlAsync("wait", "--for=create", $"secret/{Authority}", "--timeout=1m");
        var secret = await first.Release.KubectlAsync("get", "secret", Authority, "-o", "yaml");
        var file = cluster.PathOf($"authority-{region}.yaml");
        secret = secret.Replace($"namespace: {first.Region}", $"namespace: {region}", StringComparison.Ordinal);
        await File.WriteAllTextAsync(file, secret, TestContext.Current.CancellationToken);
        await Release.KubectlAsync("create", "-f", file);
    }

    /// <summary>Makes the credentials of this site's region at the hub, and puts them into a Secret with the region's name.</summary>
    public async Task GetCredentialsAsync(Site hub)
    {
        var file = cluster.PathOf($"{region}.key");
        await File.WriteAllTextAsync(file, await hub.Release.QsAsync("access", "add", $"region.{region}"), TestContext.Current.CancellationToken);
        await Release.KubectlAsync("create", "secret", "generic", region, $"--from-file={file}");
    }

    /// <summary>Waits until the operator with the newest values has found nothing missing, in a round that began after this call.</summary>
    public async Task ReadyAsync(int seconds)
    {
        await Release.KubectlAsync("rollout", "status", Operator, $"--timeout={seconds}s");
        await cluster.RunAsync("timeout", $"{seconds}", "kubectl", "-n", region, "exec", Operator, "--", "quicksilver-operator", "wait");
        Note($"{region} is ready");
    }

    /// <summary>Starts a load in this site, which writes through its region.</summary>
    public Task<KubeLoad> StartLoadAsync(params string[] fallbacks) => StartLoadAsync(this, fallbacks);

    /// <summary>The same with the certificate <c>admin</c> of another site.</summary>
    public async Task<KubeLoad> StartLoadAsync(Site certified, params string[] fallbacks) => await KubeLoad.StartAsync(
        cluster, await certified.Release.SaveCertificateAsync(), [Release.GatewayOf(region), .. fallbacks],
        TestContext.Current.CancellationToken, machine);

    /// <summary>Runs the precompiled <c>qs</c> of a pod, with its node as the gateway.</summary>
    public Task<KubeResult> TryQsAsync(string pod, params string[] args) =>
        cluster.TryKubectlAsync(["-n", region, "exec", pod, "--", "qs", .. args]);

    /// <summary>Prints a line of progress, and then the next change that this site's replica applies to the keyspace.</summary>
    public ChildProcess Watch(string keyspace) => cluster.Start(
        "kubectl", "-n", region, "exec", Replica, "--", "qs", "watch", keyspace, "--progress", "--limit", "1", "--timeout", "30");

    /// <summary>Fails unless these members and this site's replica have one history and the same data.</summary>
    public async Task VerifyAsync(IEnumerable<string> members)
    {
        // The replicas of other sites have no address here: the status has their reports, and they are not compared.
        Note($"{region}: {(await TryQsAsync(Replica, "status", "--timeout", "30")).OrThrow()}");
        var result = await TryQsAsync(Replica, "verify", "--reachable", "--timeout", "30");
        Note($"{region}: {result}");
        Assert.True(result.ExitCode == 0, result.ToString());
        Assert.All(members.Append(Replica), node => Assert.Matches($"(?m)^{node} +equal ", result.Output));
    }
}
