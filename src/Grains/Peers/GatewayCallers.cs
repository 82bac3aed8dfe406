using System.Collections.Concurrent;
using Orleans.Runtime;
using Quicksilver.Core;

namespace Quicksilver.Grains;

/// <summary>An Orleans client that is connected to the gateway.</summary>
/// <param name="certificate">Null for a connection without TLS.</param>
internal sealed class GatewayCaller(PeerName? certificate)
{
    private volatile bool _isPeer;

    public PeerName? Certificate => certificate;

    /// <summary>True once the <see cref="PeerGate"/> has admitted it as another node of this hub or region.</summary>
    public bool IsPeer { get => _isPeer; set => _isPeer = value; }

    /// <summary>The sessions of the change log and of snapshots that it has opened, with the patterns of their keyspaces; null for all.</summary>
    public ConcurrentDictionary<(bool IsSnapshot, string Source), (long Id, string[]? Keyspaces)> Sessions { get; } = new();
}

/// <summary>
/// Knows the certificate behind the sender of each call. Safe for concurrent use.
/// Invariant: all open connections of one client id have shown a certificate of the same name.
/// </summary>
internal sealed class GatewayCallers
{
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<GrainId, (GatewayCaller Caller, int Connections)> _open = new();

    /// <summary>Null if the client has no open connection to this gateway.</summary>
    public GatewayCaller? Find(GrainId client) => _open.TryGetValue(client, out var open) ? open.Caller : null;

    /// <summary>False if the id belongs to another certificate. Otherwise the connection ends with <see cref="Remove"/>.</summary>
    public bool TryAdd(GrainId client, PeerName? certificate)
    {
        lock (_gate)
        {
            var (caller, connections) = _open.TryGetValue(client, out var open) ? open : (new(certificate), 0);
            if (caller.Certificate != certificate)
            {
                return false;
            }

            _open[client] = (caller, connections + 1);
            return true;
        }
    }

    public void Remove(GrainId client)
    {
        lock (_gate)
        {
            var (caller, connections) = _open[client];
            _open[client] = (caller, connections - 1);
            _ = connections == 1 && _open.TryRemove(client, out _);
        }
    }
}
