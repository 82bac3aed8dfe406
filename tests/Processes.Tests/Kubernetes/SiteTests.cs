using System.Globalization;
using Quicksilver.Testing;
using Quicksilver.Testing.Kubernetes;
using static Quicksilver.Processes.Tests.Kubernetes.HelmRelease;

namespace Quicksilver.Processes.Tests.Kubernetes;

/// <summary>
/// Goal: the tests of several clusters cannot pass by a short cut in their network. Method: a small web server in each site.
/// </summary>
[Collection(Alone.Name)]
public sealed class SiteTests
{
    [Fact(Explicit = true)]
    public async Task Sites_reach_each_other_only_through_services_with_a_delay_and_not_when_cut_off()
    {
        await using var cluster = await KubeCluster.StartAsync(TestContext.Current.CancellationToken);
        await using var network = await KubeSites.CreateAsync(cluster);
        for (var site = 1; site <= 3; site++)
        {
            await cluster.KubectlAsync(
                "run", $"web-{site}", "--image=localhost/busybox:1", $$"""--overrides={ "spec": { "nodeName": "node-{{site}}" } }""",
                "--", "httpd", "-f", "-h", "/bin");
            await cluster.KubectlAsync("expose", $"pod/web-{site}", "--port=80", $"--cluster-ip=10.96.0.1{site}");
        }

        // Also from a pod to its own Service, as from a member to its own address.
        foreach (var (from, to) in new[] { (1, 1), (1, 2), (2, 3), (3, 1) })
        {
            KubeResult? last = null;
            await UntilAsync($"web-{to}", () => last, async () => (last = await GetAsync(from, $"10.96.0.1{to}")).ExitCode == 0, 30);
        }

        var pod = await cluster.KubectlAsync("get", "pod/web-2", "-o", "jsonpath={.status.podIP}");
        (await ConnectAsync(cluster.Under(2), pod)).OrThrow();
        (await ConnectAsync(cluster.Under(2), "10.96.0.12")).OrThrow();
        await AssertSilentAsync(GetAsync(1, pod), ConnectAsync(cluster.Under(1), pod), ConnectAsync([], pod));

        network.SetRoundTrip(1, 2, TimeSpan.FromMilliseconds(20));
        network.SetRoundTrip(1, 3, TimeSpan.FromMilliseconds(80));
        Assert.InRange(await RoundTripAsync(1, 2), 17, 40);
        Assert.InRange(await RoundTripAsync(3, 1), 77, 100);

        network.CutOff(1);
        await AssertSilentAsync(GetAsync(1, "10.96.0.12"), GetAsync(3, "10.96.0.11"), ConnectAsync(cluster.Under(1), "10.96.0.13"));
        (await GetAsync(2, "10.96.0.13")).OrThrow();
        await cluster.KubectlAsync("exec", "web-1", "--", "nslookup", "kubernetes.default.svc.cluster.local");
        Assert.Contains("400 Bad Request", (await GetAsync(1, "10.96.0.1:443")).Errors, StringComparison.Ordinal);
        network.Reconnect();
        (await GetAsync(1, "10.96.0.12")).OrThrow();

        // The file has 2 MB, so that packets of the full size must pass.
        Task<KubeResult> GetAsync(int from, string host) =>
            cluster.TryKubectlAsync("exec", $"web-{from}", "--", "timeout", "3", "wget", "-qO", "/dev/null", $"http://{host}/busybox");

        Task<KubeResult> ConnectAsync(string[] under, string host) => cluster.TryRunAsync(
            [.. under, "timeout", "--preserve-status", "3", "curl", "-sS", "-o", "/dev/null", "-w", "%{time_connect}", $"http://{host}/"]);

        async Task<double> RoundTripAsync(int from, int to)
        {
            var attempts = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => ConnectAsync(cluster.Under(from), $"10.96.0.1{to}")));
            var milliseconds = 1_000 * attempts.Min(attempt => double.Parse(attempt.OrThrow(), CultureInfo.InvariantCulture));
            Note($"from {from} to {to}: {milliseconds:0.0} ms");
            return milliseconds;
        }
    }

    /// <summary>A request that gets no answer, not even a refusal, runs until <c>timeout</c> sends it SIGTERM.</summary>
    private static async Task AssertSilentAsync(params Task<KubeResult>[] requests) =>
        Assert.All(await Task.WhenAll(requests), result => Assert.Equal(143, result.ExitCode));
}
