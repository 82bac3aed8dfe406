using Orleans.Runtime;
using Quicksilver.Contracts;

namespace Quicksilver.Grains;

/// <summary>
/// Sees to it that the overview grain of this node is active: nobody above asks for it, it reports by itself. Owns one loop, from the
/// start of the silo to its stop.
/// </summary>
public sealed class OverviewKeeper(IGrainFactory grains, TimeProvider time) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>Orleans ends an activation that nobody has called for a quarter of an hour.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan AfterFailure = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stop = new();
    private Task _loop = Task.CompletedTask;

    /// <inheritdoc/>
    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(OverviewKeeper), ServiceLifecycleStage.Active,
        _ =>
        {
            _loop = RunAsync();
            return Task.CompletedTask;
        },
        async _ =>
        {
            await _stop.CancelAsync();
            await _loop;
        });

    private async Task RunAsync()
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        while (!_stop.IsCancellationRequested)
        {
            var pause = Period;
            try
            {
                await grains.GetGrain<IOverviewGrain>(0).Wanted().AsTask().WaitAsync(_stop.Token);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                pause = AfterFailure;
            }

            await Task.Delay(pause, time, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _stop.Dispose();
}
