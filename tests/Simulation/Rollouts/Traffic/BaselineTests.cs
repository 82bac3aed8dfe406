namespace Quicksilver.Simulation.Rollouts;

/// <summary>
/// Goal: neither a few requests nor the minutes of a rejected change excuse failures. Method: a page that only the change links to, and
/// that always fails, in the simulation of traffic.
/// </summary>
public sealed class BaselineTests
{
    public static TheoryData<bool, int, int> SecondAttempts
    {
        get
        {
            var all = new TheoryData<bool, int, int>();
            foreach (var isRefused in (bool[])[false, true])
            {
                foreach (var minutes in (int[])[0, 5, 40])
                {
                    all.Add(isRefused, minutes, 1);
                    all.Add(isRefused, minutes, 10);
                }
            }

            return all;
        }
    }

    public static MatrixTheoryData<bool, int, int> Incidents => new([false, true], [5, 20, 45, 70], [3, 25]);

    [Theory]
    [MemberData(nameof(SecondAttempts))]
    public void The_second_attempt_stops_where_the_first_did(bool isRefused, int minutesBetween, int bakeMinutes)
    {
        Service Serve(Moment at) => isRefused ? new(1) { ClientErrors = at.HasChange ? 1 : 0 } : new(at.HasChange ? 1 : 0) { Failing = 1 };
        var scenario = Shop(Serve) with
        {
            IsStrict = isRefused, Bake = TimeSpan.FromMinutes(bakeMinutes), History = TimeSpan.FromMinutes(1),
        };
        var run = new TrafficSimulation(1, _ => scenario).Run();
        Assert.True(run.HasStoppedInFirstRing);
        Assert.Null(run.Correct().State.Reason);

        run.Pass(TimeSpan.FromMinutes(minutesBetween)).Repeat();

        Assert.True(run.HasStoppedInFirstRing);
        Assert.Equal(0, run.State.Operations![0].Before.Failed + run.State.Operations[0].Before.ClientErrors);
    }

    [Theory]
    [InlineData(10)]
    [InlineData(60)]
    [InlineData(120)]
    public void A_few_failed_requests_before_the_change_excuse_no_broken_page(int secondsOfTrying)
    {
        Service Serve(Moment at) => new(at.HasChange ? 1 : 0.1 * Convert.ToInt32(at.IsWithin(-300, secondsOfTrying))) { Failing = 1 };

        Assert.All(Enumerable.Range(1, 5), seed => Assert.True(new TrafficSimulation(seed, _ => Shop(Serve)).Run().HasStoppedInFirstRing));
    }

    /// <summary>The page fails, a kill switch hides it or makes it work, and the change turns the flag on again.</summary>
    [Theory]
    [MemberData(nameof(Incidents))]
    public void An_incident_that_a_kill_switch_has_ended_excuses_no_second_one(bool isHidden, int minutesBroken, int minutesOff)
    {
        Service Serve(Moment at)
        {
            var isBroken = at.HasChange || at.IsWithin(-60 * (minutesBroken + minutesOff), 60 * minutesBroken);
            var isOff = !isBroken && at.Seconds > -60 * minutesOff;
            return isHidden ? new(isOff ? 0 : 0.5) { Failing = isBroken ? 1 : 0 } : new(2) { Failing = isBroken ? 0.25 : 0.001 };
        }

        var scenario = Shop(Serve) with { History = TimeSpan.FromHours(1), PushedAt = -60 * minutesOff };

        Assert.True(new TrafficSimulation(1, _ => scenario).Run().HasStoppedInFirstRing);
    }

    /// <summary>The callers that fail have paused for some minutes before the change, and come back during its bake.</summary>
    [Theory]
    [InlineData(true, 10, 20)]
    [InlineData(true, 6, 9)]
    [InlineData(true, 10, 50)]
    [InlineData(false, 120, 4)]
    public void Failures_that_have_paused_by_themselves_stay_usual(bool isJob, int minutesOn, int minutesOff)
    {
        Service Serve(Moment at)
        {
            var period = 60 * (minutesOn + minutesOff);
            var isOn = (at.Seconds - 60 + (10 * period)) % period < 60 * minutesOn;
            return new(isOn || !isJob ? 2 : 0) { Failing = isOn ? 0.2 : 0 };
        }

        Assert.True(new TrafficSimulation(1, _ => Shop(Serve) with { History = TimeSpan.FromHours(1) }).Run().HasArrived);
    }

    [Fact]
    public void The_minutes_of_a_change_that_has_passed_are_part_of_the_baseline()
    {
        var run = new TrafficSimulation(1, _ => Shop(at => new(at.HasChange ? 1 : 0))).Run().ChangeOtherKey();

        Assert.InRange(run.State.Operations!.Single(one => one is { Ring: 2, Operation: "GET /wishlist" }).Before.Total, 1_000, 1_500);
    }

    private static TrafficScenario Shop(Func<Moment, Service> wishlist) =>
        new([new("GET /wishlist", wishlist), new("GET /", _ => new(5))]) { Instances = 1, History = TimeSpan.FromMinutes(10) };
}
