using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary><see cref="Eventually"/> at a pace that leaves the cores to the nodes, also if an attempt fails at once.</summary>
internal static class Poll
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(200);

    /// <param name="found">What there is instead, for the message of a failure.</param>
    public static async Task UntilAsync(
        Func<Task<bool>> condition, string what, TimeSpan limit, Func<object?> found, CancellationToken stop)
    {
        using var pace = new PeriodicTimer(Period);
        await Eventually.TrueAsync(async () => await condition() || !await pace.WaitForNextTickAsync(stop), what, stop, limit, found);
    }
}
