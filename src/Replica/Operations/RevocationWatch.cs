using System.Text;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Gives the transport of a node the revoked certificates that its store has, and those of its <see cref="AccessCopy"/>.</summary>
internal sealed partial class RevocationWatch(NodeStore store, PeerTransport transport, OwnRevocation own, ILogger<RevocationWatch> logger)
    : IAsyncDisposable
{
    /// <summary>Polled, because the list also changes by snapshots and subscriptions. An unchanged list costs two lookups.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    private readonly BackgroundLoop _loop = new(LoopKind.Revocations, Period, transport.Time, logger);
    private readonly ILogger _logger = logger;
    private (ChainHash? Stored, AccessCopy? Copy) _read;
    private HashSet<string> _stored = [];
    private volatile RevokedMachines _machines = RevokedMachines.None;

    /// <inheritdoc cref="OwnRevocation.Advice"/>
    public string? OwnAdvice => own.Advice;

    /// <summary>Why the node is not ready; null unless it is revoked.</summary>
    public string? NotReady => own.Advice is { } advice
        ? "the certificate of this node is revoked, so it gets no changes. "
            + $"If another machine has replaced it, stop it. Otherwise: {advice}"
        : null;

    /// <summary>The revoked nodes that have called this one. A hub member adds all that have joined. Null if there are none.</summary>
    public RevokedNode[]? FindOthers()
    {
        var (machines, current) = (_machines, transport.Current);
        var callers =
            from caller in transport.RevokedCallers.Nodes
            where current.IsRevoked(caller.Value) && !machines.Valid.Contains(caller.Key.Value)
            select new RevokedNode(caller.Key.Value, KeyId.Of(caller.Value), CertificateAdvice.AfterRevocation(caller.Value, null));
        var all = (current.Name.IsOfHub ? machines.Revoked : []).UnionBy(callers, node => node.Node).ToArray();
        return all is [] ? null : all;
    }

    /// <summary>The list of the store is in force on return.</summary>
    public void Start()
    {
        own.Start();
        try
        {
            Step();
        }
        catch (Exception e) when (e is StorageException or MalformedDataException or IOException or UnauthorizedAccessException)
        {
            // The node starts all the same. The loop retries, and reports it.
        }

        _loop.Start(store.Loops, Step);
    }

    private void Step()
    {
        Read();
        var wasRevoked = own.Advice is not null;
        own.Step();
        if (!wasRevoked && own.Advice is { } advice)
        {
            LogOwnRevoked(KeyId.Of(transport.Current.Own), advice);
        }
    }

    /// <summary>If it throws, the last list stays in force.</summary>
    private void Read()
    {
        // Order matters: a copy is dropped only after the store has caught up, so the View that is taken next has what is missed here.
        var copy = store.Access.Upstream.Copy;
        using var view = store.AcquireView();
        var state = view.FindKeyspace(AccessPolicy.Keyspace) is { } keyspace ? view.FindKeyspace(keyspace.Id) : null;
        var read = (state?.Chain, copy is not null && store.Access.Upstream.IsAhead(copy, view.Progress) ? copy : null);
        if (read == _read)
        {
            return;
        }

        // A store that is being replaced knows nothing yet.
        if (!view.Progress.Cluster.IsNone)
        {
            _stored = state is null ? [] : KeysIn(view, state.Id);
        }

        _read = read;
        transport.Revoke(_stored.Concat(_read.Copy?.Revoked ?? Enumerable.Empty<string>()).ToHashSet());
        _machines = state is null ? RevokedMachines.None : RevokedMachines.Read(view, state.Id, _stored);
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

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    [LoggerMessage(2, LogLevel.Error, "The certificate of this node is revoked (key {Key}), so other nodes reject it, and it is not ready. If another machine has replaced it, stop it. Otherwise give it a new key: {Advice}")]
    private partial void LogOwnRevoked(string key, string advice);
}
