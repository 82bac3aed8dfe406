using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Quicksilver.Model;

namespace Quicksilver.Scenarios.Tests.Table.Callers;

/// <summary>The HTTP API, with a token.</summary>
internal sealed class HttpCaller(NodeAddress at, Identity identity) : WebCaller(at.Http, identity, "Authorization", $"Bearer {identity.Token}"), ICaller
{
    private readonly Identity _identity = identity;
    private readonly int _port = at.Http;

    protected override bool IsAbsentKey(string body) => !body.Contains(nameof(QuicksilverErrorCode.KeyspaceNotFound), StringComparison.Ordinal);

    /// <summary>Whether the node refuses both the token and the certificate.</summary>
    public async Task<bool> IsRevokedAsync(CancellationToken stop)
    {
        var handler = _identity.OpenHandler();
        using var certificate = X509Certificate2.CreateFromPemFile(_identity.CertificateFile, Path.ChangeExtension(_identity.CertificateFile, "key"));
        handler.SslOptions.ClientCertificates = [certificate];
        using var http = new HttpClient(handler);
        var byToken = await Record.ExceptionAsync(() => TextAsync(HttpMethod.Get, "/access", null, stop));
        var byCertificate = await Record.ExceptionAsync(() => http.GetStringAsync($"https://127.0.0.1:{_port}/access", stop));
        return byToken is not null && byCertificate is not null;
    }

    public Task<string?> GetAsync(string keyspace, string key, CancellationToken stop) => TextAsync(HttpMethod.Get, $"/v1/{keyspace}/{key}", null, stop);

    public Task<string?> GetLinearizableAsync(string keyspace, string key, CancellationToken stop) =>
        GetAsync(keyspace, $"{key}?consistency=linearizable", stop);

    public async Task<IReadOnlyDictionary<string, string>> ScanAsync(string keyspace, string prefix, CancellationToken stop) =>
        JsonNode.Parse((await TextAsync(HttpMethod.Get, $"/v1/{keyspace}?prefix={prefix}", null, stop))!)!["entries"]!.AsArray()
            .ToDictionary(entry => (string)entry!["key"]!, entry => (string)entry!["value"]!);

    public async Task<string?> WatchAsync(string keyspace, string key, Mark from, CancellationToken stop) =>
        (await WatchAsync($"/v1/{keyspace}?watch&prefix={key}&cursor={from.Cursor}", stop).FirstOrDefaultAsync(stop))?[key];

    public IAsyncEnumerable<IReadOnlyDictionary<string, string>> FollowAsync(string keyspace, string prefix, CancellationToken stop) =>
        WatchAsync($"/v1/{keyspace}?watch&initial&prefix={prefix}", stop);

    private async IAsyncEnumerable<IReadOnlyDictionary<string, string>> WatchAsync(string target, [EnumeratorCancellation] CancellationToken stop)
    {
        using var response = await SendAsync(HttpMethod.Get, target, null, stop);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(stop));
        var rows = new Dictionary<string, string>();
        while (await lines.ReadLineAsync(stop) is { } line)
        {
            var told = JsonNode.Parse(line.Length == 0 ? "{}" : line)!;
            foreach (var change in told["changes"]?.AsArray() ?? [])
            {
                rows[(string)change!["put"]!] = (string)change["value"]!;
            }

            if (told["cursor"] is not null && (told["changes"] ?? told["loaded"]) is not null)
            {
                yield return rows;
            }
        }
    }

    public async Task<string?> HistoryAsync(string keyspace, string key, CancellationToken stop) =>
        (string?)JsonNode.Parse((await GetAsync(keyspace, $"{key}?history&limit=1", stop))!)!["versions"]!.AsArray().FirstOrDefault()?["value"];

    public Task PutAsync(string keyspace, string key, string value, CancellationToken stop) =>
        TextAsync(HttpMethod.Put, $"/v1/{keyspace}/{key}", value, stop);
}
