using System.Text.RegularExpressions;
using Quicksilver.Testing;
using Quicksilver.Testing.Kubernetes;
using static Quicksilver.Processes.Tests.Kubernetes.HelmRelease;

namespace Quicksilver.Processes.Tests.Kubernetes;

/// <summary>
/// Goal: the guide for Azure works on two machines. Method: its commands, except those that need Azure,
/// on real kubelets. As Azure's disks do, the volumes follow their pods to another machine.
/// </summary>
[Collection(Alone.Name)]
public sealed class AzureGuideTests
{
    private const string Namespace = "quicksilver";

    private static readonly IReadOnlyList<DocumentBlock> Guide = Document.Read("infra/azure/README.md").Blocks();

    /// <summary>The machines get it under this name, so they never pull it.</summary>
    private static readonly string Image = Guide.SelectMany(block => block.Commands())
        .Single(line => line.StartsWith("docker push ", StringComparison.Ordinal)).Split(' ')[^1]
        .Replace("$REGISTRY.azurecr.io", "localhost", StringComparison.Ordinal);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public Task The_small_cluster_serves_an_application_survives_a_drain_and_is_deleted() => OnMachinesAsync(2, async (cluster, release) =>
    {
        Assert.Contains("store-local-gateway:30000: read it", await FollowAsync(cluster, "Install"), StringComparison.Ordinal);
        Assert.Equal("ready", await release.KubectlAsync("get", "configmap/store-operator", "-o", "jsonpath={.data.status}{.data.warnings}"));
        Assert.Equal("limited", await release.QsAsync("access", "certificates"));
        var machines = await release.PodsAsync(".spec.nodeName");
        Assert.NotEqual(machines["store-local-0"], machines["store-local-1"]);

        await FollowAsync(cluster, "Connect an application");
        Assert.Equal("Welcome", await ReadAsApplicationAsync(cluster));

        await using (var load = await release.StartLoadAsync("local"))
        {
            await load.ProgressAsync(SomeWrites);
            await cluster.KubectlAsync("drain", machines["store-hub-0"], "--delete-emptydir-data", "--timeout=3m");
            Assert.Equal("Welcome", await ReadAsApplicationAsync(cluster));
            await release.FinishAsync(load);
            Assert.DoesNotContain(machines["store-hub-0"], (await release.PodsAsync(".spec.nodeName")).Values);
        }

        await FollowAsync(cluster, "Delete everything");
        Assert.Equal("", await cluster.KubectlAsync("get", "pods,pvc,secrets", "--all-namespaces", "-o", "name"));
    });

    [Fact(Explicit = true)]
    public Task The_small_cluster_grows_to_three_members_with_its_data() => OnMachinesAsync(3, async (cluster, release) =>
    {
        await cluster.KubectlAsync("cordon", "node-3");
        await FollowAsync(cluster, "Install");
        await FollowAsync(cluster, "Connect an application");

        await cluster.KubectlAsync("uncordon", "node-3");
        await FollowAsync(cluster, "Grow");

        var members = (await release.PodsAsync(".spec.nodeName")).Where(pod => pod.Key.StartsWith("store-hub", StringComparison.Ordinal));
        Assert.Equal(3, members.DistinctBy(pod => pod.Value).Count());
        Assert.Equal("Welcome", await ReadAsApplicationAsync(cluster));
    });

    [Fact(Explicit = true)]
    public Task The_small_cluster_keeps_the_writes_after_its_last_backup_when_the_hubs_disk_is_lost() =>
        OnMachinesAsync(2, async (cluster, release) =>
        {
            await FollowAsync(cluster, "Install");
            await release.CreateBackupVolumeAsync();
            await release.UpgradeAsync(BackupValues);
            await release.BackUpAsync("first-backup");
            await FollowAsync(cluster, "Connect an application");
            Assert.Equal("Welcome", await ReadAsApplicationAsync(cluster));

            await release.KubectlAsync("delete", "pvc/data-store-hub-0", "pod/store-hub-0");
            await FollowAsync(cluster, "Recover the hub");

            await release.QsAsync("put", "shop", "Banner", "Sale");
            Assert.Equal("Welcome", await release.QsAsync("get", "shop", "Title"));
            Assert.Equal("Welcome", await ReadAsApplicationAsync(cluster));
            await release.QsAsync("verify");
        });

    private static async Task OnMachinesAsync(int machines, Func<KubeCluster, HelmRelease, Task> story)
    {
        await using var cluster = await KubeCluster.StartAsync(Stop, machines);
        await cluster.LoadImageAsync(await KubeCluster.BuildImageAsync(), Image);
        Directory.CreateDirectory(cluster.PathOf("clone"));
        Directory.CreateSymbolicLink(cluster.PathOf("clone/infra"), Repository.PathOf("infra"));
        var release = new HelmRelease(cluster, "store", Namespace);
        for (var disk = 0; disk < 5; disk++)
        {
            var path = Directory.CreateDirectory(cluster.PathOf($"disk-{disk}")).FullName;
            await cluster.RunAsync("chown", Containers.User, path);
            await release.ApplyAsync($$"""
                ---
                { apiVersion: v1, kind: PersistentVolume, metadata: { name: disk-{{disk}} },
                  spec: { storageClassName: managed-csi-premium, accessModes: [ReadWriteOnce], capacity: { storage: 32Gi },
                          hostPath: { path: "{{path}}" } } }
                """);
        }

        try
        {
            await story(cluster, release);
        }
        catch
        {
            Note(await cluster.DescribeAsync(Namespace));
            Note(await cluster.DescribeAsync("quicksilver-demo"));
            throw;
        }
    }

    private static Task<string> FollowAsync(KubeCluster cluster, string heading)
    {
        var commands = Guide.Where(block => block.Heading == heading && block.Language == "sh").SelectMany(block => block.Commands())
            .Where(line => !line.StartsWith("az ", StringComparison.Ordinal));
        var script = string.Join('\n', commands).Replace("${REGISTRY:?}.azurecr.io", "localhost", StringComparison.Ordinal)
            .Replace("context CLUSTER", "context test", StringComparison.Ordinal);
        Assert.NotEmpty(script);
        Note(script);
        return cluster.RunAsync("env", "-C", cluster.PathOf("clone"), "bash", "-euc", script);
    }

    /// <summary>The application is <c>qs</c> in the pod of the guide, with the two parts of its connection string.</summary>
    private static async Task<string> ReadAsApplicationAsync(KubeCluster cluster)
    {
        var spec = string.Join("\n  ", Guide.Single(block => block.Language == "yaml").Lines);
        var parts = Regex.Match(spec, "Endpoint=https://(.+);Credentials=(.+)").Groups;
        var command = $"command: [qs, get, shop, Title, --gateway, '{parts[1]}', --credentials, '{parts[2]}', --timeout, '30']";
        var file = cluster.PathOf("application.yaml");
        await File.WriteAllTextAsync(file, $$"""
            apiVersion: v1
            kind: Pod
            metadata: { generateName: checkout- }
            spec:
              restartPolicy: Never
              {{spec.Replace("IMAGE", $"{Image}\n      {command}", StringComparison.Ordinal)}}
            """, Stop);
        var pod = await cluster.KubectlAsync("-n", "quicksilver-demo", "create", "-f", file, "-o", "name");
        await cluster.KubectlAsync("-n", "quicksilver-demo", "wait", pod, "--for=jsonpath={.status.phase}=Succeeded", "--timeout=1m");
        return await cluster.KubectlAsync("-n", "quicksilver-demo", "logs", pod);
    }
}
