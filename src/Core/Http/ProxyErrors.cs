using System.Net.Sockets;

namespace Quicksilver.Core;

/// <summary>
/// Replaces the errors of a forward proxy. The runtime quotes the proxy's URL with its password if it refuses, and does not mention the
/// proxy if it cannot be reached. This handler also reports a connection that a proxy or a server resets at once as a failed request.
/// </summary>
internal sealed class ProxyErrors(SocketsHttpHandler inner) : DelegatingHandler(inner)
{
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        try
        {
            return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        }
        catch (HttpRequestException e) when (FaultOf(e) is { } fault && ProxyOf(request.RequestUri!) is { } proxy)
        {
            // Without the cause, which callers would print.
            throw new HttpRequestException(
                e.HttpRequestError,
                $"The proxy {proxy.Authority} {fault}. Correct HTTPS_PROXY and HTTP_PROXY, or add {request.RequestUri!.Host} to NO_PROXY.");
        }
        catch (SocketException e)
        {
            // The runtime does not wrap this exception if a server or a proxy resets a connection that it has just accepted.
            throw new HttpRequestException(HttpRequestError.ConnectionError, e.Message, e);
        }
    }

    private static string? FaultOf(HttpRequestException e) => e.HttpRequestError switch
    {
        HttpRequestError.ProxyTunnelError => e.StatusCode is { } status ? $"answers with status {(int)status}" : "refuses the connection",
        HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError => "is not reachable",
        _ => null,
    };

    private Uri? ProxyOf(Uri target) =>
        InnerHandler is SocketsHttpHandler { UseProxy: true } && !HttpClient.DefaultProxy.IsBypassed(target)
            ? HttpClient.DefaultProxy.GetProxy(target)
            : null;
}
