using Orleans.Runtime;
using Quicksilver.Cluster;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>
/// Sees to it that the overview grain of this node is active: nobody above asks for it, it reports by itself. Owns one loop, from the
/// start of the silo to its stop.
/// </summary>
internal sealed class OverviewKeeper(IGrainFactory grains, TimeProvider time) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>Orleans ends an activation that nobody has called for a quarter of an hour.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan AfterFailure = TimeSpan.FromSeconds(5);

    private readonly BackgroundLoop _loop = new(LoopKind.OverviewStart, AfterFailure, time);

    internal NodeLoops? Loops { get; init; }

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(OverviewKeeper), ServiceLifecycleStage.Active,
        _ =>
        {
            _loop.Start(Loops, TimeSpan.Zero, StepAsync);
            return Task.CompletedTask;
        },
        _ => _loop.DisposeAsync().AsTask());

    private async ValueTask<TimeSpan> StepAsync(CancellationToken stop)
    {
        try
        {
            await grains.GetGrain<IOverviewGrain>(0).Wanted().AsTask().WaitAsync(stop);
            return Period;
        }
        catch (TimeoutException)
        {
            // The grain may have waited for a silent peer.
            return AfterFailure;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _loop.Dispose();

        // A silo that is replaced may be given up before it has deactivated its grains.
        Loops?.Running.FirstOrDefault(loop => loop.Kind == LoopKind.Overview)?.Dispose();
    }
}
