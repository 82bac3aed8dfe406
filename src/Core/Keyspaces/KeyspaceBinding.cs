using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// The keyspace that a name stands for. That changes when the keyspace is created again, when a staged keyspace gives the client's
/// region another ring, and when the session continues in another cluster. Safe for concurrent use.
/// </summary>
internal sealed class KeyspaceBinding(KeyspaceName name, QuicksilverClient client)
{
    private readonly bool _namesRing = RolloutNames.AsRing(name.Value) is not null;
    private volatile Found? _known;

    /// <summary>The last keyspaces that the name has stood for, the latest first.</summary>
    private volatile KeyspaceInfo[] _former = [];

    public KeyspaceName Name => name;

    /// <summary>Null if the next read looks the name up.</summary>
    public KeyspaceInfo? Known => _known is { } known && known.Generation == client.SessionState.Generation ? known.Keyspace : null;

    /// <summary>True once a node has said so. Before that, another id for the name means that the keyspace was created again.</summary>
    public bool WasStaged { get; private set; }

    /// <summary>True if the binding follows no ring.</summary>
    public bool IsPinned { get; private init; }

    /// <summary>Returns a binding that stays with the present copy while that exists.</summary>
    public KeyspaceBinding Pin() => new(name, client) { _known = _known, IsPinned = true };

    /// <summary>Returns the known keyspace, or looks the name up with the consistency of the read that needs it.</summary>
    public ValueTask<KeyspaceInfo> ResolveAsync(ReadOptions options, Deadline deadline, CancellationToken cancellation) =>
        Known is { } known ? new(known) : LookUpAsync(options, deadline, cancellation);

    private async ValueTask<KeyspaceInfo> LookUpAsync(ReadOptions options, Deadline deadline, CancellationToken cancellation) =>
        await FindAsync(options, deadline, cancellation).ConfigureAwait(false) ?? throw NotFound();

    private async ValueTask<KeyspaceInfo?> FindAsync(ReadOptions options, Deadline deadline, CancellationToken cancellation)
    {
        while (true)
        {
            var generation = client.SessionState.Generation;
            if (await client.FindKeyspaceAsync(name, options, deadline, cancellation).ConfigureAwait(false) is not { } keyspace)
            {
                return null;
            }

            // Otherwise the answer may be of the cluster that the session has just left.
            if (generation == client.SessionState.Generation)
            {
                _known = new(keyspace, generation);
                return keyspace;
            }
        }
    }

    /// <summary>Looks the name up, because the known keyspace is gone.</summary>
    public ValueTask<KeyspaceInfo> ResolveAgainAsync(Deadline deadline, CancellationToken cancellation)
    {
        Forget();
        return ResolveAsync(ReadOptions.Session, deadline, cancellation);
    }

    /// <summary>Also asks the hub, because a region may not have heard yet of a keyspace that was just created.</summary>
    public async ValueTask<KeyspaceInfo> ResolveForWriteAsync(Deadline deadline, CancellationToken cancellation) =>
        Known ?? await FindAsync(ReadOptions.Session, deadline, cancellation).ConfigureAwait(false)
            ?? await FindAsync(ReadOptions.Linearizable, deadline, cancellation).ConfigureAwait(false)
            ?? throw NotFound();

    /// <summary>True if an answer says that the name stands for another copy than the one that was read. Later reads use that copy.</summary>
    public bool Follow(KeyspaceId read, in AnswerContext context)
    {
        if (context.IsOwnRing && !WasStaged && !IsPinned && !_namesRing)
        {
            WasStaged = true;
        }

        if (context.Ring is not { } ring || IsPinned || (ring.Id == read && WasStaged) || ring.Name != name)
        {
            return false;
        }

        WasStaged = true;
        MoveTo(ring);
        return ring.Id != read;
    }

    public void MoveTo(KeyspaceInfo? copy)
    {
        if (Known is { } former && former.Id != copy?.Id)
        {
            _former = [former, .. _former.Where(other => other.Id != former.Id).Take(RolloutNames.MaxRings)];
        }

        _known = copy is null ? null : new(copy, client.SessionState.Generation);
    }

    /// <summary>Makes the next read look the name up.</summary>
    public void Forget() => MoveTo(null);

    /// <summary>A scan that began in another copy of a staged keyspace continues after the same key.</summary>
    public ScanRequest ContinueIn(KeyspaceInfo copy, ScanRequest request)
    {
        var cluster = request.Requirement.Cluster;
        foreach (var former in request.Cursor.Length > 0 && WasStaged ? _former : [])
        {
            if (ScanCursor.TryDecode(cluster, former.Id, request, out var lastKey, out var seen))
            {
                return request with { Cursor = new(ScanCursor.Encode(cluster, copy.Id, request, lastKey, seen)) };
            }
        }

        return request;
    }

    private QuicksilverException NotFound() => ReadErrorMapper.ToException(ReadStatus.KeyspaceNotFound, default, null, name.Value);

    /// <param name="Generation">As <see cref="Session.Generation"/>.</param>
    private sealed record Found(KeyspaceInfo Keyspace, int Generation);
}
