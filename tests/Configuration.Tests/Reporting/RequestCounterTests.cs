using Microsoft.Extensions.Time.Testing;
using Quicksilver.Core;

namespace Quicksilver.Configuration.Tests;

/// <summary>Goal: requests that hang are counted, and a report's limit loses no count. Method: the counter with a clock of the test.</summary>
public sealed class RequestCounterTests
{
    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData(false, true, 1)]
    [InlineData(false, false, 0)]
    [InlineData(true, true, 4)]
    [InlineData(true, false, 1)]
    public void A_request_hangs_for_a_minute(bool isGrainCall, bool wasQuickBefore, int failures)
    {
        var counter = new RequestCounter(_time, new(1));
        var operation = counter.Find("search");
        operation.Count(RequestOutcome.Answered, TimeSpan.FromMilliseconds(20), wasQuickBefore ? 100 : 0);
        ReportForAMinute(counter);

        var request = counter.Begin(operation);
        request.IsGrainCall = isGrainCall;
        ReportForAMinute(counter);
        counter.End(request, RequestOutcome.Answered);

        Assert.Equal(failures, counter.Read().All.Failed);
    }

    [Fact]
    public void A_grain_call_that_never_ends_stops_failing_when_its_method_answers_again()
    {
        var counter = new RequestCounter(_time, new(1));
        var operation = counter.Find("ship");
        operation.Count(RequestOutcome.Answered, TimeSpan.FromMilliseconds(20), 100);
        ReportForAMinute(counter);
        counter.Begin(operation).IsGrainCall = true;
        ReportForAMinute(counter);

        operation.Count(RequestOutcome.Answered, TimeSpan.FromMilliseconds(20));

        Assert.Equal(0, ReportForAMinute(counter).Sum(report => report.Sum(one => one.Failed)));
    }

    [Fact]
    public void The_slow_answers_of_a_cold_start_excuse_no_later_slowdown()
    {
        var counter = new RequestCounter(_time, new(1));
        foreach (var seconds in (double[])[4, 0.02, 3])
        {
            counter.Find("pay").Count(RequestOutcome.Answered, TimeSpan.FromSeconds(seconds), 30);
            ReportForAMinute(counter);
        }

        Assert.Equal(30, counter.Read().All.Failed);
    }

    [Fact]
    public void Failures_are_reported_first_and_all_other_counts_later()
    {
        var counter = new RequestCounter(_time, new(1));
        for (var route = 0; route < 150; route++)
        {
            counter.Find($"{route}").Count(route == 77 ? RequestOutcome.Failed : RequestOutcome.Answered, TimeSpan.Zero);
        }

        var reports = ReportForAMinute(counter);
        Assert.Equal(("77", RequestCounter.MaxReported), (reports[0][0].Name, reports[0].Length));
        Assert.Equal(150, reports.Sum(report => report.Sum(one => one.Total)));
    }

    private List<OperationFigures[]> ReportForAMinute(RequestCounter counter)
    {
        var reports = new List<OperationFigures[]>();
        for (var i = 0; i < 6; i++)
        {
            _time.Advance(TimeSpan.FromSeconds(10));
            reports.Add(counter.Read().Added);
        }

        return reports;
    }
}
