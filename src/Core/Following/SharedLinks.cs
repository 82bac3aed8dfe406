using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>Lets the readers of an application share their links, if they have the same addresses and identity. Thread-safe.</summary>
internal sealed class SharedLinks
{
    private readonly Dictionary<object, (ClientLinks Links, int Users)> _open = [];

    /// <summary>The links are closed when their last lease is disposed.</summary>
    public Lease Take(QuicksilverClientOptions options, Func<ClientLinks> open)
    {
        var addresses = string.Join(' ', AddressesOf(options));
        object key = (
            addresses, options.IsOverHttp, options.Certificate, options.Credentials, options.Secret, options.TokenFile, options.TokenCallback,
            options.Principal, options.Authorities, options.SecondNode, options.UseFrames, options.RequiresFrames, options.ReturnAfter);
        lock (_open)
        {
            var (links, users) = _open.TryGetValue(key, out var known) ? known : (open(), 0);
            _open[key] = (links, users + 1);
            return new(this, key, links);
        }
    }

    /// <summary>Each address is a URL if its scheme is known, and otherwise <c>host:port</c>.</summary>
    public static string[] AddressesOf(QuicksilverClientOptions options) =>
    [
        .. options.Gateways.Select(gateway =>
            options.Scheme is null || GatewayAddress.IsUrl(gateway) ? gateway : new Uri($"{options.Scheme}://{gateway}").AbsoluteUri),
    ];

    private bool Release(object key)
    {
        lock (_open)
        {
            var (links, users) = _open[key];
            _open[key] = (links, users - 1);
            return users == 1 && _open.Remove(key);
        }
    }

    /// <summary>It must be disposed only once.</summary>
    public sealed class Lease(SharedLinks owner, object key, ClientLinks links) : IAsyncDisposable
    {
        public ClientLinks Links => links;

        public ValueTask DisposeAsync() => owner.Release(key) ? links.DisposeAsync() : default;
    }
}
