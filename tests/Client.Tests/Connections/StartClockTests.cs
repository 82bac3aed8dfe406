using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Client.Tests;

/// <summary>
/// Goal: the start of the first session uses none of a deadline, and still ends. Method: fake time, and a gateway that stalls.
/// </summary>
public sealed class StartClockTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly FakeTimeProvider _time = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public void Timers_and_deadlines_skip_overlapping_pauses_once_and_none_after_the_last()
    {
        var clock = new StartClock(_time);
        var (deadline, fired) = (new Deadline(clock, 8 * Second), 0);
        using var timer = clock.CreateTimer(_ => fired++, null, 8 * Second, Timeout.InfiniteTimeSpan);
        _time.Advance(Second);
        using (clock.Pause(isLast: false))
        {
            using (clock.Pause(isLast: true))
            {
                _time.Advance(20 * Second);
            }

            _time.Advance(20 * Second);
        }

        Assert.Equal((7 * Second, _time.GetUtcNow()), (deadline.Left, clock.GetUtcNow()));
        using var reconnect = clock.Pause(isLast: true);
        _time.Advance(6 * Second);
        Assert.Equal((Second, 0), (deadline.Left, fired));
        _time.Advance(Second);
        Assert.Equal((TimeSpan.Zero, 1), (deadline.Left, fired));
    }

    [Fact]
    public async Task First_session_that_stalls_is_given_up_by_its_own_limit_and_only_then_the_deadline_runs()
    {
        await using var gateway = new HalfOpenGateway(resets: false);

        // Orleans counts the time to open a connection by the real clock.
        var options = new GatewayLinkOptions { Gateways = [gateway.Address], ConnectTimeout = 100 * Second, ProbeTimeout = Eventually.Deadline };
        var clock = new StartClock(_time);
        await using var link = new GatewayLink(options, clock, NullLoggerFactory.Instance);
        var deadline = new Deadline(clock, 8 * Second);
        var connected = link.ConnectAsync(deadline.Left, Stop).AsTask();
        link.Start();
        await Eventually.TrueAsync(() => gateway.Connections > 0, "the start of a session", Stop);
        _time.Advance(50 * Second);
        Assert.Equal((8 * Second, false), (deadline.Left, connected.IsCompleted));

        await Eventually.TrueAsync(
            () =>
            {
                _time.Advance(100 * Second);
                return connected.IsCompleted;
            },
            "the end of the deadline", Stop);
        await Assert.ThrowsAsync<QuicksilverException>(() => connected);

        // Closing has time limits too.
        var closed = link.DisposeAsync().AsTask();
        await Eventually.TrueAsync(
            () =>
            {
                _time.Advance(Second);
                return closed.IsCompleted;
            },
            "the end of the link", Stop);
    }
}
