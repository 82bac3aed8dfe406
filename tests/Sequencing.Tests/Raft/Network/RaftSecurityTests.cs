using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: only nodes of the hub speak on its Raft port, and everybody else is refused with a reason. Method: certificates of a real authority; a hub of
/// three, and the port of one member alone.
/// </summary>
public sealed class RaftSecurityTests : IDisposable
{
    /// <summary>So long that no connection is given up because this machine was busy.</summary>
    private static readonly TimeSpan Election = Eventually.Deadline;

    private readonly TempDirectory _directory = new();
    private readonly CertificateAuthority _authority;
    private readonly RecordedLogger _logger = new();

    public RaftSecurityTests() => _authority = CertificateAuthority.Create(_directory.Sub("ca"), "prod", TimeProvider.System);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static PeerTransport Issue(CertificateAuthority authority, string node, string region)
    {
        authority.IssueNode(node, region, [], CertificateAuthority.DefaultLife).Dispose();
        string PathOf(string file) => Path.Combine(authority.Directory, file);
        return new(new(PathOf($"{node}.pem"), PathOf($"{node}.key"), PathOf("ca.pem")), TimeProvider.System, static _ => { });
    }

    [Fact]
    public async Task A_hub_with_certificates_forms_commits_and_elects_another_leader()
    {
        await using var hub = await HubMembers.StartAsync(_directory, 3, Stop, authority: _authority);
        var leader = await hub.LeaderAsync(Stop);
        await hub.StopAsync(leader, Stop);
        await hub.LeaderAsync(Stop);
        await hub.RestartAsync(leader, Stop);
        await hub.LeaderAsync(Stop);
    }

    [Theory]
    [InlineData("plain", "it does not use TLS")]
    [InlineData("region", "is not a node of the hub")]
    [InlineData("other authority", "not from this cluster's authority")]
    public async Task Everybody_else_is_refused_with_a_reason(string who, string reason)
    {
        using var own = Issue(_authority, "hub-0", "hub");
        var network = new RaftNetwork(Election, own, TimeProvider.System, _logger);
        var endpoint = new IPEndPoint(IPAddress.Loopback, Ports.Free());
        await using var listener = await network.BindAsync(endpoint, Stop);
        var accepting = listener.AcceptAsync(Stop).AsTask();
        if (who == "plain")
        {
            using var client = new TcpClient();
            await client.ConnectAsync(endpoint, Stop);
            await client.GetStream().WriteAsync(new byte[] { 7 }, Stop);
            await Assert.ThrowsAnyAsync<IOException>(() => client.GetStream().ReadExactlyAsync(new byte[1], Stop).AsTask());
        }
        else
        {
            using var stranger = who == "region"
                ? Issue(_authority, "eu-0", "eu")
                : Issue(CertificateAuthority.Create(_directory.Sub("other"), "prod", TimeProvider.System), "hub-1", "hub");
            using var client = new TcpClient();
            await client.ConnectAsync(endpoint, Stop);

            // One that takes whoever answers: what is tested is the other side.
            await using var secured = new System.Net.Security.SslStream(client.GetStream());
            var options = stranger.ForClient(_ => null);
            options.RemoteCertificateValidationCallback = (_, _, _, _) => true;
            await Assert.ThrowsAnyAsync<Exception>(async () =>
            {
                await secured.AuthenticateAsClientAsync(options, Stop);
                await secured.ReadExactlyAsync(new byte[1], Stop);
            });
        }

        await Eventually.TrueAsync(() => _logger.Lines.Any(line => line.Contains(reason, StringComparison.Ordinal)), $"a line about '{reason}'", Stop);
        Assert.False(accepting.IsCompleted);

        // A member gets in.
        using var member = Issue(_authority, "hub-2", "hub");
        await using var connection = await new RaftNetwork(Election, member, TimeProvider.System, _logger).ConnectAsync(endpoint, Stop);
        Assert.NotNull(await accepting);
    }

    public void Dispose() => _directory.Dispose();
}
