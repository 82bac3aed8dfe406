using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Security.Authentication;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: a client on a system without TLS 1.3 reaches the gateway and HTTP ports, with modern suites only. Method: a hub node with real ports, and the
/// client's own options, limited to one version and suite.
/// </summary>
[SupportedOSPlatform("linux")]
public sealed class TlsVersionTests : IDisposable
{
    private const TlsCipherSuite Modern = TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256;

    /// <summary>OpenSSL accepts it by default.</summary>
    private const TlsCipherSuite Weak = TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256;

    private readonly TempDirectory _directory = new();
    private readonly CertificateAuthority _authority;
    private readonly NodeSettings _settings;

    public TlsVersionTests()
    {
        _authority = CertificateAuthority.Create(_directory.Sub("ca"), "prod", TimeProvider.System);
        _authority.IssueNode("hub-0", "hub", [], CertificateAuthority.DefaultLife).Dispose();
        _settings = new()
        {
            Role = NodeRole.Hub, NodeId = NodeId.Parse("hub-0"), Region = RegionName.Parse("hub"), DataDirectory = _directory.Sub("data"),
            Ports = new(Ports.Free(), Ports.Free(), Ports.Free()), Certificate = CertificateFiles.Of(_directory.Sub("ca/hub-0.pem")), HotRows = 1_000,
            HubMembers = [new(NodeId.Parse("hub-0"), new(IPAddress.Loopback, Ports.Free()))],
        };
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Ports_of_clients_accept_tls_12_with_modern_suites_and_ports_of_nodes_do_not()
    {
        await using var node = await NodeHost.StartAsync(_settings, TimeProvider.System, _ => { }, Stop);
        using var member = new PeerTransport(_settings.Certificate!, TimeProvider.System, _ => { });
        await AssertOpenToClientsAsync(member, _settings.Ports.Gateway, GatewayStarting.Request.ToArray());
        await AssertOpenToClientsAsync(member, _settings.Ports.Http, "GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray());
        var raft = _settings.HubMembers[0].Endpoint.Port;
        Assert.Equal(SslProtocols.Tls13, await ConnectAsync(member, raft, only12: null, request: null));
        Assert.Null(await ConnectAsync(member, raft, Modern, request: null));

        // The certificate of the client is checked as with TLS 1.3.
        _authority.IssueApplication("checkout", TimeSpan.FromMinutes(-1)).Dispose();
        using var expired = new PeerTransport(CertificateFiles.Of(_directory.Sub("ca/checkout.pem")), new LateClock(), _ => { });
        Assert.Null(await ConnectAsync(expired, _settings.Ports.Gateway, Modern, GatewayStarting.Request.ToArray()));
    }

    [Fact]
    public async Task The_gateway_of_a_starting_node_accepts_tls_12_with_modern_suites()
    {
        using var member = new PeerTransport(_settings.Certificate!, TimeProvider.System, _ => { });
        using var gateway = StartingGateway.TryOpen(_settings with { Transport = member }, () => "opening its store", TimeProvider.System);
        await AssertOpenToClientsAsync(member, _settings.Ports.Gateway, GatewayStarting.Request.ToArray());
    }

    private static async Task AssertOpenToClientsAsync(PeerTransport client, int port, byte[] request)
    {
        Assert.Equal(SslProtocols.Tls13, await ConnectAsync(client, port, only12: null, request));
        Assert.Equal(SslProtocols.Tls12, await ConnectAsync(client, port, Modern, request));
        Assert.Null(await ConnectAsync(client, port, Weak, request));
    }

    /// <summary>The version of a connection, or null if the handshake failed or the request got no answer.</summary>
    /// <param name="only12">The one suite of a client that lacks TLS 1.3.</param>
    private static async Task<SslProtocols?> ConnectAsync(PeerTransport client, int port, TlsCipherSuite? only12, byte[]? request)
    {
        var options = client.ForClient(_ => null);
        if (only12 is { } suite)
        {
            options.EnabledSslProtocols &= ~SslProtocols.Tls13;
            Assert.Equal(SslProtocols.Tls12, options.EnabledSslProtocols);
            options.CipherSuitesPolicy = new([suite]);
        }

        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, port, Stop);
        await using var secured = new SslStream(socket.GetStream());
        try
        {
            await secured.AuthenticateAsClientAsync(options, Stop);
            if (request is not null)
            {
                await secured.WriteAsync(request, Stop);
                await secured.ReadExactlyAsync(new byte[1], Stop);
            }

            return secured.SslProtocol;
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            return null;
        }
    }

    private sealed class LateClock : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddMinutes(-30);
    }
}
