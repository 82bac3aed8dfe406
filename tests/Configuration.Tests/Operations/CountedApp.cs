using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests.Operations;

/// <summary>A real web application whose requests are counted as for a staged keyspace, without a node and with the test's clock.</summary>
internal sealed class CountedApp : IAsyncDisposable
{
    private readonly FakeTimeProvider _time = new();
    private readonly List<OperationFigures> _reported = [];
    private readonly WebApplication _app;
    private readonly RequestMeter _meter;

    private CountedApp(WebApplication app)
    {
        _app = app;
        _meter = new(app.Services.GetRequiredService<ReportingHost>(), _time);
        Http = new() { BaseAddress = new(app.Urls.Single()) };
    }

    public HttpClient Http { get; }

    public IServiceProvider Services => _app.Services;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static async Task<CountedApp> StartAsync(
        Action<IServiceCollection> add, Action<WebApplication> map, HttpProtocols protocols = HttpProtocols.Http1)
    {
        var builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions { EnvironmentName = "Production" });
        builder.WebHost.ConfigureKestrel(server => server.Listen(IPAddress.Loopback, 0, port => port.Protocols = protocols));
        builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:quicksilver", $"http://127.0.0.1:{Ports.Free()}")]);
        builder.AddQuicksilverClient();
        builder.Logging.ClearProviders();
        add(builder.Services);
        var app = builder.Build();
        map(app);
        await app.StartAsync(Stop);
        return new(app);
    }

    /// <param name="requests">Each is a method, a path, and optionally a host.</param>
    public async Task SendAsync(params string[] requests)
    {
        foreach (var parts in requests.Select(request => request.Split(' ')))
        {
            using var request = new HttpRequestMessage(new(parts[0]), parts[1]);
            request.Headers.Host = parts.ElementAtOrDefault(2);
            (await Http.SendAsync(request, Stop)).Dispose();
        }
    }

    public string[] ReadExceptions() => _meter.Exceptions.Read();

    public void ReportForAMinute()
    {
        for (var i = 0; i < 6; i++)
        {
            _time.Advance(TimeSpan.FromSeconds(10));
            _reported.AddRange(_meter.Counter.Read().Added);
        }
    }

    /// <summary>Waits for exactly these operations, because a request is counted after its caller has the answer.</summary>
    /// <param name="expected">Each is a name with the numbers of requests, failures, client errors and any redirects.</param>
    public Task CountedAsync(params string[] expected) => Eventually.TrueAsync(
        () => Read().SetEquals(expected), string.Join(", ", expected), Stop, found: () => string.Join(", ", Read()));

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        _meter.Dispose();
        await _app.StopAsync(new CancellationToken(canceled: true));
        await _app.DisposeAsync();
    }

    private SortedSet<string> Read()
    {
        _reported.AddRange(_meter.Counter.Read().Added);
        var lines = _reported.GroupBy(one => one.Name)
            .Select(all => $"{all.Key} {all.Sum(one => one.Total)} {all.Sum(one => one.Failed)} {all.Sum(one => one.ClientErrors)}"
                + (all.Sum(one => one.Redirects) is > 0 and var redirects ? $" {redirects}" : ""));
        return new(lines, StringComparer.Ordinal);
    }
}
