using k8s;
using k8s.Models;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: a rollout never stops a hub member while another one is down. Method: the manifests of the hub and rollout.sh with a real control plane.
/// The test acts as the kubelet: it sets the status of pods, and a finalizer keeps a stopped pod until the test removes it.
/// </summary>
public sealed class RolloutTests : IAsyncDisposable
{
    private const string Newest = "1.34.3";

    /// <summary>The oldest version of conda-forge that the manual allows.</summary>
    private const string Oldest = "1.29.4";

    private const int MinReadySeconds = 3;

    private readonly ControlPlane _plane = new();
    private string _namespace = "quicksilver";
    private int _members = 3;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _plane.DisposeAsync();

    [Theory(Explicit = true)]
    [InlineData(Newest)]
    [InlineData(Oldest)]
    public async Task Rolling_update_of_Kubernetes_stops_a_second_member(string version)
    {
        await StartHubAsync(version, rollingUpdate: true);
        await SetReadyAsync("hub-0", false);
        await ApplyAsync("new", rollingUpdate: true);
        Assert.Equal(["hub-2"], await StoppedAsync());
    }

    [Theory(Explicit = true)]
    [InlineData(Newest)]
    [InlineData(Oldest)]
    public async Task Existing_hub_is_switched_by_the_apply_of_a_new_image_and_no_member_stops(string version)
    {
        await StartHubAsync(version, rollingUpdate: true);
        Assert.Contains("not OnDelete", await FailedRolloutAsync(), StringComparison.Ordinal);
        await ApplyAsync("new");
        Assert.Equal("""{"type":"OnDelete"}""", await KubectlAsync("get", "statefulset/hub", "-o=jsonpath={.spec.updateStrategy}"));
        Assert.Empty(await StoppedAsync());

        await using var script = Rollout();
        await ReplaceAsync(script, "hub-2", "new");
    }

    [Theory(Explicit = true)]
    [InlineData(Newest, 3, "quicksilver")]
    [InlineData(Newest, 5, "other")]
    [InlineData(Oldest, 3, "quicksilver")]
    public async Task Script_waits_for_a_member_that_is_down_and_then_replaces_one_at_a_time(string version, int members, string space)
    {
        (_members, _namespace) = (members, space);
        await StartHubAsync(version);
        await ApplyAsync("new");
        Assert.Empty(await StoppedAsync());

        // The machine of hub-0 is drained, and its new pod does not start.
        await KubectlAsync("delete", "pod/hub-0", "--wait=false");
        await RecreateAsync("hub-0", "new");
        Assert.Contains("waiting for hub-0 to be ready", await FailedRolloutAsync(), StringComparison.Ordinal);
        Assert.Empty(await StoppedAsync());

        // The first run is interrupted after one pod.
        await using (var interrupted = Rollout())
        {
            await ReplaceAfterAsync(interrupted, "hub-0", $"hub-{members - 1}");
        }

        await using var script = Rollout();
        for (var i = members - 2; i > 0; i--)
        {
            await ReplaceAfterAsync(script, $"hub-{i + 1}", $"hub-{i}");
        }

        await SetReadyAsync("hub-1", true);
        await AssertCompletesAsync(script, "new");
    }

    [Fact(Explicit = true)]
    public async Task Bad_image_stops_one_member_and_is_rolled_back()
    {
        await StartHubAsync(Newest);
        await ApplyAsync("bad");
        await using (var stuck = Rollout())
        {
            await ReplaceAsync(stuck, "hub-2", "bad");
        }

        await ApplyAsync("old");
        await SetReadyAsync("hub-0", false);
        Assert.Contains("waiting for hub-0 to be ready", await FailedRolloutAsync(), StringComparison.Ordinal);
        Assert.Empty(await StoppedAsync());

        await SetReadyAsync("hub-0", true);
        await using var script = Rollout();
        await ReplaceAsync(script, "hub-2", "old");
        await SetReadyAsync("hub-2", true);
        await AssertCompletesAsync(script, "old");
    }

    [Fact(Explicit = true)]
    public async Task Script_stops_no_member_if_the_budget_is_used_or_missing()
    {
        await StartHubAsync(Newest);
        await ApplyAsync("new");

        // The API server has granted a drain the eviction of hub-0, and the pod does not show it yet.
        await KubectlAsync(
            "patch", "pdb/hub", "--subresource=status", "--type=merge", "-p", $$"""{"status":{"disruptionsAllowed":0,"disruptedPods":{"hub-0":"{{Now()}}"} } }""");
        await using (var script = Rollout())
        {
            await script.WaitForOutputAsync("would violate the pod's disruption budget", Stop);
        }

        await KubectlAsync("delete", "pdb/hub");
        Assert.Contains("must have maxUnavailable 1", await FailedRolloutAsync(), StringComparison.Ordinal);
        Assert.Empty(await StoppedAsync());
    }

    private static string Now() => $"{TimeProvider.System.GetUtcNow():s}Z";

    private async Task StartHubAsync(string version, bool rollingUpdate = false)
    {
        await _plane.StartAsync(version);
        await KubectlAsync("create", "namespace", _namespace);
        await ApplyAsync("old", rollingUpdate);
        for (var i = 0; i < _members; i++)
        {
            await SetReadyAsync($"hub-{i}", true);
        }

        await Eventually.TrueAsync(async () => await KubectlAsync("get", "statefulset/hub", "-o=jsonpath={.status.availableReplicas}") == $"{_members}", "all members", Stop);
    }

    /// <summary>Returns when the controller has acted on the change: it reports the generation after it has created and deleted pods.</summary>
    private async Task ApplyAsync(string tag, bool rollingUpdate = false)
    {
        var overlay = Directory.CreateDirectory(Path.Combine(_plane.Directory, "hub")).FullName;
        File.WriteAllText(Path.Combine(overlay, "kustomization.yaml"), $$"""
            namespace: {{_namespace}}
            resources: [{{Path.GetRelativePath(overlay, Repository.PathOf("infra", "kubernetes", "hub"))}}]
            images: [{ name: quicksilver, newTag: {{tag}} }]
            patches:
              - target: { kind: Certificate }
                patch: "{ $patch: delete, apiVersion: cert-manager.io/v1, kind: Certificate, metadata: { name: any } }"
              - target: { kind: StatefulSet }
                patch: |-
                  - { op: replace, path: /spec/replicas, value: {{_members}} }
                  - { op: replace, path: /spec/minReadySeconds, value: {{MinReadySeconds}} }
                  - { op: add, path: /spec/template/metadata/finalizers, value: [example.com/kubelet] }
                  {{(rollingUpdate ? "- { op: remove, path: /spec/updateStrategy }" : "")}}
            """);
        await KubectlAsync("apply", "-k", overlay);
        await Eventually.TrueAsync(
            async () => (await KubectlAsync("get", "statefulset/hub", "-o=jsonpath={.metadata.generation},{.status.observedGeneration}")).Split(',').Distinct().Count() == 1,
            "the controller", Stop);
    }

    /// <summary>The script stops nothing until a member is ready, and the next one only minReadySeconds later.</summary>
    private async Task ReplaceAfterAsync(ChildProcess script, string down, string next)
    {
        await script.WaitForOutputAsync($"waiting for {down} to be ready", Stop);
        Assert.Empty(await StoppedAsync());
        var start = TimeProvider.System.GetTimestamp();
        await SetReadyAsync(down, true);
        await Eventually.TrueAsync(async () => await StoppedAsync() is not [], "an eviction", Stop, found: () => script.Output + script.Errors);
        Assert.True(TimeProvider.System.GetElapsedTime(start).TotalSeconds >= MinReadySeconds, script.Output);
        await ReplaceAsync(script, next, "new");
    }

    private async Task ReplaceAsync(ChildProcess script, string pod, string tag)
    {
        await script.WaitForOutputAsync($"evicted {pod}", Stop);
        await script.WaitForOutputAsync($"waiting for {pod} to be ready", Stop);
        Assert.Equal([pod], await StoppedAsync());
        await RecreateAsync(pod, tag);
    }

    /// <summary>A stopped pod ends, and its successor runs but is not ready.</summary>
    private async Task RecreateAsync(string name, string tag)
    {
        await KubectlAsync("patch", $"pod/{name}", "--type=merge", "-p", """{"metadata":{"finalizers":null}}""");
        await Eventually.TrueAsync(
            async () => (await PodsAsync()).Any(pod => pod.Name() == name && pod.Metadata.DeletionTimestamp is null && pod.Spec.Containers[0].Image == $"quicksilver:{tag}"),
            $"a new {name}", Stop);
        await SetReadyAsync(name, false);
    }

    private async Task AssertCompletesAsync(ChildProcess script, string tag)
    {
        Assert.True(await script.WaitAsync(Stop) == 0, script.Output + script.Errors);
        TestContext.Current.TestOutputHelper!.WriteLine(script.Output);
        Assert.Empty(await StoppedAsync());
        Assert.Equal(Enumerable.Repeat($"quicksilver:{tag}", _members), (await PodsAsync()).Select(pod => pod.Spec.Containers[0].Image));
    }

    private async Task<string> FailedRolloutAsync()
    {
        await using var script = Rollout("--timeout", $"{3 * MinReadySeconds}");
        Assert.True(await script.WaitAsync(Stop) == 1, script.Output + script.Errors);
        return script.Errors;
    }

    private ChildProcess Rollout(params string[] args) =>
        _plane.Run(Repository.PathOf("infra", "kubernetes", "hub", "rollout.sh"), _namespace == "quicksilver" ? args : ["-n", _namespace, .. args]);

    private Task<string> SetReadyAsync(string pod, bool ready) => KubectlAsync(
        "patch", $"pod/{pod}", "--subresource=status", "--type=merge", "-p",
        $$"""{"status":{"phase":"Running","conditions":[{"type":"Ready","status":"{{ready}}","lastTransitionTime":"{{Now()}}"}]} }""");

    private async Task<List<string>> StoppedAsync() => [.. (await PodsAsync()).Where(pod => pod.Metadata.DeletionTimestamp is not null).Select(pod => pod.Name())];

    private async Task<IList<V1Pod>> PodsAsync() => KubernetesJson.Deserialize<V1PodList>(await KubectlAsync("get", "pods", "-o=json")).Items;

    private Task<string> KubectlAsync(params string[] args) => _plane.KubectlAsync(["-n", _namespace, .. args]);
}
