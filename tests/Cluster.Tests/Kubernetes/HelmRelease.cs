using Quicksilver.Testing;
using Quicksilver.Testing.Kubernetes;

namespace Quicksilver.Cluster.Tests.Kubernetes;

/// <summary>A release of the chart in a namespace that admits only restricted pods, handled with the commands of the manual.</summary>
internal sealed class HelmRelease(KubeCluster cluster, string name)
{
    public const string Space = "shop";

    /// <summary>How long DNS caches a name, and so how long a pod must be ready. Most clusters have 30, which only takes longer.</summary>
    public const int DnsSeconds = 5;

    private const string Chart = "infra/chart";

    private static readonly string[] Defaults =
        [$"image.repository={KubeCluster.ImageName}", $"image.tag={KubeCluster.Tag}", $"nodes.minReadySeconds={DnsSeconds}"];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public string Name => name;

    /// <summary>Runs a story in a new cluster. If it fails, the test's output has the pods, events and logs.</summary>
    public static async Task InClusterAsync(Func<KubeCluster, Task> story)
    {
        await using var cluster = await KubeCluster.StartAsync(Stop, dnsSeconds: DnsSeconds);
        await cluster.LoadBuildAsync();
        await cluster.KubectlAsync("create", "namespace", Space);
        await cluster.KubectlAsync("label", "namespace", Space, "pod-security.kubernetes.io/enforce=restricted");
        try
        {
            await story(cluster);
        }
        catch
        {
            Note(await cluster.DescribeAsync(Space, lines: 30));
            throw;
        }
    }

    public static void Note(string text) => TestContext.Current.TestOutputHelper?.WriteLine($"{TimeProvider.System.GetUtcNow():T} {text}");

    public Task InstallAsync(params string[] values) => HelmAsync(["install", name, Chart, "--wait", .. Set([.. Defaults, .. values])]);

    /// <summary>Returns when the operator has done all that the new values need.</summary>
    public Task UpgradeAsync(params string[] values) => HelmAsync([.. Upgrade(values), "--wait", "--timeout=6m"]);

    public Task BeginUpgradeAsync(params string[] values) => HelmAsync(Upgrade(values));

    public Task<KubeResult> TryUpgradeAsync(params string[] values) => cluster.TryHelmAsync(["-n", Space, .. Upgrade(values)]);

    /// <summary>As Argo CD does it: Helm only renders, and knows nothing of the cluster.</summary>
    public async Task ApplyRenderedAsync(params string[] values)
    {
        var file = cluster.PathOf($"{name}.yaml");
        await File.WriteAllTextAsync(file, await HelmAsync(["template", name, Chart, "--skip-tests", .. Set([.. Defaults, .. values])]), Stop);
        await KubectlAsync("apply", "-f", file);
        await KubectlAsync("rollout", "status", $"deployment/{name}-operator", "--timeout=5m");
    }

    public Task<string> TestAsync() => HelmAsync("test", name, "--logs");

    public Task UninstallAsync() => HelmAsync("uninstall", name, "--wait", "--cascade=foreground");

    public Task<string> KubectlAsync(params string[] args) => cluster.KubectlAsync(["-n", Space, .. args]);

    public async Task<string> QsAsync(params string[] args) => (await TryQsAsync(args)).OrThrow();

    public Task<KubeResult> TryQsAsync(params string[] args) =>
        cluster.TryKubectlAsync(["-n", Space, "exec", $"{name}-hub-0", "--", "qs", .. args, "--timeout", "30"]);

    public string GatewayOf(string region) => $"{name}-{region}-gateway.{Space}.svc:30000";

    public async Task<string> SaveCertificateAsync() => Path.Combine(await cluster.SaveSecretAsync(Space, $"{name}-admin-certificate"), "admin.pem");

    public async Task<KubeLoad> StartLoadAsync(string region) => await KubeLoad.StartAsync(cluster, await SaveCertificateAsync(), [GatewayOf(region)], Stop);

    /// <summary>One field of the pods of all nodes, by their names.</summary>
    public async Task<Dictionary<string, string>> PodsAsync(string field)
    {
        var lines = await KubectlAsync("get", "pods", "-l", NodeLabels, "--no-headers", "-o", $"custom-columns=N:.metadata.name,F:{field}");
        return lines.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)).ToDictionary(words => words[0], words => words[1]);
    }

    /// <summary>Waits until the operator's status has the text, and returns that status.</summary>
    public async Task<string> StatusAsync(string text)
    {
        var status = "";
        await UntilAsync($"the status '{text}'", () => status, async () =>
        {
            status = await KubectlAsync("get", "configmap", $"{name}-operator", "-o", "jsonpath={.data.status}");
            return text == "ready" ? status == text : status.Contains(text, StringComparison.Ordinal);
        });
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
        await using var watch = cluster.Start("kubectl", "-n", Space, "get", "pods", "-l", NodeLabels, "--no-headers", "--watch");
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

    private string NodeLabels => $"app.kubernetes.io/name=quicksilver,app.kubernetes.io/instance={name}";

    private static Task UntilAsync(string what, Func<object?> found, Func<Task<bool>> condition) =>
        Eventually.TrueAsync(condition, what, Stop, TimeSpan.FromMinutes(3), found);

    private string[] Upgrade(string[] values) => ["upgrade", name, Chart, "--reuse-values", .. Set(values)];

    private static string[] Set(string[] values) => [.. values.Select(value => $"--set={value}")];

    private Task<string> HelmAsync(params string[] args)
    {
        Note($"helm {string.Join(' ', args)}");
        return cluster.HelmAsync(["-n", Space, .. args]);
    }
}
