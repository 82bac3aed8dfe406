using System.Text;
using Microsoft.Extensions.Logging;
using Quicksilver.Model;
using Quicksilver.Policies;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>Gives the transport of a node the revoked certificates that its store has, and those of its <see cref="AccessCopy"/>.</summary>
internal sealed partial class RevocationWatch(NodeStore store, PeerTransport transport, ILogger<RevocationWatch> logger) : IAsyncDisposable
{
    /// <summary>Polled, because the list also changes by snapshots and subscriptions. An unchanged list costs two lookups.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private (ChainHash? Stored, AccessCopy? Copy) _read;
    private HashSet<string> _stored = [];
    private string? _problem;
    private string? _revokedOwn;
    private ITimer? _timer;

    /// <summary>The list of the store is in force on return.</summary>
    public void Start()
    {
        Check();
        _timer = transport.Time.CreateTimer(_ => Check(), null, Period, Period);
    }

    private void Check()
    {
        lock (_gate)
        {
            var problem = Read();
            if (problem is not null && problem != _problem)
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
            // Order matters: a copy is dropped only after the store has caught up, so the View that is taken next has what is missed here.
            var copy = store.Access.Upstream.Copy;
            using var view = store.AcquireView();
            var state = view.FindKeyspace(AccessPolicy.Keyspace) is { } keyspace ? view.FindKeyspace(keyspace.Id) : null;
            var read = (state?.Chain, copy is not null && store.Access.Upstream.IsAhead(copy, view.Progress) ? copy : null);
            if (read == _read)
            {
                return null;
            }

            // A store that is being replaced knows nothing yet.
            if (!view.Progress.Cluster.IsNone)
            {
                _stored = state is null ? [] : KeysIn(view, state.Id);
            }

            _read = read;
            Apply([.. _stored, .. _read.Copy?.Revoked ?? Enumerable.Empty<string>()]);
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

    private void Apply(HashSet<string> keys)
    {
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
