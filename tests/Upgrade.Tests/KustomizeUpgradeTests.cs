using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;
using Quicksilver.Testing.Kubernetes;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: an installation from the Kustomize manifests of the last release moves to the chart with its data, also a sharded region.
/// Method: the commands of docs/upgrade.md on real kubelets, between two checked loads. qs makes the certificates, not cert-manager.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class KustomizeUpgradeTests : IAsyncDisposable
{
    private const string Space = "quicksilver";

    /// <summary>Both the cache of DNS and minReadySeconds, which are 30 s in production.</summary>
    private const int Seconds = 4;

    /// <summary>Enough to reach the shards of every owner.</summary>
    private const int Values = 64;

    private const string Never = "0 0 29 2 *";

    private static readonly string[] Nodes = ["hub-0", "hub-1", "hub-2", "eu-0", "eu-1", "ap-0", "ap-1", "ap-2", "ap-edge-0", "ap-edge-1"];

    private readonly long _start = TimeProvider.System.GetTimestamp();
    private readonly TempDirectory _release = new();
    private KubeCluster _cluster = null!;
    private KubeLoad _load = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string Certificates => _cluster.PathOf("certificates");

    private string Manifests => _release.Sub("infra/kubernetes");

    [Fact(Explicit = true)]
    public async Task Installation_from_released_manifests_moves_to_the_chart_with_its_data_and_its_shards()
    {
        var image = await ReleasedImage.BuildAsync(_release, Stop);
        _cluster = await KubeCluster.StartAsync(Stop, dnsSeconds: Seconds);
        try
        {
            await _cluster.LoadImageAsync(image);
            await _cluster.LoadBuildAsync();
            await InstallAsync();
            var values = await WriteShardedValuesAsync();
            await _load.PauseAsync();

            await FollowGuideAsync();

            await _load.ResumeAsync();
            await CheckAsync("moved to the chart");
            await _load.VerifyAsync($"hub-gateway.{Space}.svc:30000");
            await _load.VerifyAsync($"ap-gateway.{Space}.svc:30000");
            Assert.Contains("2 copies on ap-owner-0, ap-owner-1, ap-owner-2.", await QsAsync("region", "shard", "status", "ap"), StringComparison.Ordinal);
            Assert.Equal(values, await ScanShardedValuesAsync());
            Assert.Contains("equal: 11 nodes", await QsAsync("verify"), StringComparison.Ordinal);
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

    /// <summary>The backup and the dashboard do not run. Their objects have names that the chart needs.</summary>
    private async Task InstallAsync()
    {
        using var build = new ReleasedBuild(Releases.Last);
        var qs = build.PathOf("qs");
        await KubectlAsync("apply", "-f", $"{Manifests}/namespace/namespace.yaml", "-f", $"{Manifests}/namespace/network.yaml");
        await _cluster.RunAsync(qs, "certificates", "init", "prod", "--directory", Certificates);
        await _cluster.RunAsync(qs, "certificates", "application", "admin", "--directory", Certificates);
        await KubectlAsync("create", "configmap", "authorities", $"--from-file={Certificates}/ca.pem");
        await KubectlAsync("create", "secret", "generic", "backup", "--from-literal=BACKUP=/tmp/backup");
        await CertifyAsync(qs, "backup", "backup-certificate", "application", "backup");
        foreach (var node in Nodes)
        {
            await CertifyAsync(qs, node, node, "node", node, "--region", node.Split('-')[0]);
        }

        await ApplyAsync("backup", "CronJob", $"- {{ op: replace, path: /spec/schedule, value: '{Never}' }}");
        await ApplyAsync("dashboard", "Deployment", "- { op: add, path: /spec/replicas, value: 0 }");
        await StartNodesAsync("hub", "eu");
        await QsAsync("region", "shard", "set", "ap", "--new", "--owners", "ap-0,ap-1,ap-2");
        await StartNodesAsync("sharded/owners", "sharded/edges");
        _load = await KubeLoad.StartAsync(_cluster, $"{Certificates}/admin.pem", [$"eu-gateway.{Space}.svc:30000"], Stop);
        await CheckAsync("installed");
    }

    private async Task StartNodesAsync(params string[] folders)
    {
        foreach (var folder in folders)
        {
            await ApplyAsync(folder, "StatefulSet", $$"""
                - { op: replace, path: /spec/minReadySeconds, value: {{Seconds}} }
                - { op: replace, path: /spec/template/spec/containers/0/resources, value: { requests: { cpu: 100m }, limits: { memory: 1Gi } } }
                """);
        }

        // The operator of a region is ready when its nodes are, and those need the hub.
        await KubectlAsync("wait", "deployment", "-l", "app.kubernetes.io/name=quicksilver", "--for=condition=Available", "--timeout=5m");
    }

    /// <summary>Those of the load are so short that every node stores them.</summary>
    private async Task<string> WriteShardedValuesAsync()
    {
        var file = _cluster.PathOf("sharded.env");
        await File.WriteAllLinesAsync(file, Enumerable.Range(0, Values).Select(i => $"key{i}={new string('v', 200)}{i}"), Stop);
        (await _load.QsAsync("keyspace", "create", "sharded", "--timeout", "60")).OrThrow();
        (await _load.QsAsync("import", "sharded", file, "--format", "env", "--timeout", "60")).OrThrow();
        var values = await ScanShardedValuesAsync();
        Assert.Equal(Values, values.Split('\n').Count(line => line.Contains(new string('v', 200), StringComparison.Ordinal)));
        return values;
    }

    private Task<string> ScanShardedValuesAsync() =>
        KubectlAsync("exec", "ap-0", "--", "qs", "scan", "sharded", "--consistency", "linearizable", "--timeout", "60");

    private async Task FollowGuideAsync()
    {
        var blocks = Document.Read("docs/upgrade.md").Blocks().Where(block => block.Heading == "Move to the chart").ToList();
        await File.WriteAllLinesAsync(_cluster.PathOf("values.yaml"), blocks.Single(block => block.Language == "yaml").Lines, Stop);
        await File.WriteAllTextAsync(_cluster.PathOf("small.yaml"), $$"""
            image: { repository: {{KubeCluster.ImageName}}, tag: {{KubeCluster.Tag}} }
            nodes: { minReadySeconds: {{Seconds}}, resources: { requests: { cpu: 100m, memory: 1Gi }, limits: { memory: 1Gi } } }
            backup: { schedule: "{{Never}}" }
            """, Stop);
        FileTree.Copy(Repository.PathOf("infra", "chart"), _cluster.PathOf("infra/chart"));

        // The first commands are for an installation with cert-manager.
        var steps = blocks.FindAll(block => block.Language == "sh");
        Assert.All(steps[0].Commands(), command => Assert.Contains(" delete certificate ", command, StringComparison.Ordinal));
        foreach (var command in steps.Skip(1).SelectMany(step => step.Commands()))
        {
            var output = await _cluster.RunAsync("bash", "-ec", $$"""
                helm() { command helm "$@" -f small.yaml --timeout 5m; }
                cd '{{_cluster.PathOf("")}}'
                {{command}}
                """);
            Note($"{command}\n{output}");
        }
    }

    private async Task ApplyAsync(string folder, string kind, string patch)
    {
        var overlay = Directory.CreateDirectory(_cluster.PathOf($"production/{folder}")).FullName;
        await File.WriteAllTextAsync(Path.Combine(overlay, "patch.yaml"), patch, Stop);
        await File.WriteAllTextAsync(Path.Combine(overlay, "kustomization.yaml"), $$"""
            resources: [{{Path.GetRelativePath(overlay, Path.Combine(Manifests, folder))}}]
            components: [{{Path.GetRelativePath(overlay, Path.Combine(Manifests, "without-cert-manager"))}}]
            images: [{ name: quicksilver, newName: {{KubeCluster.ImageName}}, newTag: {{ReleasedImage.Tag}} }]
            patches: [{ target: { kind: {{kind}} }, path: patch.yaml }]
            """, Stop);
        await KubectlAsync("apply", "-k", overlay);
    }

    private async Task CertifyAsync(string qs, string name, string secret, params string[] args)
    {
        await _cluster.RunAsync([qs, "certificates", .. args, "--directory", Certificates]);
        await KubectlAsync(
            "create", "secret", "generic", secret, $"--from-file=tls.crt={Certificates}/{name}.pem", $"--from-file=tls.key={Certificates}/{name}.key");
    }

    private async Task CheckAsync(string stage)
    {
        await _load.ProgressAsync(20);
        await _load.VerifyAsync();
        Note($"{stage}: {_load}");
    }

    private void Note(string text) =>
        TestContext.Current.TestOutputHelper!.WriteLine($"{TimeProvider.System.GetElapsedTime(_start).TotalSeconds:0} s: {text}");

    private Task<string> QsAsync(params string[] args) => KubectlAsync(["exec", "hub-0", "--", "qs", .. args, "--timeout", "60"]);

    private Task<string> KubectlAsync(params string[] args) => _cluster.KubectlAsync(["-n", Space, .. args]);
}
