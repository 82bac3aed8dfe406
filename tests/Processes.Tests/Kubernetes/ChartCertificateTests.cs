using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;
using Quicksilver.Testing.Kubernetes;
using static Quicksilver.Processes.Tests.Kubernetes.HelmRelease;

namespace Quicksilver.Processes.Tests.Kubernetes;

/// <summary>Runs the commands for certificates of docs/kubernetes.md as they are written, and waits for what the guide says.</summary>
[Collection(Alone.Name)]
public sealed class ChartCertificateTests
{
    private static readonly Document Guide = Document.Read("docs/kubernetes.md");

    [Fact(Explicit = true)]
    public Task A_new_release_is_limited_and_the_guide_gives_rights_revokes_a_key_and_replaces_the_authority() => InClusterAsync(async cluster =>
    {
        var release = new HelmRelease(cluster, "store");
        await release.CreateBackupVolumeAsync();
        await release.InstallAsync(
            [.. BackupValues, "hub.members=1", "regions.local.replicas=1", "tls.applications={shop}", "dashboard.enabled=true"]);
        Directory.CreateDirectory(cluster.PathOf("clone"));
        Directory.CreateSymbolicLink(cluster.PathOf("clone/infra"), Repository.PathOf("infra"));

        await GiveRightsAsync(cluster, release);
        await KeepBackupsAsync(cluster, release);
        var pods = await release.PodsAsync(".status.containerStatuses[0].containerID");
        await RevokeAsync(cluster, release);
        await ReplaceAuthorityAsync(cluster, release);
        Assert.Equal(pods, await release.PodsAsync(".status.containerStatuses[0].containerID"));

        await release.HealthyAsync();
        Assert.Contains("store-local-gateway:30000: read it", await release.TestAsync(), StringComparison.Ordinal);

        await release.UpgradeAsync("tls.hubSigns=true");
        Assert.Contains("lack tls.hubSigns", (await UpgradeWithoutValuesAsync(cluster)).Errors, StringComparison.Ordinal);
    });

    private static Task<KubeResult> UpgradeWithoutValuesAsync(KubeCluster cluster) =>
        cluster.TryHelmAsync("-n", Space, "upgrade", "store", Chart, $"--set=image.repository={KubeCluster.ImageName}");

    private static async Task GiveRightsAsync(KubeCluster cluster, HelmRelease release)
    {
        Assert.Equal("limited", await release.QsAsync("access", "certificates"));
        Assert.Contains("principal/dashboard", await release.QsAsync("access", "list"), StringComparison.Ordinal);
        var files = await release.KubectlAsync(
            "get", "secret/store-hub-certificates", "-o", "go-template={{range $file, $_ := .data}}{{$file}} {{end}}");
        Assert.DoesNotContain("authority", files, StringComparison.Ordinal);

        await release.QsAsync("keyspace", "create", "flags");
        await release.QsAsync("put", "flags", "checkout", "on");
        var shop = Path.Combine(await cluster.SaveSecretAsync(Space, "store-shop-certificate"), "shop.pem");
        Task<KubeResult> AsShopAsync(params string[] args) =>
            cluster.TryRunAsync([HostPrograms.Qs, .. args, "--certificate", shop, "--gateway", release.GatewayOf("hub"), "--timeout", "30"]);
        Assert.Equal(1, (await AsShopAsync("get", "flags", "checkout")).ExitCode);

        await RunAsync(cluster, StepsOf("Connect", count: 3)[1]);
        Assert.Equal("on", (await AsShopAsync("get", "flags", "checkout")).OrThrow());
        Assert.Contains("may not", (await AsShopAsync("put", "flags", "checkout", "off")).Errors, StringComparison.Ordinal);
        await release.BackUpAsync("limited");
    }

    private static async Task KeepBackupsAsync(KubeCluster cluster, HelmRelease release)
    {
        Assert.Contains("lack backup.enabled", (await UpgradeWithoutValuesAsync(cluster)).Errors, StringComparison.Ordinal);
        await release.KubectlAsync("get", "cronjob/store-backup");
        await release.UpgradeAsync("backup.enabled=false");
        Assert.Empty(await release.KubectlAsync("get", "cronjob/store-backup", "--ignore-not-found"));
    }

    private static async Task RevokeAsync(KubeCluster cluster, HelmRelease release)
    {
        var steps = StepsOf("Revoke the key of a node", count: 4);
        var old = Assert.Single(KeysOf("store-local-0.pem", await RunAsync(cluster, steps[2])));
        await RunAsync(cluster, steps[0]);
        await RunAsync(cluster, steps[1]);
        await UntilKeysAsync(release, "store-local-0", "store-local-0.pem", keys => keys is [var key] && key != old);
        Assert.Contains($"revoked key {old}", await RunAsync(cluster, steps[3]), StringComparison.Ordinal);
        await release.HealthyAsync();
    }

    private static async Task ReplaceAuthorityAsync(KubeCluster cluster, HelmRelease release)
    {
        var steps = StepsOf("Replace the authority", count: 5);
        var old = Assert.Single(await ReadKeysAsync(release, "store-hub-0", "ca.pem"));
        await RunAsync(cluster, steps[0]);
        await RunAsync(cluster, steps[1]);
        var created = Assert.Single(KeysOf("ca.pem", await RunAsync(cluster, "qs certificates show --directory new")));

        string[][] trustedAfter = [[old, created], [created, old], [created]];
        foreach (var (upgrade, trusted) in steps[2..].Zip(trustedAfter))
        {
            await RunAsync(cluster, upgrade);
            await UntilKeysAsync(release, "store-hub-0", "ca.pem", keys => keys.SequenceEqual(trusted));
            await UntilKeysAsync(release, "store-local-0", "ca.pem", keys => keys.SequenceEqual(trusted));
        }
    }

    internal static string[] StepsOf(string heading, int count)
    {
        var blocks = Guide.Blocks().Where(block => block.Heading == heading && block.Language == "sh").ToList();
        Assert.Equal(count, blocks.Count);
        return [.. blocks.Select(block => string.Join('\n', block.Lines))];
    }

    internal static Task<string> RunAsync(KubeCluster cluster, string commands)
    {
        Note(commands);
        return cluster.RunAsync("bash", "-ec", $$"""
            kubectl() { command kubectl -n {{Space}} "$@"; }
            helm() { command helm -n {{Space}} "$@"; }
            qs() { '{{HostPrograms.Qs}}' "$@"; }
            mkdir -p '{{cluster.PathOf("clone")}}'
            cd '{{cluster.PathOf("clone")}}'
            {{commands}}
            """);
    }

    private static Task UntilKeysAsync(HelmRelease release, string pod, string file, Func<string[], bool> isExpected)
    {
        string[] keys = [];
        var round = 0;
        return UntilAsync($"other keys in {file} of {pod}", () => string.Join(' ', keys), async () =>
        {
            // A change of the pod makes the kubelet update its files at once, instead of within two minutes.
            await release.KubectlAsync("annotate", "--overwrite", "pod", pod, $"round={++round}");
            keys = await ReadKeysAsync(release, pod, file);
            return isExpected(keys);
        });
    }

    private static async Task<string[]> ReadKeysAsync(HelmRelease release, string pod, string file) =>
        KeysOf(file, await release.KubectlAsync("exec", pod, "--", "qs", "certificates", "show", "--directory", "/etc/quicksilver"));

    /// <summary>Returns the key IDs that the output of <c>qs certificates show</c> lists for a file.</summary>
    private static string[] KeysOf(string file, string output)
    {
        var lines = output.Split('\n').Select(line => line.Split(' '));
        return [.. lines.Where(words => Path.GetFileName(words[0]) == file).Select(words => words[^1])];
    }
}
