using System.Buffers.Text;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests.HttpPort;

/// <summary>
/// Goal: all callers of the HTTP port follow the rule for trust and proxies of docs/reference/tls.md, with only the exceptions named there.
/// Method: each is started as its users start it, and a listener sees whether a request follows the handshake.
/// </summary>
public sealed class CallerTests(Machine machine) : IDisposable
{
    private const string All = "client status probe settings";
    private const string OfNode = "quicksilver://prod/eu/eu-0";

    private readonly TempDirectory _directory = new();
    private readonly X509Certificate2 _cluster = Machine.NewAuthority("cluster");

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("credentials", "cluster", OfNode, All)]
    [InlineData("credentials", "cluster", OfNode + " expired", "")]
    [InlineData("credentials", "cluster", "host", All)]
    [InlineData("credentials", "cluster", "other-host", "")]
    [InlineData("credentials", "cluster", "host quicksilver://prod/shop", "")]
    [InlineData("credentials", "cluster", "host client-usage", "settings")]
    [InlineData("credentials", "cluster", "common-name", "settings")]
    [InlineData("credentials", "system", "host", "settings")]
    [InlineData("credentials", "system", OfNode, "")]
    [InlineData("credentials authority", "cluster", OfNode, All)]
    [InlineData("credentials authority", "system", "host", "")]
    [InlineData("token", "system", "host", All)]
    [InlineData("token", "system", "other-host", "")]
    [InlineData("token", "cluster", "host " + OfNode, "")]
    [InlineData("token authority", "cluster", OfNode, All)]
    [InlineData("token authority", "system", "host", "")]
    public async Task Caller_sends_a_request_only_to_a_server_that_it_trusts(string identity, string issuer, string shown, string trusting)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only on Linux can a process have system authorities of its own.");
        using var certificate = Issue(issuer == "system" ? machine.Authority : _cluster, shown.Split(' '));
        var found = new List<string>();
        foreach (var caller in All.Split(' '))
        {
            using var server = Listen(IPAddress.Loopback);
            var request = GetsRequestAsync(server, certificate);
            await CallAsync(caller, identity, $"localhost:{PortOf(server)}", request);
            found.AddRange(await request ? [caller] : []);
        }

        Assert.Equal(trusting, string.Join(' ', found));
    }

    /// <summary>The second address stands for another machine: it is on loopback, but <see cref="Uri"/> does not know that.</summary>
    [Theory]
    [InlineData("127.0.0.1", "127.0.0.1", "client status")]
    [InlineData("127.0.0.2", "[::ffff:127.0.0.2]", "client status settings")]
    public async Task Caller_uses_the_proxy_of_its_environment(string address, string host, string proxied)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux() && Socket.OSSupportsIPv6, "This needs Linux with sockets for IPv6.");
        var found = new List<string>();
        foreach (var caller in All.Split(' '))
        {
            using TcpListener server = Listen(IPAddress.Parse(address)), proxy = Listen(IPAddress.Loopback);
            var port = PortOf(server);
            machine.Proxies[port] = new($"http://{proxy.LocalEndpoint}");
            var atProxy = HangUpAsync(proxy);
            await CallAsync(caller, "credentials", $"{host}:{port}", Task.WhenAny(atProxy, HangUpAsync(server)));
            machine.Proxies.TryRemove(port, out _);
            found.AddRange(atProxy.IsCompleted ? [caller] : []);
        }

        Assert.Equal(proxied, string.Join(' ', found));
    }

    [Fact]
    public async Task Errors_of_a_proxy_name_it_without_its_password()
    {
        using var proxy = Listen(IPAddress.Loopback);
        var (node, address) = (new Uri($"https://127.0.0.1:{Ports.Free()}"), $"{proxy.LocalEndpoint}");
        machine.Proxies[node.Port] = new($"http://user:planted@{address}");
        using var http = ClientTokens.Http.Open(node, FixedToken.None);
        var asking = Assert.ThrowsAsync<HttpRequestException>(() => http.GetAsync(node, Stop));
        using var connection = await proxy.AcceptSocketAsync(Stop);
        await connection.SendAsync("HTTP/1.1 407 No\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"u8.ToArray(), Stop);
        var refused = await asking;
        machine.Proxies[node.Port] = new($"http://user:planted@127.0.0.1:{Ports.Free()}");
        var absent = await Assert.ThrowsAsync<HttpRequestException>(() => http.GetAsync(node, Stop));
        machine.Proxies.TryRemove(node.Port, out _);

        Assert.Contains($"The proxy {address} answers with status 407", refused.Message, StringComparison.Ordinal);
        Assert.Matches("The proxy .* is not reachable", absent.Message);
        Assert.DoesNotContain("planted", $"{refused} {absent}", StringComparison.Ordinal);
    }

    private async Task CallAsync(string caller, string identity, string server, Task until)
    {
        string? Save(string name, string text)
        {
            File.WriteAllText(_directory.Sub(name), text);
            return identity.Contains(name) ? _directory.Sub(name) : null;
        }

        using var key = Credentials.Create("shop", new(1, 2), [_cluster]);
        var credentials = Save("credentials", key.ToString());
        var token = Save("token", $"e30.{Base64Url.EncodeToString("""{"exp":32000000000}"""u8)}.AA");
        var authority = Save("authority", _cluster.ExportCertificatePem());
        until = until.WaitAsync(Eventually.Deadline, Stop);
        if (caller == "client")
        {
            await using var client = new QuicksilverClient(
                new() { Gateways = { server }, Credentials = credentials, TokenFile = token, Authorities = authority },
                TimeProvider.System, NullLoggerFactory.Instance);
            await until;
        }
        else if (caller == "settings")
        {
            var parts = string.Concat(identity.Split(' ').Select(part => $";{part}={_directory.Sub(part)}"));
            using var app = new App($"https://{server}{parts}", "shop", source => (source.Optional, source.StartTimeout) = (true, default));
            await until;
        }
        else
        {
            string[] options =
            [
                "--gateway", server, "--timeout", "60", token is null ? "--credentials" : "--token-file", token ?? credentials!,
                .. authority is null ? [] : (string[])["--authorities", authority],
            ];
            using var interrupt = new CancellationTokenSource();
            await using var errors = new StringWriter();
            var qs = QsCommand.RunAsync(
                caller == "status" ? ["status", .. options] : ["rollout", "probe", "shop", .. options, "--", "true"],
                new Surroundings(Stream.Null, errors) { Interrupted = interrupt.Token });
            await Task.WhenAny(until, qs);
            await interrupt.CancelAsync();
            Assert.True(await qs != ExitCodes.Usage, errors.ToString());
            await until;
        }
    }

    private static TcpListener Listen(IPAddress address)
    {
        var listener = new TcpListener(address, 0);
        listener.Start();
        return listener;
    }

    private static int PortOf(TcpListener listener) => ((IPEndPoint)listener.LocalEndpoint).Port;

    private static async Task HangUpAsync(TcpListener listener)
    {
        using var connection = await listener.AcceptSocketAsync(Stop);
        listener.Stop();
    }

    private static async Task<bool> GetsRequestAsync(TcpListener server, X509Certificate2 certificate)
    {
        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true),
            ApplicationProtocols = [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11],
        };
        await using var tls = new SslStream(new NetworkStream(await server.AcceptSocketAsync(Stop), ownsSocket: true));
        server.Stop();
        try
        {
            await tls.AuthenticateAsServerAsync(options, Stop);
            return await tls.ReadAsync(new byte[1], Stop) > 0;
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            return false;
        }
    }

    private static X509Certificate2 Issue(X509Certificate2 authority, string[] traits)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(traits is ["common-name"] ? "CN=localhost" : "CN=server", key, HashAlgorithmName.SHA256);
        if (traits is not ["common-name"])
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddDnsName(traits.Contains("host") ? "localhost" : "other.example");
            traits.Where(trait => trait.Contains("://")).ToList().ForEach(uri => names.AddUri(new(uri)));
            request.CertificateExtensions.Add(names.Build());
        }

        var usage = traits.Contains("client-usage") ? "1.3.6.1.5.5.7.3.2" : "1.3.6.1.5.5.7.3.1";
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new(usage)], critical: false));
        var now = TimeProvider.System.GetUtcNow();
        using var signed = request.Create(authority, now.AddDays(-2), now.AddDays(traits.Contains("expired") ? -1 : 1), [1]);
        return signed.CopyWithPrivateKey(key);
    }

    public void Dispose()
    {
        _cluster.Dispose();
        _directory.Dispose();
    }
}
