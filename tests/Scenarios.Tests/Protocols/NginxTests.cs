using System.Net;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Grpc.Health.V1;
using Grpc.Net.Client;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: the manual's configuration for nginx works. Method: a real nginx runs it with other ports and files, and compresses as many do.
/// </summary>
public sealed class NginxTests(SharedCluster shared) : IDisposable
{
    private const string Space = "/v1/nginx";

    private readonly TempDirectory _directory = new();
    private readonly int _port = Ports.Free();
    private readonly HttpClient _http = new(new SocketsHttpHandler { AutomaticDecompression = DecompressionMethods.GZip, SslOptions = new() { RemoteCertificateValidationCallback = IsOurs } })
    {
        Timeout = TimeSpan.FromSeconds(60), DefaultRequestHeaders = { Host = "flags.example.com", Authorization = new("Basic", Convert.ToBase64String("ann:secret"u8)) },
    };

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static bool IsOurs(object sender, X509Certificate? certificate, X509Chain? chain, System.Net.Security.SslPolicyErrors errors) => certificate?.Subject == NginxProxy.Subject;

    public void Dispose()
    {
        _http.Dispose();
        _directory.Dispose();
    }

    private Task<ChildProcess> StartAsync(int node, Func<string, string>? change = null) => NginxProxy.StartAsync(
        "docs/proxies.md", _directory, _port,
        manual => (change?.Invoke(manual) ?? manual).Replace("127.0.0.1:8080", $"127.0.0.1:{node}", StringComparison.Ordinal), Stop);

    private async Task<HttpResponseMessage> SendAsync(int status, string method, string target, string? body = null, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(new(method), new Uri($"https://127.0.0.1:{_port}{target}", new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true }));
        request.Content = body is null ? null : new StringContent(body);
        Assert.All(headers, header => Assert.True(request.Headers.TryAddWithoutValidation(header.Name, header.Value)));
        var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Stop);
        Assert.Equal((method, target, status), (method, target, (int)response.StatusCode));
        return response;
    }

    [Fact]
    public async Task Keys_conditions_watches_and_gRPC_pass_the_proxy_of_the_manual()
    {
        await using var nginx = await StartAsync(shared.Cluster.HttpPort("hub"));
        using var created = await SendAsync(200, "PUT", Space);
        using var stranger = await SendAsync(401, "GET", Space, null, ("Authorization", "Basic YTpi"));
        using var misnamed = await SendAsync(421, "GET", Space, null, ("Host", "other.example"));
        using var watch = await SendAsync(200, "GET", $"{Space}?watch", null, ("Accept", "text/event-stream"));
        using var events = new StreamReader(await watch.Content.ReadAsStreamAsync(Stop));

        const string Target = $"{Space}/a%2Fb//%2E%2E/%C3%BC%20%25%3F";
        using var put = await SendAsync(200, "PUT", Target, "on", ("Origin", "https://flags.example.com"), ("Sec-Fetch-Site", "same-origin"));
        string? line;
        do
        {
            line = await events.ReadLineAsync(Stop).AsTask().WaitAsync(Eventually.Deadline, Stop);
        }
        while (!line!.Contains("changes", StringComparison.Ordinal));

        Assert.Contains("\"put\":\"a/b//../ü %?\"", line, StringComparison.Ordinal);
        using var read = await SendAsync(200, "GET", Target);
        Assert.True(read.Headers.ETag!.IsWeak);
        using var known = await SendAsync(304, "GET", Target, null, ("If-None-Match", read.Headers.ETag.ToString()));

        // More than nginx takes by default.
        using var large = await SendAsync(200, "PUT", Target, new string('x', Limits.MaxValueBytes + 1), ("If-Match", read.Headers.ETag.ToString()));
        using var tooLong = await SendAsync(414, "GET", $"{Space}?key={new string('k', 9_000)}");
        Assert.Contains(":get", await tooLong.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);

        using var channel = GrpcChannel.ForAddress($"https://127.0.0.1:{_port}", new() { HttpClient = _http });
        var written = await new Quicksilver.Api.V1.Quicksilver.QuicksilverClient(channel).PutAsync(
            new() { Keyspace = "nginx", Key = ByteString.CopyFromUtf8("grpc"), Value = ByteString.CopyFromUtf8("on") }, cancellationToken: Stop);
        Assert.Equal(Quicksilver.Api.V1.CommitResponse.Types.Status.Committed, written.Status);
        Assert.Equal(HealthCheckResponse.Types.ServingStatus.Serving, (await new Health.HealthClient(channel).CheckAsync(new(), cancellationToken: Stop)).Status);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_client_with_credentials_uses_frames_through_the_proxy_or_gRPC_if_that_drops_the_upgrade(bool passesUpgrade)
    {
        var name = passesUpgrade ? "framed" : "unary";
        await using var nginx = await StartAsync(shared.Cluster.HttpPort("hub"), manual => manual
            .Replace("server_name flags.example.com", "server_name 127.0.0.1", StringComparison.Ordinal)
            .Replace("Upgrade $http_upgrade", passesUpgrade ? "Upgrade $http_upgrade" : "Upgrade \"\"", StringComparison.Ordinal));
        await shared.Cluster.QsAsync("hub", "keyspace", "create", name);
        var added = await shared.Cluster.QsAsync("hub", "access", "add", name, "--read", name, "--write", $"{name}/own/");
        var file = _directory.Sub("app.key");
        await File.WriteAllTextAsync(file, added.Output + await File.ReadAllTextAsync(_directory.Sub("certificate.pem"), Stop), Stop);
        var log = new LogLines();
        using var loggers = LoggerFactory.Create(logging => logging.SetMinimumLevel(LogLevel.Debug).AddProvider(log));
        await using var client = new QuicksilverClient(
            new() { Gateways = { $"127.0.0.1:{_port}" }, Credentials = file, Deadline = Eventually.Deadline }, TimeProvider.System, loggers);
        var keyspace = client.Keyspace(name);
        await Eventually.TrueAsync(
            async () => await keyspace.GetAsync("absent", cancellation: Stop) is null
                && (passesUpgrade ? log.Has("are sent as frames") : log.Has("sent by gRPC") && log.Has("a proxy does not pass upgrades")),
            "the upgrade", Stop);

        foreach (var value in new[] { "small", new string('x', 300_000) })
        {
            await keyspace.PutAsync("own/key", value, cancellation: Stop);
            Assert.Equal(value, (await keyspace.GetAsync("own/key", cancellation: Stop))?.Text);
        }

        var denied = await Assert.ThrowsAsync<QuicksilverException>(async () => await keyspace.PutAsync("other", "v", cancellation: Stop));
        Assert.Equal((QuicksilverErrorCode.AccessDenied, !passesUpgrade), (denied.Code, log.Has("sent by gRPC")));

        // A token replaces the password only where the node checks it. The certificate is not for another name.
        foreach (var path in new[] { "/metrics", "/quicksilver.sdk.v1.Node%2Fa%2FB/../metrics", "/status", "/quicksilver.sdk.v1.Node/frames" })
        {
            using var refused = await SendAsync(401, "GET", path, null, ("Host", "127.0.0.1"), ("Authorization", "Bearer wrong"));
        }

        var misnamed = await QsRun.StartAsync("access", "whoami", "--credentials", file, "--gateway", $"localhost:{_port}");
        Assert.Contains("nor a server certificate for localhost", misnamed.Errors, StringComparison.Ordinal);
        Assert.Equal(0, (await QsRun.StartAsync("access", "whoami", "--credentials", file, "--gateway", $"127.0.0.1:{_port}")).ExitCode);
    }

    [Fact]
    public async Task While_the_node_is_down_an_EventSource_is_told_to_come_back_and_others_get_an_error()
    {
        await using var nginx = await StartAsync(Ports.Free());
        using var watch = await SendAsync(200, "GET", $"{Space}?watch", null, ("Accept", "text/event-stream"));
        Assert.Equal(("text/event-stream", "retry: 1000\n"), (watch.Content.Headers.ContentType?.MediaType, await watch.Content.ReadAsStringAsync(Stop)));
        using var read = await SendAsync(502, "GET", $"{Space}?watch");
        using var write = await SendAsync(502, "PUT", $"{Space}/k", "on", ("Accept", "text/event-stream"));
    }
}
