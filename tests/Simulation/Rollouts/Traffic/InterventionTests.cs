using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>
/// Goal: an incident that a change of the keyspace has ended excuses no second one. Method: each kind of harm with each way to end it, in
/// the simulation of traffic. The flag harms all callers for minutes, and is then released again.
/// </summary>
public sealed class InterventionTests
{
    private const string Flag = "flag", Fix = "fix", Other = "other";
    private const int Off = 1, On = 2;

    private static readonly TimeSpan s_incident = TimeSpan.FromSeconds(190);

    private static readonly Dictionary<string, Action<TrafficSimulation>> s_interventions = new()
    {
        ["kill switch"] = run => Incident(run).Push(Flag, Off),
        ["hot fix"] = run => Incident(run).Push(Fix, On),
        ["undo"] = run => Incident(run).Write(Off, Flag),
        ["fix through the rings"] = run => Incident(run).Write(On, Fix),
        ["fix whose bakes are skipped"] = run => Skip(Skip(Incident(run).Start(Fix, On))),
        ["take-back"] = run => run.Write(On, Flag).Start(Flag, Off),
        ["abort"] = run => Bake(run).Order(new(OrderKind.Abort)).Start(Flag, Off).Order(new(OrderKind.Resume)),
        ["discard"] = run => Bake(run).Order(new(OrderKind.Discard)),
        ["revert during the bake"] = run => Bake(run).Start(Flag, Off),
        ["kill switch during the bake"] = run => Bake(run).Push(Flag, Off),
        ["kill switch after a bad fix"] = run => Incident(run).Write(On, Other).Start(Other, Off).Push(Flag, Off),
    };

    /// <summary>The argument is the share of the callers who get the flag. A collapse needs more than half of them.</summary>
    private static readonly Dictionary<string, Func<double, Service>> s_harms = new()
    {
        ["failures"] = share => new(5) { Failing = share },
        ["failures of a page that the flag shows"] = share => new(5 * share) { Failing = 1 },
        ["client errors"] = share => new(5) { ClientErrors = Math.Min(1, 3 * share) },
        ["redirects"] = share => new(5) { Redirects = Math.Min(1, 3 * share) },
        ["exceptions"] = share => new(5) { Throwing = share },
    };

    public static MatrixTheoryData<string, string> Cases => new(s_interventions.Keys, s_harms.Keys);

    [Theory]
    [MemberData(nameof(Cases))]
    public void A_flag_that_is_released_again_stops_in_the_first_ring(string intervention, string harm) => Assert.All([0, 15, 300], seconds =>
    {
        var run = Prepare(s_harms[harm]);
        s_interventions[intervention](run);

        run.Pass(TimeSpan.FromSeconds(seconds)).Repeat();

        Assert.True(run.HasStoppedInFirstRing, $"{run.State.Phase}: {run.State.Reason ?? run.State.Waiting}");
    });

    [Theory]
    [MemberData(nameof(Cases))]
    public void A_harmless_change_after_the_incident_arrives(string intervention, string harm)
    {
        var run = Prepare(s_harms[harm]);
        s_interventions[intervention](run);

        Assert.Null(run.ChangeOtherKey().State.Reason);
        Assert.False(run.State.AwaitsDecision);
    }

    [Fact]
    public void Trouble_that_goes_on_after_a_kill_switch_is_not_blamed_on_the_next_change() => Assert.All(
        [new Service(5) { Failing = 0.3 }, new(5) { ClientErrors = 1 }, new(5) { Throwing = 0.01 }],
        service => Assert.True(Incident(Prepare(_ => service)).Push(Flag, Off).Repeat().HasArrived));

    private static TrafficSimulation Incident(TrafficSimulation run) => run.Push(Flag, On).Pass(s_incident);

    private static TrafficSimulation Bake(TrafficSimulation run) => run.Start(Flag, On).Pass(TimeSpan.FromSeconds(30));

    private static TrafficSimulation Skip(TrafficSimulation run) => run.Order(RolloutDecisions.Skip(run.State));

    private static TrafficSimulation Prepare(Func<double, Service> checkout)
    {
        static double ShareOf(Moment at) =>
            at.HasChange ? 0.25 : Convert.ToInt32(at.Rows.GetValueOrDefault(Flag) == On && at.Rows.GetValueOrDefault(Fix) != On);

        Route[] routes =
        [
            new(TrafficKinds.Checkout, at => checkout(ShareOf(at))),
            new("GET /", at => new(2) { Failing = Convert.ToInt32(at.Rows.GetValueOrDefault(Other) == On) }),
        ];
        var scenario = new TrafficScenario(routes)
        {
            Instances = 1, IsStrict = true, Bake = TimeSpan.FromSeconds(90), History = TimeSpan.FromSeconds(130),
        };
        return new TrafficSimulation(1, _ => scenario).Prepare().Push(Flag, Off).Push(Other, Off);
    }
}
