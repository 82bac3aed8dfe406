using Quicksilver.Cli;
using Quicksilver.Cli.Streams;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>Goal: <c>qs rollout probe</c> reports for a program that cannot. Method: a secured node, and <c>test</c>.</summary>
public sealed class ProbeTests(SecuredNode node) : IClassFixture<SecuredNode>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private Task UntilAsync(string text) =>
        Eventually.TrueAsync(async () => (await node.QsAsync("readers", "routes")).Contains(text), text, Stop);

    [Fact]
    public async Task Probe_reports_the_exit_code_and_its_shutdown()
    {
        await node.PutAsync("routes", ("web/k", "1"));
        var (key, broken) = (node.PathOf("proxy.key"), node.PathOf("broken"));
        await File.WriteAllTextAsync(key, await node.QsAsync("access", "add", "proxy", "--read", "routes/web/"), Stop);
        using var interrupt = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        await using var errors = new StringWriter();
        Task<int> ProbeAsync(params string[] options) => QsCommand.RunAsync(
            ["rollout", "probe", "routes", "--name", "edge-1", "--every", "100ms", .. options, "--", "test", "!", "-e", broken],
            new Surroundings(Stream.Null, errors) { Interrupted = interrupt.Token });
        string[] principal = ["--credentials", key, "--gateway", $"127.0.0.1:{node.Port}"];
        Assert.Equal(ExitCodes.Error, await ProbeAsync(principal));
        Assert.Contains("may not read", errors.ToString());

        var probe = ProbeAsync([.. principal, "--prefix", "web/"]);
        await UntilAsync(" healthy");
        await File.WriteAllTextAsync(broken, "", Stop);
        await UntilAsync("exit code 1");
        var second = ProbeAsync("--certificate", node.PathOf("ca/admin.pem"), "--url", $"https://127.0.0.1:{node.Port}");
        await UntilAsync("code 1.\nhub");
        await interrupt.CancelAsync();
        Assert.Equal((ExitCodes.Ok, ExitCodes.Ok), (await probe, await second));
        Assert.Equal("no instance has reported\n", await node.QsAsync("readers", "routes"));
    }

    [Fact]
    public async Task Report_needs_a_right_to_read()
    {
        await node.PutAsync("jobs", ("k", "1"));
        await node.QsAsync("access", "add", "reader", "--read", "jobs");
        await node.QsAsync("access", "add", "evaluator", "--evaluate", "jobs");
        using var http = new HttpClient(new SocketsHttpHandler
        {
            MaxResponseDrainSize = 0,
            SslOptions = { RemoteCertificateValidationCallback = (_, certificate, _, _) => certificate is not null },
        });
        async Task SignInAsync(string principal) =>
            http.DefaultRequestHeaders.Authorization = new("Bearer", (await node.QsAsync("access", "secret", "add", principal)).Trim());
        var url = $"https://127.0.0.1:{node.Port}/v1/jobs";
        await SignInAsync("reader");
        using var lines = new StreamReader(await http.GetStreamAsync($"{url}?watch", Stop));
        var cursor = System.Text.Json.Nodes.JsonNode.Parse((await lines.ReadLineAsync(Stop))!)!["cursor"];
        async Task<int> ReportAsync()
        {
            using var body = new StringContent($$"""{"id":"a","cursor":"{{cursor}}"}""");
            using var response = await http.PostAsync($"{url}:report", body, Stop);
            return (int)response.StatusCode;
        }

        Assert.Equal(200, await ReportAsync());
        await SignInAsync("evaluator");
        Assert.Equal(403, await ReportAsync());
        http.DefaultRequestHeaders.Authorization = null;
        Assert.Equal(401, await ReportAsync());
    }
}
