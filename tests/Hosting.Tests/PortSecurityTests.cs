using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: each port of a node with a certificate takes whoever has one for it, and refuses all others, with one line in the log. Method: a hub node with
/// real ports, and connections with every certificate that must do and must not.
/// </summary>
public sealed class PortSecurityTests : IAsyncLifetime, ILoggerProvider
{
    private readonly TempDirectory _directory = new();
    private readonly LineLogger<NodeHost> _log = new();
    private CertificateAuthority _authority = null!;
    private NodeHost _node = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private CertificateFiles Files(string name, string authority = "ca") => CertificateFiles.Of(_directory.Sub($"{authority}/{name}.pem"));

    public async ValueTask InitializeAsync()
    {
        _authority = CertificateAuthority.Create(_directory.Sub("ca"), "prod", TimeProvider.System);
        _authority.IssueNode("hub-0", "hub", [], CertificateAuthority.DefaultLife).Dispose();
        _node = await StartAsync(Settings("hub-0", "hub", NodeRole.Hub) with { HubMembers = [new(NodeId.Parse("hub-0"), new(IPAddress.Loopback, Ports.Free()))] });
    }

    private NodeSettings Settings(string name, string region, NodeRole role) => new()
    {
        Role = role, NodeId = NodeId.Parse(name), Region = RegionName.Parse(region), DataDirectory = _directory.Sub($"data-{name}"),
        Ports = new(Ports.Free(), Ports.Free(), Ports.Free()), Certificate = Files(name), HotRows = 1_000,
    };

    private Task<NodeHost> StartAsync(NodeSettings settings) =>
        NodeHost.StartAsync(settings, TimeProvider.System, logging => logging.AddProvider(this).SetMinimumLevel(LogLevel.Warning), Stop);

    public async ValueTask DisposeAsync()
    {
        await _node.DisposeAsync();
        _directory.Dispose();
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => _log;

    void IDisposable.Dispose()
    {
        // Of the provider, which the node's logger factory disposes.
    }

    private int PortOf(string port) => port switch
    {
        "gateway" => _node.Settings.Ports.Gateway,
        "HTTP" => _node.Settings.Ports.Http,
        _ => _node.Settings.HubMembers[0].Endpoint.Port,
    };

    /// <summary>The certificate of who tries to connect, or null.</summary>
    private X509Certificate2? Who(string name)
    {
        switch (name)
        {
            case "plain" or "token":
                return null;
            case "member":
                _authority.IssueNode("hub-3", "hub", [], CertificateAuthority.DefaultLife).Dispose();
                return Load("hub-3");
            case "application":
                _authority.IssueApplication("checkout", CertificateAuthority.DefaultLife).Dispose();
                return Load("checkout");
            case "region":
                _authority.IssueNode("eu-0", "eu", [], CertificateAuthority.DefaultLife).Dispose();
                return Load("eu-0");
            case "stranger":
                CertificateAuthority.Create(_directory.Sub("other"), "prod", TimeProvider.System).IssueNode("hub-1", "hub", [], CertificateAuthority.DefaultLife).Dispose();
                return Load("hub-1", "other");
            case "expired":
                _authority.IssueNode("hub-2", "hub", [], TimeSpan.FromMinutes(-1)).Dispose();
                return Load("hub-2");
            default:
                using (var issuer = X509Certificate2.CreateFromPemFile(_directory.Sub("ca/ca.pem"), _directory.Sub("ca/ca.key")))
                using (var key = ECDsa.Create(ECCurve.NamedCurves.nistP256))
                {
                    var request = new CertificateRequest("CN=hub-0", key, HashAlgorithmName.SHA256);
                    using var certificate = request.Create(issuer, TimeProvider.System.GetUtcNow().AddHours(-1), TimeProvider.System.GetUtcNow().AddHours(1), [7]);
                    return certificate.CopyWithPrivateKey(key);
                }
        }

        X509Certificate2 Load(string file, string authority = "ca") => X509Certificate2.CreateFromPemFile(Files(file, authority).Certificate, Files(file, authority).Key);
    }

    /// <summary>
    /// Whom the node refused for who he is. It may say other things as well where this machine gives it no time, also that somebody did not show a
    /// certificate in time.
    /// </summary>
    private string[] Refusals =>
        [.. _log.Lines.Where(line => line.StartsWith("Refused a connection", StringComparison.Ordinal) && !line.Contains("in time", StringComparison.Ordinal))];

    [Theory]
    [InlineData("gateway", "application region member", "plain token stranger expired nameless")]
    [InlineData("Raft", "member", "plain token stranger expired nameless application region")]
    [InlineData("HTTP", "token application region member", "plain stranger expired nameless")]
    public async Task Whoever_has_no_certificate_for_a_port_is_refused_with_one_line(string port, string friends, string strangers)
    {
        await JudgesAsync(port, PortOf(port), friends.Split(' '), strangers.Split(' '));
        await Eventually.TrueAsync(() => _node.NotReady is null, "a node that is ready all the same", Stop, found: () => _node.NotReady);
    }

    [Fact]
    public async Task A_caller_that_hangs_up_during_the_handshake_is_not_logged_as_refused()
    {
        byte[] startOfHello = [0x16, 3, 1, 2, 0, 1];

        // Several times, because the node may close a connection before it logs anything.
        for (var round = 0; round < 20; round++)
        {
            using var client = new TcpClient();
            await client.ConnectAsync(IPAddress.Loopback, PortOf("gateway"), Stop);
            var stream = client.GetStream();
            await stream.WriteAsync(startOfHello, Stop);
            client.Client.Shutdown(SocketShutdown.Send);
            var end = await Record.ExceptionAsync(() => stream.CopyToAsync(Stream.Null, Stop));
            Assert.True(end is null or IOException, $"{end}");
        }

        Assert.DoesNotContain(_log.Lines, line => line.StartsWith("Refused a connection", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_silo_port_closes_every_connection_with_and_without_TLS()
    {
        await using var plain = await StartAsync(
            Settings("eu-1", "eu", NodeRole.Replica) with { Certificate = null, Upstreams = [$"127.0.0.1:{Ports.Free()}"] });
        foreach (var node in new[] { _node, plain })
        {
            // A silo would send its preamble, and a TLS server would wait for the handshake.
            using var client = new TcpClient();
            try
            {
                await client.ConnectAsync(IPAddress.Loopback, node.Settings.Ports.Silo, Stop);
                var reading = client.Client.ReceiveAsync(new byte[1], Stop).AsTask();
                Assert.Equal(0, await reading.WaitAsync(Eventually.Deadline, Stop));
            }
            catch (SocketException e) when (e.SocketErrorCode is SocketError.ConnectionReset or SocketError.Shutdown)
            {
                // The node resets the connection, and the reset can arrive before ConnectAsync returns.
            }
        }
    }

    /// <summary>What they say is nothing that a port understands, so it ends every connection: the log tells whom it has refused.</summary>
    private async Task JudgesAsync(string name, int port, string[] friends, string[] strangers)
    {
        foreach (var friend in friends)
        {
            using var certificate = Who(friend);
            await AnswerAsync(port, certificate, isPlain: false);
        }

        foreach (var stranger in strangers)
        {
            using var certificate = Who(stranger);
            var reason = stranger switch
            {
                "plain" => "it does not use TLS",
                "token" => "no certificate was sent",
                "stranger" => "not from this cluster's authority",
                "expired" => "the certificate is valid from",
                "nameless" => "does not name a node or application",
                "application" => "quicksilver://prod/checkout is not a node of",
                _ => "quicksilver://prod/eu/eu-0 is not a node of",
            };

            // Again where a machine that is busy lets him take too long: nothing is said of that. The same refusal is said once a minute.
            var answer = "";
            await Eventually.TrueAsync(
                async () =>
                {
                    answer = await AnswerAsync(port, certificate, isPlain: stranger == "plain");
                    Assert.True(stranger == "plain" || answer.Length == 0, $"{name} answered {stranger}: {answer}");
                    return Refusals.Any(line => line.Contains(reason, StringComparison.Ordinal));
                },
                $"a line of the {name} port about {stranger}", Stop, found: () => $"the answer '{answer}' and {string.Join('\n', Refusals)}");
        }

        // Of each of them, and of no friend, whose line would have been there first.
        Assert.True(strangers.Length == Refusals.Length, string.Join('\n', Refusals));
        Assert.All(
            Refusals,
            line => Assert.StartsWith($"Refused a connection to the {name} port from 127.0.0.1: ", line.Replace("another machine", "127.0.0.1", StringComparison.Ordinal), StringComparison.Ordinal));
    }

    /// <summary>What a port sends to somebody who takes whoever answers: it is the port that is tested.</summary>
    private static async Task<string> AnswerAsync(int port, X509Certificate2? certificate, bool isPlain)
    {
        var request = "GET /metrics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"u8.ToArray();
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, port, Stop);
        Stream stream = client.GetStream();
        try
        {
            if (!isPlain)
            {
                var secured = new SslStream(stream);
                stream = secured;
                await secured.AuthenticateAsClientAsync(
                    new()
                    {
                        TargetHost = "prod", ClientCertificateContext = certificate is null ? null : SslStreamCertificateContext.Create(certificate, null, offline: true),
                        RemoteCertificateValidationCallback = (_, _, _, _) => true,
                    },
                    Stop);
            }

            await stream.WriteAsync(request, Stop);
            var answer = new byte[1_000];
            return Encoding.ASCII.GetString(answer, 0, await stream.ReadAsync(answer, Stop));
        }
        catch (Exception e) when (e is IOException or System.Security.Authentication.AuthenticationException)
        {
            return "";
        }
        finally
        {
            await stream.DisposeAsync();
        }
    }

    /// <summary>What a user of the SDK reads who has forgotten his certificate, or has one that the cluster does not take.</summary>
    [Theory]
    [InlineData(null, "Set the option Certificate")]
    [InlineData("hub-1", "not from this cluster's authority")]
    [InlineData("checkout", "does not accept the certificate of this client")]
    public async Task A_client_is_told_what_is_wrong_with_its_certificate(string? name, string expected)
    {
        // The last one is over, which a client whose clock is late does not know.
        using var _ = name is null ? null : Who("stranger");
        _authority.IssueApplication("checkout", TimeSpan.FromMinutes(-1)).Dispose();
        var options = new QuicksilverClientOptions { Deadline = TimeSpan.FromSeconds(30), Certificate = name is null ? null : Files(name, name == "hub-1" ? "other" : "ca").Certificate };
        options.Gateways.Add(_node.Settings.GatewayText);
        await using var client = new QuicksilverClient(options, new LateClock(), NullLoggerFactory.Instance);
        var since = TimeProvider.System.GetTimestamp();
        var read = await Assert.ThrowsAsync<QuicksilverException>(async () => await client.Catalog.FindAsync("flags", cancellation: Stop));
        Assert.Contains(expected, read.Message, StringComparison.Ordinal);
        var write = await Assert.ThrowsAsync<QuicksilverException>(async () => await client.Keyspace("flags").PutAsync("key", "value", cancellation: Stop));
        Assert.Contains(expected, write.Message, StringComparison.Ordinal);
        Assert.Equal(WriteOutcome.NotCommitted, write.Outcome);
        Assert.True(TimeProvider.System.GetElapsedTime(since) < options.Deadline, "The calls waited for their whole deadlines.");
    }

    private sealed class LateClock : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddMinutes(-30);
    }
}
