using Microsoft.Extensions.Time.Testing;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: a client gives up a silent address soon, but adds no needless work to a node that is there. Method: the limit
/// of a probe and the heartbeat, on a fake clock.
/// </summary>
public sealed class BusyNodeTests
{
    private readonly FakeTimeProvider _time = new(TimeProvider.System.GetUtcNow());

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("nobody", 1, true)]
    [InlineData("nobody", 2, false)]
    [InlineData("proxy", 1, true)]
    [InlineData("node", 1, false)]
    [InlineData("starved client", 1, false)]
    public void A_probe_ends_at_its_usual_time_unless_there_is_a_sign_of_load(string sign, int patience, bool ends)
    {
        var usual = TimeSpan.FromSeconds(2);
        using var limit = new ProbeLimit(usual, patience, _time, Stop) { WasStarvedWithin = _ => sign == "starved client" };
        var token = limit.Start();
        if (sign is "node" or "proxy")
        {
            using var directory = new TempDirectory();
            var (authority, life) = (CertificateAuthority.Create(directory.Sub("ca"), "test", _time), TimeSpan.FromDays(1));
            using var shown = sign == "node" ? authority.IssueNode("eu-0", "eu", [], life) : authority.IssueApplication("proxy", life);
            Assert.Null(limit.OnCertificate(shown));
        }

        _time.Advance(usual);
        Assert.Equal(ends, token.IsCancellationRequested);
    }

    [Fact]
    public async Task Changes_replace_heartbeats_until_the_node_is_silent()
    {
        var (options, periods, pingedIn) = (new GatewayLinkOptions { Gateways = [] }, 0, new List<int>());
        ValueTask<AnswerContext> PingAsync()
        {
            pingedIn.Add(periods);
            throw new TimeoutException();
        }

        var beating = Heartbeat.RunAsync(PingAsync, () => ++periods <= 5 ? TimeSpan.Zero : options.HeartbeatPeriod, options, _time, Stop);
        await Eventually.TrueAsync(
            () =>
            {
                _time.Advance(options.HeartbeatPeriod);
                return beating.IsCompleted;
            },
            "the loss of the node", Stop);
        Assert.Equal([6, 7], pingedIn.Take(2));
    }
}
