using System.Net;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>A dashboard on a free port of this machine, and somebody who sends requests to it.</summary>
internal sealed class Site : IAsyncDisposable
{
    public const string Key = "0123456789abcdef0123456789abcdef";

    /// <summary>What the page sends with each change.</summary>
    public static readonly (string, string) Change = ("X-Quicksilver-Dashboard", "1");

    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false }) { Timeout = TimeSpan.FromSeconds(60) };
    private readonly LogLines _log = new();
    private DashboardServer _server = null!;

    /// <summary>Lets a browser in.</summary>
    public Uri Entry => new(_server.Address, $"#{Key}");

    public IReadOnlyList<Route> Routes => _server.Services.GetRequiredService<RouteTable>().All;

    /// <summary>What it has logged.</summary>
    public IReadOnlyCollection<string> Log => _log.Lines;

    /// <param name="view">What it sees; null for what is there.</param>
    /// <param name="deadline">For calls that must fail; null for one that a busy machine keeps.</param>
    public static async Task<Site> StartAsync(
        IEnumerable<string> gateways, bool mayWrite = false, IClusterView? view = null, Action<DashboardOptions>? change = null, TimeSpan? deadline = null)
    {
        var options = new DashboardOptions { MayWrite = mayWrite, Users = { new("operator", Key) }, Deadline = deadline ?? Eventually.Deadline };
        change?.Invoke(options);
        foreach (var gateway in gateways)
        {
            options.Gateways.Add(gateway);
        }

        var site = new Site();
        site._server = await DashboardServer.StartAsync(
            options, new(IPAddress.Loopback, 0), builder =>
            {
                builder.Logging.ClearProviders().AddProvider(site._log);
                if (view is not null)
                {
                    builder.Services.AddSingleton(view);
                }
            },
            TestContext.Current.CancellationToken);
        return site;
    }

    /// <summary>As <see cref="StartAsync"/>, and signs in.</summary>
    public static async Task<Site> EnterAsync(IEnumerable<string> gateways, bool mayWrite = false, IClusterView? view = null, Action<DashboardOptions>? change = null)
    {
        var site = await StartAsync(gateways, mayWrite, view, change);
        using var answer = await site.SendAsync(HttpMethod.Post, "/signin", $$"""{"ticket":"{{Key}}"}""");
        Assert.Equal(HttpStatusCode.NoContent, answer.StatusCode);
        var cookie = Assert.Single(answer.Headers.GetValues("Set-Cookie"));
        Assert.Contains("httponly", cookie, StringComparison.OrdinalIgnoreCase);
        Assert.Contains("samesite=strict", cookie, StringComparison.OrdinalIgnoreCase);
        site._http.DefaultRequestHeaders.Add("Cookie", cookie.Split(';')[0]);
        return site;
    }

    /// <summary>Gives later requests the cookie that a sign-in at the issuer sets.</summary>
    public void ActAs(Person person)
    {
        var context = new DefaultHttpContext { Request = { Host = new(_server.Address.Authority) } };
        _server.Services.GetRequiredService<PersonCookie>().Set(context, person, []);
        _http.DefaultRequestHeaders.Remove("Cookie");
        _http.DefaultRequestHeaders.Add("Cookie", $"{context.Response.Headers.SetCookie}".Split(';')[0]);
    }

    public Task<HttpResponseMessage> SendAsync(HttpMethod method, string target, string? body = null, params (string Name, string Value)[] headers)
    {
        var request = new HttpRequestMessage(method, new Uri(_server.Address.GetLeftPart(UriPartial.Authority) + target, new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true }))
        {
            Content = body is null ? null : new ByteArrayContent(Encoding.UTF8.GetBytes(body)),
        };
        foreach (var (name, value) in headers)
        {
            Assert.True(request.Headers.TryAddWithoutValidation(name, value));
        }

        return _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, TestContext.Current.CancellationToken);
    }

    public async Task<JsonElement> GetAsync(string target)
    {
        using var answer = await SendAsync(HttpMethod.Get, target);
        var text = await answer.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        Assert.True(answer.IsSuccessStatusCode, $"{target}: {(int)answer.StatusCode} {text}");
        return JsonElement.Parse(text);
    }

    /// <summary>What there is at last; nothing is said while nobody has answered the dashboard, for which he has some seconds.</summary>
    public async Task<JsonElement> GetAsync(string target, Func<JsonElement, bool> isWhole, string what)
    {
        var (found, text) = (default(JsonElement), "");
        await Eventually.TrueAsync(
            async () =>
            {
                using var answer = await SendAsync(HttpMethod.Get, target);
                text = await answer.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
                return answer.IsSuccessStatusCode && isWhole(found = JsonElement.Parse(text));
            },
            what, TestContext.Current.CancellationToken, found: () => text);
        return found;
    }

    public async Task<JsonElement> ReadFirstLineAsync(string target)
    {
        using var answer = await SendAsync(HttpMethod.Get, target);
        using var lines = new StreamReader(await answer.Content.ReadAsStreamAsync(TestContext.Current.CancellationToken));
        return JsonElement.Parse((await lines.ReadLineAsync(TestContext.Current.CancellationToken))!);
    }

    /// <summary>The events of a stream up to the one named <c>end</c>, or as many as are wanted.</summary>
    public async Task<List<JsonElement>> ReadEventsAsync(string target, int most = int.MaxValue)
    {
        using var answer = await SendAsync(HttpMethod.Get, target);
        Assert.Equal("text/event-stream", answer.Content.Headers.ContentType?.MediaType);
        using var lines = new StreamReader(await answer.Content.ReadAsStreamAsync(TestContext.Current.CancellationToken));
        var events = new List<JsonElement>();
        while (events.Count < most && await lines.ReadLineAsync(TestContext.Current.CancellationToken) is { } line && line != "event: end")
        {
            if (line.StartsWith("data: ", StringComparison.Ordinal))
            {
                events.Add(JsonElement.Parse(line[6..]));
            }
        }

        return events;
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _server.DisposeAsync();
    }
}
