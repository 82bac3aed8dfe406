using System.Net;
using System.Text.RegularExpressions;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a node is not ready, and is called revoked, exactly while it is revoked. Method: the two nodes of a region are revoked in turn.
/// </summary>
public sealed class RevokedNodeTests : IAsyncDisposable
{
    private const int Hub = JoinedNodes.First, Relay = 10, Behind = 11, Successor = 12;

    private readonly JoinedNodes _nodes = new(network: 223);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_revoked_replica_is_not_ready_until_the_revocation_is_undone_or_it_has_a_new_key()
    {
        await _nodes.SetUpAsync(Hub, "init prod");
        await _nodes.JoinAsync(Relay, "invite --region eu");
        await _nodes.JoinAsync(Behind, "invite --region eu");
        await RevokeRelayAsync();
        await RevokeWhileOffAsync();

        await _nodes.JoinAsync(Successor, "invite --region eu --replace eu-1");
        await _nodes.RevokedAsync(Behind);
        await Eventually.AnswerAsync(
            () => _nodes.TryAsync("status"), "no advice that would revoke the successor", Stop,
            status => !status.Errors.Contains("--replace", StringComparison.Ordinal));
        Assert.Null(_nodes[Successor].NotReady);

        // The relay never gets the second row, so it still accepts the node behind it.
        await _nodes.StopAsync(Behind);
        await _nodes.QsAsync("certificates revoke eu-0");
        await _nodes.QsAsync("certificates revoke eu-1");
        await Task.WhenAll(_nodes.RevokedAsync(Relay), _nodes.RevokedAsync(Successor));
    }

    private async Task RevokeRelayAsync()
    {
        var person = await _nodes.AddPersonAsync();
        await Eventually.TrueAsync(() => _nodes[Behind].Status.Path is [{ Value: "eu-0" }, ..], "a relay", Stop);
        await _nodes.QsAsync("certificates revoke eu-0");
        await _nodes.RevokedAsync(Relay);
        using var handler =
            new HttpClientHandler { UseProxy = false, ServerCertificateCustomValidationCallback = static (_, _, _, _) => true };
        using var http = new HttpClient(handler);
        using var health = await http.GetAsync(new Uri($"https://{_nodes.AddressOf(Relay)}:8080/healthz/ready"), Stop);
        Assert.Equal((HttpStatusCode.ServiceUnavailable, Staleness.NotReady), (health.StatusCode, _nodes[Relay].Engines.Monitor.Staleness));
        foreach (var caller in new[] { _nodes.AsAdmin, person })
        {
            Assert.NotEqual(0, (await _nodes.StatusAsync("eu-0 is revoked", caller)).ExitCode);
        }

        await _nodes.QsAsync("keyspace create later");
        var written = _nodes[Hub].Status.Position;
        await Eventually.TrueAsync(() => _nodes[Behind].Status.Position.Covers(written), "the write at the other node", Stop);
        await _nodes.QsAsync("certificates revoke eu-0 --undo");
        await _nodes.ReadyAsync(Relay);
    }

    private async Task RevokeWhileOffAsync()
    {
        await _nodes.StopAsync(Behind);
        await _nodes.QsAsync("certificates revoke eu-1");
        var advice = Regex.Match((await _nodes.StatusAsync("eu-1 is revoked")).Errors, "'qs (invite [^']+)'").Groups[1].Value;
        await _nodes.StartAsync(Behind);
        await _nodes.RevokedAsync(Behind);

        // No other node runs that could tell it again.
        foreach (var machine in new[] { Behind, Relay, Hub })
        {
            await _nodes.StopAsync(machine);
        }

        await _nodes.StartAsync(Behind);
        Assert.Contains("is revoked", _nodes[Behind].NotReady, StringComparison.Ordinal);
        await _nodes.StartAsync(Relay);
        await _nodes.ReadyAsync(Relay);
        await _nodes.StartAsync(Hub);

        await _nodes.StopAsync(Behind);
        await _nodes.JoinAsync(Behind, advice);
        await _nodes.HealthyAsync();
    }

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();
}
