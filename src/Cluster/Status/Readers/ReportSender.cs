using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>
/// Reports for a reader that cannot do it itself, at the HTTP port of a node. Its methods throw <see cref="HttpRequestException"/>, which
/// has a status if the node has answered. Not safe for concurrent use.
/// </summary>
internal sealed class ReportSender : IDisposable
{
    private const int MaxAnswerBytes = 64 * 1024;

    private static readonly NodeHttp s_http = ClientTokens.Http with { Proxy = ProxyUse.Never };

    private readonly TokenSource? _credentials;
    private readonly PeerTransport? _transport;
    private readonly Dictionary<Uri, HttpClient> _clients = [];

    /// <summary>Throws <see cref="ArgumentException"/> if the files cannot be used.</summary>
    /// <param name="credentials">Is disposed with this.</param>
    public ReportSender(string? certificate, TokenSource? credentials, TimeProvider time)
    {
        _credentials = credentials;
        _transport = ClientCertificate.Load(certificate, time, NullLoggerFactory.Instance);
    }

    /// <summary>True if the cluster has TLS, so that addresses must begin with <c>https</c>.</summary>
    public bool IsSecured => _transport is not null || _credentials?.Scheme == Uri.UriSchemeHttps;

    /// <summary>The cursor of the state that the node has now.</summary>
    /// <param name="prefix">Of keys that the caller may read; empty for all.</param>
    public async Task<WatchCursor> ReadCursorAsync(Uri node, KeyspaceName keyspace, string prefix, CancellationToken cancellation)
    {
        var query = prefix.Length == 0 ? "" : $"&prefix={Uri.EscapeDataString(prefix)}";
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(node, $"./v1/{keyspace}?watch{query}"));
        return WatchCursor.TryParse(await SendAsync(node, request, "cursor", cancellation).ConfigureAwait(false), out var cursor)
            ? cursor
            : throw NotANode(HttpStatusCode.OK);
    }

    public async Task SendAsync(Uri node, KeyspaceName keyspace, ReaderReport report, CancellationToken cancellation)
    {
        var body = new JsonObject
        {
            ["id"] = report.Id, ["name"] = report.Name, ["cursor"] = report.Cursor.ToString(), ["healthy"] = report.IsHealthy,
            ["problem"] = report.Problem, ["shutdown"] = report.IsShutdown,
        };
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(node, $"./v1/{keyspace}{ReaderReport.Route}"))
        {
            Content = new StringContent(body.ToJsonString(), null, "application/json"),
        };
        await SendAsync(node, request, "reload", cancellation).ConfigureAwait(false);
    }

    private async Task<HttpResponseMessage> StartAsync(Uri node, HttpRequestMessage request, CancellationToken cancellation)
    {
        if (!_clients.TryGetValue(node, out var http))
        {
            _clients[node] = http = _credentials is null && _transport is not null
                ? s_http.Open(node, _transport.ForClient(static name => name.IsNode ? null : "it is not a node"))
                : s_http.Open(node, _credentials ?? FixedToken.None);
        }

        try
        {
            return await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation).ConfigureAwait(false);
        }
        catch (NoTokenException e)
        {
            throw new HttpRequestException(e.Message, e);
        }
    }

    /// <summary>Returns a field of the first line of the answer.</summary>
    private async Task<string> SendAsync(Uri node, HttpRequestMessage request, string field, CancellationToken cancellation)
    {
        using var response = await StartAsync(node, request, cancellation).ConfigureAwait(false);
        try
        {
            var body = await response.Content.ReadAsStreamAsync(cancellation).ConfigureAwait(false);
            var (line, length) = (new byte[MaxAnswerBytes], 0);
            while (length < line.Length && !line.AsSpan(0, length).TrimStart((byte)'\n').Contains((byte)'\n')
                && await body.ReadAsync(line.AsMemory(length), cancellation).ConfigureAwait(false) is > 0 and var read)
            {
                length += read;
            }

            var first = new Utf8JsonReader(line.AsSpan(0, length));
            var answer = JsonElement.ParseValue(ref first);
            return response.IsSuccessStatusCode
                ? answer.GetProperty(field).ToString()
                : throw new HttpRequestException(answer.GetProperty("detail").ToString(), null, response.StatusCode);
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw NotANode(response.StatusCode);
        }
        catch (IOException e)
        {
            throw new HttpRequestException(e.Message, e);
        }
    }

    private static HttpRequestException NotANode(HttpStatusCode status) =>
        new($"The answer (status {(int)status}) is not from the HTTP port of a node.", null, status);

    public void Dispose()
    {
        foreach (var http in _clients.Values)
        {
            http.Dispose();
        }

        _credentials?.Dispose();
        _transport?.Dispose();
    }
}
