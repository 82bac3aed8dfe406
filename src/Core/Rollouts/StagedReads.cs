using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>The reads of a <see cref="StagedWrite"/>. They need only the right to read the table's keys. For one check at a time.</summary>
/// <param name="client">Has a session of its own, so that no read needs more than the table has.</param>
/// <param name="upstream">Of an embedded replica, which may lack the writers' keyspace; otherwise null.</param>
/// <param name="name">That the table follows: a staged keyspace, or one of its copies.</param>
internal sealed class StagedReads(
    QuicksilverClient client, QuicksilverClient? upstream, string name, byte[] prefix, CancellationToken stop)
{
    /// <summary>Of one read. A comparison usually ends at its first key.</summary>
    private const int MaxKeys = 100;

    private static readonly ReadOptions s_read = ReadOptions.Session with { WithLargeValues = false };

    private WatchCursor _table;
    private (KeyspaceId Copy, int Number) _ring;

    /// <summary>No revision from the first up to and including the last is a write to the table's keys.</summary>
    private (Revision First, LogPosition Last) _unwritten;

    public string Staged { get; } = RolloutNames.AsCopy(name) ?? name;

    public string Next => RolloutNames.Next(Staged);

    /// <summary>No read since <see cref="Begin"/> has seen more.</summary>
    public LogPosition Position => client.Session!.Value.Position;

    /// <summary>False if the name stands for another copy at the node than in the table, which then is about to move.</summary>
    public bool IsOfTable => Copy.Binding.Known?.Id == _table.Keyspace;

    private KeyspaceClient Copy => (KeyspaceClient)client.Keyspace(name);

    /// <summary>The following reads are not older than the table.</summary>
    public void Begin(WatchCursor table)
    {
        if (table.Position.History != _table.Position.History)
        {
            // Another history may have given the same ids to other keyspaces.
            string[] names = [name, Next, RolloutNames.Stable(Staged), RolloutNames.Keyspace.Value];
            foreach (var known in names.SelectMany(one => new[] { client.Keyspace(one), upstream?.Keyspace(one) }).OfType<KeyspaceClient>())
            {
                known.Binding.Forget();
            }

            _ring = default;
        }

        (_table, client.Session) = (table, new(table.Cluster, table.Position));
        upstream?.Session = client.Session;
    }

    /// <summary>True if an earlier read has shown that.</summary>
    public bool HasNoWriteAt(LogPosition position) => _unwritten.First <= position.Revision && _unwritten.Last.Covers(position);

    /// <summary>What a revision has written to the table's keys in the writers' keyspace; null if that keyspace is not found.</summary>
    public async Task<List<StagedKey>?> ReadKeysAsync(LogPosition position, byte[]? implied)
    {
        for (var source = client; ; source = upstream!)
        {
            try
            {
                return await ReadKeysAsync(source, position.Revision, implied).ConfigureAwait(false);
            }
            catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.KeyspaceNotFound)
            {
                return null;
            }
            catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.KeyspaceNotHeld && upstream is not null && source == client)
            {
                // The upstream has the writers' keyspace.
            }
        }
    }

    private async Task<List<StagedKey>> ReadKeysAsync(QuicksilverClient source, Revision revision, byte[]? implied)
    {
        var (next, before) = ((KeyspaceClient)source.Keyspace(Next), new Revision(revision.Value - 1));
        List<StagedKey> keys = [];

        // One answer usually covers the revisions of all callers that wait.
        var upTo = _table.Position.Revision;
        if (IsEmpty(await ReadPastAsync(next, prefix, HistoryFlags.Prefix | HistoryFlags.KeysOnly, before, upTo).ConfigureAwait(false)))
        {
            _unwritten = (revision, _table.Position);
        }
        else if (await ReadPastAsync(next, prefix, HistoryFlags.Prefix, before, revision).ConfigureAwait(false) is var past
            && !IsEmpty(past))
        {
            // If the record is older than the log or the caller's rights, the rows that it has put still name it.
            keys = past.Changes.Length > 0
                ? await ReadWrittenAsync(next, past).ConfigureAwait(false)
                : await ReadPendingAsync(source, prefix, entry => entry?.Revision == revision).ConfigureAwait(false);
        }

        if (implied is not null && (implied.AsSpan().StartsWith(prefix) || prefix.AsSpan().StartsWith(implied)))
        {
            var below = implied.Length > prefix.Length ? implied : prefix;
            keys.AddRange(await ReadPendingAsync(source, below, _ => true).ConfigureAwait(false));
        }

        return keys;
    }

    /// <summary>All keys of the revision of an answer. Those of a bulk transaction come in pages.</summary>
    private async Task<List<StagedKey>> ReadWrittenAsync(KeyspaceClient next, HistoryAnswer answer)
    {
        var (keys, revision) = (Unpack(next, answer), answer.From);
        while (answer.NextKey.Length > 0)
        {
            answer = await ReadPastAsync(next, prefix, HistoryFlags.Prefix, new(revision.Value - 1), revision, answer.NextKey)
                .ConfigureAwait(false);
            if (answer.Changes.Length == 0)
            {
                return await ReadPendingAsync(next.Client, prefix, entry => entry?.Revision == revision).ConfigureAwait(false);
            }

            keys.AddRange(Unpack(next, answer));
        }

        return keys;
    }

    private static List<StagedKey> Unpack(KeyspaceClient next, HistoryAnswer answer)
    {
        var (keys, at) = (new List<StagedKey>(), answer.Context.Position);
        var reader = new ByteReader(answer.Changes.Span);
        reader.ReadVarint();
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of changes"); left > 0; left--)
        {
            var key = Key.From(ReadBlocks.ReadKey(ref reader));
            var state = ReadBlocks.ReadChange(ref reader, out var row);
            var hash = RolloutReader.HashOf(state == RowState.Found ? next.ToEntry(key, row, at) : null);
            keys.Add(new(key, hash, IsPrefix: state == RowState.PrefixDeleted));
        }

        return keys;
    }

    /// <summary>The keys in which the writers' keyspace differs from the table's copy.</summary>
    private async Task<List<StagedKey>> ReadPendingAsync(QuicksilverClient source, byte[] below, Func<Entry?, bool> isWanted)
    {
        // The upstream may be in another ring, so the copy needs its own name.
        var ring = await FindRingAsync().ConfigureAwait(false);
        var copy = ring <= RolloutNames.MaxRings ? RolloutNames.Ring(Staged, ring) : RolloutNames.Stable(Staged);
        var keys = await new RolloutReader(source) { Prefix = below }.CompareAsync(copy, Next, stop).Where(one => isWanted(one.After))
            .Select(one => new StagedKey(one.Key, RolloutReader.HashOf(one.After))).ToListAsync(stop).ConfigureAwait(false);
        client.Session = source.Session!.Value.Position.Covers(Position) ? source.Session : client.Session;
        return keys;
    }

    /// <summary>Null if this build cannot read the state.</summary>
    public async Task<RolloutState?> ReadStateAsync()
    {
        ScanRequest Request() =>
            new(client.SessionState.Require(s_read), new(prefix), default, default, 1, default) { Flags = ScanFlags.Rollout };
        var answer = await Copy.ReadAsync((found, node) => node.ScanAsync(found.Id, Request()), s_read, client.Requests.Begin(), stop)
            .ConfigureAwait(false);
        return RolloutState.Read(answer.Rows.Span);
    }

    /// <summary>True if the table follows one of the first rings.</summary>
    public async Task<bool> IsAmongRingsAsync(int count) => await FindRingAsync().ConfigureAwait(false) <= count;

    /// <summary>The stable copy has a higher number than any ring.</summary>
    private async Task<int> FindRingAsync()
    {
        for (var number = 1; _ring.Copy != _table.Keyspace; number++)
        {
            var ring = RolloutNames.Ring(Staged, number);
            if (number > RolloutNames.MaxRings
                || (await client.Catalog.FindAsync(ring, s_read, stop).ConfigureAwait(false))?.Id == _table.Keyspace)
            {
                _ring = (_table.Keyspace, number);
            }
        }

        return _ring.Number;
    }

    /// <summary>True if a key is not as written in the table's copy.</summary>
    public ValueTask<bool> LacksAnyAsync(List<StagedKey> keys) => FindMissingAsync(Copy, keys).AnyAsync(stop);

    /// <summary>
    /// True if a key is not as written, and has certainly not changed since the write, in the table's copy or in the stable one.
    /// Each differing key costs a request, so only the first ones are examined.
    /// </summary>
    public async Task<bool> HasLostAnyAsync(List<StagedKey> keys, Revision written, bool inStable)
    {
        const HistoryFlags Flags = HistoryFlags.KeysOnly | HistoryFlags.ValuesOnly;
        var copy = inStable ? (KeyspaceClient)client.Keyspace(RolloutNames.Stable(Staged)) : Copy;
        await foreach (var key in FindMissingAsync(copy, keys).Take(MaxKeys).ConfigureAwait(false))
        {
            if (IsEmpty(await ReadPastAsync(copy, key.Memory, Flags, written, null).ConfigureAwait(false)))
            {
                return true;
            }
        }

        return false;
    }

    private async IAsyncEnumerable<Key> FindMissingAsync(KeyspaceClient copy, List<StagedKey> keys)
    {
        var single = keys.FindAll(one => !one.IsPrefix);
        foreach (var part in single.Chunk(MaxKeys))
        {
            var entries = await copy.GetManyAsync([.. part.Select(one => one.Key)], s_read, stop).ConfigureAwait(false);
            for (var i = 0; i < part.Length; i++)
            {
                if (RolloutReader.HashOf(entries[i]) != part[i].Hash)
                {
                    yield return part[i].Key;
                }
            }
        }

        var written = single.Select(one => one.Key).ToHashSet();
        foreach (var deleted in keys.Where(one => one.IsPrefix))
        {
            await foreach (var row in copy.ScanAsync(new() { Prefix = deleted.Key.Memory, Read = s_read }, stop).ConfigureAwait(false))
            {
                if (!written.Contains(row.Key))
                {
                    yield return row.Key;
                }
            }
        }
    }

    /// <summary>Reads the last change after one revision and up to another.</summary>
    private ValueTask<HistoryAnswer> ReadPastAsync(
        KeyspaceClient keyspace, ReadOnlyMemory<byte> key, HistoryFlags flags, Revision after, Revision? upTo, Payload start = default) =>
        keyspace.ReadAsync(
            (found, node) => node.HistoryAsync(
                found.Id,
                new(keyspace.Client.SessionState.Require(s_read), new(key), flags, upTo, after, Limit: 1)
                {
                    TakesPages = true, Start = start,
                }),
            s_read, keyspace.Client.Requests.Begin(), stop);

    private static bool IsEmpty(HistoryAnswer answer) => answer is { Changes.Length: 0, End: HistoryEnd.Asked or HistoryEnd.Keyspace };
}
