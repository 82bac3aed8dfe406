using System.Runtime.CompilerServices;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>A key that two copies of a staged keyspace differ in. A large value is left out of its entry.</summary>
/// <param name="Before">Null if the key is new.</param>
/// <param name="After">Null if it is deleted.</param>
internal sealed record KeyDifference(Key Key, Entry? Before, Entry? After);

/// <summary>Reads and steers rollouts, for <c>qs</c> and the dashboard. It needs rights to <see cref="RolloutNames.Keyspace"/>.</summary>
internal sealed class RolloutClient(IQuicksilverClient client)
{
    private static readonly ReadOptions WithoutLargeValues = ReadOptions.Session with { WithLargeValues = false };

    /// <summary>Limits comparisons to the keys that start with it.</summary>
    public ReadOnlyMemory<byte> Prefix { get; init; }

    private IKeyspace Rows => client.Keyspace(RolloutNames.Keyspace.Value);

    /// <summary>False if no keyspace was ever staged, or the caller has no right to know.</summary>
    private async Task<bool> HasRowsAsync(ReadOptions options, CancellationToken cancellation) =>
        await client.Catalog.FindAsync(RolloutNames.Keyspace.Value, options, cancellation).ConfigureAwait(false) is not null;

    /// <summary>The staged keyspaces, by name.</summary>
    public async IAsyncEnumerable<(string Name, RolloutState State)> ListAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        if (!await HasRowsAsync(ReadOptions.Session, cancellation).ConfigureAwait(false))
        {
            yield break;
        }

        await foreach (var row in Rows.ScanAsync(cancellation: cancellation).ConfigureAwait(false))
        {
            if (RolloutNames.Without(row.Key.ToString(), RolloutNames.StateSuffix) is { } name
                && RolloutState.Read(row.Entry.Value.Span) is { Phase: not RolloutPhase.Off } state)
            {
                yield return (name, state);
            }
        }
    }

    /// <summary>Throws <see cref="QuicksilverException"/> (KeyspaceNotFound) if the keyspace is not staged.</summary>
    public async Task<RolloutState> ReadAsync(string name, ReadOptions options, CancellationToken cancellation)
    {
        Entry? row;
        try
        {
            row = await HasRowsAsync(options, cancellation).ConfigureAwait(false)
                ? await Rows.GetAsync(name + RolloutNames.StateSuffix, options, cancellation).ConfigureAwait(false)
                : null;
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
        {
            throw NotStaged(name);
        }

        return row is not null && RolloutState.Read(row.Value.Span) is { Phase: not RolloutPhase.Off } state ? state : throw NotStaged(name);
    }

    /// <summary>The rollout that a keyspace belongs to; null if there is none, or the caller has no right to know.</summary>
    public async Task<(string Name, RolloutState State)?> FindAsync(string keyspace, ReadOptions options, CancellationToken cancellation)
    {
        var ring = RolloutNames.AsRing(keyspace);
        var name = RolloutNames.AsNext(keyspace) ?? RolloutNames.AsStable(keyspace) ?? ring?.Staged ?? keyspace;
        try
        {
            var state = await ReadAsync(name, options, cancellation).ConfigureAwait(false);
            return ring?.Number > state.Plan!.Rings.Count ? null : (name, state);
        }
        catch (QuicksilverException e) when (e.Code is QuicksilverErrorCode.KeyspaceNotFound or QuicksilverErrorCode.AccessDenied)
        {
            return null;
        }
    }

    /// <summary>Returns when the hub has carried the order out, or has refused it: see <see cref="RolloutState.Refusal"/>.</summary>
    public async Task<RolloutState> OrderAsync(string name, RolloutOrder order, CancellationToken cancellation)
    {
        var (sent, isTaken) = ((long?)null, false);
        var key = Key.From(name + RolloutNames.OrderSuffix);
        await HasRowsAsync(ReadOptions.Linearizable, cancellation).ConfigureAwait(false);
        var row = (order with { History = client.Session?.Position.History.ToString() }).ToBytes();
        await foreach (var state in FollowAsync(name, cancellation).ConfigureAwait(false))
        {
            if (sent is null)
            {
                if (state is { Push: null, Phase: RolloutPhase.Baking or RolloutPhase.Held }
                    && RolloutDecisions.RefusalOf(name, state, order) is { } refusal)
                {
                    return state with { Refusal = refusal };
                }

                // The hub would refuse these while it copies. If another order waits, the hub takes it with a change of the state.
                if (state.IsSettled || state.Waiting is not null || order.Kind is not (OrderKind.Set or OrderKind.Next or OrderKind.Resume))
                {
                    var result = await Rows.PutAsync(key, row, new() { IfAbsent = true }, cancellation).ConfigureAwait(false);
                    sent = result.Status == CommitStatus.Committed ? result.Revision.Value : null;
                }
            }
            else if (state.Order == sent)
            {
                var isAnswered = (!isTaken && state.Refusal is not null) || (order.Kind == OrderKind.Push && state.Push is null);
                if (isAnswered || state.IsSettled)
                {
                    return state;
                }

                isTaken = true;
            }
            else if (state.Order > sent && !isTaken)
            {
                break;
            }
            else if (state.Order > sent && state.IsSettled)
            {
                var isDone = order.Kind switch
                {
                    OrderKind.Set => state.Plan?.Rings.SequenceEqual(order.Plan!.Rings) == true,
                    OrderKind.Off => state.Phase == RolloutPhase.Off,
                    _ => true,
                };
                return state with { Refusal = isDone ? null : $"Another order came between. Now: {RolloutWords.Describe(state)}." };
            }
        }

        throw new QuicksilverException(
            QuicksilverErrorCode.OutcomeUnknown, $"What became of the order is not known. See 'qs rollout status {name}'.", WriteOutcome.Unknown);
    }

    /// <summary>The state, and then each later one. It ends if the watch does, such as after a restore.</summary>
    public async IAsyncEnumerable<RolloutState> FollowAsync(string name, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var key = Key.From(name + RolloutNames.StateSuffix);
        var state = RolloutState.None;
        await foreach (var told in Rows.WatchAsync(new() { Prefix = key.Memory, WithInitialState = true }, cancellation).ConfigureAwait(false))
        {
            var changes = (told as WatchEvent.Loading)?.Changes ?? (told as WatchEvent.Changed)?.Changes ?? [];
            state = changes.OfType<Change.Put>().LastOrDefault() is { } put ? RolloutState.Read(put.Entry.Value.Span) ?? state : state;
            if (told is WatchEvent.Loaded or WatchEvent.Changed)
            {
                yield return state;
            }
        }
    }

    /// <summary>The keys with their present revisions in the keyspace of the writers, for <see cref="OrderKind.Push"/>.</summary>
    public async Task<IReadOnlyList<PushedKey>> ReadForPushAsync(string name, IReadOnlyList<Key> keys, CancellationToken cancellation)
    {
        var newest = ReadOptions.Linearizable with { WithLargeValues = false };
        var entries = await client.Keyspace(RolloutNames.Next(name)).GetManyAsync(keys, newest, cancellation).ConfigureAwait(false);
        return [.. keys.Zip(entries, (key, entry) => new PushedKey(key.Span.ToArray(), entry?.Revision.Value ?? 0))];
    }

    /// <summary>What would change if one keyspace became as another, in key order. A key that changes meanwhile may be missed.</summary>
    public IAsyncEnumerable<KeyDifference> CompareAsync(string before, string after, CancellationToken cancellation) =>
        CompareAsync(before, after, long.MaxValue, cancellation);

    /// <param name="finished">A key that was written after this revision may also differ in its time to live.</param>
    public async IAsyncEnumerable<KeyDifference> CompareAsync(
        string before, string after, long finished, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var old = Scan(before, cancellation);
        await using var closesOld = old.ConfigureAwait(false);
        var fresh = Scan(after, cancellation);
        await using var closesFresh = fresh.ConfigureAwait(false);
        var (hasOld, hasFresh) = (await old.MoveNextAsync().ConfigureAwait(false), await fresh.MoveNextAsync().ConfigureAwait(false));
        while (hasOld || hasFresh)
        {
            var order = !hasFresh ? -1 : !hasOld ? 1 : old.Current.Key.CompareTo(fresh.Current.Key);
            if (order != 0 || HashOf(old.Current.Entry) != HashOf(fresh.Current.Entry)
                || (fresh.Current.Entry.Revision.Value > finished && fresh.Current.Entry.ExpiresAt != old.Current.Entry.ExpiresAt))
            {
                yield return new((order < 0 ? old : fresh).Current.Key, order <= 0 ? old.Current.Entry : null, order >= 0 ? fresh.Current.Entry : null);
            }

            hasOld = order <= 0 ? await old.MoveNextAsync().ConfigureAwait(false) : hasOld;
            hasFresh = order >= 0 ? await fresh.MoveNextAsync().ConfigureAwait(false) : hasFresh;
        }
    }

    /// <summary>True if writers have done what ends the hold of this state, which the hub notices within seconds.</summary>
    public async Task<bool> IsHoldEndingAsync(string name, RolloutState state, CancellationToken cancellation)
    {
        if (!state.IsHeldByGate)
        {
            return false;
        }

        var (rejected, stable, next) = (state.Rejected?.Keys ?? [], RolloutNames.Stable(name), RolloutNames.Next(name));
        var hashes = await HashAsync([stable, next], [.. rejected.Select(one => Key.From(one.Key))], cancellation).ConfigureAwait(false);
        return Rewrites.EndHold(state, [.. rejected.Select((one, i) => one.Compare(hashes[0][i], hashes[1][i]))])
            || (state.Rejected is not { IsWhole: true }
                && !await CompareAsync(stable, next, state.Finished, cancellation).AnyAsync(cancellation).ConfigureAwait(false));
    }

    /// <summary>For each copy, the <see cref="ContentHash"/> of each key.</summary>
    public Task<ulong[][]> HashAsync(string[] copies, IReadOnlyList<Key> keys, CancellationToken cancellation) =>
        Task.WhenAll(copies.Select(async copy => keys.Count == 0 ? []
            : (await client.Keyspace(copy).GetManyAsync(keys, WithoutLargeValues, cancellation).ConfigureAwait(false)).Select(HashOf)
                .ToArray()));

    public static QuicksilverException NotStaged(string name) => new(
        QuicksilverErrorCode.KeyspaceNotFound,
        $"Keyspace '{name}' is not staged, or these credentials lack --read {RolloutNames.Keyspace}. 'qs rollout status' lists the staged ones.");

    private IAsyncEnumerator<Row> Scan(string keyspace, CancellationToken cancellation) =>
        client.Keyspace(keyspace).ScanAsync(new() { Prefix = Prefix, Read = WithoutLargeValues }, cancellation)
            .GetAsyncEnumerator(cancellation);

    public static ulong HashOf(Entry? entry) => entry switch
    {
        null => ContentHash.Absent,
        { Large: { } large } => ContentHash.Of(large.Reference, entry.Metadata.Span),
        _ => ContentHash.Of(entry.Value.Span, entry.Metadata.Span),
    };
}
