using Microsoft.Extensions.Logging;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>The links that an inspection opened, one for each gateway. Not safe for concurrent use, but what it returns is.</summary>
/// <param name="transport">Closed with the links; null without TLS.</param>
internal sealed class GatewayLinks(PeerTransport? transport, TimeProvider time, ILoggerFactory loggers) : IAsyncDisposable
{
    private readonly Dictionary<string, GatewayLink> _links = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<string, long> _begun = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Every gateway has its whole time again.</summary>
    public void Forget() => _begun.Clear();

    /// <summary>Connects to a gateway; its time runs from now on. Throws <see cref="ArgumentException"/> where it is none.</summary>
    public GatewayLink Begin(string gateway)
    {
        if (!_links.TryGetValue(gateway, out var link))
        {
            link = new(new() { Gateways = [gateway], Transport = transport, ResponseTimeout = ClusterWalk.AnswerTimeout }, time, loggers);
            _links.Add(gateway, link);
            link.Start();
        }

        _begun.TryAdd(gateway, time.GetTimestamp());
        return link;
    }

    /// <summary>Waits for the session of a gateway, for what is left of its time.</summary>
    public ValueTask<LinkSession> ConnectAsync(string gateway, TimeSpan timeout, CancellationToken cancellation)
    {
        var link = Begin(gateway);
        var left = timeout - time.GetElapsedTime(_begun[gateway]);
        return link.ConnectAsync(left > TimeSpan.Zero ? left : TimeSpan.Zero, cancellation);
    }

    // Side by side: each may take as long as its connection to end.
    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_links.Values.Select(link => link.DisposeAsync().AsTask())).ConfigureAwait(false);
        transport?.Dispose();
    }
}
