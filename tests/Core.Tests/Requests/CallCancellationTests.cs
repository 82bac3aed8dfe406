using Microsoft.Extensions.Time.Testing;

namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: cancelling a call ends it and nothing else. Method: callbacks that throw, as Orleans' do where the client of the call was closed before.
/// </summary>
public sealed class CallCancellationTests
{
    [Fact]
    public void Deadline_of_a_call_whose_client_is_closed_does_not_throw_on_the_thread_of_its_timer()
    {
        var time = new FakeTimeProvider();
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(5), time);
        using var call = new CallCancellation(default, limit.Token);
        var others = 0;
        call.Token.Register(() => others++);
        call.Token.Register(static () => throw new ObjectDisposedException("OutsideRuntimeClient"));
        call.Token.Register(() => others++);

        // The clock runs the callback of the timer here, and would throw what it throws.
        time.Advance(TimeSpan.FromSeconds(5));
        Assert.True(call.Token.IsCancellationRequested);
        Assert.Equal(2, others);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void Each_source_cancels_the_call_and_none_does_once_it_is_over(int which)
    {
        CancellationTokenSource[] sources = [new(), new(), new()];
        var ended = new CallCancellation(sources[0].Token, sources[1].Token, sources[2].Token);
        var afterwards = ended.Token;
        ended.Dispose();
        using var call = new CallCancellation(sources[0].Token, sources[1].Token, sources[2].Token);
        sources[which].Cancel();
        Assert.True(call.Token.IsCancellationRequested);
        Assert.False(afterwards.IsCancellationRequested);
        Array.ForEach(sources, source => source.Dispose());
    }
}
