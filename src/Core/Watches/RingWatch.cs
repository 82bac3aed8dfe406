using System.Collections;
using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// The watch of a name: a <see cref="KeyspaceWatch"/> of each copy that the name stands for, and between two of them one event with their
/// difference. It also tells the reports how far its consumer is.
/// </summary>
internal sealed class RingWatch(KeyspaceClient keyspace, QuicksilverClient client, WatchOptions options)
{
    /// <summary>A move fails if the new copy is replaced in turn.</summary>
    private const int MaxAttempts = 3;

    public async IAsyncEnumerable<WatchEvent> RunAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        var (watch, reports) = (new KeyspaceWatch(keyspace, options), keyspace.Reports);

        // With which bytes the consumer's keys can start. That is known only if it has all of them from this watch.
        var firstBytes = new BitArray(256, !options.WithInitialState);
        reports?.OnWatched(this, options.From ?? default, isChange: false);
        try
        {
            for (var (events, failures) = (watch.RunAsync(cancellation), 0); ;)
            {
                WatchMoved? moved = null;
                await foreach (var told in events.ConfigureAwait(false))
                {
                    if ((moved = told as WatchMoved) is not null)
                    {
                        break;
                    }

                    Note(told, firstBytes);
                    yield return told;
                    reports?.OnWatched(this, told.Cursor, told is WatchEvent.Changed or WatchEvent.Loaded);
                }

                if (moved is null)
                {
                    yield break;
                }

                var everything = PrefixesOf(watch.Requests, firstBytes);
                if (moved.Cursor == default)
                {
                    // The consumer does not use an incomplete load, so that can start again.
                    if (everything.Count > 0)
                    {
                        yield return new WatchEvent.Loading([.. everything.Select(prefix => new Change.PrefixDeleted(prefix))]);
                    }

                    events = watch.RunAsync(cancellation);
                    continue;
                }

                var maxBytes = client.MaxReadBytes == long.MaxValue ? CopyDifference.MaxBytesInApplication : Limits.MaxBatchBytes;
                var difference = new CopyDifference(watch.Requests with { IsPinned = true }, options.WithLargeValues, maxBytes, cancellation);
                var move = await difference.FindAsync(moved, everything).ConfigureAwait(false);
                if (move is not null)
                {
                    failures = 0;
                    Note(move, firstBytes);
                    client.SessionState.Learn(difference.Context, move.Cursor.Position);
                    await (reports?.OnRead(move.Cursor.Keyspace, difference.Context) ?? Task.CompletedTask).ConfigureAwait(false);
                    yield return move with { IsMove = true };
                    reports?.OnWatched(this, move.Cursor, isChange: true);
                }
                else if (difference.IsTooLarge || ++failures == MaxAttempts)
                {
                    yield return new WatchEvent.TooOld(moved.Cursor, moved.To.Position.Revision.Next);
                    yield break;
                }

                events = watch.FollowAsync((move ?? moved).Cursor, isResumed: false, Revision.None, cancellation);
            }
        }
        finally
        {
            reports?.OnClosed(this);
        }
    }

    private static void Note(WatchEvent told, BitArray firstBytes)
    {
        var changes = told.ChangesOf();
        for (var i = 0; i < changes.Count; i++)
        {
            if (changes[i] is Change.Put put)
            {
                firstBytes[put.Key.Span[0]] = true;
            }
        }
    }

    /// <summary>They cover all keys of the consumer. None is empty: no writer can delete that prefix, so no consumer expects it.</summary>
    private static List<Key> PrefixesOf(WatchRequests watch, BitArray firstBytes) => watch.Prefixes[0].IsEmpty
        ? [.. Enumerable.Range(0, firstBytes.Length).Where(firstBytes.Get).Select(first => Key.From([(byte)first]))]
        : [.. watch.Prefixes.All.ToArray().Select(prefix => Key.From(prefix.Span))];
}
