using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// What a node has to know and reach the other nodes of its hub or region: roster, directory and links. Owns its loops, from
/// <see cref="Start"/> to <see cref="DisposeAsync"/>.
/// </summary>
internal sealed class NodePeers : IAsyncDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    private readonly NodeStore _store;
    private readonly HubLocator? _locator;
    private readonly RosterExchange _exchange;
    private readonly BackgroundLoop _loop;

    /// <param name="hub">Null in a region.</param>
    public NodePeers(
        NodeSettings settings, NodeStore store, (IHubMembership Members, HubLocator Locator)? hub, TimeProvider time, ILoggerFactory loggers)
    {
        (_store, _locator) = (store, hub?.Locator);
        _loop = new(LoopKind.Peers, Period, time);
        Roster = new(store.Path, settings.ToRosterEntry())
        {
            Logger = loggers.CreateLogger<NodeRoster>(),
        };
        Directory = new(settings, store, Roster, hub);
        Links = new(settings, store, Directory, time, loggers);
        _exchange = new(Roster, store, time);
        Relays = hub is null ? new(settings, store, Directory, Links, _exchange, time) : null;
    }

    public NodeRoster Roster { get; }

    public PeerDirectory Directory { get; }

    public PeerLinks Links { get; }

    /// <summary>Null in a hub.</summary>
    public RegionRelays? Relays { get; }

    /// <param name="upstream">The session with the node that this one replicates from; null while there is none.</param>
    /// <param name="afterStep">Is called each time that the links have been checked.</param>
    public void Start(Func<LinkSession?> upstream, Action afterStep)
    {
        _loop.Start(_store.Loops, () =>
        {
            Step(upstream(), _loop.Stopping);
            afterStep();
        });
        _loop.Wake();
    }

    private void Step(LinkSession? upstream, CancellationToken stop)
    {
        if (_locator is not null)
        {
            // Any member may be the next leader, and writes must not wait for a link to it then.
            foreach (var member in Links.Expected)
            {
                _ = Links.Current(member);
            }
        }

        Relays?.Refresh(hasUpstream: upstream is not null, stop);
        Links.CloseUnused();
        foreach (var peer in Links.Connected)
        {
            _exchange.Offer(peer.Grains, stop);
        }

        if (upstream is not null)
        {
            _exchange.Offer(upstream.Grains, stop);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _loop.DisposeAsync();
        await Task.WhenAll(_exchange.Idle, Relays?.Idle ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Links.DisposeAsync();
    }
}
