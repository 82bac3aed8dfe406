using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Quicksilver.Cli;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>Goal: the audit trail says what qs audit says. Method: a secured hub as a process, its log and a collector.</summary>
public sealed class TrailExportTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Changes_of_every_kind_of_writer_match_qs_audit_on_standard_error_and_by_OTLP()
    {
        var received = new ConcurrentDictionary<string, string>();
        var address = $"http://127.0.0.1:{Ports.Free()}/";
        using var collector = new HttpListener { Prefixes = { address } };
        collector.Start();
        _ = TelemetryTests.ReceiveAsync(collector, received);
        string[] environment =
        [
            "env", "Quicksilver__Audit__Keyspaces=shop,routes", "Quicksilver__Audit__Values=routes,quicksilver.*",
            $"OTEL_EXPORTER_OTLP_LOGS_ENDPOINT={address}", "OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf", "OTEL_BLRP_SCHEDULE_DELAY=100",
        ];
        await using var cluster = await ProcessCluster.StartAsync(
            Stop, hubs: 1, regions: [], under: _ => environment, prepare: nodes => Task.Run(() => nodes.Secure("hub-0"), Stop));
        await using var dashboard = cluster.StartQs("hub-0", "dashboard", "--write", "--no-browser", "--json", "--port", $"{Ports.Free()}");
        await QsAsync("keyspace create shop");
        var before = JsonNode.Parse(await QsAsync("put shop brief private --ttl 100ms --json"))!["revision"];
        await QsAsync($"put shop large {new string('x', 2 << 20)}");
        await QsAsync("put shop cart/a private");
        await QsAsync($"undo shop cart/ --to {before} --yes");
        await QsAsync("access add pipeline --write shop --operate");
        var secret = (await QsAsync("access secret add pipeline")).Trim();

        using var own = X509Certificate2.CreateFromPem(await File.ReadAllTextAsync(cluster.Nodes["hub-0"].Certificate!, Stop));
        using var node = new HttpClient(
            new SocketsHttpHandler { SslOptions = { RemoteCertificateValidationCallback = (_, shown, _, _) => own.Equals(shown) } });
        node.BaseAddress = new($"https://{cluster.Nodes["hub-0"].Http}");
        node.DefaultRequestHeaders.Authorization = new("Bearer", secret);
        (await node.PutAsync("/v1/shop/by-http", new StringContent("private"), Stop)).EnsureSuccessStatusCode();
        Assert.Contains("quicksilver_audit_lag_seconds", await node.GetStringAsync("/metrics", Stop));
        await PutAsync(dashboard);

        await QsAsync("keyspace create routes");
        await QsAsync("put routes before 1");
        await QsAsync("rollout set routes --ring hub --bake 1h");
        await QsAsync("put routes.next after 2");

        var audit = await Eventually.AnswerAsync(() => QsAsync("audit shop --json"), "the expiry", Stop, text => text.Count('\n') == 7);
        var expected = audit.Trim().Split('\n').Select(line => JsonNode.Parse(line)!).Select(
            line => ((long)line["revision"]!, (DateTimeOffset)line["at"]!, (string?)line["principal"], $"{line["event"]} {line["key"]}"));
        await QsAsync("keyspace create last");
        foreach (var read in new Func<string>[] { () => TrailLine.LogOf(cluster), () => string.Concat(received.Values) })
        {
            await Eventually.TrueAsync(() => TrailLine.In(read()).Exists(line => line.Keyspace == "last"), "the last line", Stop);
            var lines = TrailLine.In(read()).DistinctBy(line => line.Id).ToList();
            var shop = lines.FindAll(line => line is { Keyspace: "shop", Key: not null, Live: true });
            Assert.Equal(expected, shop.Select(line => (line.Revision, line.At, line.By, $"{line.What} {line.Key}")));
            Assert.Equal(4, shop.DistinctBy(line => line.By).Count());
            Assert.Contains(lines, line => line is { Keyspace: "routes", Key: "before" });
            Assert.Contains(lines, line => line is { Keyspace: "routes.ring1", What: "copied" });
            Assert.Contains("\"key\":\"after\",\"value\":\"2\"", read());
            Assert.Contains("\"key\":\"principal/pipeline\",\"length\"", read());
            Assert.DoesNotMatch("private|qss_", read());
        }

        async Task<string> QsAsync(string line)
        {
            var (output, errors) = (new MemoryStream(), new StringWriter());
            string[] at = ["--gateway", cluster.Nodes["hub-0"].Gateway, "--certificate", cluster.Nodes.Administrator, "--timeout", "60"];
            Assert.True(await QsCommand.RunAsync([.. line.Split(' '), .. at], output, errors) == 0, errors.ToString());
            return Encoding.UTF8.GetString(output.ToArray());
        }
    }

    private static async Task PutAsync(ChildProcess dashboard)
    {
        await dashboard.WaitForOutputAsync("address", Stop);
        var address = new Uri($"{JsonNode.Parse(dashboard.Output)!["address"]}");
        using var page = new HttpClient { BaseAddress = address };
        using var ticket = new StringContent($$"""{"ticket":"{{address.Fragment[1..]}}"}""");
        (await page.PostAsync("/signin", ticket, Stop)).EnsureSuccessStatusCode();
        page.DefaultRequestHeaders.Add("X-Quicksilver-Dashboard", "1");
        page.DefaultRequestHeaders.Add("If-None-Match", "*");
        await Eventually.TrueAsync(
            async () => (await page.PutAsync("/v1/shop/by-page?timeout=60", new StringContent("private"), Stop)).IsSuccessStatusCode,
            "a write of the dashboard", Stop, found: () => dashboard.Errors);
    }
}
