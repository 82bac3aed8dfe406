using k8s;
using k8s.Models;
using Quicksilver.Operator;

namespace Quicksilver.Cli.Tests;

public sealed class PodTroubleTests
{
    [Theory]
    [InlineData(137, "OOMKilled", "", "its memory limit of 128Mi")]
    [InlineData(137, "Error", "", "probably because it needs more than its memory limit")]
    [InlineData(134, "Error", "Unhandled exception. System.OutOfMemoryException", "its memory limit of 128Mi")]
    [InlineData(2, "Error", "a wrong setting", "exit code 2: a wrong setting")]
    [InlineData(15, "Error", "the hub was restored", null)]
    [InlineData(255, "Unknown", "", null)]
    public void The_last_crash_of_the_node_is_found_behind_a_sidecar(int code, string reason, string log, string? cause)
    {
        var pod = KubernetesYaml.Deserialize<V1Pod>($$"""
            spec:
              containers: [{ name: istio-proxy }, { name: node, resources: { limits: { memory: 128Mi } } }]
            status:
              containerStatuses:
              - { name: istio-proxy, state: { running: { } } }
              - name: node
                state: { waiting: { reason: CrashLoopBackOff } }
                lastState: { terminated: { exitCode: {{code}}, reason: {{reason}}, message: "{{log}}", finishedAt: 2026-01-01T00:00:00Z } }
            """);
        var crash = PodTrouble.CrashOf(pod, new(2026, 1, 1, 0, 1, 0, TimeSpan.Zero));
        Assert.Equal(cause is null ? null : PodTrouble.Of(pod), crash?.Cause);
        Assert.Contains(cause ?? $"exit code {code}", PodTrouble.Of(pod), StringComparison.Ordinal);
    }
}
