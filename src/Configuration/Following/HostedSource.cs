using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Quicksilver.Configuration;

/// <summary>A source in a host: it gets the host's logging, has a health check, and stops when the host is disposed.</summary>
internal sealed class HostedSource(Func<KeyspaceFollower> follower) : IHostedService, IDisposable
{
    /// <summary>Two sources of one application would overwrite each other's file.</summary>
    public static void ClaimCacheFile(IHostApplicationBuilder builder, SourcePlan plan)
    {
        if (plan.CacheFile is { } file && !builder.Properties.TryAdd((typeof(StateCache), file), file))
        {
            throw new InvalidOperationException($"CacheFile '{file}' is already used by other settings or flags of this application. Give each a file of its own.");
        }
    }

    /// <param name="follower">The current one: configuration builds its providers again when its sources change.</param>
    public static void Add(IHostApplicationBuilder builder, SourcePlan plan, Func<KeyspaceFollower> follower)
    {
        var name = $"quicksilver:{plan.Keyspace}";
        for (var i = 2; !builder.Properties.TryAdd((typeof(HostedSource), name), name); i++)
        {
            name = $"quicksilver:{plan.Keyspace}:{i}";
        }

        builder.Services.AddHealthChecks().AddCheck(name, () => follower().Health(), ["quicksilver"]);
        builder.Services.AddSingleton<IHostedService>(services =>
        {
            (plan.Logger as DeferredLogger)?.Attach(services.GetRequiredService<ILoggerFactory>().CreateLogger(SourcePlan.LogCategory));
            return new HostedSource(follower);
        });
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => follower().Dispose();
}
