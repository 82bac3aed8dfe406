using System.Diagnostics;

namespace Quicksilver.Core.Tests;

/// <summary>Goal: work that is traced ends as it would without whoever listens. Method: a listener that throws at the beginning, or at the end.</summary>
public sealed class GuardedSpanTests
{
    // A listener hears the whole process. On the source of the product, it would throw into the tests that run beside these.
    private static readonly ActivitySource s_source = new(nameof(GuardedSpanTests));

    private static ActivityListener Listen(bool throwsAtStart, bool throwsAtEnd)
    {
        var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == nameof(GuardedSpanTests),
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStarted = _ => ThrowIf(throwsAtStart),
            ActivityStopped = _ => ThrowIf(throwsAtEnd),
        };
        ActivitySource.AddActivityListener(listener);
        return listener;
    }

    private static void ThrowIf(bool throws)
    {
        if (throws)
        {
            throw new InvalidOperationException("The listener fails.");
        }
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_listener_that_fails_at_the_beginning_costs_the_span_and_nothing_else(bool throwsAtStart, bool throwsAtEnd)
    {
        using var listener = Listen(throwsAtStart, throwsAtEnd);
        Assert.Throws<InvalidOperationException>(() => s_source.StartActivity(Traces.Apply));
        Activity.Current = null;
        using var traced = Traces.Guard(static () => s_source.StartActivity(Traces.Apply));
        Assert.Null(traced.Span);
        Activity.Current = null;
    }

    [Fact]
    public void A_listener_that_fails_at_the_end_is_not_heard()
    {
        using var listener = Listen(throwsAtStart: false, throwsAtEnd: true);
        Activity span;
        using (var traced = Traces.Guard(static () => s_source.StartActivity(Traces.Apply)))
        {
            Assert.NotNull(span = traced.Span!);
        }

        Assert.True(span.IsStopped);
        Activity.Current = null;
    }
}
