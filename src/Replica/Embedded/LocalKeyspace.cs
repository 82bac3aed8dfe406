using System.Buffers;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// One keyspace of a replica in this process. What can be answered at once is read from a View here; everything else takes the SDK's own way, which
/// waits, asks the hub and says what is wrong.
/// </summary>
/// <param name="sdk">The keyspace as the SDK has it, over the same replica.</param>
/// <param name="session">That of the SDK.</param>
internal sealed class LocalKeyspace(KeyspaceName name, QuicksilverReplica replica, KeyspaceClient sdk, Session session) : ILocalKeyspace, IEmbeddedKeyspace
{
    // Id of the keyspace as it was found last, or that of the catalog where it was not yet. Ids are never used again, so each View tells whether it
    // is still that. The upper half is the version of the RingMap for which it is right: in one word, so that no thread mixes two.
    private ulong _known;
    private volatile bool _wasCopy;

    // Whether the keyspace is among those that the replica holds; by reference, so that asking again costs nothing.
    private Holding? _holding;

    private sealed record Holding(Subscription Subscription, bool IsHeld);

    public KeyspaceName Name => name;

    /// <inheritdoc/>
    public IKeyspaceHistory History => sdk.History;

    public QuicksilverClient Client => sdk.Client;

    public LinkSession? Upstream => (replica.Engines?.Role as ReplicaRole)?.Upstream;

    public (long ReceivedBytes, bool IsInstalling) Snapshot => replica.Engines?.Role is ReplicaRole { Snapshot: { } copy }
        ? (copy.ReceivedBytes, copy is { IsPaused: true, Share: not null })
        : default;

    /// <inheritdoc/>
    public bool TryGet(ReadOnlySpan<byte> key, IBufferWriter<byte> value)
    {
        ArgumentNullException.ThrowIfNull(value);
        if (key.Length is 0 or > Limits.MaxKeyBytes)
        {
            throw new ArgumentException($"The key has {key.Length} bytes; it must have 1 to {Limits.MaxKeyBytes}.", nameof(key));
        }

        return TryGetCached(key, value) || TryGetStored(key, value);
    }

    /// <summary>False if the row cache alone cannot answer. Writes nothing that readers share, so threads do not slow each other.</summary>
    /// <remarks>Compiled without a profile, as <see cref="RowCache.Find"/>.</remarks>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool TryGetCached(ReadOnlySpan<byte> key, IBufferWriter<byte> value)
    {
        var view = replica.PeekView();
        var (known, version) = ReadKnown();
        var held = view.Progress.Subscription;

        // As in Find: a row proves its keyspace only if the replica holds all of them.
        var isHeld = held.IsAll ? known != KeyspaceId.Catalog : Holds(held) && view.RemembersKeyspace(known);
        if (!isHeld || view.Rings is not { } rings || rings.Version != version
            || view.FindCached(known, key) is not { Found: true, IsReference: false } row)
        {
            return false;
        }

        Write(row.Value, value);
        return true;
    }

    private bool TryGetStored(ReadOnlySpan<byte> key, IBufferWriter<byte> value)
    {
        using var view = replica.AcquireView();
        try
        {
            using var row = Find(view, key, mayBlock: true, out var keyspace);
            if (keyspace is not { } id)
            {
                throw Missing(view.Progress.Subscription);
            }

            if (!row.Found)
            {
                return false;
            }

            if (row.Row.IsReference)
            {
                WriteParts(view, id, ValueReference.Read(row.Row.Value), value);
            }
            else
            {
                Write(row.Row.Value, value);
            }

            return true;
        }
        catch (StorageException e)
        {
            throw ReadErrorMapper.ToException(ReadStatus.Damaged, default, e.Message, name.Value);
        }
    }

    /// <summary>Writes a large value. The View that has its row has its parts, too.</summary>
    private static void WriteParts(View view, KeyspaceId keyspace, ValueReference reference, IBufferWriter<byte> value)
    {
        // In one piece: nothing may be appended where a part is damaged.
        var whole = value.GetSpan((int)reference.LengthBytes);
        for (var part = 0; part < reference.PartCount; part++)
        {
            using var row = view.Get(keyspace, ValueKeys.PartOf(reference.Id, part).Span);
            if (!row.Found || row.Row.Value.Length != reference.LengthOf(part))
            {
                throw new StorageException(StorageFault.Corrupt, $"Part {part} of a large value is missing.");
            }

            row.Row.Value.CopyTo(whole[(part * reference.PartBytes)..]);
        }

        value.Advance((int)reference.LengthBytes);
    }

    private static void Write(ReadOnlySpan<byte> bytes, IBufferWriter<byte> value)
    {
        bytes.CopyTo(value.GetSpan(bytes.Length));
        value.Advance(bytes.Length);
    }

    /// <inheritdoc/>
    public ValueTask<Entry?> GetAsync(Key key, ReadOptions? options = null, CancellationToken cancellation = default)
    {
        options ??= ReadOptions.Session;
        options.ThrowIfUnusable(nameof(options));
        cancellation.ThrowIfCancellationRequested();

        // Only afterwards is it known whether this way answers. The long way has spans of its own.
        var began = Traces.Source.HasListeners() ? replica.Engines?.Node.Time.GetUtcNow() : null;
        if (!TryGetAtOnce(key, options, out var entry))
        {
            return sdk.GetAsync(key, options, cancellation);
        }

        if (began is { } start)
        {
            using var span = Traces.Source.StartActivity(Traces.Get, ActivityKind.Client, default(ActivityContext), startTime: start);
            span?.SetTag(Traces.KeyspaceTag, name.Value).SetTag(Traces.KeysTag, 1);
        }

        return new(entry);
    }

    /// <summary>A read that has nothing to wait for and nothing to be told but the entry.</summary>
    private bool TryGetAtOnce(Key key, ReadOptions options, out Entry? entry)
    {
        entry = null;
        if (key.Span.IsEmpty || replica.Engines is not { } engines)
        {
            return false;
        }

        try
        {
            using var view = engines.Answers.Reads.TryAdmit(session.Require(options));
            if (view is null || (options.Position is not null && session.HasLeft(engines.Node.Answer(view.Progress))))
            {
                return false;
            }

            using var row = Find(view, key.Span, mayBlock: false, out var keyspace);
            if (keyspace is null)
            {
                return false;
            }

            if (row.Found && row.Row.IsReference)
            {
                // Its parts take their time.
                return false;
            }

            if (row.Found)
            {
                var found = row.Row;
                entry = sdk.ToEntry(key, new(found.Revision, view.ToWall(found.ExpiresAt), found.Metadata, found.Value), view.Position);
            }

            session.Learn(engines.Node.Answer(view.Progress), view.Position);
            return true;
        }
        catch (Exception e) when (e is StorageException or ObjectDisposedException)
        {
            // Damage, or the end of the replica: the long way says which.
            return false;
        }
    }

    /// <summary>
    /// The row in a View, and the keyspace that it is of; null where that is not in the View, or not held. The caller disposes the row. No managed
    /// allocation once the keyspace is known.
    /// </summary>
    /// <param name="mayBlock">False to find no keyspace while its first report is in flight.</param>
    private PinnedRow Find(View view, ReadOnlySpan<byte> key, bool mayBlock, out KeyspaceId? keyspace)
    {
        var node = replica.Engines?.Node ?? throw new ObjectDisposedException(nameof(QuicksilverReplica));
        var (rings, admitter) = (node.Rings.Of(view), replica.Admitter);
        var known = FindKnown(rings);
        if (known != KeyspaceId.Catalog)
        {
            if (!view.Progress.Subscription.IsAll)
            {
                // One that is being added may have rows already, so a row proves nothing.
                if (Holds(view.Progress.Subscription) && view.HasKeyspace(known))
                {
                    keyspace = known;
                    return view.GetCached(known, key, admitter);
                }
            }
            else
            {
                // A row proves its keyspace; only where there is none, it has to be asked for.
                var row = view.GetCached(known, key, admitter);
                if (row.Found || view.HasKeyspace(known))
                {
                    keyspace = known;
                    return row;
                }
            }
        }

        // Not known yet, or gone: another may have the name by now.
        var found = node.Store.Rollouts.Resolve(view, name, node.RingRegion);
        keyspace = null;
        if (found is null || !Holds(view.Progress.Subscription) || !view.HasKeyspace(found.Id))
        {
            return default;
        }

        if (sdk.Reports?.OnRead(found.Id, node.Answer(view.Progress) with { Ring = rings.Find(found.Id) }) is { IsCompleted: false } first)
        {
            if (!mayBlock)
            {
                return default;
            }

            first.Wait(StateReporter.WaitLimit);
        }

        WriteKnown(found.Id, rings);
        keyspace = found.Id;
        return view.GetCached(found.Id, key, admitter);
    }

    /// <summary>That of the catalog if the name must be looked up. Most changes of the rings concern other keyspaces.</summary>
    private KeyspaceId FindKnown(RingMap rings)
    {
        var (known, version) = ReadKnown();
        if (version == rings.Version)
        {
            return known;
        }

        if (rings.Find(known) is { } ring ? ring.Id != known && ring.Name == name : _wasCopy)
        {
            return KeyspaceId.Catalog;
        }

        WriteKnown(known, rings);
        return known;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private (KeyspaceId Id, uint Version) ReadKnown()
    {
        var known = Volatile.Read(ref _known);
        return (new((uint)known), (uint)(known >> 32));
    }

    private void WriteKnown(KeyspaceId id, RingMap rings)
    {
        _wasCopy = rings.Find(id) is not null;
        Volatile.Write(ref _known, ((ulong)rings.Version << 32) | id.Value);
    }

    private bool Holds(Subscription subscription)
    {
        if (subscription.IsAll)
        {
            return true;
        }

        var holding = Volatile.Read(ref _holding);
        if (holding is null || !ReferenceEquals(holding.Subscription, subscription))
        {
            holding = new(subscription, subscription.Includes(name));
            Volatile.Write(ref _holding, holding);
        }

        return holding.IsHeld;
    }

    private QuicksilverException Missing(Subscription held) => Holds(held)
        ? ReadErrorMapper.ToException(ReadStatus.KeyspaceNotFound, default, null, name.Value)
        : ReadErrorMapper.ToException(ReadStatus.KeyspaceNotHeld, default, $"The embedded replica replicates {held} (QuicksilverReplicaOptions.Keyspaces).", name.Value);

    /// <inheritdoc/>
    public void Reject(Key key, Entry? entry, string reason) => sdk.Reject(key, entry, reason);

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<Entry?>> GetManyAsync(IReadOnlyList<Key> keys, ReadOptions? options = null, CancellationToken cancellation = default) =>
        sdk.GetManyAsync(keys, options, cancellation);

    /// <inheritdoc/>
    public ValueTask<CommitResult> PutAsync(Key key, ReadOnlyMemory<byte> value, WriteOptions? options = null, CancellationToken cancellation = default) =>
        sdk.PutAsync(key, value, options, cancellation);

    /// <inheritdoc/>
    public ValueTask<CommitResult> PutAsync(Key key, string value, WriteOptions? options = null, CancellationToken cancellation = default) =>
        sdk.PutAsync(key, value, options, cancellation);

    /// <inheritdoc/>
    public ValueTask<CommitResult> PutAsync(Key key, Stream value, WriteOptions? options = null, CancellationToken cancellation = default) =>
        sdk.PutAsync(key, value, options, cancellation);

    /// <inheritdoc/>
    public ValueTask<CommitResult> DeleteAsync(Key key, WriteOptions? options = null, CancellationToken cancellation = default) =>
        sdk.DeleteAsync(key, options, cancellation);

    /// <inheritdoc/>
    public ValueTask<CommitResult> DeletePrefixAsync(Key prefix, WriteOptions? options = null, CancellationToken cancellation = default) =>
        sdk.DeletePrefixAsync(prefix, options, cancellation);

    /// <inheritdoc/>
    public ValueTask<CommitResult> CommitAsync(
        IReadOnlyCollection<Condition> conditions, IReadOnlyCollection<Mutation> mutations, WriteOptions? options = null, CancellationToken cancellation = default) =>
        sdk.CommitAsync(conditions, mutations, options, cancellation);

    /// <inheritdoc/>
    public IAsyncEnumerable<Row> ScanAsync(ScanOptions? options = null, CancellationToken cancellation = default) => sdk.ScanAsync(options, cancellation);

    /// <inheritdoc/>
    public IAsyncEnumerable<RowHead> ScanKeysAsync(ScanOptions? options = null, CancellationToken cancellation = default) => sdk.ScanKeysAsync(options, cancellation);

    /// <inheritdoc/>
    public IAsyncEnumerable<WatchEvent> WatchAsync(WatchOptions? options = null, CancellationToken cancellation = default) => sdk.WatchAsync(options, cancellation);

    /// <inheritdoc/>
    public ValueTask<ScanPage<Row>> ScanPageAsync(ScanOptions options, ReadOnlyMemory<byte> cursor, CancellationToken cancellation = default) =>
        sdk.ScanPageAsync(options, cursor, cancellation);

    /// <inheritdoc/>
    public ValueTask<ScanPage<RowHead>> ScanKeysPageAsync(ScanOptions options, ReadOnlyMemory<byte> cursor, CancellationToken cancellation = default) =>
        sdk.ScanKeysPageAsync(options, cursor, cancellation);

    /// <inheritdoc/>
    public ValueTask<KeyspaceSize> GetSizeAsync(string prefix = "", ReadOptions? options = null, CancellationToken cancellation = default) =>
        sdk.GetSizeAsync(prefix, options, cancellation);
}
