using Microsoft.Extensions.Logging;
using Orleans.Runtime;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>The links of this node to its peers: opened when they are first used, and closed when they have not been used for a while.</summary>
internal sealed class PeerLinks : IPeerLinks, IAsyncDisposable
{
    /// <summary>Longer than the time between two surveys of a region that nobody watches.</summary>
    private static readonly TimeSpan IdleLimit = TimeSpan.FromMinutes(3);

    private readonly PeerDirectory _directory;
    private readonly Func<NodeId, PeerDialer> _dialerOf;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly TaskCompletionSource<GrainType> _serviceType = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly DrainingConnections _closing;
    private readonly Lock _gate = new();
    private readonly Dictionary<NodeId, (PeerLink Link, long UsedAt)> _links = [];
    private bool _isClosed;

    public PeerLinks(NodeSettings settings, NodeStore store, PeerDirectory directory, TimeProvider time, ILoggerFactory loggers)
    {
        (_directory, _time, _logger) = (directory, time, loggers.CreateLogger<PeerLink>());
        _dialerOf = node => new(node, settings, store, directory, _serviceType.Task, time);
        _closing = new(time);
    }

    /// <inheritdoc/>
    public IReadOnlyList<NodeId> Expected => _directory.Expected;

    /// <summary>The peers that are connected now. Does not count as a use.</summary>
    public IReadOnlyList<Peer> Connected
    {
        get
        {
            lock (_gate)
            {
                return [.. _links.Values.Select(kept => kept.Link.Current).OfType<Peer>()];
            }
        }
    }

    /// <summary>Lets links come up.</summary>
    /// <param name="serviceType">The grain type of the node service.</param>
    public void Open(GrainType serviceType) => _serviceType.TrySetResult(serviceType);

    /// <inheritdoc/>
    public Peer? Current(NodeId node) => Use(node)?.Current;

    /// <inheritdoc/>
    public bool IsConnecting(NodeId node) => Use(node)?.IsConnecting == true;

    /// <inheritdoc/>
    public Task<Peer?> ConnectAsync(NodeId node) => Use(node)?.ConnectAsync() ?? Task.FromResult<Peer?>(null);

    /// <inheritdoc/>
    public string? StartingStepOf(NodeId node) => Use(node)?.StartingStep;

    /// <summary>Why there is no link to a peer, with the address that was tried. Null until the first attempt has ended.</summary>
    public string? TroubleOf(NodeId node) => Use(node)?.Trouble;

    /// <summary>Null for a node that is not a peer.</summary>
    private PeerLink? Use(NodeId node)
    {
        lock (_gate)
        {
            if (!_links.TryGetValue(node, out var kept))
            {
                if (_isClosed || !Expected.Contains(node))
                {
                    return null;
                }

                kept.Link = new(_dialerOf(node), _time, _logger);
                kept.Link.Start();
            }

            _links[node] = (kept.Link, _time.GetTimestamp());
            return kept.Link;
        }
    }

    /// <summary>Closes the links that are idle, and those to nodes that are not peers any more.</summary>
    public void CloseUnused()
    {
        var expected = Expected;
        lock (_gate)
        {
            foreach (var (node, kept) in _links.Where(link => !expected.Contains(link.Key) || _time.GetElapsedTime(link.Value.UsedAt) > IdleLimit).ToList())
            {
                _links.Remove(node);
                _closing.Add(kept.Link, TimeSpan.Zero);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _isClosed = true;
            foreach (var (link, _) in _links.Values)
            {
                _closing.Add(link, TimeSpan.Zero);
            }

            _links.Clear();
        }

        await _closing.DisposeAsync();
    }
}
