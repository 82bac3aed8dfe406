using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Testing.Hosts;

/// <summary>HTTPS to the nodes with a certificate of the cluster, as <c>curl</c> does it. Thread-safe.</summary>
public sealed class HostHttp(string certificate) : IDisposable
{
    private const string SessionHeader = "Quicksilver-Session";

    private readonly HttpClient _http = new(new SocketsHttpHandler
    {
        UseProxy = false,
        ConnectTimeout = TimeSpan.FromSeconds(5),
        SslOptions =
        {
            ClientCertificates = [X509Certificate2.CreateFromPemFile(certificate, Path.ChangeExtension(certificate, "key"))],
            CertificateChainPolicy = new()
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                CustomTrustStore =
                    { X509CertificateLoader.LoadCertificateFromFile(Path.Combine(Path.GetDirectoryName(certificate)!, "ca.pem")) },
                RevocationMode = X509RevocationMode.NoCheck,
            },
        },
    });

    public Task<HostAnswer> GetAsync(Host node, string path, TimeSpan limit, string? session = null) =>
        SendAsync(new(HttpMethod.Get, $"https://{node.Http}{path}"), limit, session);

    public Task<HostAnswer> PutAsync(Host node, string path, string value, TimeSpan limit, string? session = null) =>
        SendAsync(new(HttpMethod.Put, $"https://{node.Http}{path}") { Content = new StringContent(value) }, limit, session);

    private async Task<HostAnswer> SendAsync(HttpRequestMessage request, TimeSpan limit, string? session)
    {
        using var owned = request;
        using var bound = new CancellationTokenSource(limit);
        if (session is not null)
        {
            request.Headers.Add(SessionHeader, session);
        }

        try
        {
            using var response = await _http.SendAsync(request, bound.Token);
            return new(
                (int)response.StatusCode, await response.Content.ReadAsStringAsync(bound.Token),
                response.Headers.TryGetValues(SessionHeader, out var tokens) ? tokens.Single() : null);
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            return new(0, e is OperationCanceledException ? "no response in time" : e.Message);
        }
    }

    public void Dispose() => _http.Dispose();
}
