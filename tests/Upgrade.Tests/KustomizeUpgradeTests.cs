using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;
using Quicksilver.Testing.Kubernetes;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: an installation from the last release keeps its data and its overlays, with today's manifests and then with the chart.
/// Method: the steps of infra/kubernetes/README.md on real kubelets, under a checked load. qs makes the certificates, not cert-manager.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class KustomizeUpgradeTests : IAsyncDisposable
{
    private const string Space = "quicksilver";
    private const string Wait = "--timeout=5m";

    /// <summary>Both the cache of DNS and minReadySeconds, which are 30 s in production.</summary>
    private const int Seconds = 4;

    private readonly long _start = TimeProvider.System.GetTimestamp();
    private readonly TempDirectory _release = new();
    private KubeCluster _cluster = null!;
    private KubeLoad _load = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string Certificates => _cluster.PathOf("certificates");

    [Fact(Explicit = true)]
    public async Task Installation_from_released_manifests_is_upgraded_restored_and_moved_to_the_chart_with_its_data()
    {
        var image = await ReleasedImage.BuildAsync(_release, Stop);
        _cluster = await KubeCluster.StartAsync(Stop, dnsSeconds: Seconds);
        try
        {
            await InstallAsync(image);
            await UpgradeAsync();
            await ScaleAsync();
            await ForwardAsync();
            await RestoreAsync();
            await MoveToChartAsync();
        }
        catch
        {
            TestContext.Current.TestOutputHelper!.WriteLine(await _cluster.DescribeAsync(Space));
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await (_load?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_cluster?.DisposeAsync() ?? ValueTask.CompletedTask);
        _release.Dispose();
    }

    private async Task InstallAsync(string image)
    {
        using var build = new ReleasedBuild(Releases.Last);
        await _cluster.LoadImageAsync(image);
        var manifests = _release.Sub("infra/kubernetes");
        await KubectlAsync("apply", "-f", $"{manifests}/namespace/namespace.yaml", "-f", $"{manifests}/namespace/network.yaml");

        await _cluster.RunAsync(build.PathOf("qs"), "certificates", "init", "prod", "--directory", Certificates);
        await _cluster.RunAsync(build.PathOf("qs"), "certificates", "application", "admin", "--directory", Certificates);
        await KubectlAsync("create", "configmap", "authorities", $"--from-file={Certificates}/ca.pem");
        foreach (var node in new[] { "hub-0", "hub-1", "hub-2", "eu-0", "eu-1" })
        {
            await CertifyAsync(build.PathOf("qs"), node, node, "node", node, "--region", node.Split('-')[0]);
        }

        await KubectlAsync("apply", "-k", NodeOverlay(manifests, "hub", ReleasedImage.Tag));
        await KubectlAsync("apply", "-k", NodeOverlay(manifests, "eu", ReleasedImage.Tag));
        await _cluster.RunAsync($"{manifests}/hub/rollout.sh", "--timeout", "300");
        await KubectlAsync("rollout", "status", "deployment/eu-operator", Wait);
        _load = await KubeLoad.StartAsync(_cluster, $"{Certificates}/admin.pem", [$"eu-gateway.{Space}.svc:30000"], Stop);
        await CheckAsync("installed");
    }

    private async Task UpgradeAsync()
    {
        await _cluster.LoadBuildAsync();

        // eu-0 is down when the change arrives. A rolling update of Kubernetes would stop eu-1 now.
        var machine = await KubectlAsync("get", "pod/eu-0", "-o=jsonpath={.spec.nodeName}");
        var survivor = await UidsAsync("eu-1");
        await KubectlAsync("cordon", machine);
        await KubectlAsync("delete", "pod/eu-0");
        await KubectlAsync("apply", "-k", NodeOverlay(Manifests, "eu", KubeCluster.Tag));
        var status = "";
        await Eventually.TrueAsync(
            async () => (status = await KubectlAsync("get", "configmap/eu-operator", "--ignore-not-found", "-o=jsonpath={.data.status}"))
                .Contains("to be ready; 1 of 2 pods are outdated", StringComparison.Ordinal),
            "the operator to wait for eu-0", Stop, ChildProcess.Limit, () => status);
        await _load.ProgressAsync(10 * Seconds);
        Assert.Equal(survivor, await UidsAsync("eu-1"));
        await KubectlAsync("uncordon", machine);
        await KubectlAsync("rollout", "status", "deployment/eu-operator", Wait);

        await KubectlAsync("apply", "-k", NodeOverlay(Manifests, "hub", KubeCluster.Tag));
        await _cluster.RunAsync("infra/kubernetes/hub/rollout.sh", "--timeout", "300");
        var images = await KubectlAsync("get", "pods", "-o=jsonpath={.items[*].spec.containers[0].image}");
        Assert.Equal(Enumerable.Repeat($"{KubeCluster.ImageName}:{KubeCluster.Tag}", 6), images.Split(' '));
        await KubectlAsync("exec", "hub-0", "--", "qs", "access", "certificates", "all", "--timeout", "60");
        await KubectlAsync("exec", "hub-0", "--", "qs", "hub", "upgrade", "--timeout", "60");
        await CheckAsync("upgraded");
    }

    private async Task ScaleAsync()
    {
        await CertifyAsync(HostPrograms.Qs, "eu-2", "eu-2", "node", "eu-2", "--region", "eu");
        var before = await UidsAsync("eu-0", "eu-1");
        await KubectlAsync("scale", "statefulset/eu", "--replicas=3");
        await KubectlAsync("wait", "statefulset/eu", "--for=jsonpath={.status.readyReplicas}=3", Wait);
        await _load.VerifyAsync($"eu-2.eu.{Space}.svc:30000");
        Assert.Equal(before, await UidsAsync("eu-0", "eu-1"));
    }

    private async Task ForwardAsync()
    {
        await using var forward = _cluster.Start("kubectl", "-n", Space, "port-forward", "service/eu-gateway", "30000");
        await forward.WaitForOutputAsync("Forwarding from", Stop);
        var keyspaces = await _cluster.RunAsync(
            HostPrograms.Qs, "keyspace", "list", "--gateway", "127.0.0.1:30000", "--certificate", $"{Certificates}/admin.pem", "--timeout", "60");
        Assert.Contains(KubeLoad.Keyspace, keyspaces, StringComparison.Ordinal);
    }

    private async Task RestoreAsync()
    {
        await CertifyAsync(HostPrograms.Qs, "backup", "backup-certificate", "application", "backup");
        File.WriteAllText(_cluster.PathOf("claim.yaml"), """
            apiVersion: v1
            kind: PersistentVolumeClaim
            metadata: { name: backups }
            spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
            """);
        await KubectlAsync("create", "-f", _cluster.PathOf("claim.yaml"));
        await SetBackupAsync("/backups/prod");
        await KubectlAsync("apply", "-k", JobOverlay("backup", "CronJob", "/spec/jobTemplate", "- { op: add, path: /spec/suspend, value: true }"));
        await _load.PauseAsync();
        await KubectlAsync("create", "job", "first", "--from=cronjob/backup");
        await KubectlAsync("wait", "job/first", "--for=condition=complete", Wait);
        (await _load.QsAsync("put", KubeLoad.Keyspace, "later", "value", "--timeout", "60")).OrThrow();

        string[] restore = ["infra/kubernetes/restore/restore.sh", JobOverlay("restore", "Job", "", ""), "--accept-loss"];
        var members = await UidsAsync("hub-0", "hub-1", "hub-2");
        await SetBackupAsync("/backups/wrong");
        Assert.Contains("The hub is unchanged", (await _cluster.TryRunAsync(restore)).Errors, StringComparison.Ordinal);
        Assert.Equal(members, await UidsAsync("hub-0", "hub-1", "hub-2"));

        await SetBackupAsync("/backups/prod");
        await _cluster.RunAsync(restore);
        await _cluster.RunAsync("infra/kubernetes/hub/rollout.sh", "--timeout", "300");
        await Eventually.TrueAsync(
            async () => (await _load.QsAsync("get", KubeLoad.Keyspace, "later")).ExitCode == 3, "the region to follow", Stop, ChildProcess.Limit);
        await KubectlAsync("delete", "-k", restore[1], "--ignore-not-found");
        await _load.ResumeAsync();
        await CheckAsync("restored");
    }

    private async Task MoveToChartAsync()
    {
        await _load.PauseAsync();
        await KubectlAsync("create", "secret", "tls", "authority", $"--cert={Certificates}/ca.pem", $"--key={Certificates}/ca.key");
        foreach (var overlay in new[] { "backup", "eu", "hub" })
        {
            await KubectlAsync("delete", "-k", _cluster.PathOf(overlay), "--ignore-not-found", "--cascade=foreground");
        }

        await _cluster.HelmAsync(
            "install", "quicksilver", "infra/chart", "-n", Space, "--wait", Wait, "--set", "namePrefix=,tls.authoritySecret=authority",
            "--set", $"image.repository={KubeCluster.ImageName},image.tag={KubeCluster.Tag},nodes.minReadySeconds={Seconds}",
            "--set", "regions.local.enabled=false,regions.eu.replicas=2,nodes.resources.requests.cpu=200m");
        await _load.ResumeAsync();
        await CheckAsync("moved to the chart");
        await _load.VerifyAsync($"hub-gateway.{Space}.svc:30000");
    }

    private static string Manifests => Repository.PathOf("infra", "kubernetes");

    /// <summary>It patches by position, as an overlay may, and is the same for both versions.</summary>
    private string NodeOverlay(string manifests, string name, string tag)
    {
        const string Container = "/spec/template/spec/containers/0";
        return Overlay(manifests, name, tag, "StatefulSet", [
            $"- {{ op: replace, path: /spec/minReadySeconds, value: {Seconds} }}",
            $"- {{ op: replace, path: {Container}/resources, value: {{ requests: {{ cpu: 200m }}, limits: {{ memory: 1Gi }} }} }}",
            .. HostPrograms.Runtime.Append(new("Quicksilver__AllowInsecure", "true"))
                .Select(one => $"- {{ op: add, path: {Container}/env/-, value: {{ name: {one.Key}, value: '{one.Value}' }} }}"),
        ]);
    }

    private string JobOverlay(string name, string kind, string job, string more) => Overlay(Manifests, name, KubeCluster.Tag, kind, [
        $"- {{ op: add, path: {job}/spec/template/spec/volumes/-, value: {{ name: backups, persistentVolumeClaim: {{ claimName: backups }} }} }}",
        $"- {{ op: add, path: {job}/spec/template/spec/containers/0/volumeMounts/-, value: {{ name: backups, mountPath: /backups }} }}",
        more,
    ]);

    private string Overlay(string manifests, string name, string tag, string kind, string[] operations)
    {
        var directory = Directory.CreateDirectory(_cluster.PathOf(name)).FullName;
        File.WriteAllLines(Path.Combine(directory, "patch.yaml"), operations);
        File.WriteAllText(Path.Combine(directory, "kustomization.yaml"), $$"""
            resources: [{{Path.GetRelativePath(directory, Path.Combine(manifests, name))}}]
            components: [{{Path.GetRelativePath(directory, Path.Combine(Manifests, "without-cert-manager"))}}]
            images: [{ name: quicksilver, newName: {{KubeCluster.ImageName}}, newTag: {{tag}} }]
            patches: [{ target: { kind: {{kind}} }, path: patch.yaml }]
            """);
        return directory;
    }

    private async Task CertifyAsync(string qs, string name, string secret, params string[] args)
    {
        await _cluster.RunAsync([qs, "certificates", .. args, "--directory", Certificates]);
        await KubectlAsync(
            "create", "secret", "generic", secret, $"--from-file=tls.crt={Certificates}/{name}.pem", $"--from-file=tls.key={Certificates}/{name}.key");
    }

    private async Task SetBackupAsync(string place)
    {
        await KubectlAsync("delete", "secret/backup", "--ignore-not-found");
        await KubectlAsync("create", "secret", "generic", "backup", $"--from-literal=BACKUP={place}");
    }

    private async Task CheckAsync(string stage)
    {
        await _load.ProgressAsync(20);
        await _load.VerifyAsync();
        TestContext.Current.TestOutputHelper!.WriteLine($"{stage} after {TimeProvider.System.GetElapsedTime(_start).TotalSeconds:0} s: {_load}");
    }

    /// <summary>A pod that is being deleted differs, too.</summary>
    private Task<string> UidsAsync(params string[] pods) =>
        KubectlAsync(["get", "pods", .. pods, "--no-headers", "-o=custom-columns=:metadata.uid,:metadata.deletionTimestamp"]);

    private Task<string> KubectlAsync(params string[] args) => _cluster.KubectlAsync(["-n", Space, .. args]);
}
