using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: what users store stays in the store. Method: a word in keys, values and metadata, calls that succeed and that fail, and a look for the word in all
/// that node and client log, in the metrics, and in the messages of errors.
/// </summary>
public sealed class PlantedSecretsTests : ILoggerProvider
{
    private const string Planted = "pl4nted";

    private readonly LineLogger<NodeHost> _log = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    ILogger ILoggerProvider.CreateLogger(string categoryName) => _log;

    void IDisposable.Dispose()
    {
        // Of the provider, which has nothing.
    }

    [Fact]
    public async Task No_line_message_or_metric_has_a_key_or_value()
    {
        using var directory = new TempDirectory();
        var settings = new NodeSettings
        {
            Role = NodeRole.Hub, NodeId = NodeId.Parse("hub-0"), Region = RegionName.Parse("hub"), DataDirectory = directory.Sub("data"),
            Ports = new(Ports.Free(), Ports.Free(), Ports.Free()), HubMembers = [new(NodeId.Parse("hub-0"), new(IPAddress.Loopback, Ports.Free()))], HotRows = 1_000,
            Consul = new(Ports.Free(), KeyspaceName.Parse("flags")),
        };
        using var loggers = LoggerFactory.Create(logging => logging.AddProvider(this).SetMinimumLevel(LogLevel.Information));
        var messages = new List<string>();
        void Log(ILoggingBuilder logging) =>
            logging.AddProvider(this).SetMinimumLevel(LogLevel.Information).AddFilter("Microsoft.AspNetCore", LogLevel.Trace);
        await using (var node = await NodeHost.StartAsync(settings, TimeProvider.System, Log, Stop))
        {
            var options = new QuicksilverClientOptions { Deadline = TimeSpan.FromSeconds(30) };
            options.Gateways.Add(settings.GatewayText);
            await using var client = new QuicksilverClient(options, TimeProvider.System, loggers);
            await client.Catalog.CreateAsync("flags", cancellation: Stop);
            var flags = client.Keyspace("flags");
            await flags.PutAsync($"{Planted}-key", $"{Planted}-value", new() { Metadata = System.Text.Encoding.UTF8.GetBytes(Planted) }, Stop);
            Assert.Equal($"{Planted}-value", (await flags.GetAsync($"{Planted}-key", cancellation: Stop))!.Text);
            messages.Add($"{await flags.PutAsync($"{Planted}-key", Planted, new() { IfAbsent = true }, Stop)}");
            foreach (var wrong in new Func<Task>[]
            {
                async () => await flags.PutAsync(Planted + new string('k', Limits.MaxKeyBytes), Planted, cancellation: Stop),
                async () => await flags.PutAsync(Planted, Planted, new() { Metadata = System.Text.Encoding.UTF8.GetBytes(Planted + new string('m', Limits.MaxMetadataBytes)) }, Stop),
                async () => await flags.PutAsync(Planted, Planted + new string('v', 25 * Limits.MaxValueBytes), cancellation: Stop),
                async () => await client.Keyspace("none").PutAsync(Planted, Planted, cancellation: Stop),
                async () => await flags.ScanPageAsync(new() { Prefix = System.Text.Encoding.UTF8.GetBytes(Planted) }, System.Text.Encoding.UTF8.GetBytes(Planted), Stop),
            })
            {
                messages.Add((await Assert.ThrowsAnyAsync<Exception>(wrong)).Message);
            }

            // A Consul token in the URL, also of a request line that the web server cannot parse.
            foreach (var rest in new[] { " HTTP/1.1", "%zz&index=x HTTP/1.1", " and a space HTTP/1.1" })
            {
                using var socket = new TcpClient();
                await socket.ConnectAsync(IPAddress.Loopback, settings.Consul.Port, Stop);
                var request = $"GET /v1/kv/a?recurse&token=qss_{Planted}{rest}\r\nHost: localhost\r\nConnection: close\r\n\r\n";
                using var answer = new StreamReader(socket.GetStream());
                await answer.BaseStream.WriteAsync(System.Text.Encoding.ASCII.GetBytes(request), Stop);
                messages.Add(await answer.ReadToEndAsync(Stop));
            }

            using var http = new HttpClient();
            messages.Add(await http.GetStringAsync(new Uri($"http://127.0.0.1:{settings.Ports.Http}/metrics"), Stop));
        }

        Assert.True(_log.Lines.Length > 10, string.Join('\n', _log.Lines));
        Assert.All(messages.Concat(_log.Lines), line => Assert.DoesNotContain(Planted, line, StringComparison.Ordinal));
        Assert.Contains(_log.Lines, line => line.Contains("/v1/kv/a?recurse&token=REDACTED", StringComparison.Ordinal));
    }
}
