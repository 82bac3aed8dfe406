using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;
using Quicksilver.Testing.Kubernetes;
using static Quicksilver.Processes.Tests.Kubernetes.HelmRelease;

namespace Quicksilver.Processes.Tests.Kubernetes;

/// <summary>
/// Goal: a mistake or an accident harms nothing, and the operator's status names it. Method: one installation on real kubelets meets
/// them in turn, under a checked load. Each is undone afterwards, so one run reports all that fail.
/// </summary>
[Collection(Alone.Name)]
public sealed class ChartGuardTests
{
    /// <summary>Names the situations to run, such as <c>drain,memory</c>. By default, all run.</summary>
    private const string OnlyVariable = "QS_GUARDS";

    private const string OperatorLabel = "app.kubernetes.io/name=quicksilver-operator";

    private static readonly string[] Values = [.. BackupValues, "nodes.storageClass=movable"];
    private static readonly string[] Members = ["store-hub-0", "store-hub-1", "store-hub-2"];

    [Fact(Explicit = true)]
    public Task Mistakes_and_accidents_harm_nothing_and_the_status_names_them() => InClusterAsync(async cluster =>
    {
        var release = new HelmRelease(cluster, "store");
        await CreateMovableVolumesAsync(cluster, release);
        await release.CreateBackupVolumeAsync();
        await release.InstallAsync(Values);
        await using var load = await release.StartLoadAsync("local");

        var only = Environment.GetEnvironmentVariable(OnlyVariable)?.Split(',');
        List<string> failures = [];
        foreach (var (name, check, undo) in new Situations(cluster, release, load).All.Where(one => only?.Contains(one.Name) ?? true))
        {
            var failure = await Record.ExceptionAsync(check);
            Note($"{name}: {(failure is null ? "passed" : $"FAILED: {failure.Message}")} ({load})");
            if (failure is not null)
            {
                failures.Add($"{name}: {failure}");
                Note($"status: {await release.ReadStatusAsync()}\n{await release.KubectlAsync("get", "pods", "-o", "wide")}");
            }

            await undo();
            await release.StatusAsync("ready");
            await load.ProgressAsync(1);
        }

        Assert.True(failures.Count == 0, string.Join("\n\n", failures));
        await release.FinishAsync(load);
    });

    /// <summary>Like the disks of a cloud, they follow a pod to any machine.</summary>
    private static async Task CreateMovableVolumesAsync(KubeCluster cluster, HelmRelease release)
    {
        var disks = Enumerable.Range(0, 12).Select(disk => Directory.CreateDirectory(cluster.PathOf($"disk-{disk}"))).ToList();
        await cluster.RunAsync(["chown", Containers.User, .. disks.Select(disk => disk.FullName)]);
        var volumes = disks.Select(disk => $$"""
            ---
            { apiVersion: v1, kind: PersistentVolume, metadata: { name: {{disk.Name}} },
              spec: { storageClassName: movable, capacity: { storage: 64Gi }, accessModes: [ReadWriteOnce],
                      hostPath: { path: "{{disk.FullName}}" } } }
            """);
        await release.ApplyAsync($$"""
            ---
            { apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: { name: movable }, allowVolumeExpansion: true,
              provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer }
            {{string.Join('\n', volumes)}}
            """);
    }

    private sealed class Situations(KubeCluster cluster, HelmRelease release, KubeLoad load)
    {
        private static readonly string[] OtherPrefix = [.. Values, "namePrefix=other-"];

        private int? _lostMachine;

        /// <summary>Those with rendered manifests are last, since kubectl takes the fields that it changes away from Helm.</summary>
        public (string Name, Func<Task> Check, Func<Task> Undo)[] All =>
        [
            ("drain", ADrainLeavesTheMembersApartAsync, ReturnMachinesAsync),
            ("image", AMissingImageIsNotReadyAsync, () => release.UpgradeAsync($"image.tag={KubeCluster.Tag}")),
            ("grow", VolumesThatHaveNotGrownAreNamedAsync, GrowVolumesAsync),
            ("memory", TooLittleMemoryReachesNoPodAsync, () => release.UpgradeAsync(Memory("1Gi", DnsSeconds))),
            ("crash", ACrashOfTheFirstPodStopsTheChangeAsync, () => release.UpgradeAsync(Memory("1Gi", DnsSeconds))),
            ("scale", HelmScalesAfterKubectlAsync, () => release.UpgradeAsync("regions.local.replicas=2")),
            ("restart", ARestartCanBeAwaitedAsync, () => Task.CompletedTask),
            ("machine", AnUpgradeWorksAfterTheOperatorsMachineIsLostAsync, ReturnMachinesAsync),
            ("render", RenderedManifestsApplyTwiceAsync, () => Task.CompletedTask),
            ("prefix", AnotherPrefixStartsNoEmptyNodesAsync, RemoveOtherPrefixAsync),
            ("drill", ADrillLeavesTheLiveHubAsync, () => release.ApplyRenderedAsync(Values)),
        ];

        private async Task ADrainLeavesTheMembersApartAsync()
        {
            var (machines, ofOperator) = (await release.PodsAsync(".spec.nodeName"), await OperatorMachineAsync());
            var member = Members.First(one => machines[one] != ofOperator);
            await cluster.KubectlAsync("drain", machines[member], "--delete-emptydir-data", "--timeout=90s");

            // The machine returns only after the scheduler has either placed the new pod or refused to.
            await UntilAsync("a decision of the scheduler", () => member, async () =>
                (await release.KubectlAsync("get", "pod", member, "--ignore-not-found", "-o", "jsonpath={.status.conditions}")).Length > 0);
            await load.ProgressAsync(SomeWrites);
            await cluster.KubectlAsync("uncordon", machines[member]);
            await release.KubectlAsync("wait", "--for=condition=Ready", $"pod/{member}", "--timeout=90s");
            await release.StatusAsync("ready", seconds: 90);

            var after = await release.PodsAsync(".spec.nodeName");
            Assert.Distinct(Members.Select(one => after[one]));
        }

        private async Task AMissingImageIsNotReadyAsync()
        {
            var pods = await release.PodsAsync(".metadata.uid");
            await release.BeginUpgradeAsync("image.tag=missing");
            await release.StatusAsync("The operator stopped at", seconds: 15);
            Assert.Equal(pods, await release.PodsAsync(".metadata.uid"));
        }

        private async Task VolumesThatHaveNotGrownAreNamedAsync()
        {
            await release.BeginUpgradeAsync("hub.growTo=100Gi");
            await release.KubectlAsync(
                "wait", "pvc/data-store-hub-2", "--for=jsonpath={.spec.resources.requests.storage}=100Gi", "--timeout=1m");
            Assert.Contains("data-store-hub-", await release.StatusAsync("has 64Gi of the 100Gi", seconds: 15), StringComparison.Ordinal);
        }

        /// <summary>Reports the new size, as a storage driver does.</summary>
        private async Task GrowVolumesAsync()
        {
            foreach (var member in Members)
            {
                await release.KubectlAsync(
                    "patch", $"pvc/data-{member}", "--subresource=status", "-p", """{"status":{"capacity":{"storage":"100Gi"}}}""");
            }
        }

        private async Task TooLittleMemoryReachesNoPodAsync()
        {
            var pods = await release.PodsAsync(".metadata.uid");
            await release.BeginUpgradeAsync(Memory("128Mi", DnsSeconds));
            await StatusWhilePodsStayAsync(pods, "memory limit", "goes no further");
        }

        private async Task ACrashOfTheFirstPodStopsTheChangeAsync()
        {
            var pods = await release.PodsAsync(".metadata.uid");
            pods.Remove("store-local-1");
            await release.BeginUpgradeAsync(Memory("900Mi", readySeconds: 10));
            await release.StatusAsync("to stay ready for 10 s; 1 of 5");

            // As the kernel does at the limit. The pod is soon ready again, for longer than a rollout waits.
            await cluster.RunAsync("pkill", "-KILL", "--newest", "--full", "^/node/Quicksilver");
            await StatusWhilePodsStayAsync(pods, "store-local-1 has crashed", "memory limit of 900Mi");
            await release.KubectlAsync("wait", "--for=condition=Ready", "pod/store-local-1", "--timeout=1m");
            await load.ProgressAsync(7 * SomeWrites);
            await StatusWhilePodsStayAsync(pods, "goes no further");
        }

        private static string[] Memory(string size, int readySeconds) =>
        [
            $"regions.local.resources.requests.memory={size}", $"regions.local.resources.limits.memory={size}",
            $"regions.local.minReadySeconds={readySeconds}",
        ];

        private async Task HelmScalesAfterKubectlAsync()
        {
            await release.KubectlAsync("scale", "statefulset/store-local", "--replicas=3");
            await release.WaitForOperatorAsync();
            await release.BeginUpgradeAsync("regions.local.replicas=1");
            await release.KubectlAsync("wait", "--for=delete", "pod/store-local-1", "pod/store-local-2", "--timeout=90s");
        }

        private async Task ARestartCanBeAwaitedAsync()
        {
            var before = await release.PodsAsync(".metadata.uid");
            await release.KubectlAsync("rollout", "restart", "statefulset/store-local");
            await Task.WhenAll(
                WaitAndCheckAsync(),
                release.KubectlAsync("wait", "pods", "-l", OperatorLabel, "--for=condition=Ready=false", "--timeout=1m"));

            async Task WaitAndCheckAsync()
            {
                await release.WaitForOperatorAsync();
                var replaced = (await release.PodsAsync(".metadata.uid")).Except(before).Select(pod => pod.Key);
                Assert.Equal(["store-local-0", "store-local-1"], replaced);
                Assert.All(await release.PodsAsync(".status.containerStatuses[0].ready"), pod => Assert.Equal("true", pod.Value));
            }
        }

        private async Task AnUpgradeWorksAfterTheOperatorsMachineIsLostAsync()
        {
            // The first machine has the way from the test to the addresses of services.
            if (await OperatorMachineAsync() == "node-1")
            {
                await cluster.KubectlAsync("drain", "node-1", $"--pod-selector={OperatorLabel}", "--delete-emptydir-data", "--timeout=1m");
                await release.KubectlAsync("rollout", "status", "deployment/store-operator", "--timeout=1m");
                await cluster.KubectlAsync("uncordon", "node-1");
            }

            var (machines, lost) = (await release.PodsAsync(".spec.nodeName"), await OperatorMachineAsync());
            _lostMachine = lost[^1] - '0';
            await cluster.StopMachineAsync(_lostMachine.Value);

            // Kubernetes does the same after 80 s. No kubelet confirms the end of the pod, so it stays Terminating.
            await cluster.KubectlAsync("cordon", lost);
            await release.KubectlAsync("delete", "pods", "-l", OperatorLabel, "--wait=false");
            await release.StatusAsync(Members.First(member => machines[member] == lost), seconds: 90);

            await release.BeginUpgradeAsync("tls.applications={shop}");
            await release.KubectlAsync("wait", "--for=create", "secret/store-shop-certificate", "--timeout=1m");
        }

        private async Task ReturnMachinesAsync()
        {
            if (_lostMachine is { } machine)
            {
                await cluster.StartMachineAsync(machine);
                _lostMachine = null;
            }

            await cluster.KubectlAsync("uncordon", "node-1", "node-2", "node-3");
            await release.HealthyAsync();
        }

        private async Task RenderedManifestsApplyTwiceAsync()
        {
            var pods = await release.PodsAsync(".metadata.uid");
            await release.BeginApplyRenderedAsync(Values);
            await release.ApplyRenderedAsync([.. Values, "operator.resources.limits.memory=512Mi"]);
            Assert.Equal(pods, await release.PodsAsync(".metadata.uid"));
        }

        private async Task AnotherPrefixStartsNoEmptyNodesAsync()
        {
            var pods = await release.PodsAsync(".metadata.uid");
            await release.BeginApplyRenderedAsync(OtherPrefix);
            await new HelmRelease(cluster, "other").StatusAsync("namePrefix", seconds: 45);
            await load.ProgressAsync(2 * SomeWrites);

            // The new pods have the labels of the old ones, so the old Services would send applications to them.
            Assert.Equal(pods.Keys, (await release.PodsAsync(".status.phase")).Where(pod => pod.Value != "Pending").Select(pod => pod.Key));
            Assert.Empty(pods.Except(await release.PodsAsync(".metadata.uid")));
        }

        private async Task RemoveOtherPrefixAsync()
        {
            var file = cluster.PathOf("other.yaml");
            await File.WriteAllTextAsync(file, await release.RenderAsync(OtherPrefix), TestContext.Current.CancellationToken);
            await release.KubectlAsync("delete", "-f", file, "--ignore-not-found", "--cascade=foreground", "--timeout=2m");
        }

        private async Task ADrillLeavesTheLiveHubAsync()
        {
            await release.BackUpAsync("before-drill");
            await load.ProgressAsync(SomeWrites);
            var pods = await release.PodsAsync(".metadata.uid");
            await release.BeginApplyRenderedAsync([.. Values, "restore.name=drill", "restore.copy=true"]);
            await StatusWhilePodsStayAsync(pods, "restore drill was refused");
            await load.ProgressAsync(SomeWrites);
            await load.VerifyAsync(release.GatewayOf("hub"));
            Assert.Equal(pods, await release.PodsAsync(".metadata.uid"));
        }

        /// <summary>Waits for a status with all the texts, and fails as soon as one of the pods is gone.</summary>
        private Task StatusWhilePodsStayAsync(Dictionary<string, string> pods, params string[] texts)
        {
            var status = "";
            return UntilAsync($"a status with '{string.Join("', '", texts)}'", () => status, async () =>
            {
                status = await release.ReadStatusAsync();
                var gone = pods.Except(await release.PodsAsync(".metadata.uid")).Select(pod => pod.Key).ToList();
                Assert.True(gone.Count == 0, $"The change has reached {string.Join(" and ", gone)}. The status is: {status}");
                return texts.All(text => status.Contains(text, StringComparison.Ordinal));
            }, seconds: 120);
        }

        private Task<string> OperatorMachineAsync() =>
            release.KubectlAsync("get", "pods", "-l", OperatorLabel, "-o", "jsonpath={.items[0].spec.nodeName}");
    }
}
