using Microsoft.Extensions.Diagnostics.HealthChecks;
using Quicksilver.Cluster;
using Quicksilver.Hosting;

namespace Quicksilver.Replica;

/// <summary>Unhealthy where <see cref="IQuicksilverReplica.NotReady"/> says why; never for a hub that cannot be reached.</summary>
/// <remarks>Degraded while a loop keeps failing or a ring is missing, because <c>qs status</c> cannot ask an embedded replica.</remarks>
internal sealed class ReplicaHealthCheck(IQuicksilverReplica replica) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        var data = new Dictionary<string, object>();
        var status = replica.Status;
        if (status is not null)
        {
            data["state"] = status.State;
            data["revision"] = status.Position.Revision.Value;
            if (status.Lag is { } lag)
            {
                data["lag"] = lag;
            }
        }

        var node = (replica as QuicksilverReplica)?.Status;
        return Task.FromResult(replica.NotReady is { } reason
            ? new HealthCheckResult(context.Registration.FailureStatus, reason, data: data)
            : node?.FailingLoops is { } loops ? HealthCheckResult.Degraded(string.Join(' ', loops.Select(Diagnosis.Describe)), data: data)
            : node?.CopyProblems is { } problems ? HealthCheckResult.Degraded(string.Join(' ', problems), data: data)
            : HealthCheckResult.Healthy(data: data));
    }
}
