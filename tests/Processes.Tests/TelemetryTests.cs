using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: a node sends what it knows of itself to the collector that the standard variables name, and nothing of its users' data. Method: a process, and a
/// collector that keeps what it gets.
/// </summary>
public sealed class TelemetryTests
{
    private const string Secret = "nobody-but-readers-may-have-this";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Metrics_traces_and_logs_reach_a_collector_without_keys_and_values()
    {
        var received = new ConcurrentDictionary<string, string>();
        using var collector = new HttpListener();
        var address = $"http://127.0.0.1:{Ports.Free()}/";
        collector.Prefixes.Add(address);
        collector.Start();
        var receiving = ReceiveAsync(collector, received);
        await using (var cluster = new DevelopmentProcess())
        {
            await cluster.StartAsync(Stop, new Dictionary<string, string>
            {
                ["OTEL_EXPORTER_OTLP_ENDPOINT"] = address, ["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf", ["OTEL_METRIC_EXPORT_INTERVAL"] = "200",
                ["OTEL_BSP_SCHEDULE_DELAY"] = "100", ["OTEL_BLRP_SCHEDULE_DELAY"] = "100", ["OTEL_RESOURCE_ATTRIBUTES"] = "deployment.environment.name=trial",
                ["OTEL_EXPORTER_OTLP_LOGS_ENDPOINT"] = $"{address}own/logs", ["OTEL_EXPORTER_OTLP_HEADERS"] = "tenant=all", ["OTEL_EXPORTER_OTLP_METRICS_HEADERS"] = "tenant=metrics",
                ["OTEL_EXPORTER_OTLP_TRACES_TIMEOUT"] = "10s", ["Logging__LogLevel__Microsoft.Extensions.Hosting"] = "Debug",
            });
            await using var client = cluster.Connect("eu", TimeSpan.FromSeconds(60));
            await client.Catalog.CreateAsync("flags", cancellation: Stop);
            await client.Keyspace("flags").PutAsync(Secret, Secret, cancellation: Stop);
            Assert.NotNull(await client.Keyspace("flags").GetAsync(Secret, cancellation: Stop));

            // A node goes on with the trace of whoever asks it, and this client has none.
            using var http = new HttpClient { BaseAddress = cluster.Http("eu") };
            http.DefaultRequestHeaders.Add("traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01");
            var key = new Uri($"/v1/flags/{Secret}?timeout=60", UriKind.Relative);
            using var put = await http.PutAsync(key, new StringContent(Secret), Stop);
            Assert.Equal(HttpStatusCode.OK, put.StatusCode);
            Assert.Equal(Secret, await http.GetStringAsync(key, Stop));
            await Eventually.TrueAsync(
                () => Has("/v1/metrics", "quicksilver.requests.duration") && Has("/v1/traces", Traces.Put) && Has("/v1/traces", Traces.Get) && received.ContainsKey("/own/logs"),
                "metrics, traces and logs at the collector", Stop, found: () => string.Join(", ", received.Select(signal => $"{signal.Key} {signal.Value.Length}")));

            // At its end it sends what is left.
            Assert.Equal(0, await cluster.Process.SignalAsync(15, Stop));
        }

        collector.Stop();
        await receiving;
        Assert.Equal(["/own/logs", "/v1/metrics", "/v1/traces"], received.Keys.Order());
        Assert.True(Has("/v1/metrics", "[tenant metrics]") && Has("/v1/traces", "[tenant all]") && Has("/own/logs", "[tenant all]"), "The headers of each signal.");
        Assert.True(Has("/own/logs", "OTEL_EXPORTER_OTLP_TRACES_TIMEOUT is ignored"), "A message with its values.");
        Assert.True(Has("/v1/traces", Encoding.Latin1.GetString(Convert.FromHexString("b7ad6b7169203331"))), "A child of the caller's span.");
        Assert.True(Has("/own/logs", "Hosting started"), "A level of the section Logging.");
        foreach (var (signal, text) in received)
        {
            Assert.Contains("service.name", text, StringComparison.Ordinal);
            Assert.Contains("quicksilver", text, StringComparison.Ordinal);
            Assert.Contains("trial", text, StringComparison.Ordinal);
            Assert.False(text.Contains(Secret, StringComparison.Ordinal), $"{signal} has a key or a value.");
        }

        bool Has(string signal, string text) => received.GetValueOrDefault(signal)?.Contains(text, StringComparison.Ordinal) == true;
    }

    internal static async Task ReceiveAsync(HttpListener collector, ConcurrentDictionary<string, string> received)
    {
        try
        {
            while (collector.IsListening)
            {
                var context = await collector.GetContextAsync();
                try
                {
                    using var body = new StreamReader(context.Request.InputStream, Encoding.Latin1);
                    var text = $"[tenant {context.Request.Headers["tenant"]}]{await body.ReadToEndAsync(Stop)}";
                    received.AddOrUpdate(context.Request.Url!.AbsolutePath, text, (_, before) => before + text);
                    context.Response.Close();
                }
                catch (Exception e) when (e is HttpListenerException or IOException)
                {
                    // The node was killed while it sent this.
                }
            }
        }
        catch (Exception e) when (e is HttpListenerException or InvalidOperationException)
        {
            // Stopped.
        }
    }
}
