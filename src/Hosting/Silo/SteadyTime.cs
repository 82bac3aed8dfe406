using Microsoft.Extensions.DependencyInjection;
using Orleans.Runtime;

namespace Quicksilver.Hosting;

/// <summary>
/// A wall clock that advances with monotonic time. Orleans schedules the collection of each new activation by the wall clock, and
/// activates no grain after that was set back by more than the collection age.
/// </summary>
internal sealed class SteadyTime(TimeProvider time) : TimeProvider
{
    private readonly DateTimeOffset _start = time.GetUtcNow();
    private readonly long _startedAt = time.GetTimestamp();

    public override long TimestampFrequency => time.TimestampFrequency;

    /// <summary>For the schedules of a silo. Our own code still gets the machine's clock.</summary>
    public void AddTo(IServiceCollection services) => services
        .AddKeyedSingleton<TimeProvider>(TimeProviderNames.ActivationManagement, this)
        .AddKeyedSingleton<TimeProvider>(TimeProviderNames.Grains, this)
        .AddKeyedSingleton<TimeProvider>(TimeProviderNames.SystemTimers, this);

    public override DateTimeOffset GetUtcNow() => _start + time.GetElapsedTime(_startedAt);

    public override long GetTimestamp() => time.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        time.CreateTimer(callback, state, dueTime, period);
}
