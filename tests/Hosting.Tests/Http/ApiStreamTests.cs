using System.Threading.Channels;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Api;
using Quicksilver.Model;

namespace Quicksilver.Hosting.Tests;

/// <summary>Goal: slow and silent clients of the API cost others nothing. Method: answers that are held, and a stream in fake time.</summary>
public sealed class ApiStreamTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public void Answers_beyond_the_memory_for_them_are_refused_until_others_were_read()
    {
        var memory = new AnswerMemory(100);
        using var first = memory.Take(60);
        var second = memory.Take(40);
        var e = Assert.Throws<QuicksilverException>(() => memory.Take(1));
        Assert.Equal((QuicksilverErrorCode.Overloaded, true), (e.Code, e.RetryAfter > TimeSpan.Zero));
        second.Dispose();
        second.Dispose();
        using var third = memory.Take(40);
        Assert.Throws<QuicksilverException>(() => memory.Take(1));
    }

    [Fact]
    public async Task A_stream_beats_while_it_is_silent_and_ends_with_whoever_hears_it()
    {
        var time = new FakeTimeProvider();
        var told = Channel.CreateUnbounded<string>();
        var events = Pulse.OfAsync(told.Reader.ReadAllAsync(Stop), Pulse.Period, time, Stop).GetAsyncEnumerator(Stop);
        for (var i = 0; i < 2; i++)
        {
            var next = events.MoveNextAsync();
            Assert.False(next.IsCompleted);
            time.Advance(Pulse.Period);
            Assert.True(await next);
            Assert.Null(events.Current);
        }

        told.Writer.TryWrite("a");
        Assert.True(await events.MoveNextAsync());
        Assert.Equal("a", events.Current);
        await events.DisposeAsync();
        told.Writer.Complete();
    }

    [Fact]
    public async Task Silence_counts_from_the_last_event_and_a_waiting_stream_can_be_disposed()
    {
        var time = new FakeTimeProvider();
        var told = Channel.CreateUnbounded<string>();
        var events = Pulse.OfAsync(told.Reader.ReadAllAsync(Stop), Pulse.Period, time, Stop).GetAsyncEnumerator(Stop);
        var next = events.MoveNextAsync().AsTask();
        time.Advance(Pulse.Period / 2);
        told.Writer.TryWrite("a");
        Assert.True(await next);

        var silent = events.MoveNextAsync();
        time.Advance(Pulse.Period * 0.9);
        Assert.False(silent.IsCompleted);
        time.Advance(Pulse.Period * 0.1);
        Assert.Equal((true, null), (await silent, events.Current));

        Assert.False(events.MoveNextAsync().AsTask().IsCompleted);
        await events.DisposeAsync();
    }

    [Theory]
    [InlineData("Bearer token", "")]
    [InlineData(null, "?watch&ticket=t")]
    public async Task A_silent_stream_with_credentials_is_checked_within_five_seconds(string? authorization, string query)
    {
        var time = new FakeTimeProvider();
        var request =
            new DefaultHttpContext { Request = { Headers = { Authorization = authorization }, QueryString = new(query) } }.Request;
        var silent = Channel.CreateUnbounded<string>().Reader.ReadAllAsync(Stop);
        await using var events = Pulse.OfAsync(silent, Pulse.PeriodFor(request), time, Stop).GetAsyncEnumerator(Stop);
        var next = events.MoveNextAsync();
        time.Advance(TimeSpan.FromSeconds(4.5));
        Assert.True(next.IsCompleted);
        Assert.True(await next);
    }

    [Fact]
    public async Task Events_that_are_there_cost_no_timer()
    {
        var told = Channel.CreateUnbounded<string>();
        Assert.All(new[] { "a", "b", "c" }, text => Assert.True(told.Writer.TryWrite(text)));
        told.Writer.Complete();
        Assert.Equal(
            ["a", "b", "c"], await Pulse.OfAsync(told.Reader.ReadAllAsync(Stop), Pulse.Period, new NoTimers(), Stop).ToListAsync(Stop));
    }

    private sealed class NoTimers : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) => throw new InvalidOperationException("There is a timer.");
    }
}
