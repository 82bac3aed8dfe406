using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;

namespace Quicksilver.Samples.Shop;

// snippet: rollout-check
/// <summary>Fails while the shop sells at a loss. It stands for what only a running application notices, such as its error rate.</summary>
internal sealed class PriceCheck(IOptionsMonitor<ShopSettings> settings) : IHealthCheck
{
    private const decimal Cost = 5;

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
        Task.FromResult(settings.CurrentValue.Price < Cost
            ? HealthCheckResult.Unhealthy("The price is below the cost.")
            : HealthCheckResult.Healthy());
}
// end snippet
