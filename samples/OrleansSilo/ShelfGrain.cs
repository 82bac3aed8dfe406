using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Samples.OrleansSilo;

/// <summary>The products below a prefix, such as <c>fruit</c>. It follows their keys while it is active, and answers from memory.</summary>
public interface IShelfGrain : IGrainWithStringKey
{
    /// <summary>The prices of one revision, by key. Null if they could not be loaded yet.</summary>
    Task<Dictionary<string, string>?> GetPricesAsync();
}

public sealed partial class ShelfGrain(IKeyspace prices, TimeProvider time, ILogger<ShelfGrain> logger) : Grain, IShelfGrain, IDisposable
{
    private readonly CancellationTokenSource _deactivation = new();
    private readonly TaskCompletionSource _firstAttempt = new();
    private Task _following = Task.CompletedTask;
    private Dictionary<Key, Entry>? _current;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        // Without Task.Run or ConfigureAwait(false) the loop runs on the scheduler of this grain, so the fields need no lock.
        _following = FollowAsync(_deactivation.Token);
        return Task.CompletedTask;
    }

    public async Task<Dictionary<string, string>?> GetPricesAsync()
    {
        await _firstAttempt.Task;
        return _current?.ToDictionary(row => row.Key.ToString(), row => row.Value.Text);
    }

    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        await _deactivation.CancelAsync();
        await _following.ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
    }

    public void Dispose() => _deactivation.Dispose();

    /// <summary>A watch reconnects by itself. If it ends, as after a restore, the old prices are served until the next load.</summary>
    private async Task FollowAsync(CancellationToken stop)
    {
        while (true)
        {
            try
            {
                await WatchAsync(stop);
            }
            catch (Exception e) when (!stop.IsCancellationRequested)
            {
                Report(e);
            }

            await Task.Delay(TimeSpan.FromSeconds(1), time, stop);
        }
    }

    private async Task WatchAsync(CancellationToken stop)
    {
        // snippet: orleans-follow
        var known = new Dictionary<Key, Entry>();
        var options = new WatchOptions { Prefixes = [$"{this.GetPrimaryKeyString()}/"], WithInitialState = true, Trouble = Report };
        await foreach (var update in prices.WatchAsync(options, stop))
        {
            switch (update)
            {
                case WatchEvent.Loading loading:
                    loading.Changes.ApplyTo(known);
                    RejectInvalid(loading.Changes);
                    break;
                case WatchEvent.Loaded:
                    _current = known;
                    _firstAttempt.TrySetResult();
                    break;
                case WatchEvent.Changed changed:
                    changed.Changes.ApplyTo(known);
                    RejectInvalid(changed.Changes);
                    break;
            }
        }
        // end snippet
    }

    /// <summary>In a staged keyspace, a rejected value stops its rollout.</summary>
    private void RejectInvalid(IReadOnlyList<Change> changes)
    {
        // snippet: orleans-reject
        foreach (var (key, entry) in changes.OfType<Change.Put>())
        {
            if (!decimal.TryParse(entry.Text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out _))
            {
                prices.Reject(key, entry, "The price is not a number.");
            }
        }
        // end snippet
    }

    /// <summary>The watch calls this outside of the grain's scheduler, so it uses only what is thread-safe.</summary>
    private void Report(Exception trouble)
    {
        LogInterrupted(logger, trouble.Message);
        _firstAttempt.TrySetResult();
    }

    [LoggerMessage(LogLevel.Warning, "A shelf cannot follow its prices, and tries again: {Cause}")]
    private static partial void LogInterrupted(ILogger logger, string cause);
}
