using Microsoft.Extensions.Diagnostics.HealthChecks;
using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>Asks the client's node. It is never unhealthy: an outage of the store must not make all applications unready.</summary>
internal sealed class ClientHealthCheck(IQuicksilverClient client) : IHealthCheck
{
    /// <summary>Below the second that Kubernetes gives a probe by default.</summary>
    private static readonly TimeSpan s_limit = TimeSpan.FromMilliseconds(400);

    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        if (client is not QuicksilverClient { HasNoCluster: false } own)
        {
            return HealthCheckResult.Healthy("The client has no node to ask.");
        }

        try
        {
            var health = await own.AskHealthAsync(s_limit, cancellationToken).ConfigureAwait(false);
            return (health.Staleness.Describe() ?? health.NotReady) is { } why
                ? HealthCheckResult.Degraded($"Node {health.Node} may lack changes: {why}.")
                : HealthCheckResult.Healthy($"Node {health.Node} is at revision {health.Context.Position.Revision}.");
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellationToken.IsCancellationRequested)
        {
            return HealthCheckResult.Degraded($"No node answers: {e.Message}");
        }
    }
}
