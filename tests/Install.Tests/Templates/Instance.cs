using System.Collections.Concurrent;
using System.Net.WebSockets;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests.Templates;

/// <summary>The process of an application in one region, and its callers.</summary>
internal sealed class Instance(ChildProcess process, HttpClient http) : IAsyncDisposable
{
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<string, int> _unserved = new();

    public string Url => http.BaseAddress!.GetLeftPart(UriPartial.Authority);

    public static async Task<Instance> StartAsync(Installation installation, OutsideProject project, string keyspace, Uri node)
    {
        var url = $"http://127.0.0.1:{Ports.Free()}";
        var process = installation.Start(
            project.Sub("out/Site"), project.Sub("out"), $"--urls={url}", $"--Keyspace={keyspace}", $"--SiloPort={Ports.FreeRange(2)}",
            $"--ConnectionStrings:quicksilver={node.GetLeftPart(UriPartial.Authority)}", "--Logging:LogLevel:Default=Warning",
            "--Logging:LogLevel:Microsoft.Hosting.Lifetime=Information");
        var instance = new Instance(process, new() { BaseAddress = new(url) });
        try
        {
            await process.WaitForOutputAsync("Application started", TestContext.Current.CancellationToken);
            return instance;
        }
        catch
        {
            await instance.DisposeAsync();
            throw;
        }
    }

    /// <summary>How many callers of an operation have got an error, a refusal or no answer in time.</summary>
    public int CountUnserved(string operation) => _unserved.GetValueOrDefault(operation);

    /// <summary>Calls each operation with a fault once a second, and the healthy one three times, until it is stopped.</summary>
    public async Task CallAsync(Application application, CancellationToken stop)
    {
        string[] second = [.. Enumerable.Repeat(Fault.HealthyOperation, 3), .. application.Faults.Select(fault => fault.Operation)];
        using var pace = new PeriodicTimer(TimeSpan.FromSeconds(1) / second.Length);
        using var stopping = stop.Register(pace.Dispose);
        for (var i = 0; application.Caller is { } caller && await pace.WaitForNextTickAsync(CancellationToken.None); i++)
        {
            // A caller does not wait for the one before it.
            _ = CallOnceAsync(caller, second[i % second.Length]);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await process.DisposeAsync();
        http.Dispose();
    }

    private async Task CallOnceAsync(Caller caller, string operation)
    {
        using var patience = new CancellationTokenSource(s_patience);
        try
        {
            if (await caller(http, operation, patience.Token))
            {
                return;
            }
        }
        catch (Exception e) when (e is OperationCanceledException or HttpRequestException or WebSocketException or ObjectDisposedException)
        {
            // This caller is counted below.
        }

        _unserved.AddOrUpdate(operation, 1, (_, count) => count + 1);
    }
}
