using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Core;

/// <summary>
/// Makes every client of the HTTP port of a node. The defaults are the rule of docs/proxies.md. An option keeps what an existing caller
/// does differently, so a new caller sets none.
/// </summary>
internal sealed record NodeHttp
{
    public ProxyUse Proxy { get; init; }

    /// <summary>The runtime does not send the token to the new address.</summary>
    public bool FollowsRedirects { get; init; }

    /// <summary>A load balancer may keep a client with one node by a cookie.</summary>
    public bool KeepsCookies { get; init; }

    /// <summary>Says why a server that is trusted is still not the one that is wanted, or null.</summary>
    public Func<X509Certificate2, string?>? ProblemOfServer { get; init; }

    /// <summary>
    /// A client with a connection pool of its own and no timeout. Its requests throw <see cref="NoTokenException"/>, or fail with an
    /// <see cref="UntrustedNodeException"/> as their cause.
    /// </summary>
    /// <param name="tokens">Is not disposed with the client.</param>
    /// <param name="tune">Sets how connections are made and kept alive.</param>
    public HttpClient Open(Uri node, TokenSource tokens, Action<SocketsHttpHandler>? tune = null)
    {
        var handler = HandlerOf(node, new()
        {
            RemoteCertificateValidationCallback = (stream, shown, sent, errors) =>
            {
                // A redirect must not choose the name that is checked, nor leave the check to the system.
                var host = FollowsRedirects ? node.IdnHost : ((SslStream)stream).TargetHostName;
                var problem = FollowsRedirects && node.Scheme == Uri.UriSchemeHttp
                    ? "it uses TLS, and this client has no authority"
                    : tokens.Trust.ProblemOf(shown, sent, errors, host) ?? ProblemOfServer?.Invoke((X509Certificate2)shown!);

                // Only an exception takes the reason from a handshake to its caller.
                return problem is null ? true : throw new UntrustedNodeException(problem);
            },
        });
        if (tokens.CheckServer is { } check)
        {
            handler.PlaintextStreamFilter = async (connection, cancellation) =>
            {
                // The connection to a forward proxy comes here too, before the one through it.
                if (connection.InitialRequestMessage is var first && (first.Method != HttpMethod.Connect || first.Version.Major > 1))
                {
                    var shown = (connection.PlaintextStream as SslStream)?.RemoteCertificate;
                    await check(node, shown?.GetCertHashString(HashAlgorithmName.SHA256) ?? "", cancellation).ConfigureAwait(false);
                }

                return connection.PlaintextStream;
            };
        }

        tune?.Invoke(handler);
        return new(new TokenHandler(tokens, new ProxyErrors(handler))) { Timeout = Timeout.InfiniteTimeSpan };
    }

    /// <summary>A client that has a certificate of the cluster, and checks the node as on every other port.</summary>
    public HttpClient Open(Uri node, SslClientAuthenticationOptions mutualTls) =>
        new(new ProxyErrors(HandlerOf(node, mutualTls))) { Timeout = Timeout.InfiniteTimeSpan };

    private SocketsHttpHandler HandlerOf(Uri node, SslClientAuthenticationOptions tls) => new()
    {
        UseProxy = Proxy == ProxyUse.EvenForLoopback || (Proxy == ProxyUse.ExceptForLoopback && !node.IsLoopback),
        AllowAutoRedirect = FollowsRedirects, UseCookies = KeepsCookies, SslOptions = tls,

        // A watch has no end that could be waited for.
        MaxResponseDrainSize = 0,
    };

    private sealed class TokenHandler(TokenSource tokens, HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            await tokens.AuthorizeAsync(request, cancellationToken).ConfigureAwait(false);
            return await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        }
    }
}
