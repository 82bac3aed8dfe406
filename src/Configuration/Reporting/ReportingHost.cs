using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Quicksilver.Configuration;

/// <summary>What the reports of a source need from the application's host: when it runs, its health checks, and how it ends.</summary>
internal sealed class ReportingHost
{
    public const string HealthTag = "rollout";

    private static readonly TimeSpan s_checkLimit = TimeSpan.FromSeconds(5);

    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _isExpected;
    private HealthCheckService? _checks;
    private BackgroundService[] _services = [];

    /// <summary>Before it, a report would be healthy without the health checks.</summary>
    public Task Started => _isExpected ? _started.Task : Task.CompletedTask;

    /// <summary>Why the application ends, if that is a failure; else null.</summary>
    public string? Crash => Array.Find(_services, service => service.ExecuteTask is { IsFaulted: true }) is { } failed
        ? $"The application stopped because {failed.GetType().Name} failed."
        : null;

    /// <summary>The source has a host. To be called before its follower starts.</summary>
    public void Expect() => _isExpected = true;

    public void OnStarted(IServiceProvider services)
    {
        _checks = services.GetService<HealthCheckService>();
        _services = [.. services.GetServices<IHostedService>().OfType<BackgroundService>()];
        _started.TrySetResult();
    }

    /// <summary>Null if no check fails. Only names: the description of a check may quote a value.</summary>
    public async Task<string?> CheckAsync(CancellationToken stop)
    {
        if (_checks is null)
        {
            return null;
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(s_checkLimit);
        try
        {
            var report = await _checks.CheckHealthAsync(static check => check.Tags.Contains(HealthTag), limit.Token)
                .WaitAsync(limit.Token).ConfigureAwait(false);
            var failing = report.Entries.Where(entry => entry.Value.Status == HealthStatus.Unhealthy).Select(entry => entry.Key).ToList();
            return failing.Count == 0 ? null : $"Failing health checks: {string.Join(", ", failing)}.";
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return limit.IsCancellationRequested
                ? $"The health checks did not end within {s_checkLimit.TotalSeconds} s."
                : $"The health checks threw {e.GetType().Name}.";
        }
    }
}
