using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Login;

/// <summary>The answer of a node to <c>GET /login</c>.</summary>
internal sealed record LoginOffer(string Cluster, LoginIssuer[] Issuers);

/// <summary>What a sign-in asks the HTTP port of a node, over TLS. Throws <see cref="LoginException"/>.</summary>
/// <param name="authorities">As PEM; null for those of the system.</param>
internal sealed class LoginNode(string gateway, string? authorities, TimeSpan limit)
{
    private const int MaxAnswerBytes = 4 << 20;

    /// <summary>The name of the cluster in the certificate of the last answer; null for that of a proxy.</summary>
    public string? ClusterName { get; private set; }

    /// <summary>Sends no token.</summary>
    public Task<LoginOffer> AskAsync(CancellationToken cancellation) => GetAsync(
        "/login", "", null,
        (status, body) => status == HttpStatusCode.NotFound
            ? throw new LoginException($"{gateway} does not serve /login. If it is a proxy, let it pass that path on.", ExitCodes.Unavailable)
            : status != HttpStatusCode.OK ? throw Failure(status, body)
            : JsonSerializer.Deserialize(body, LoginJson.Default.LoginOffer) ?? throw new JsonException("its answer is null"),
        cancellation);

    /// <summary>The principal that a token stands for, or why the node rejects it.</summary>
    public Task<(bool IsAccepted, string Text)> TryAsync(string token, string? principal, CancellationToken cancellation) => GetAsync(
        "/access", token, principal,
        (status, body) => status == HttpStatusCode.OK ? (true, TextOf(body, "principal"))
            : status is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden ? (false, TextOf(body, "detail"))
            : throw Failure(status, body),
        cancellation);

    private LoginException Failure(HttpStatusCode status, byte[] body) =>
        new($"{gateway} answers with status {(int)status}. {TextOf(body, "detail")}".Trim(), ExitCodes.Unavailable);

    private static string TextOf(byte[] body, string name) =>
        body is [(byte)'{', ..] && JsonElement.Parse(body).TryGetProperty(name, out var text) ? LoginException.Shown($"{text}") : "";

    private async Task<T> GetAsync<T>(
        string path, string token, string? principal, Func<HttpStatusCode, byte[], T> read, CancellationToken cancellation)
    {
        var trusted = Pem.ReadCertificates(authorities ?? "");
        using var tokens = new FixedToken(token, Uri.UriSchemeHttps, new(trusted, TimeProvider.System) { Setting = "--authorities" });
        try
        {
            var address = new Uri($"https://{gateway}{path}");
            using var http = ClientTokens.Http.Open(address, tokens, handler => handler.PlaintextStreamFilter = NoteName);
            (http.Timeout, http.MaxResponseContentBufferSize) = (limit, MaxAnswerBytes);
            if (principal is not null)
            {
                http.DefaultRequestHeaders.Add(RenewedToken.PrincipalHeader, principal);
            }

            using var response = await http.GetAsync(address, cancellation);
            return read(response.StatusCode, await response.Content.ReadAsByteArrayAsync(cancellation));
        }
        catch (HttpRequestException e) when (e.GetBaseException() is UntrustedNodeException untrusted)
        {
            throw new LoginException($"{gateway} is not trusted: {untrusted.Problem}.", ExitCodes.Unavailable);
        }
        catch (Exception e) when (e is HttpRequestException or JsonException or UriFormatException or OperationCanceledException
            && !cancellation.IsCancellationRequested)
        {
            var why = e is OperationCanceledException ? "no answer in time" : e.GetBaseException().Message;
            throw new LoginException($"{gateway} does not respond as the HTTP port of a secured node ({why}).", ExitCodes.Unavailable);
        }
    }

    private ValueTask<Stream> NoteName(SocketsHttpPlaintextStreamFilterContext connection, CancellationToken cancellation)
    {
        ClusterName = authorities is not null && connection.PlaintextStream is SslStream { RemoteCertificate: X509Certificate2 shown }
            ? PeerUris.PartsOf(shown)?[0]
            : null;
        return new(connection.PlaintextStream);
    }
}
