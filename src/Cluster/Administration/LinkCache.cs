using Quicksilver.Core;

namespace Quicksilver.Cluster;

/// <summary>
/// Links to single gateways and to regions, each kept for a minute after its last use: to connect takes longer than to ask. Safe for concurrent use.
/// </summary>
/// <param name="open">Starts a link over some gateways.</param>
internal sealed class LinkCache(Func<string[], GatewayLink> open, TimeProvider time) : IAsyncDisposable
{
    private static readonly TimeSpan KeepFor = TimeSpan.FromMinutes(1);

    /// <summary>With more links, the one that has been unused for the longest time is closed. Links in use never are.</summary>
    private const int MaxLinks = 512;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Kept> _links = new(StringComparer.OrdinalIgnoreCase);
    private readonly List<Task> _closing = [];
    private ITimer? _timer;
    private bool _isClosed;

    private sealed class Kept(GatewayLink link, string[] gateways)
    {
        public GatewayLink Link => link;

        public string[] Gateways => gateways;

        public int Users { get; set; }

        public long UsedAt { get; set; }
    }

    /// <summary>One use of a link. Disposing ends the use, and leaves the link open.</summary>
    internal sealed class Lease(GatewayLink link, Action release) : ILink
    {
        private Action? _release = release;

        public LinkSession? Current => link.Current;

        /// <inheritdoc cref="GatewayLink.Trouble"/>
        public string Trouble => link.Trouble;

        public ValueTask<LinkSession> ConnectAsync(TimeSpan timeout, CancellationToken cancellation) => link.ConnectAsync(timeout, cancellation);

        public void Release() => Interlocked.Exchange(ref _release, null)?.Invoke();

        public ValueTask DisposeAsync()
        {
            Release();
            return default;
        }
    }

    /// <summary>Throws <see cref="ArgumentException"/> if a gateway is not an address.</summary>
    /// <param name="name">Of a region, or a gateway itself.</param>
    /// <param name="gateways">At least one. They replace the former ones of that name if none of those answers.</param>
    public Lease Use(string name, string[] gateways)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isClosed, this);
            if (_links.TryGetValue(name, out var kept) && kept is { Users: 0, Link.Current: null } && !kept.Gateways.SequenceEqual(gateways))
            {
                Close(name);
                kept = null;
            }

            if (kept is null)
            {
                if (_links.Count >= MaxLinks && Unused().OrderBy(link => link.Value.UsedAt).FirstOrDefault().Key is { } oldest)
                {
                    Close(oldest);
                }

                _links.Add(name, kept = new(open(gateways), gateways));
            }

            kept.Users++;
            _timer ??= time.CreateTimer(_ => CloseIdle(), null, KeepFor / 2, KeepFor / 2);
            return new(kept.Link, () => Release(kept));
        }
    }

    private void Release(Kept kept)
    {
        lock (_gate)
        {
            kept.Users--;
            kept.UsedAt = time.GetTimestamp();
        }
    }

    private IEnumerable<KeyValuePair<string, Kept>> Unused() => _links.Where(link => link.Value.Users == 0);

    private void CloseIdle()
    {
        lock (_gate)
        {
            Unused().Where(link => time.GetElapsedTime(link.Value.UsedAt) > KeepFor).ToList().ForEach(link => Close(link.Key));
            if (_links.Count == 0)
            {
                _timer?.Dispose();
                _timer = null;
            }
        }
    }

    // Side by side: each may take as long as its connection to end.
    private void Close(string name)
    {
        _links.Remove(name, out var kept);
        _closing.RemoveAll(closing => closing.IsCompleted);
        _closing.Add(kept!.Link.DisposeAsync().AsTask());
    }

    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _isClosed = true;
            _timer?.Dispose();
            _links.Keys.ToList().ForEach(Close);
        }

        // Nothing is added to it any more.
        await Task.WhenAll(_closing).ConfigureAwait(false);
    }
}
