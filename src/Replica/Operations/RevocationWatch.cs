using System.Text;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Policies;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>Gives the transport of a node the revoked certificates that its store has.</summary>
/// <param name="hasPorts">False for an embedded replica, which no one connects to.</param>
internal sealed partial class RevocationWatch(NodeStore store, PeerTransport transport, bool hasPorts, ILogger<RevocationWatch> logger) : IAsyncDisposable
{
    /// <summary>Polled, because the list also changes by snapshots and subscriptions. An unchanged list costs two lookups.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private (KeyspaceId Id, ChainHash Chain)? _read;
    private HashSet<string> _stored = [];

    // What the hub listed during a pause. In force until the store has come as far.
    private (HashSet<string> Keys, LogPosition At)? _heard;
    private string? _problem;
    private string? _revokedOwn;
    private ITimer? _timer;

    /// <summary>The list of the store is in force on return.</summary>
    public void Start()
    {
        Check();
        _timer = transport.Time.CreateTimer(_ => Check(), null, Period, Period);
    }

    /// <summary>Reads the list at the hub. A pause must not delay a revocation: the holder of a leaked certificate could pause the node that it uses.</summary>
    public async Task AskHubAsync(LinkSession upstream, CancellationToken cancellation)
    {
        var newest = new ReadRequirement(ReadConsistency.Linearizable, store.Progress.Cluster, default, false);
        if (await upstream.Node.ResolveAsync(AccessPolicy.Keyspace, newest, cancellation).AsTask().WaitAsync(cancellation).ConfigureAwait(false)
            is not { Keyspace: { } keyspace })
        {
            return;
        }

        var keys = new HashSet<string>();
        var request = new ScanRequest(newest, new(Encoding.ASCII.GetBytes(RevocationRows.Prefix)), default, default, Limits.MaxScanRows, default);
        while (await upstream.Node.ScanAsync(keyspace.Id, request, cancellation).AsTask().WaitAsync(cancellation).ConfigureAwait(false)
            is { Status: ReadStatus.Ok } page)
        {
            AddKeys(page.Rows, keys);
            if (page.Cursor.Length == 0)
            {
                Hear(keys, page.Context.Position);
                return;
            }

            request = request with { Cursor = page.Cursor };
        }
    }

    private static void AddKeys(Payload rows, HashSet<string> keys)
    {
        var reader = new ByteReader(rows.Span);
        for (var left = reader.ReadCount(Limits.MaxScanRows, "the number of rows"); left > 0; left--)
        {
            if (RevocationRows.KeyIdOf(ReadBlocks.ReadScanned(ref reader, out _)) is { } key)
            {
                keys.Add(key);
            }
        }
    }

    private void Hear(HashSet<string> keys, LogPosition at)
    {
        lock (_gate)
        {
            var isNew = !keys.SetEquals(_heard?.Keys ?? _stored);
            _heard = (keys, at);
            if (isNew)
            {
                Apply(_stored);
            }
        }
    }

    private void Check()
    {
        lock (_gate)
        {
            // Order matters: the list that is read next is of this position, or a later one.
            var own = _heard is null ? default : store.Progress.Position;
            var problem = Read();
            if (_heard is var (keys, at) && (own.Covers(at) || own.History.Replaces(at.History)))
            {
                _heard = null;
                if (!keys.IsSubsetOf(_stored))
                {
                    Apply(_stored);
                }
            }

            if (problem is not null && problem != _problem && hasPorts)
            {
                LogUnknown(problem);
            }

            _problem = problem;
        }
    }

    /// <summary>Returns why the list cannot be read, or null. The last one stays in force then.</summary>
    private string? Read()
    {
        try
        {
            using var view = store.AcquireView();
            if (view.FindKeyspace(AccessPolicy.Keyspace) is not { } keyspace)
            {
                // A store that is being replaced knows nothing yet.
                if (_read is not null && !view.Progress.Cluster.IsNone)
                {
                    _read = null;
                    Apply([]);
                }

                return null;
            }

            if (view.FindKeyspace(keyspace.Id) is not { } state)
            {
                return $"it does not replicate '{AccessPolicy.Keyspace}'. Add that to Quicksilver:Keyspaces";
            }

            if (_read != (state.Id, state.Chain))
            {
                Apply(KeysIn(view, state.Id));
                _read = (state.Id, state.Chain);
            }

            return null;
        }
        catch (Exception e) when (e is StorageException or MalformedDataException or ObjectDisposedException)
        {
            return e.Message;
        }
    }

    private static HashSet<string> KeysIn(View view, KeyspaceId keyspace)
    {
        var keys = new HashSet<string>();
        var prefix = Encoding.ASCII.GetBytes(RevocationRows.Prefix);
        using var rows = view.OpenRows(keyspace);
        for (var more = rows.Seek(prefix); more && rows.Key.StartsWith(prefix); more = rows.Next())
        {
            if (RevocationRows.KeyIdOf(rows.Key) is { } key)
            {
                keys.Add(key);
            }
        }

        return keys;
    }

    private void Apply(HashSet<string> stored)
    {
        _stored = stored;
        HashSet<string> keys = [.. stored, .. _heard?.Keys ?? []];
        transport.Revoke(keys);
        if (KeyId.Of(transport.Current.Own) is var own && keys.Contains(own) && own != _revokedOwn)
        {
            _revokedOwn = own;
            LogOwnRevoked(own);
        }
    }

    public ValueTask DisposeAsync() => _timer?.DisposeAsync() ?? ValueTask.CompletedTask;

    [LoggerMessage(1, LogLevel.Warning, "This node does not learn of revoked certificates: {Why}")]
    private partial void LogUnknown(string why);

    [LoggerMessage(2, LogLevel.Error, "The certificate of this node is revoked (key {Key}), so other nodes reject it. Install one with a new key")]
    private partial void LogOwnRevoked(string key);
}
