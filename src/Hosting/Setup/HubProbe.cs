using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>What one HTTP port has told a <see cref="HubProbe"/>.</summary>
internal sealed record ProbeAnswer(string Endpoint)
{
    /// <summary>The name in its certificate, which is only a claim unless it <see cref="IsTrusted"/>.</summary>
    public PeerName? Peer { get; init; }

    public bool IsTrusted { get; init; }

    /// <summary>True for the node of this machine.</summary>
    public bool IsOwn { get; init; }

    /// <summary>True if it serves callers without a certificate, but not this machine.</summary>
    public bool Rejects { get; init; }

    public HubStanding? Standing { get; init; }

    /// <summary>The answer of the own node to a readiness check, while it starts.</summary>
    public string Readiness { get; init; } = "";
}

/// <summary>Asks the hub members and the own node about this machine, all at once and without retries. It sends no secret.</summary>
/// <param name="own">The machine's certificate with its key, and any intermediate authorities; null if it has no usable one.</param>
internal sealed class HubProbe(ObservedMachine machine, X509Certificate2Collection? own, TimeProvider time)
{
    private static readonly TimeSpan s_limit = TimeSpan.FromSeconds(10);

    /// <param name="Status">Null if there was no answer.</param>
    /// <param name="IsCut">True if the connection ended after the other side had shown a trusted certificate.</param>
    private sealed record Reply(X509Certificate2? Shown, bool IsTrusted, HttpStatusCode? Status, byte[] Body, bool IsCut)
    {
        public T? Read<T>() where T : class => Status == HttpStatusCode.OK ? JoinRows.Read<T>(Body) : null;
    }

    /// <param name="local">The HTTP port of the own node.</param>
    public async Task<List<ProbeAnswer>> AskAllAsync(string local, JoinToken? token)
    {
        var known = (machine.Hub?.ListHttp() ?? []).Union(token?.Hubs ?? []).Union([local]).ToList();
        var answers = await Task.WhenAll(known.Select(endpoint => AskAsync(endpoint, endpoint == local)));

        // The leader, or a member that has taken this machine's name, may be new to this machine.
        var learned = answers.SelectMany(answer => answer.Standing?.Hub.ListHttp() ?? []).Except(known);
        return [.. answers, .. await Task.WhenAll(learned.Select(endpoint => AskAsync(endpoint, isLocal: false)))];
    }

    /// <summary>Null if the member has not signed.</summary>
    public async Task<MachineFiles?> TryRenewAsync(string endpoint) =>
        (await SendAsync(endpoint, AdmissionRequest.RenewalPath, own)).Read<MachineFiles>();

    /// <summary>True if a node with the key of this machine answers there.</summary>
    public async Task<bool> HasOwnKeyAsync(string endpoint) =>
        (await SendAsync(endpoint, Health.LivePath, null)).Shown is { } shown && KeyId.Of(shown) == KeyId.Of(machine.Certificate);

    private async Task<ProbeAnswer> AskAsync(string endpoint, bool isLocal)
    {
        var reply = await SendAsync(endpoint, HubStanding.Path, own);
        if (reply.Shown is not { } shown)
        {
            return new(endpoint);
        }

        var isOwn = isLocal || KeyId.Of(shown) == KeyId.Of(machine.Certificate);
        var answer = new ProbeAnswer(endpoint) { Peer = PeerName.Of(shown), IsTrusted = reply.IsTrusted, IsOwn = isOwn };
        if (own is null || !reply.IsTrusted)
        {
            return answer;
        }

        if (reply.IsCut)
        {
            // TLS tells no reason, so a second attempt rules out a node that has just stopped. The own node may still have older files.
            return answer with
            {
                Rejects = (!isOwn || shown.Thumbprint == own[0].Thumbprint)
                    && (await SendAsync(endpoint, Health.LivePath, null)).Status == HttpStatusCode.OK
                    && (await SendAsync(endpoint, Health.LivePath, own)).IsCut,
            };
        }

        return reply.Status switch
        {
            _ when answer.Peer is not { IsOfHub: true } => answer,
            HttpStatusCode.ServiceUnavailable when isOwn =>
                answer with { Readiness = Encoding.UTF8.GetString((await SendAsync(endpoint, Health.ReadyPath, own)).Body).Trim() },
            _ => answer with { Standing = reply.Read<HubStanding>() },
        };
    }

    private async Task<Reply> SendAsync(string endpoint, string path, X509Certificate2Collection? identity)
    {
        var (shown, isTrusted) = ((X509Certificate2?)null, false);
        using var http = HubHttp.Open(new()
        {
            AllowTlsResume = false,
            ClientCertificateContext =
                identity is null ? null : SslStreamCertificateContext.Create(identity[0], [.. identity.Skip(1)], offline: true),
            CertificateChainPolicy = new()
            {
                DisableCertificateDownloads = true, RevocationMode = X509RevocationMode.NoCheck,
                TrustMode = X509ChainTrustMode.CustomRootTrust,
            },
            RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
            {
                shown = certificate is null ? null : X509CertificateLoader.LoadCertificate(certificate.GetRawCertData());
                isTrusted = shown is not null && IsTrusted(shown, chain?.ChainPolicy.ExtraStore ?? []);
                return isTrusted;
            },
        });
        using var limit = new CancellationTokenSource(s_limit, time);
        var method = path == AdmissionRequest.RenewalPath ? HttpMethod.Post : HttpMethod.Get;
        using var request = new HttpRequestMessage(method, $"https://{endpoint}{path}");
        try
        {
            using var response = await http.SendAsync(request, limit.Token);
            return new(shown, isTrusted, response.StatusCode, await response.Content.ReadAsByteArrayAsync(limit.Token), IsCut: false);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
        {
            return new(shown, isTrusted, null, [], IsCut: isTrusted && e is not OperationCanceledException);
        }
    }

    private bool IsTrusted(X509Certificate2 shown, X509Certificate2Collection between) =>
        PeerName.Of(shown) is { } peer && peer.Cluster == machine.Name.Cluster && (peer.IsOfHub || peer == machine.Name)
        && PeerCertificate.IsIssuedBy(machine.Authorities, shown, between, time.GetUtcNow());
}
