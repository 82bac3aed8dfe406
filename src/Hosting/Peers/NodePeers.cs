using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Grains;
using Quicksilver.Hosting.Membership;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// What a node has to know and reach the other nodes of its hub or region: roster, directory and links. Owns one loop, from <see cref="Start"/> to
/// <see cref="DisposeAsync"/>.
/// </summary>
internal sealed class NodePeers : IAsyncDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    private readonly NodeStore _store;
    private readonly HubLocator? _locator;
    private readonly RosterExchange _exchange;
    private readonly TimeProvider _time;
    private readonly CancellationTokenSource _stop = new();
    private Task _loop = Task.CompletedTask;

    /// <param name="table">Null without a membership store.</param>
    /// <param name="hub">Null in a region.</param>
    public NodePeers(
        NodeSettings settings, NodeStore store, NodeRegistration? table, (IHubMembership Members, HubLocator Locator)? hub, TimeProvider time, ILoggerFactory loggers)
    {
        (_store, _locator, _time) = (store, hub?.Locator, time);
        Roster = new(store.Path, new(settings.NodeId, settings.Region, settings.Role, settings.GatewayText, settings.OwnGateway, Version: 0, IsRetired: false));
        Directory = new(settings, store, Roster, table, hub);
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
    public void Start(Func<LinkSession?> upstream) => _loop = RunAsync(upstream);

    private async Task RunAsync(Func<LinkSession?> upstream)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var checking = Task.CompletedTask;
        while (!_stop.IsCancellationRequested)
        {
            if (_locator is not null)
            {
                // Any member may be the next leader, and writes must not wait for a link to it then.
                foreach (var member in Links.Expected)
                {
                    _ = Links.Current(member);
                }

                checking = checking.IsCompleted ? _locator.CheckTableAsync(_store, _stop.Token) : checking;
            }

            Relays?.Refresh(hasUpstream: upstream() is not null, _stop.Token);
            Links.CloseUnused();
            foreach (var peer in Links.Connected)
            {
                _exchange.Offer(peer.Grains, _stop.Token);
            }

            if (upstream() is { } session && session.HasRoster())
            {
                _exchange.Offer(session.Grains, _stop.Token);
            }

            await Task.Delay(Period, _time, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await Task.WhenAll(checking, _exchange.Idle, Relays?.Idle ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _loop;
        await Links.DisposeAsync();
    }
}
