using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Calls the <see cref="MachineRoutes"/> of the hub members in turn. Throws <see cref="QuicksilverException"/>: Unavailable if another
/// attempt may succeed, and AccessDenied for a refusal.
/// Invariant: a secret is sent, and an answer is believed, only if the other side has shown the certificate of a hub member.
/// </summary>
internal sealed class HubHttp(TimeProvider time)
{
    /// <summary>The query by which a node asks for a renewal that is valid from the start of its certificate.</summary>
    public const string KeepStart = "keep-start";

    private const int MaxAnswerBytes = 1 << 20;

    private static readonly TimeSpan s_connectLimit = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_answerLimit = TimeSpan.FromSeconds(30);

    public Task<MachineFiles> AdmitAsync(JoinToken token, AdmissionRequest request, CancellationToken cancellation)
    {
        var foreign = 0;
        return SigningMembers.AskInTurnAsync(token.Hubs, AskAsync, cancellation);

        async Task<MachineFiles> AskAsync(string member)
        {
            // The certificate of this first connection is not checked, because the hash in the token vouches for the answer.
            var offered = await SendAsync(
                Trusting(static (_, _) => true), member, AdmissionRequest.Path, null, cancellation, isBelieved: false);
            X509Certificate2Collection authorities = [.. Pem.ReadCertificates(Encoding.UTF8.GetString(offered)).Where(token.Trusts)];
            if (authorities.Count == 0)
            {
                throw ++foreign < token.Hubs.Count
                    ? new IOException("it belongs to another cluster than the token")
                    : CertificateRights.Denied(
                        $"The token is of another cluster than the hub at {string.Join(", ", token.Hubs)}. Make a new one with qs invite");
            }

            var tls = Trusting(
                (certificate, between) => IsOf(authorities, certificate, between) && PeerName.Of(certificate) is { IsOfHub: true });
            var files = Parse(await SendAsync(tls, member, AdmissionRequest.Path, JoinRows.Write(request), cancellation));
            new RenewedFiles(files.Certificate, files.Authorities)
                .Check(request.Name, [KeyId.Of(request.Key.PublicKey)], request.Hosts, time.GetUtcNow()).Dispose();
            return files;
        }
    }

    /// <summary>Returns the first answer that can replace the certificate in use.</summary>
    public static Task<MachineFiles> RenewAsync(PeerTransport transport, KnownHub hub, CancellationToken cancellation)
    {
        return SigningMembers.AskInTurnAsync(hub.ListHttp(), AskAsync, cancellation);

        async Task<MachineFiles> AskAsync(string member)
        {
            var tls = transport.ForClient(peer => peer.IsOfHub ? null : $"{peer} is not a hub member");
            var files = Parse(await SendAsync(tls, member, $"{AdmissionRequest.RenewalPath}?{KeepStart}", [], cancellation));
            new RenewedFiles(files.Certificate, files.Authorities).CheckReplaces(transport.Current, transport.Time.GetUtcNow());
            return files;
        }
    }

    private static MachineFiles Parse(byte[] answer) =>
        JoinRows.Read<MachineFiles>(answer) ?? throw new IOException("its answer cannot be read");

    private bool IsOf(X509Certificate2Collection authorities, X509Certificate2 certificate, X509Certificate2Collection between)
    {
        using var chain = NodeTrust.ChainOf(between, authorities, time.GetUtcNow());
        return chain.Build(certificate)
            ? true
            : throw new IOException($"its certificate is refused: {ChainProblems.Of(chain, time.GetUtcNow())}");
    }

    private static SslClientAuthenticationOptions Trusting(Func<X509Certificate2, X509Certificate2Collection, bool> isTrusted) => new()
    {
        AllowTlsResume = false,
        CertificateChainPolicy = new()
        {
            DisableCertificateDownloads = true, RevocationMode = X509RevocationMode.NoCheck, TrustMode = X509ChainTrustMode.CustomRootTrust,
        },
        RemoteCertificateValidationCallback = (_, shown, chain, _) =>
            shown is X509Certificate2 certificate && isTrusted(certificate, chain?.ChainPolicy.ExtraStore ?? []),
    };

    public static HttpClient Open(SslClientAuthenticationOptions tls) =>
        new(new SocketsHttpHandler { SslOptions = tls, UseProxy = false, AllowAutoRedirect = false, ConnectTimeout = s_connectLimit })
        {
            Timeout = s_answerLimit, MaxResponseContentBufferSize = MaxAnswerBytes,
        };

    /// <param name="body">Null for a GET.</param>
    /// <param name="isBelieved">False if the other side is not known, so its words are not shown, and its refusal is not final.</param>
    private static async Task<byte[]> SendAsync(
        SslClientAuthenticationOptions tls, string member, string path, byte[]? body, CancellationToken cancellation,
        bool isBelieved = true)
    {
        using var http = Open(tls);
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, $"https://{member}{path}");
        request.Content = body is null ? null : new ByteArrayContent(body) { Headers = { ContentType = new("application/json") } };
        using var response = await http.SendAsync(request, cancellation);
        var answer = await response.Content.ReadAsByteArrayAsync(cancellation);
        if (response.IsSuccessStatusCode)
        {
            return answer;
        }

        if (!isBelieved || SigningMembers.DetailOf(answer) is not { } detail)
        {
            throw new IOException($"it answers {(int)response.StatusCode}, so it is starting, or is not a hub member");
        }

        throw response.StatusCode is HttpStatusCode.BadRequest or HttpStatusCode.Forbidden
            ? new QuicksilverException(QuicksilverErrorCode.AccessDenied, detail) { Reasons = SigningMembers.ReasonsOf(answer) }
            : new IOException(detail);
    }
}
