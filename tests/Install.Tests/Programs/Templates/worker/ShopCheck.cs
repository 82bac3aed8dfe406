using Microsoft.Extensions.Diagnostics.HealthChecks;

public sealed class ShopCheck(Shop shop) : IHealthCheck
{
    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
        await shop.ServeAsync("Pay") && await shop.ServeAsync("Ship") && await shop.ServeAsync("Book")
            ? HealthCheckResult.Healthy()
            : HealthCheckResult.Unhealthy();
}
