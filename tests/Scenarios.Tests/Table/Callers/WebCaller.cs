using System.Net;
using System.Text.Json.Nodes;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Scenarios.Tests.Table.Callers;

/// <summary>What the callers over HTTPS share: the connection, and the meaning of an error status.</summary>
internal abstract class WebCaller : IAsyncDisposable
{
    private readonly HttpClient _http;

    protected WebCaller(int port, Identity identity, string header, string credential)
    {
        _http = new(identity.OpenHandler()) { BaseAddress = new($"https://127.0.0.1:{port}") };
        _http.DefaultRequestHeaders.Add(header, credential);
    }

    /// <summary>Marks its watches as those of the packages for settings and flags.</summary>
    public string Stream { init => _http.DefaultRequestHeaders.Add(WatchHeaders.Stream, value); }

    /// <summary>Throws for every error, except for a 404 that <see cref="IsAbsentKey"/> accepts. The body is read on demand.</summary>
    protected async Task<HttpResponseMessage> SendAsync(HttpMethod method, string target, string? body, CancellationToken stop)
    {
        using var request = new HttpRequestMessage(method, target) { Content = body is null ? null : new StringContent(body) };
        HttpResponseMessage response;
        try
        {
            response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, stop);
        }
        catch (HttpRequestException e) when (e.HttpRequestError == HttpRequestError.ConnectionError)
        {
            throw new QuicksilverException(QuicksilverErrorCode.Unavailable, e.Message);
        }

        var error = response.IsSuccessStatusCode ? null : await response.Content.ReadAsStringAsync(stop);
        if (error is null || (response.StatusCode == HttpStatusCode.NotFound && IsAbsentKey(error)))
        {
            return response;
        }

        using (response)
        {
            throw new QuicksilverException(CodeOf(response.StatusCode, error), $"{(int)response.StatusCode} {error}");
        }
    }

    protected abstract bool IsAbsentKey(string body);

    protected virtual QuicksilverErrorCode CodeOf(HttpStatusCode status, string body) => status switch
    {
        HttpStatusCode.GatewayTimeout => QuicksilverErrorCode.OutcomeUnknown,
        _ when body.StartsWith('{') && Enum.TryParse((string?)JsonNode.Parse(body)!["title"], out QuicksilverErrorCode code) => code,
        _ => QuicksilverErrorCode.Unspecified,
    };

    /// <summary>Null for an absent key.</summary>
    protected async Task<string?> TextAsync(HttpMethod method, string target, string? body, CancellationToken stop)
    {
        using var response = await SendAsync(method, target, body, stop);
        return response.IsSuccessStatusCode ? await response.Content.ReadAsStringAsync(stop) : null;
    }

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return ValueTask.CompletedTask;
    }
}
