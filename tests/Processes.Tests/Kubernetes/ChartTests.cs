using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;
using Quicksilver.Testing.Kubernetes;
using static Quicksilver.Processes.Tests.Kubernetes.HelmRelease;

namespace Quicksilver.Processes.Tests.Kubernetes;

/// <summary>
/// Goal: whatever the manual does with the chart loses no acknowledged write. Method: Helm and kubectl on real kubelets, while an
/// application writes through a region and reads its writes.
/// </summary>
[Collection(Alone.Name)]
public sealed class ChartTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public Task A_release_is_scaled_and_upgraded_and_its_hub_grows_and_shrinks() => InClusterAsync(async cluster =>
    {
        var release = new HelmRelease(cluster, "store");
        await release.InstallAsync();
        Assert.Contains("store-local-gateway:30000: read it", await release.TestAsync(), StringComparison.Ordinal);
        await using var load = await release.StartLoadAsync("local");
        await ForwardPortsAsync(cluster, release);

        var pods = await release.PodsAsync(".metadata.uid");
        await release.UpgradeAsync("regions.local.replicas=3");
        await release.HealthyAsync();
        await load.VerifyAsync($"store-local-2.store-local.{Space}.svc:30000");
        await release.UpgradeAsync("regions.local.replicas=2");
        await release.KubectlAsync("wait", "--for=delete", "pod/store-local-2", "--timeout=2m");
        await release.HealthyAsync();
        Assert.Equal(pods, await release.PodsAsync(".metadata.uid"));

        // An image that does not start reaches no node.
        await release.BeginUpgradeAsync("image.tag=missing");
        await load.ProgressAsync(5 * SomeWrites);
        Assert.Equal(pods, await release.PodsAsync(".metadata.uid"));

        var order = await release.OneAtATimeAsync(() => release.UpgradeAsync($"image.tag={KubeCluster.SecondTag}"));
        Assert.Equal(["store-local-1", "store-local-0"], order[..2]);
        Assert.Equal($"{KubeCluster.ImageName}:{KubeCluster.SecondTag}", Assert.Single((await release.PodsAsync(".spec.containers[0].image")).Values.Distinct()));
        Note($"after the upgrade: {load}");

        await release.OneAtATimeAsync(() => release.UpgradeAsync("hub.members=5"));
        Assert.Equal(5, (await release.QsAsync("hub", "list")).Split('\n').Count(line => !line.EndsWith("invited", StringComparison.Ordinal)));
        Assert.Contains("cannot be reduced to one", (await release.TryUpgradeAsync("hub.members=1")).Errors, StringComparison.Ordinal);
        await release.OneAtATimeAsync(() => release.UpgradeAsync("hub.members=3"));
        Assert.Equal(3, (await release.QsAsync("hub", "list")).Split('\n').Length);
        await release.FinishAsync(load);
    });

    [Fact(Explicit = true)]
    public Task A_release_survives_a_drain_a_lost_machine_and_a_lost_volume() => InClusterAsync(async cluster =>
    {
        var release = new HelmRelease(cluster, "store");
        await release.InstallAsync();
        await using var load = await release.StartLoadAsync("local");
        var machines = await release.PodsAsync(".spec.nodeName");
        Assert.Equal(3, machines.Where(pod => pod.Key.StartsWith("store-hub", StringComparison.Ordinal)).DistinctBy(pod => pod.Value).Count());

        // Changes that would cut off the data or the applications.
        Assert.Contains("namePrefix cannot change", (await release.TryUpgradeAsync("namePrefix=other-")).Errors, StringComparison.Ordinal);
        await release.BeginUpgradeAsync("tls.cluster=other");
        await release.StatusAsync("Set tls.cluster to 'store'");
        await release.UpgradeAsync("tls.cluster=", "tls.applications={shop}");

        var leaked = Path.Combine(await cluster.SaveSecretAsync(Space, "store-shop-certificate"), "shop.pem");
        var revoke = $"kubectl -n {Space} exec -i store-hub-0 -- qs certificates revoke /dev/stdin --timeout 30 < {leaked}";
        Assert.Contains("revoked key", await cluster.RunAsync("sh", "-c", revoke), StringComparison.Ordinal);

        // The volumes are local, so the pods of a drained machine wait for it. A second drain must then stop no other member.
        var (first, second) = (machines["store-hub-1"], machines["store-hub-2"]);
        await cluster.KubectlAsync("drain", first, "--delete-emptydir-data", "--timeout=3m");
        var refused = await cluster.TryKubectlAsync("drain", second, "--delete-emptydir-data", "--timeout=3s");
        Assert.Contains("disruption budget", refused.Errors, StringComparison.Ordinal);
        await load.ProgressAsync(SomeWrites);
        await cluster.KubectlAsync("uncordon", first, second);
        await release.KubectlAsync("wait", "--for=condition=Ready", "pod/store-hub-1", "--timeout=3m");
        await release.HealthyAsync();
        Note($"after the drain: {load}");

        // The first machine has the way from the test to the addresses of services.
        var lost = machines["store-local-0"] == "node-1" ? machines["store-local-1"] : machines["store-local-0"];
        await cluster.StopMachineAsync(lost[^1] - '0');
        await load.ProgressAsync(5 * SomeWrites);
        await cluster.StartMachineAsync(lost[^1] - '0');
        await release.HealthyAsync();
        Note($"after the loss of {lost}: {load}");

        await release.KubectlAsync("delete", "--wait=false", "pvc/data-store-hub-1", "pod/store-hub-1", "pvc/data-store-local-1", "pod/store-local-1");
        await release.StatusAsync("running qs hub repair store-hub-1");
        await release.FinishAsync(load);
    });

    [Fact(Explicit = true)]
    public Task A_restore_harms_nothing_unless_the_backup_is_good_and_the_data_outlives_the_release() => InClusterAsync(async cluster =>
    {
        var release = new HelmRelease(cluster, "store");
        await release.CreateBackupVolumeAsync();
        await release.InstallAsync([.. BackupValues, "backup.verifySchedule=0 0 29 2 *"]);
        await using var load = await release.StartLoadAsync("local");
        await load.ProgressAsync(SomeWrites);
        await release.BackUpAsync("first");
        await release.VerifyBackupAsync("whole", "complete");

        var state = Assert.Single(Directory.GetFiles(cluster.PathOf("backups/store"), "*state*"));
        var whole = File.ReadAllBytes(state);
        File.WriteAllBytes(state, whole[..^1]);
        await release.VerifyBackupAsync("truncated", "failed");
        File.WriteAllBytes(state, whole);

        var pods = await release.PodsAsync(".metadata.uid");
        await release.BeginUpgradeAsync("restore.name=typo", "restore.url=/backup/stor");
        Assert.Contains("/backup/stor", await release.StatusAsync("restore typo has failed"), StringComparison.Ordinal);
        Assert.Equal(pods, await release.PodsAsync(".metadata.uid"));
        Assert.Empty(load.Errors);

        // The load has written since the backup.
        await release.BeginUpgradeAsync("restore.name=outdated", "restore.url=");
        Assert.Contains("restore.acceptLoss=true", await release.StatusAsync("restore outdated has failed"), StringComparison.Ordinal);
        Assert.Equal(pods, await release.PodsAsync(".metadata.uid"));

        // The verification finds this mistake too, so the hub does not stop.
        await release.BeginUpgradeAsync("restore.name=future", "restore.at=99999999", "restore.acceptLoss=true");
        Assert.Contains("does not have revision", await release.StatusAsync("restore future has failed"), StringComparison.Ordinal);
        Assert.Equal(pods, await release.PodsAsync(".metadata.uid"));
        Assert.Empty(load.Errors);

        // The backup vanishes after the hub has stopped. The job that copies it waits for the machine of its volume until then.
        var (machine, backup) = ((await release.PodsAsync(".spec.nodeName"))["store-hub-0"], cluster.PathOf("backups/store"));
        await cluster.KubectlAsync("cordon", machine);
        await release.BeginUpgradeAsync("restore.name=vanished", "restore.at=");
        await release.StatusAsync("copying the backup");
        Directory.Move(backup, $"{backup}-away");
        await cluster.KubectlAsync("uncordon", machine);
        await release.StatusAsync("restore vanished has failed while copying");
        Directory.Move($"{backup}-away", backup);
        await load.ProgressAsync(SomeWrites, TimeSpan.FromMinutes(3));
        await load.PauseAsync();
        await load.VerifyAsync();

        await release.BackUpAsync("second");
        (await load.QsAsync("put", KubeLoad.Keyspace, "mistake", "1")).OrThrow();
        await release.UpgradeAsync("restore.name=good", "restore.at=");
        await release.HealthyAsync();
        await load.ResumeAsync();
        await load.VerifyAsync();
        Assert.Equal(3, (await load.QsAsync("get", KubeLoad.Keyspace, "mistake")).ExitCode);
        Assert.Contains("set-aside-restore-", await release.QsAsync("archive", "list", "/data/node"), StringComparison.Ordinal);

        // A copy needs a release of its own. Its hub never runs empty, or its region would follow that.
        string[] copy = ["restore.name=drill", "restore.copy=true"];
        Assert.Contains("with a new release", (await release.TryUpgradeAsync(copy)).Errors, StringComparison.Ordinal);
        var drill = new HelmRelease(cluster, "drill");
        await drill.InstallAsync([.. copy, "restore.url=/backup/store", "backup.volumeClaim=backups", "hub.members=1", "regions.local.replicas=1"]);
        Assert.Contains(KubeLoad.Keyspace, await drill.KubectlAsync("exec", "drill-local-0", "--", "qs", "keyspace", "list"), StringComparison.Ordinal);
        Assert.DoesNotContain("restore", await drill.KubectlAsync("logs", "drill-local-0"), StringComparison.OrdinalIgnoreCase);
        await drill.UninstallAsync();

        // The values still name the restore, which must not run again. The load keeps the certificate of the first installation.
        await release.UninstallAsync();
        Assert.Empty(await release.PodsAsync(".metadata.uid"));
        await release.InstallAsync([.. BackupValues, "restore.name=good"]);
        await release.FinishAsync(load);
    });

    [Fact(Explicit = true)]
    public Task A_restore_needs_a_backup_of_its_own_cluster_and_is_ready_when_all_regions_follow() => InClusterAsync(async cluster =>
    {
        var (store, far, other) = (new HelmRelease(cluster, "store"), new HelmRelease(cluster, "far"), new HelmRelease(cluster, "other"));
        string[] farValues =
        [
            "hub.enabled=false", "tls.authoritySecret=store-authority", "regions.local.enabled=false", "regions.us.replicas=1",
            "regions.us.upstreams={store-hub-0.store-hub:30000}",
        ];
        await store.CreateBackupVolumeAsync();
        await store.InstallAsync([.. BackupValues, "hub.members=1", "regions.local.replicas=2"]);
        await store.QsAsync("keyspace", "create", "flags");
        await far.InstallAsync(farValues);
        await other.InstallAsync("hub.members=1", "regions.local.replicas=1", "backup.volumeClaim=backups");
        await store.HealthyAsync();
        await store.BackUpAsync("first");

        var pods = await other.PodsAsync(".metadata.uid");
        await other.BeginUpgradeAsync("restore.name=foreign", "restore.url=/backup/store");
        Assert.Contains("backup of another cluster", await other.StatusAsync("restore foreign has failed"), StringComparison.Ordinal);
        Assert.Equal(pods, await other.PodsAsync(".metadata.uid"));
        await other.UninstallAsync();

        // The backup has two nodes that are now gone. The operator retires its own, and waits for that of the other release.
        await far.UninstallAsync();
        await store.UpgradeAsync("regions.local.replicas=1");
        await store.BeginUpgradeAsync("restore.name=good");
        Assert.Contains("far-us-0", await store.StatusAsync("to follow the restored hub", 300), StringComparison.Ordinal);
        await far.InstallAsync(farValues);
        await store.HealthyAsync();
    });

    [Fact(Explicit = true)]
    public Task Releases_run_side_by_side_with_shards_without_a_hub_and_only_rendered() => InClusterAsync(async cluster =>
    {
        var (store, other, far) = (new HelmRelease(cluster, "store"), new HelmRelease(cluster, "other"), new HelmRelease(cluster, "far"));
        await store.InstallAsync("hub.members=1", "regions.local.owners=3", "regions.local.edges=1");
        await using var load = await store.StartLoadAsync("local");
        var value = new string('v', 200);
        await store.QsAsync("put", KubeLoad.Keyspace, "divided", value);

        // Three changes in one upgrade. The volume has 64Gi already, so only its claim grows, and the release becomes ready.
        await cluster.KubectlAsync("patch", "storageclass/local", "-p", """{"allowVolumeExpansion":true}""");
        await store.OneAtATimeAsync(() => store.UpgradeAsync("regions.local.owners=2", "regions.local.settings.Scrub:Every=2d", "hub.growTo=20Gi"));
        Assert.Equal("20Gi", await store.KubectlAsync("get", "pvc/data-store-hub-0", "-o", "jsonpath={.spec.resources.requests.storage}"));
        await store.HealthyAsync();
        Assert.Equal(["store-hub-0", "store-local-0", "store-local-owner-0", "store-local-owner-1"], (await store.PodsAsync(".metadata.uid")).Keys);
        Assert.Contains("2 copies on store-local-owner-0, store-local-owner-1.", await store.QsAsync("region", "shard", "status", "local"), StringComparison.Ordinal);
        Assert.Equal(value, (await load.QsAsync("get", KubeLoad.Keyspace, "divided")).OrThrow());

        string[] values = ["hub.members=1", "regions.local.replicas=1", "dashboard.enabled=true"];
        await other.ApplyRenderedAsync(values);
        var authority = await other.KubectlAsync("get", "secret/other-authority", "-o", "jsonpath={.data}");
        var pods = await other.PodsAsync(".metadata.uid");
        await other.ApplyRenderedAsync([.. values, "tls.hosts={store.example.com}"]);
        Assert.Equal(authority, await other.KubectlAsync("get", "secret/other-authority", "-o", "jsonpath={.data}"));
        Assert.Equal(pods, await other.PodsAsync(".metadata.uid"));
        await other.KubectlAsync("rollout", "status", "deployment/other-dashboard", "--timeout=2m");
        Assert.Equal(3, (await other.TryQsAsync("get", KubeLoad.Keyspace, "divided")).ExitCode);

        await far.InstallAsync(
            "hub.enabled=false", "tls.authoritySecret=store-authority", "regions.local.enabled=false", "regions.us.replicas=1",
            "regions.us.upstreams={store-hub-0.store-hub:30000}");
        Assert.Contains("far-us-gateway:30000: read it", await far.TestAsync(), StringComparison.Ordinal);
        await load.VerifyAsync(far.GatewayOf("us"));
        await store.FinishAsync(load);
    });

    [Fact(Explicit = true)]
    public Task A_pod_has_the_rights_of_its_service_account_and_needs_no_secret() => InClusterAsync(async cluster =>
    {
        var release = new HelmRelease(cluster, "store");
        await release.InstallAsync("hub.members=1", "regions.local.replicas=1", "workloadIdentity=true");
        await release.KubectlAsync("create", "serviceaccount", "checkout");
        await release.QsAsync("keyspace", "create", "flags");
        await release.QsAsync("access", "trust", "checkout", "--issuer", "k8s-hub", "--claim", $"sub=system:serviceaccount:{Space}:checkout");
        await release.QsAsync("access", "grant", "checkout", "--read", "flags", "--write", "flags/own/");

        Assert.Contains("no trust rule", await RunAsAsync(cluster, release, "default", "Failed", "get flags own/k"), StringComparison.Ordinal);
        await RunAsAsync(cluster, release, "checkout", "Succeeded", "put flags own/k on");
        Assert.Equal("on", await RunAsAsync(cluster, release, "checkout", "Succeeded", "get flags own/k"));
        Assert.Contains("may not", await RunAsAsync(cluster, release, "checkout", "Failed", "put flags other on"), StringComparison.Ordinal);
        var audit = await release.QsAsync("audit", "flags");
        Assert.Contains($"checkout/system:serviceaccount:{Space}:checkout", audit, StringComparison.Ordinal);
    });

    /// <summary>Runs <c>qs</c> in a pod that has the volume of the manual, and returns its log.</summary>
    private static async Task<string> RunAsAsync(KubeCluster cluster, HelmRelease release, string account, string phase, string line)
    {
        var volume = Document.Read("docs/identity.md").Blocks().Single(block => block.Language == "yaml").Lines;
        var file = cluster.PathOf("pod.yaml");
        await File.WriteAllTextAsync(file, $$"""
            apiVersion: v1
            kind: Pod
            metadata: { generateName: app- }
            spec:
              serviceAccountName: {{account}}
              restartPolicy: Never
              securityContext: { runAsNonRoot: true, seccompProfile: { type: RuntimeDefault } }
              containers:
              - name: app
                image: {{KubeCluster.ImageName}}:{{KubeCluster.Tag}}
                command: [qs, "{{line.Replace(" ", "\", \"", StringComparison.Ordinal)}}", --timeout, "30"]
                env:
                - { name: QUICKSILVER_GATEWAY, value: "store-local-http.{{Space}}:8080" }
                - { name: QUICKSILVER_TOKEN_FILE, value: /var/run/quicksilver/token }
                - { name: QUICKSILVER_AUTHORITIES, value: /var/run/quicksilver/ca.pem }
                securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
                volumeMounts: [{ name: quicksilver, mountPath: /var/run/quicksilver }]
              volumes:
              {{string.Join("\n  ", volume)}}
            """, Stop);
        var pod = await release.KubectlAsync("create", "-f", file, "-o", "name");
        await release.KubectlAsync("wait", pod, $"--for=jsonpath={{.status.phase}}={phase}", "--timeout=1m");
        return await release.KubectlAsync("logs", pod);
    }

    private static async Task ForwardPortsAsync(KubeCluster cluster, HelmRelease release)
    {
        await using var forward = cluster.Start("kubectl", "-n", Space, "port-forward", "service/store-local-gateway", "30000", "8080");
        await forward.WaitForOutputAsync("8080", Stop);
        var certificate = await release.SaveCertificateAsync();
        await cluster.RunAsync(HostPrograms.Qs, "put", KubeLoad.Keyspace, "forwarded", "1", "--certificate", certificate);
        string[] curl = ["curl", "-sS", "--cacert", Path.Combine(Path.GetDirectoryName(certificate)!, "ca.pem")];
        string[] hosts = ["localhost", $"store-local-http.{Space}", $"store-local-0.store-local.{Space}.svc"];
        foreach (var host in hosts)
        {
            Assert.Equal("ready", await cluster.RunAsync([.. curl, $"https://{host}:8080/healthz/ready"]));
        }
    }
}
