using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>A key that two copies of a staged keyspace differ in. A large value is left out of its entry.</summary>
/// <param name="Before">Null if the key is new.</param>
/// <param name="After">Null if it is deleted.</param>
internal sealed record KeyDifference(Key Key, Entry? Before, Entry? After);

/// <summary>
/// Reads the states of rollouts, and compares the copies of a staged keyspace. The states need rights to <see cref="RolloutNames.Keyspace"/>.
/// </summary>
internal class RolloutReader(IQuicksilverClient client)
{
    private static readonly ReadOptions WithoutLargeValues = ReadOptions.Session with { WithLargeValues = false };

    /// <summary>Limits comparisons to the keys that start with it.</summary>
    public ReadOnlyMemory<byte> Prefix { get; init; }

    protected IQuicksilverClient Client => client;

    protected IKeyspace Rows => client.Keyspace(RolloutNames.Keyspace.Value);

    /// <summary>False if no keyspace was ever staged, or the caller has no right to know.</summary>
    protected async Task<bool> HasRowsAsync(ReadOptions options, CancellationToken cancellation) =>
        await client.Catalog.FindAsync(RolloutNames.Keyspace.Value, options, cancellation).ConfigureAwait(false) is not null;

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
