using Microsoft.AspNetCore.Http;

namespace Quicksilver.Api;

/// <summary>
/// Counts the streams of one browser. Over HTTP/1.1 all its tabs share six connections to a server; if streams take them all, no tab can
/// evaluate. Only pages at <c>http://localhost</c> or an IP address count: behind a public proxy, many users look like one browser.
/// Safe for concurrent use.
/// </summary>
internal sealed class BrowserStreams
{
    /// <summary>Leaves two connections for evaluations, and for the tabs that poll.</summary>
    private const int MaxPerBrowser = 4;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _open = [];

    /// <summary>False if the stream must not stay open. Otherwise it counts until the response ends.</summary>
    public bool TryKeep(HttpContext context)
    {
        if (BrowserOf(context) is not { } browser)
        {
            return true;
        }

        lock (_gate)
        {
            var count = _open.GetValueOrDefault(browser);
            if (count == MaxPerBrowser)
            {
                return false;
            }

            _open[browser] = count + 1;
        }

        context.Response.RegisterForDispose(new Slot(this, browser));
        return true;
    }

    private static string? BrowserOf(HttpContext context)
    {
        var (request, headers) = (context.Request, context.Request.Headers);
        var page = headers.Origin.Count > 0 ? headers.Origin : headers.Referer;
        var isLocalPage = Uri.TryCreate(page, UriKind.Absolute, out var url)
            && url.Scheme == Uri.UriSchemeHttp && BrowserGuard.IsOwnName(url.Host);
        return isLocalPage && HttpProtocol.IsHttp11(request.Protocol) ? $"{context.Connection.RemoteIpAddress} {headers.UserAgent}" : null;
    }

    private sealed class Slot(BrowserStreams streams, string browser) : IDisposable
    {
        public void Dispose()
        {
            lock (streams._gate)
            {
                if (--streams._open[browser] == 0)
                {
                    streams._open.Remove(browser);
                }
            }
        }
    }
}
