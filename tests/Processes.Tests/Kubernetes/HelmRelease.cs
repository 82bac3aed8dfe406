using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;
using Quicksilver.Testing.Kubernetes;

namespace Quicksilver.Processes.Tests.Kubernetes;

/// <summary>A release of the chart in a namespace that admits only restricted pods, handled with the commands of the manual.</summary>
/// <param name="hubName">What the test sets <c>hub.name</c> to.</param>
internal sealed class HelmRelease(KubeCluster cluster, string name, string space = HelmRelease.Space, string hubName = "hub")
{
    public const string Space = "shop";

    /// <summary>How long DNS caches a name, and so how long a pod must be ready. Most clusters have 30, which only takes longer.</summary>
    public const int DnsSeconds = 5;

    public const int SomeWrites = 20;

    public const string Chart = "infra/chart";

    /// <summary>For the volume of <see cref="CreateBackupVolumeAsync"/>, with a schedule that leaves the jobs to the test.</summary>
    public static readonly string[] BackupValues =
        ["backup.enabled=true", "backup.url=/backup/store", "backup.volumeClaim=backups", "backup.schedule=0 0 29 2 *"];

    private static readonly string[] Defaults =
        [$"image.repository={KubeCluster.ImageName}", $"image.tag={KubeCluster.Tag}", $"nodes.minReadySeconds={DnsSeconds}"];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public string Name => name;

    public string Namespace => space;

    /// <summary>Runs a story in a new cluster. If it fails, the test's output has the pods, events and logs.</summary>
    public static Task InClusterAsync(Func<KubeCluster, Task> story) => InClusterAsync([Space], story);

    /// <summary>The same with other namespaces than <see cref="Space"/>, which it creates.</summary>
    public static async Task InClusterAsync(string[] spaces, Func<KubeCluster, Task> story)
    {
        await using var cluster = await KubeCluster.StartAsync(Stop, dnsSeconds: DnsSeconds);
        await cluster.LoadBuildAsync();
        foreach (var one in spaces)
        {
            await CreateSpaceAsync(cluster, one);
        }

        try
        {
            await story(cluster);
        }
        catch
        {
            foreach (var one in spaces)
            {
                Note(await cluster.DescribeAsync(one, lines: 30));
            }

            throw;
        }
    }

    public static async Task CreateSpaceAsync(KubeCluster cluster, string space)
    {
        await cluster.KubectlAsync("create", "namespace", space);
        await cluster.KubectlAsync("label", "namespace", space, "pod-security.kubernetes.io/enforce=restricted");
    }

    /// <summary>Polls once a second, since kubectl in a tight loop takes the processors from the cluster.</summary>
    public static async Task UntilAsync(string what, Func<object?> found, Func<Task<bool>> condition, int seconds = 180)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        await Eventually.TrueAsync(
            async () => await condition() || !await timer.WaitForNextTickAsync(Stop), what, Stop, TimeSpan.FromSeconds(seconds), found);
    }

    public static void Note(string text) => TestContext.Current.TestOutputHelper?.WriteLine($"{TimeProvider.System.GetUtcNow():T} {text}");

    public Task InstallAsync(params string[] values) => InstallFromAsync(Chart, values);

    public Task InstallFromAsync(string chart, params string[] values) =>
        HelmAsync(["install", name, chart, "--wait", .. Set([.. Defaults, .. values])]);

    /// <summary>Returns when the operator has done all that the new values need.</summary>
    public Task UpgradeAsync(params string[] values) => HelmAsync([.. Upgrade(values), "--wait", "--timeout=6m"]);

    public Task BeginUpgradeAsync(params string[] values) => HelmAsync(Upgrade(values));

    public Task<KubeResult> TryUpgradeAsync(params string[] values) => cluster.TryHelmAsync(["-n", space, .. Upgrade(values)]);

    /// <summary>As Argo CD does it: Helm only renders, and knows nothing of the cluster.</summary>
    public async Task ApplyRenderedAsync(params string[] values)
    {
        await BeginApplyRenderedAsync(values);
        await KubectlAsync("rollout", "status", $"deployment/{name}-operator", "--timeout=5m");
    }

    public async Task BeginApplyRenderedAsync(params string[] values) => await ApplyAsync(await RenderAsync(values));

    public Task<string> RenderAsync(params string[] values) =>
        HelmAsync(["template", name, Chart, "--skip-tests", .. Set([.. Defaults, .. values])]);

    public async Task ApplyAsync(string manifests)
    {
        var file = cluster.PathOf($"{Path.GetRandomFileName()}.yaml");
        await File.WriteAllTextAsync(file, manifests, Stop);
        await KubectlAsync("apply", "-f", file);
    }

    public Task<string> TestAsync() => HelmAsync("test", name, "--logs");

    public Task UninstallAsync() => HelmAsync("uninstall", name, "--wait", "--cascade=foreground");

    public Task<string> HelmAsync(params string[] args)
    {
        Note($"helm {string.Join(' ', args)}");
        return cluster.HelmAsync(["-n", space, .. args]);
    }

    public Task<string> KubectlAsync(params string[] args) => cluster.KubectlAsync(["-n", space, .. args]);

    public async Task<string> QsAsync(params string[] args) => (await TryQsAsync(args)).OrThrow();

    public Task<KubeResult> TryQsAsync(params string[] args) =>
        cluster.TryKubectlAsync(["-n", space, "exec", $"{name}-{hubName}-0", "--", "qs", .. args, "--timeout", "30"]);

    public string GatewayOf(string region) => $"{name}-{region}-gateway.{space}.svc:30000";

    public async Task<string> SaveCertificateAsync() => Path.Combine(await cluster.SaveSecretAsync(space, $"{name}-admin-certificate"), "admin.pem");

    public async Task<KubeLoad> StartLoadAsync(string region) => await KubeLoad.StartAsync(cluster, await SaveCertificateAsync(), [GatewayOf(region)], Stop);

    /// <summary>One field of the pods of all nodes, by their names.</summary>
    public async Task<Dictionary<string, string>> PodsAsync(string field)
    {
        var lines = await KubectlAsync("get", "pods", "-l", NodeLabels, "--no-headers", "-o", $"custom-columns=N:.metadata.name,F:{field}");
        return lines.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)).ToDictionary(words => words[0], words => words[1]);
    }

    /// <summary>The operator's status, which is empty before its first round.</summary>
    public Task<string> ReadStatusAsync() =>
        KubectlAsync("get", "configmap", $"{name}-operator", "--ignore-not-found", "-o", "jsonpath={.data.status}");

    /// <summary>Returns when a round of the operator that began after this call has found nothing to do.</summary>
    public Task WaitForOperatorAsync() => cluster.RunAsync(
        "timeout", "2m", "kubectl", "-n", space, "exec", $"deployment/{name}-operator", "--", "quicksilver-operator", "wait");

    /// <summary>Waits until the operator's status has the text, and returns that status.</summary>
    public async Task<string> StatusAsync(string text, int seconds = 180)
    {
        var status = "";
        await UntilAsync($"the status '{text}'", () => status, async () =>
        {
            status = await ReadStatusAsync();
            return text == "ready" ? status == text : status.Contains(text, StringComparison.Ordinal);
        }, seconds);
        return status;
    }

    /// <summary>Waits until the operator has nothing to do, and <c>qs status</c> misses no node.</summary>
    public async Task HealthyAsync()
    {
        KubeResult? status = null;
        await UntilAsync("a healthy cluster", () => status, async () =>
        {
            await StatusAsync("ready");
            return (status = await TryQsAsync("status")).ExitCode == 0;
        });
    }

    /// <summary>Makes a change, and fails if two nodes that were ready before it are down at one time. Returns those that went down, in order.</summary>
    public async Task<List<string>> OneAtATimeAsync(Func<Task> change)
    {
        var nodes = (await PodsAsync(".metadata.uid")).Keys;
        await using var watch = cluster.Start("kubectl", "-n", space, "get", "pods", "-l", NodeLabels, "--no-headers", "--watch");
        await watch.WaitForOutputAsync(nodes.Last(), Stop);
        await change();

        var remaining = (await PodsAsync(".metadata.uid")).Keys;
        var (down, order) = (new HashSet<string>(), new List<string>());
        foreach (var words in watch.Output.Split('\n').Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)))
        {
            if (words is [var pod, "1/1", "Running", ..])
            {
                down.Remove(pod);
            }
            else if (words is [var other, ..] && nodes.Contains(other) && remaining.Contains(other) && down.Add(other))
            {
                order.Add(other);
                Assert.True(down.Count == 1, $"{string.Join(" and ", down)} were down at one time:\n{watch.Output}");
            }
        }

        return order;
    }

    /// <summary>Creates the claim <c>backups</c>. The claims of all namespaces have the same directory.</summary>
    public async Task CreateBackupVolumeAsync()
    {
        // A local volume is on one machine, and the Job that fetches a backup needs that of the first member too. This one is on all.
        var shared = Directory.CreateDirectory(cluster.PathOf("backups")).FullName;
        await cluster.RunAsync("chown", Containers.User, shared);
        await ApplyAsync($$"""
            ---
            { apiVersion: v1, kind: PersistentVolume, metadata: { name: backups-{{space}} },
              spec: { storageClassName: shared, accessModes: [ReadWriteMany], capacity: { storage: 1Gi },
                      hostPath: { path: "{{shared}}" } } }
            ---
            { apiVersion: v1, kind: PersistentVolumeClaim, metadata: { name: backups },
              spec: { storageClassName: shared, accessModes: [ReadWriteMany], resources: { requests: { storage: 1Gi } } } }
            """);
    }

    public async Task BackUpAsync(string job)
    {
        await KubectlAsync("create", "job", job, $"--from=cronjob/{name}-backup");
        await KubectlAsync("wait", $"job/{job}", "--for=condition=complete", "--timeout=2m");
    }

    /// <param name="condition">How the job must end: <c>complete</c> or <c>failed</c>.</param>
    public async Task VerifyBackupAsync(string job, string condition)
    {
        await KubectlAsync("create", "job", job, $"--from=cronjob/{name}-backup-verify");
        await KubectlAsync("wait", $"job/{job}", $"--for=condition={condition}", "--timeout=2m");
    }

    /// <summary>Ends the load, and fails unless the cluster is healthy and has every acknowledged write.</summary>
    public async Task FinishAsync(KubeLoad load)
    {
        await HealthyAsync();
        await load.ProgressAsync(SomeWrites);
        await load.PauseAsync();
        await load.VerifyAsync();
        await QsAsync("verify");
        Note($"{load}\n{string.Join('\n', load.Errors.Take(10))}");
    }

    private string NodeLabels => $"app.kubernetes.io/name=quicksilver,app.kubernetes.io/instance={name}";

    private string[] Upgrade(string[] values) => ["upgrade", name, Chart, "--reuse-values", .. Set(values)];

    private static string[] Set(string[] values) => [.. values.Select(value => $"--set={value}")];
}
