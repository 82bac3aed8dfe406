using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cluster.Tests;

/// <summary>Goal: nodes that do not answer do not hold up an inspection. Method: sockets that say nothing, on fake time.</summary>
public sealed class ClusterInspectorTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary><c>qs status --timeout 60</c> gave up after 5 s, where the machine was busy.</summary>
    [Fact]
    public async Task The_first_gateway_has_as_much_time_as_was_given()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var time = new FakeTimeProvider();
        var begun = time.GetTimestamp();
        var inspector = new ClusterInspector([silent.LocalEndpoint.ToString()!], time, NullLoggerFactory.Instance) { Timeout = TimeSpan.FromSeconds(60) };
        await Assert.ThrowsAsync<QuicksilverException>(() => AdvanceAsync(time, inspector.StatusAsync(Stop)));
        Assert.InRange(time.GetElapsedTime(begun), TimeSpan.FromSeconds(60), TimeSpan.FromSeconds(90));
    }

    /// <summary>A machine on which the first connection takes seven seconds gave up each of the others after five, however much time it was given.</summary>
    [Theory]
    [InlineData(0.2, 60, 5)]
    [InlineData(7, 60, 21)]
    [InlineData(7, 8, 8)]
    [InlineData(4, 5, 5)]
    public void Others_have_as_much_time_as_the_first_has_needed(double connecting, int timeout, int expected) =>
        Assert.Equal(TimeSpan.FromSeconds(expected), ClusterWalk.LimitOfOthers(TimeSpan.FromSeconds(connecting), TimeSpan.FromSeconds(timeout)));

    /// <summary>Nodes name the gateways of others, and one of a text that is no address ended <c>qs status</c> where another did not answer.</summary>
    [Fact]
    public async Task A_gateway_that_is_no_address_is_unreachable_as_others_are()
    {
        var inspector = new ClusterInspector(["nonsense", "nonsense:too", "nothing"], new FakeTimeProvider(), NullLoggerFactory.Instance);
        var e = await Assert.ThrowsAsync<QuicksilverException>(() => inspector.StatusAsync(Stop));
        Assert.Equal(QuicksilverErrorCode.Unavailable, e.Code);
    }

    [Theory]
    [InlineData("127.0.0.1:30001 does not respond (Connection refused)", "does not respond (Connection refused)")]
    [InlineData("the connection to 127.0.0.1:30001 was lost", "the connection to 127.0.0.1:30001 was lost")]
    public void An_unreachable_gateway_is_named_once(string trouble, string expected) =>
        Assert.Equal(expected, KnownTexts.WithoutGateway("127.0.0.1:30001", trouble));

    private static async Task AdvanceAsync(FakeTimeProvider time, Task task)
    {
        await Eventually.TrueAsync(
            () =>
            {
                time.Advance(TimeSpan.FromMilliseconds(100));
                return task.IsCompleted;
            },
            "the end of an inspection", Stop);
        await task;
    }

    [Fact]
    public async Task Many_gateways_that_do_not_answer_take_little_more_time_than_one()
    {
        var silent = Enumerable.Range(0, 10).Select(_ => new TcpListener(IPAddress.Loopback, 0)).ToList();
        silent.ForEach(listener => listener.Start());
        try
        {
            var time = new FakeTimeProvider();
            var begun = time.GetTimestamp();
            var inspector = new ClusterInspector([.. silent.Select(listener => listener.LocalEndpoint.ToString()!)], time, NullLoggerFactory.Instance);
            var e = await Assert.ThrowsAsync<QuicksilverException>(() => AdvanceAsync(time, inspector.StatusAsync(Stop)));
            Assert.Equal(QuicksilverErrorCode.Unavailable, e.Code);
            Assert.InRange(time.GetElapsedTime(begun), TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(25));
        }
        finally
        {
            silent.ForEach(listener => listener.Dispose());
        }
    }
}
