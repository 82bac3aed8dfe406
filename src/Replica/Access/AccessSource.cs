using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// Answers the <see cref="AccessFollower"/>s of downstream nodes. It needs no leader: what a node has is committed. Safe for
/// concurrent use.
/// </summary>
/// <param name="stopping">Ends all waits, so that they do not hold up a node that stops.</param>
internal sealed class AccessSource(NodeStore store, TimeProvider time, CancellationToken stopping)
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(4);

    /// <summary>Polled, because the rows also change by snapshots and subscriptions. A check costs two lookups.</summary>
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromMilliseconds(200);

    private readonly Lock _gate = new();
    private Task _change = Task.CompletedTask;

    /// <summary>A page ends with the row that takes it to so many bytes.</summary>
    public int PageBytes { get; init; } = 256 * 1024;

    /// <inheritdoc cref="IAccessGrain.Wait"/>
    public async ValueTask<AccessVersion> WaitAsync(AccessVersion seen)
    {
        var start = time.GetTimestamp();
        while (true)
        {
            var (version, left) = (Newest(), MaxWait - time.GetElapsedTime(start));
            if (!version.HasRowsOf(seen) || left <= TimeSpan.Zero || stopping.IsCancellationRequested)
            {
                return version;
            }

            await ChangeFrom(version).WaitAsync(left, time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <inheritdoc cref="IAccessGrain.Read"/>
    public AccessPage Read(Payload start)
    {
        using var view = store.AcquireView();
        var rows = new ByteWriter();
        var (version, next) = store.Access.ReadNewest(view, start.Span, PageBytes, rows);
        return new(version, new(rows.WrittenMemory), new(next));
    }

    private AccessVersion Newest()
    {
        using var view = store.AcquireView();
        return store.Access.NewestVersion(view);
    }

    /// <summary>One poll for all that wait: a hub can have hundreds of downstream nodes.</summary>
    private Task ChangeFrom(AccessVersion version)
    {
        lock (_gate)
        {
            return _change = _change.IsCompleted ? PollAsync(version) : _change;
        }
    }

    /// <summary>Ends by itself, so that it does not run when no call waits.</summary>
    private async Task PollAsync(AccessVersion version)
    {
        try
        {
            var start = time.GetTimestamp();
            do
            {
                await Task.Delay(CheckPeriod, time, stopping).ConfigureAwait(false);
            }
            while (Newest().HasRowsOf(version) && time.GetElapsedTime(start) < MaxWait);
        }
        catch (Exception e) when (e is OperationCanceledException or StorageException or MalformedDataException or ObjectDisposedException)
        {
            // Each call that waits finds out for itself.
        }
    }
}
