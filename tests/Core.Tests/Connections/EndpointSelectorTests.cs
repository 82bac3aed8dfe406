namespace Quicksilver.Core.Tests;

/// <summary>
/// Goal: the best endpoint that works is used, one that comes and goes costs less and less, and those who lost one together do not move together.
/// Method: the state machine alone with a clock of numbers.
/// </summary>
public sealed class EndpointSelectorTests
{
    private const double ReturnAfter = 10;

    private readonly EndpointSelector _selector = New(jitter: 0, seed: 1);

    private static EndpointSelector New(double jitter, int seed)
    {
        var selector = new EndpointSelector(new() { ReturnAfter = At(ReturnAfter), ProbePeriod = At(5), Jitter = jitter }, new Random(seed));
        selector.SetEndpoints(["a", "b", "c"]);
        return selector;
    }

    private static TimeSpan At(double seconds) => TimeSpan.FromSeconds(seconds);

    private string Order(double now) => string.Concat(_selector.Order(At(now)));

    private string Probes(double now, bool isUnfit = false, int max = 3) => string.Concat(_selector.TakeProbes(At(now), isUnfit, max));

    [Fact]
    public void Avoided_endpoints_are_tried_last_and_excluded_ones_not_at_all()
    {
        Assert.Equal("abc", Order(0));
        _selector.Avoid("b", At(10), At(0));
        _selector.Avoid("a", At(10), At(1));
        Assert.Equal("cba", Order(1));
        Assert.Equal("bca", Order(10));
        Assert.Equal("abc", Order(11));
        _selector.Avoid("a", At(10), At(20), excludes: true);
        Assert.Equal("bc", Order(20));
        _selector.Forgive("a");
        Assert.Equal("abc", Order(20));
    }

    [Fact]
    public void Only_preferred_endpoints_are_probed_while_the_current_one_is_fit_and_all_others_while_it_is_not()
    {
        Assert.Equal("", Probes(100, isUnfit: true));
        _selector.OnConnected("b", At(0));
        Assert.Equal("", Probes(9));
        Assert.Equal("a", Probes(10));
        Assert.Equal("", Probes(19));
        Assert.Equal("a", Probes(20));

        // The probe for a return does not delay a failover.
        Assert.Equal("ac", Probes(21, isUnfit: true));
        Assert.Equal("", Probes(22, isUnfit: true));
        Assert.Equal("a", Probes(30, isUnfit: true, max: 1));
        Assert.Equal("c", Probes(30, isUnfit: true, max: 1));
        _selector.Avoid("a", At(10), At(30));
        Assert.Equal("c", Probes(35, isUnfit: true));
    }

    [Fact]
    public void A_preferred_endpoint_that_is_lost_soon_after_each_return_is_returned_to_later_and_later()
    {
        var now = 0.0;
        double WaitAfter(double stay)
        {
            _selector.OnConnected("a", At(now), isReturn: true);
            now += stay;
            _selector.OnLost(At(now));
            _selector.OnConnected("b", At(now));
            var lost = now;
            while (Probes(now) != "a")
            {
                now++;
            }

            return now - lost;
        }

        var soon = EndpointSelector.StableAfter.TotalSeconds - 1;
        Assert.Equal([20, 40, 80, 160, 300, 300], Enumerable.Range(0, 6).Select(_ => WaitAfter(soon)));

        // It was stable: what it did before does not count any more.
        Assert.Equal(ReturnAfter, WaitAfter(soon + 1));
        Assert.Equal(20, WaitAfter(soon));

        // In need it is probed all the same.
        WaitAfter(soon);
        _selector.OnConnected("a", At(now), isReturn: true);
        _selector.OnLost(At(now));
        _selector.OnConnected("b", At(now));
        Assert.Equal("ac", Probes(now + ReturnAfter, isUnfit: true));
    }

    [Fact]
    public void Those_who_lost_an_endpoint_together_do_not_return_together()
    {
        var times = Enumerable.Range(0, 200).Select(seed =>
        {
            var selector = New(jitter: 0.2, seed);
            selector.OnConnected("b", At(0));
            return Enumerable.Range(0, 200).First(tenth => selector.TakeProbes(At(tenth / 10.0), isUnfit: false).Count > 0);
        }).ToList();
        Assert.All(times, time => Assert.InRange(time, 80, 121));
        Assert.True(times.Max() - times.Min() > 30);
    }

    [Fact]
    public void What_is_known_of_an_endpoint_that_is_gone_is_forgotten()
    {
        _selector.Avoid("a", At(100), At(0));
        _selector.SetEndpoints(["b"]);
        _selector.SetEndpoints(["a", "b"]);
        Assert.Equal("ab", Order(1));
    }
}
