using System.Diagnostics;
using System.Text;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>The operations of one keyspace. Its <see cref="KeyspaceBinding"/> says which copy they go to.</summary>
internal sealed partial class KeyspaceClient(KeyspaceName name, QuicksilverClient client) : IKeyspace, IClientKeyspace
{
    /// <summary>How often a read that needs several answers starts over before it gives up on one revision.</summary>
    private const int MaxRestarts = 10;

    /// <summary>No cursor of a scan is longer: a key, and a little beside it.</summary>
    private const int MaxCursorBytes = Limits.MaxKeyBytes + 64;

    private KeyspaceReports? _reports;

    public KeyspaceName Name => name;

    public QuicksilverClient Client => client;

    internal KeyspaceBinding Binding { get; private init; } = new(name, client);

    internal KeyspaceStaging Staging => field ?? Interlocked.CompareExchange(ref field, new(), null) ?? field;

    /// <summary>Null if its reads are not reported.</summary>
    internal KeyspaceReports? Reports => Binding.IsPinned || client.Reports is not { } all
        ? null
        : _reports ?? Interlocked.CompareExchange(ref _reports, new(this, client, all), null) ?? _reports;

    /// <inheritdoc/>
    public IKeyspaceHistory History => Past;

    internal KeyspaceHistory Past => field ??= new(this, client);

    /// <inheritdoc/>
    public async ValueTask<IReadOnlyList<Entry?>> GetManyAsync(IReadOnlyList<Key> keys, ReadOptions? options, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(keys);
        if (keys.Count is 0 or > Limits.MaxKeysPerRead)
        {
            throw new ArgumentException($"The read asks for {keys.Count} keys; it may ask for 1 to {Limits.MaxKeysPerRead}.", nameof(keys));
        }

        foreach (var key in keys)
        {
            ThrowIfEmpty(key);
        }

        options ??= ReadOptions.Session;
        options.ThrowIfUnusable(nameof(options));
        var deadline = client.Requests.Begin(options.Deadline);
        using var span = StartSpan(Traces.Get);
        span?.SetTag(Traces.KeysTag, keys.Count);
        try
        {
            // In here and not in a method of its own, which would cost every get another state machine.
            var entries = new Entry?[keys.Count];
            var wanted = AllOf(keys);

            // Rows that did not fit the answer are asked for again. Where the node has moved on meanwhile, everything is read again,
            // so that the result is never of two revisions.
            LogPosition? position = null;
            KeyspaceInfo? read = null;
            KeyspaceId? copy = null;
            long bytes = 0;
            for (var restarts = 0; wanted.Count > 0;)
            {
                var asked = TakeWithinBudget(keys, wanted);
                var answer = await ReadAsync(
                    (keyspace, node) => node.GetManyAsync(
                        ShardOf(read = keyspace, keys[asked[0]]), new(Require(options, position), ReadBlocks.PackKeys(keys, asked))),
                    options, deadline, cancellation).ConfigureAwait(false);
                if (position is { } first && (answer.Context.Position != first || read?.Id != copy))
                {
                    if (++restarts > MaxRestarts)
                    {
                        throw new QuicksilverException(QuicksilverErrorCode.Overloaded, $"The {keys.Count} values do not fit into one response and the state changed between responses {MaxRestarts} times. Read fewer keys at a time.");
                    }

                    position = null;
                    wanted = AllOf(keys);
                    bytes = 0;
                    continue;
                }

                (position, copy) = (answer.Context.Position, read?.Id);
                bytes += answer.Rows.Length;
                ThrowIfTooMany(bytes, keys.Count);

                var again = Unpack(answer, keys, asked, entries);
                wanted = again.Count == 0 ? wanted[asked.Count..] : (int[])[.. again, .. wanted[asked.Count..]];
            }

            if (options.WithLargeValues)
            {
                await LoadAsync(entries, bytes, cancellation).ConfigureAwait(false);
            }

            return entries;
        }
        catch (Exception e) when (span.Fails(e))
        {
            throw;
        }
    }

    private void ThrowIfTooMany(long bytes, int keys)
    {
        if (bytes > client.MaxReadBytes)
        {
            throw new ArgumentException($"The values of the {keys} keys have more than {client.MaxReadBytes} bytes together. Read fewer keys at a time.", nameof(keys));
        }
    }

    /// <summary>What an operation of an application does, in the trace that it is part of.</summary>
    private Activity? StartSpan(string what) => Traces.Source.StartActivity(what, ActivityKind.Client)?.SetTag(Traces.KeyspaceTag, name.Value);

    /// <summary>The numbers of all keys.</summary>
    private static ArraySegment<int> AllOf(IReadOnlyList<Key> keys)
    {
        var all = new int[keys.Count];
        for (var i = 0; i < all.Length; i++)
        {
            all[i] = i;
        }

        return all;
    }

    /// <summary>As many keys as one request may carry: a larger one would not be refused, it would cut the connection.</summary>
    private static ArraySegment<int> TakeWithinBudget(IReadOnlyList<Key> keys, ArraySegment<int> wanted)
    {
        var (count, bytes) = (0, 0);
        while (count < wanted.Count && (bytes += keys[wanted[count]].Span.Length) <= Limits.MaxBatchBytes)
        {
            count++;
        }

        return wanted[..count];
    }

    /// <summary>Puts the rows of an answer in their places, and returns the numbers of those that are to be asked for again.</summary>
    private List<int> Unpack(GetManyAnswer answer, IReadOnlyList<Key> keys, ArraySegment<int> wanted, Entry?[] entries, bool mayDefer = false)
    {
        var reader = new ByteReader(answer.Rows.Span);
        if (reader.ReadCount(Limits.MaxKeysPerRead, "the number of rows") != wanted.Count)
        {
            throw reader.Malformed("the answer has another number of rows than the request has keys");
        }

        var again = new List<int>();
        foreach (var index in wanted)
        {
            switch (ReadBlocks.ReadRow(ref reader, out var row))
            {
                case RowState.Absent:
                    entries[index] = null;
                    break;
                case RowState.Found:
                    entries[index] = ToEntry(keys[index], row, answer.Context.Position);
                    break;
                case RowState.AskAgain:
                    again.Add(index);
                    break;
                case RowState.Deferred:
                    entries[index] = mayDefer ? GetBatcher.Deferred : throw reader.Malformed("a row is deferred, which the request did not allow");
                    break;
            }
        }

        return again;
    }

    /// <param name="seenAt">The position of the state that has the row.</param>
    /// <param name="owned">A buffer with only this row, which the entry may keep in place of a copy of its value.</param>
    internal Entry ToEntry(Key key, in RowContent row, LogPosition seenAt, ReadOnlyMemory<byte> owned = default) => row.IsReference
        ? new(default, row.Metadata.ToArray(), row.Revision)
        {
            ExpiresAt = ToTime(row.ExpiresAt), History = seenAt.History, Large = new(Pin(), key, row.Reference, row.Revision, seenAt),
        }
        : new(PartOf(owned, row.Value), row.Metadata.ToArray(), row.Revision) { ExpiresAt = ToTime(row.ExpiresAt), History = seenAt.History };

    private static ReadOnlyMemory<byte> PartOf(ReadOnlyMemory<byte> buffer, ReadOnlySpan<byte> part) =>
        buffer.Span.Overlaps(part, out var offset) ? buffer.Slice(offset, part.Length) : part.ToArray();

    internal static DateTimeOffset? ToTime(LogTime expiresAt) =>
        expiresAt == LogTime.None ? null : DateTimeOffset.FromUnixTimeMilliseconds(expiresAt.Value);

    /// <inheritdoc/>
    public ValueTask<CommitResult> PutAsync(Key key, string value, WriteOptions? options, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(value);
        return PutAsync(key, Encoding.UTF8.GetBytes(value), options, cancellation);
    }

    /// <inheritdoc/>
    public ValueTask<CommitResult> PutAsync(Key key, ReadOnlyMemory<byte> value, WriteOptions? options, CancellationToken cancellation)
    {
        ThrowIfEmpty(key);
        options?.ThrowIfUnusable(WriteKind.Put, nameof(options));
        var put = Mutation.Put(key, value, options?.Metadata ?? default, options?.TimeToLive);
        return value.Length > Limits.MaxValueBytes
            ? CommitLargeAsync(Traces.Put, Conditions(key, options), [put], options, cancellation)
            : client.Commits.CommitAsync(Traces.Put, Encode(Conditions(key, options), [put], options), options, cancellation);
    }

    /// <inheritdoc/>
    public ValueTask<CommitResult> DeleteAsync(Key key, WriteOptions? options, CancellationToken cancellation)
    {
        ThrowIfEmpty(key);
        options?.ThrowIfUnusable(WriteKind.Delete, nameof(options));
        return client.Commits.CommitAsync(Traces.Delete, Encode(Conditions(key, options), [Mutation.Delete(key)], options), options, cancellation);
    }

    /// <inheritdoc/>
    public ValueTask<CommitResult> DeletePrefixAsync(Key prefix, WriteOptions? options, CancellationToken cancellation)
    {
        ThrowIfEmpty(prefix);
        return options is { IfAbsent: true } or { IfRevision: not null }
            ? throw new ArgumentException("A prefix has no revision to compare. Commit Mutation.DeletePrefix with Condition.PrefixUnchangedSince, or with conditions on keys.", nameof(options))
            : CommitAsync([], [Mutation.DeletePrefix(prefix)], options, cancellation);
    }

    private static Condition[] Conditions(Key key, WriteOptions? options) => options switch
    {
        { IfAbsent: true } => [Condition.Absent(key)],
        { IfRevision: { } revision } => [Condition.RevisionIs(key, revision)],
        _ => [],
    };

    /// <summary>Throws <see cref="ArgumentException"/> where it is no transaction: its caller hears so whatever the cluster does.</summary>
    /// <param name="id">Of its first large value; null where it has none.</param>
    /// <param name="ifUnknown">As <see cref="WriteCommand.IfUnknown"/>.</param>
    private WriteCommand Encode(
        IReadOnlyCollection<Condition> conditions, IReadOnlyCollection<Mutation> mutations, WriteOptions? options, ValueId? id = null, string? ifUnknown = null)
    {
        var bytes = new ByteWriter();
        CommandWriter.WriteTransaction(bytes, default, default, conditions, mutations, FlagsOf(options));
        return new(name.Value, bytes, this, mutations.First().Key)
        {
            Random = id, IfUnknown = ifUnknown, OnlyIn = options?.IfHistory ?? default, HasOneKey = mutations.Count == 1,
        };
    }

    /// <summary>A read of this keyspace, once more with a fresh id where the one we knew is gone.</summary>
    internal ValueTask<TAnswer> ReadAsync<TAnswer>(
        Func<KeyspaceInfo, INodeCalls, ValueTask<TAnswer>> call, ReadOptions options, Deadline deadline, CancellationToken cancellation)
        where TAnswer : class, IReadAnswer => client.Requests.Measure(ClientInstruments.NameOf<TAnswer>())
            .Of(client.Requests.ReadAsync(call, this, client.SessionState, options, deadline, cancellation));

    /// <inheritdoc/>
    public IAsyncEnumerable<WatchEvent> WatchAsync(WatchOptions? options, CancellationToken cancellation)
    {
        options ??= new();
        options.ThrowIfUnusable(nameof(options));
        return new RingWatch(this, client, options).RunAsync(cancellation);
    }

    /// <inheritdoc/>
    public void Reject(Key key, Entry? entry, string reason)
    {
        ThrowIfEmpty(key);
        ArgumentNullException.ThrowIfNull(reason);
        Reports?.Reject(key, Rejections.HashOf(entry), reason);
    }

    /// <summary>For reads that stay in the present copy while it exists, and are not reported, such as those of large values.</summary>
    internal KeyspaceClient Pin() => new(name, client) { Binding = Binding.Pin() };

    private ReadRequirement Require(ReadOptions options, LogPosition? atLeast)
    {
        var requirement = client.SessionState.Require(options);
        return atLeast is { } least && options.Consistency == ReadConsistency.Eventual
            ? requirement with { Consistency = ReadConsistency.Session, AtLeast = least, IsContinuation = true }
            : requirement;
    }

    internal static ShardId ShardOf(KeyspaceInfo keyspace, Key key) =>
        ShardId.Of(keyspace.Id, SlotId.Of(keyspace.Id, key.Span), keyspace.Settings.ShardCount);

    internal static void ThrowIfEmpty(Key key)
    {
        if (key.Span.IsEmpty)
        {
            throw new ArgumentException("The key is empty: a key has 1 to 1,024 bytes.", nameof(key));
        }
    }
}
