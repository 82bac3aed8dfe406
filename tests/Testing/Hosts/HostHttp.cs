using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Testing.Hosts;

/// <summary>HTTPS to the nodes with a certificate of the cluster, as <c>curl</c> does it. Thread-safe.</summary>
public sealed class HostHttp(string certificate) : IDisposable
{
    /// <summary>The body of an answer that did not come.</summary>
    public const string TimedOut = "no response in time";

    private const string SessionHeader = "Quicksilver-Session";

    // The last one is in use. Earlier ones finish their requests.
    private readonly ConcurrentStack<HttpClient> _clients = new([Open(certificate)]);

    /// <summary>Reads the files again, for the requests that start from now on.</summary>
    public void Reload() => _clients.Push(Open(certificate));

    private static X509ChainPolicy Trusting(string authorities)
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(authorities);
        return policy;
    }

    private static HttpClient Open(string certificate) => new(new SocketsHttpHandler
    {
        UseProxy = false,
        ConnectTimeout = TimeSpan.FromSeconds(5),
        SslOptions =
        {
            ClientCertificates = [X509Certificate2.CreateFromPemFile(certificate, Path.ChangeExtension(certificate, "key"))],
            CertificateChainPolicy = Trusting(Path.Combine(Path.GetDirectoryName(certificate)!, "ca.pem")),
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
            using var response = await _clients.First().SendAsync(request, bound.Token);
            return new(
                (int)response.StatusCode, await response.Content.ReadAsStringAsync(bound.Token),
                response.Headers.TryGetValues(SessionHeader, out var tokens) ? tokens.Single() : null);
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or OperationCanceledException)
        {
            return new(0, e is OperationCanceledException ? TimedOut : e.Message);
        }
    }

    public void Dispose() => _clients.ToList().ForEach(client => client.Dispose());
}
