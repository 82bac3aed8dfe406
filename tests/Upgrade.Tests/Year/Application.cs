using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;

namespace Quicksilver.Upgrade.Tests.Year;

/// <summary>Writes over HTTPS all year, and remembers what was acknowledged. It checks the host names in the certificates.</summary>
internal sealed class Application : IAsyncDisposable
{
    public const string Keyspace = "year";

    private readonly ConcurrentDictionary<string, bool> _acknowledged = [];
    private readonly PeriodicTimer _timer = new(TimeSpan.FromMilliseconds(500));
    private readonly Site _site;
    private readonly HttpClient _http;
    private readonly Task _writing;
    private int _writes;

    public Application(Site site, string authorities, string secret)
    {
        _site = site;
        var trust = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        trust.CustomTrustStore.ImportFromPemFile(authorities);
        _http = new(new SocketsHttpHandler { UseProxy = false, SslOptions = { CertificateChainPolicy = trust } })
        {
            Timeout = TimeSpan.FromSeconds(5), DefaultRequestHeaders = { Authorization = new("Bearer", secret) },
        };
        _writing = WriteSteadilyAsync();
    }

    public string[] Acknowledged => [.. _acknowledged.Keys];

    /// <summary>The last request that failed, for the message of a test.</summary>
    public string LastFailure { get; private set; } = "";

    /// <summary>A restore may lose all writes but those that were acknowledged before its backup.</summary>
    public void KeepOnly(string[] keys) => Acknowledged.Except(keys).ToList().ForEach(key => _acknowledged.TryRemove(key, out _));

    /// <summary>Returns the new key, or null if the write was not acknowledged.</summary>
    public async Task<string?> WriteAsync(Computer through)
    {
        var key = $"k{Interlocked.Increment(ref _writes)}";
        var answer = await SendAsync(HttpMethod.Put, through, $"/v1/{Keyspace}/{key}");
        return answer is not null && _acknowledged.TryAdd(key, true) ? key : null;
    }

    public async Task<bool> IsReadyAsync(Computer computer) => await SendAsync(HttpMethod.Get, computer, "/healthz/ready") is not null;

    /// <summary>The keys that a node serves from its own data. A node that does not answer has none.</summary>
    public async Task<HashSet<string>> ReadKeysAsync(Computer computer)
    {
        HashSet<string> keys = [];
        for (var next = ""; next is not null;)
        {
            var page = JsonNode.Parse(await SendAsync(HttpMethod.Get, computer, $"/v1/{Keyspace}?keysOnly&limit=1000{next}") ?? "{}")!;
            keys.UnionWith((page["entries"]?.AsArray() ?? []).Select(entry => (string)entry!["key"]!));
            next = page["cursor"] is { } cursor ? $"&cursor={Uri.EscapeDataString((string)cursor!)}" : null;
        }

        return keys;
    }

    private async Task WriteSteadilyAsync()
    {
        for (var turn = 0; await _timer.WaitForNextTickAsync(); turn++)
        {
            if (_site.Computers is { Count: > 0 } computers)
            {
                await WriteAsync(computers[turn % computers.Count]);
            }
        }
    }

    /// <summary>Returns the body, or null after any failure.</summary>
    private async Task<string?> SendAsync(HttpMethod method, Computer computer, string path)
    {
        var place = computer.Place;
        using var request = new HttpRequestMessage(method, $"https://{place.Ip}:8080{path}") { Headers = { Host = place.Address } };
        try
        {
            using var response = await _http.SendAsync(request);
            var body = await response.Content.ReadAsStringAsync();
            return response.IsSuccessStatusCode ? body : throw new HttpRequestException(body);
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or OperationCanceledException)
        {
            LastFailure = $"{method} {path} at {computer}: {e.GetBaseException().Message}";
            return null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        _timer.Dispose();
        await _writing;
        _http.Dispose();
    }
}
