using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>
/// Reports for a reader that cannot do it itself, at the HTTP port of a node. Its methods throw <see cref="HttpRequestException"/>, which
/// has a status if the node has answered.
/// </summary>
internal sealed class ReportSender : IDisposable
{
    private const int MaxAnswerBytes = 64 * 1024;

    private readonly TokenSource? _credentials;
    private readonly PeerTransport? _transport;
    private readonly HttpClient _http;

    /// <summary>Throws <see cref="ArgumentException"/> if the files cannot be used.</summary>
    /// <param name="credentials">Is disposed with this.</param>
    public ReportSender(string? certificate, TokenSource? credentials, TimeProvider time)
    {
        _credentials = credentials;
        _transport = ClientCertificate.Load(certificate, time, NullLoggerFactory.Instance);
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false, MaxResponseDrainSize = 0 };
        if (_credentials is { } files)
        {
            handler.SslOptions.RemoteCertificateValidationCallback = (sender, presented, chain, errors) =>
                files.Trusts(presented, chain, errors, ((System.Net.Security.SslStream)sender).TargetHostName);
        }
        else if (_transport is { } transport)
        {
            handler.SslOptions = transport.ForClient(static name => name.IsNode ? null : "it is not a node");
        }

        _http = new(handler) { Timeout = Timeout.InfiniteTimeSpan };
    }

    /// <summary>True if the cluster has TLS, so that addresses must begin with <c>https</c>.</summary>
    public bool IsSecured => _transport is not null || _credentials?.Scheme == Uri.UriSchemeHttps;

    /// <summary>The cursor of the state that the node has now.</summary>
    /// <param name="prefix">Of keys that the caller may read; empty for all.</param>
    public async Task<WatchCursor> ReadCursorAsync(Uri node, KeyspaceName keyspace, string prefix, CancellationToken cancellation)
    {
        var query = prefix.Length == 0 ? "" : $"&prefix={Uri.EscapeDataString(prefix)}";
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(node, $"./v1/{keyspace}?watch{query}"));
        return WatchCursor.TryParse(await SendAsync(request, "cursor", cancellation).ConfigureAwait(false), out var cursor)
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
        await SendAsync(request, "reload", cancellation).ConfigureAwait(false);
    }

    /// <summary>Returns a field of the first line of the answer.</summary>
    private async Task<string> SendAsync(HttpRequestMessage request, string field, CancellationToken cancellation)
    {
        try
        {
            if (_credentials is not null)
            {
                await _credentials.AuthorizeAsync(request, cancellation).ConfigureAwait(false);
            }
        }
        catch (NoTokenException e)
        {
            throw new HttpRequestException(e.Message, e);
        }

        using var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation).ConfigureAwait(false);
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
        _http.Dispose();
        _credentials?.Dispose();
        _transport?.Dispose();
    }
}
