using Microsoft.Extensions.Logging;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Links to regions that somebody looks at, each kept for a minute after it was used. Safe for concurrent use.</summary>
/// <param name="transport">Null without TLS; closed by its owner.</param>
internal sealed class RegionLinks(PeerTransport? transport, TimeProvider time, ILoggerFactory loggers) : IAsyncDisposable
{
    private static readonly TimeSpan KeepFor = TimeSpan.FromMinutes(1);

    /// <summary>Most links. The one that was not used for the longest time goes.</summary>
    private const int MaxLinks = 32;

    private readonly Lock _gate = new();
    private readonly Dictionary<RegionName, Kept> _links = [];
    private readonly List<Task> _closing = [];
    private ITimer? _timer;
    private bool _isClosed;

    private sealed record Kept(GatewayLink Link, string[] Gateways, long UsedAt);

    /// <summary>The link to a region, over the gateways that it has now; at least one.</summary>
    public GatewayLink Use(RegionName region, string[] gateways)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isClosed, this);
            if (_links.TryGetValue(region, out var kept) && !kept.Gateways.AsSpan().SequenceEqual(gateways) && kept.Link.Current is null)
            {
                Close(region);
                kept = null;
            }

            if (kept is null)
            {
                if (_links.Count >= MaxLinks)
                {
                    Close(_links.MinBy(link => link.Value.UsedAt).Key);
                }

                kept = new(new(new() { Gateways = gateways, Transport = transport, ResponseTimeout = ClusterWalk.AnswerTimeout }, time, loggers), gateways, 0);
                kept.Link.Start();
            }

            _links[region] = kept with { UsedAt = time.GetTimestamp() };
            _timer ??= time.CreateTimer(_ => CloseIdle(), null, KeepFor / 2, KeepFor / 2);
            return kept.Link;
        }
    }

    private void CloseIdle()
    {
        lock (_gate)
        {
            foreach (var (region, _) in _links.Where(link => time.GetElapsedTime(link.Value.UsedAt) > KeepFor).ToList())
            {
                Close(region);
            }

            if (_links.Count == 0)
            {
                _timer?.Dispose();
                _timer = null;
            }
        }
    }

    private void Close(RegionName region)
    {
        _links.Remove(region, out var kept);
        _closing.RemoveAll(closing => closing.IsCompleted);
        _closing.Add(kept!.Link.DisposeAsync().AsTask());
    }

    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _isClosed = true;
            _timer?.Dispose();
            foreach (var region in _links.Keys.ToList())
            {
                Close(region);
            }
        }

        // Nobody adds to it any more.
        await Task.WhenAll(_closing).ConfigureAwait(false);
    }
}
