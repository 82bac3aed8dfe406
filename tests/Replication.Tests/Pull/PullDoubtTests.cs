using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication.Tests;

/// <summary>
/// Goal: a source that is wrong or fails is left for another, and a replica's own state is given up only where two independent sources agree
/// against it. Method: the state machine alone, linked to sources that a test plays.
/// </summary>
public sealed class PullDoubtTests
{
    private static readonly ClusterUuid Cluster = new(1, 2);
    private static readonly HistoryId History = new(3, 4);
    private static readonly PullOptions Options = new();

    private readonly List<PullAction> _effects = [];

    private long Attempt { get; set; }

    private static StoreProgress At(long revision) => new()
    {
        Cluster = Cluster, Position = new(LogId.Main, History, new(revision)), Chain = new(5, 6),
    };

    private static OpenPullAnswer Answer(OpenPullStatus status, string path = "hub-0", ulong chain = 77) => new(
        status, 99, Cluster, new(LogId.Main, History, new(100)), new(1), new(1_000),
        [.. path.Split('>').Select(NodeId.Parse)], status == OpenPullStatus.Diverged ? new(chain, chain) : new(5, 6));

    private static LogPage Page(long from, long to, PageStatus status = PageStatus.Ok) => new(
        status, Cluster, new(LogId.Main, History, new(100)), new(1), new(1_000), TimeSpan.Zero, new(from), new(to), default);

    private PullEvent Event(string name) => name switch
    {
        "call failed" => new PullEvent.CallFailed(Attempt),
        "open: behind" => new PullEvent.Opened(Attempt, Answer(OpenPullStatus.SourceBehind)),
        "open: unavailable" => new PullEvent.Opened(Attempt, Answer(OpenPullStatus.Unavailable)),
        _ => throw new ArgumentException(name, nameof(name)),
    };

    private static readonly NodeId Self = NodeId.Parse("eu-0");

    /// <summary>A state machine that has other sources, linked to one.</summary>
    private PullStateMachine Linked(string node, int others = 2)
    {
        var progress = new PullStateMachine(Options, new Random(1), Self);
        progress.Reset(At(10));
        Link(progress, node, others);
        return progress;
    }

    private void Link(PullStateMachine progress, string node, int others = 2)
    {
        _effects.Clear();
        progress.Step(new PullEvent.LinkLost(), _effects);
        progress.Step(new PullEvent.LinkUp(NodeId.Parse(node), others), _effects);
        Attempt = Assert.IsType<PullAction.Open>(Assert.Single(_effects)).Attempt;
    }

    private PullAction Open(PullStateMachine progress, OpenPullAnswer answer)
    {
        _effects.Clear();
        progress.Step(new PullEvent.Opened(Attempt, answer), _effects);
        return _effects[0];
    }

    private static void AssertLeaves(SourceFault fault, PullAction effect) => Assert.Equal(fault, Assert.IsType<PullAction.LeaveSource>(effect).Fault);

    [Fact]
    public void A_replica_follows_a_restored_hub_on_the_word_of_one_and_never_back()
    {
        var (restored, later) = (History.Restored(DateTimeOffset.FromUnixTimeSeconds(2_000), 1), History.Restored(DateTimeOffset.FromUnixTimeSeconds(2_001), 0));
        var progress = Linked("hub-0");
        var answer = Answer(OpenPullStatus.Diverged);
        Assert.IsType<PullAction.Bootstrap>(Open(progress, answer with { Source = answer.Source with { History = restored } }));

        // Now it has that history, and the source of before comes back.
        progress.Reset(At(10) with { Position = new(LogId.Main, later, new(10)) });
        foreach (var old in new[] { History, restored })
        {
            Link(progress, "hub-1");
            AssertLeaves(SourceFault.Behind, Open(progress, answer with { Source = answer.Source with { History = old } }));
        }
    }

    [Theory]
    [InlineData(OpenPullStatus.OtherCluster, SourceFault.Wrong)]
    [InlineData(OpenPullStatus.Self, SourceFault.Wrong)]
    [InlineData(OpenPullStatus.Cycle, SourceFault.Cycle)]
    internal void A_wrong_source_is_left_at_once_where_there_is_another(OpenPullStatus status, SourceFault fault)
    {
        var progress = Linked("hub-0");
        AssertLeaves(fault, Open(progress, Answer(status)));
        Assert.Equal(PullState.Disconnected, progress.State);
    }

    [Fact]
    public void A_source_whose_way_to_the_hub_leads_over_this_node_is_left()
    {
        AssertLeaves(SourceFault.Cycle, Open(Linked("eu-1"), Answer(OpenPullStatus.Open, "eu-1>eu-0>hub-0")));

        // Also where it came to be so later.
        var progress = Linked("eu-1");
        Open(progress, Answer(OpenPullStatus.Open, "eu-1>hub-0"));
        Assert.Equal("eu-1 hub-0", string.Join(' ', progress.Path));
        _effects.Clear();
        progress.Step(new PullEvent.PageArrived(Attempt, 0, Page(11, 12) with { Path = [NodeId.Parse("eu-1"), Self] }), _effects);
        AssertLeaves(SourceFault.Cycle, Assert.Single(_effects));
        Assert.Empty(progress.Path);
    }

    [Theory]
    [InlineData("open: behind", SourceFault.Behind, 3)]
    [InlineData("open: unavailable", SourceFault.Unavailable, 3)]
    [InlineData("call failed", SourceFault.Failing, 3)]
    internal void A_source_that_fails_again_and_again_is_left_where_there_is_another(string happened, SourceFault fault, int times)
    {
        foreach (var hasOthers in new[] { true, false })
        {
            var progress = Linked("hub-0", hasOthers ? 1 : 0);
            for (var i = 1; i <= times; i++)
            {
                _effects.Clear();
                progress.Step(Event(happened), _effects);
                if (i == times && hasOthers)
                {
                    AssertLeaves(fault, Assert.Single(_effects));
                    break;
                }

                Attempt = Assert.IsType<PullAction.Wait>(Assert.Single(_effects)).Attempt;
                _effects.Clear();
                progress.Step(new PullEvent.WaitOver(Attempt), _effects);
                Attempt = Assert.IsType<PullAction.Open>(Assert.Single(_effects)).Attempt;
            }
        }
    }

    [Fact]
    public void A_damaged_source_is_left_at_once()
    {
        var progress = Linked("hub-0");
        Open(progress, Answer(OpenPullStatus.Open));
        _effects.Clear();
        progress.Step(new PullEvent.PageArrived(Attempt, 0, Page(11, 11, PageStatus.SourceDamaged)), _effects);
        AssertLeaves(SourceFault.Damaged, Assert.Single(_effects));
    }

    [Fact]
    public void Nothing_is_given_up_on_the_word_of_one_source_however_often_it_says_it()
    {
        var progress = Linked("hub-0", others: 1);
        for (var i = 0; i < 10; i++)
        {
            AssertLeaves(SourceFault.Diverged, Open(progress, Answer(OpenPullStatus.Diverged)));
            Link(progress, "hub-0");
        }

        Link(progress, "hub-0", others: 0);
        _effects.Clear();
        progress.Step(new PullEvent.Opened(Attempt, Answer(OpenPullStatus.Diverged)), _effects);
        Assert.Empty(_effects);
        Assert.Equal((PullState.Stopped, StopReason.Diverged), (progress.State, progress.StopReason));
    }

    [Theory]
    [InlineData("hub-0", "us-0>hub-1")]
    [InlineData("us-0>hub-1", "hub-0")]
    [InlineData("us-0>hub-1", "ap-0>hub-1")]
    public void Two_sources_that_agree_against_it_make_a_replica_give_up_its_state_and_keep_it_aside(string first, string second)
    {
        var progress = Linked(first.Split('>')[0]);
        AssertLeaves(SourceFault.Diverged, Open(progress, Answer(OpenPullStatus.Diverged, first)));
        Link(progress, second.Split('>')[0]);
        Attempt = Assert.IsType<PullAction.Bootstrap>(Open(progress, Answer(OpenPullStatus.Diverged, second))).Attempt;
        _effects.Clear();
        progress.Step(new PullEvent.SnapshotReceived(Attempt), _effects);
        Assert.True(Assert.IsType<PullAction.Install>(Assert.Single(_effects)).Quarantine);
        progress.Step(new PullEvent.Installed(At(100)), _effects);
        Assert.Equal(PullState.Probing, progress.State);
    }

    [Theory]
    [InlineData("eu-1>hub-0", "hub-0", 77, "one pulls from the other")]
    [InlineData("hub-0", "eu-1>hub-0", 77, "one pulls from the other")]
    [InlineData("hub-0", "us-0>hub-1", 78, "they do not agree")]
    [InlineData("hub-0", "hub-1", 77, "both are the hub, which can have been put back from old copies")]
    [InlineData("us-0>hub-0", "us-0>hub-0", 77, "they are one")]
    public void Two_sources_that_are_not_independent_or_do_not_agree_are_not_believed(string first, string second, ulong secondChain, string why)
    {
        var progress = Linked(first.Split('>')[0]);
        AssertLeaves(SourceFault.Diverged, Open(progress, Answer(OpenPullStatus.Diverged, first)));
        Link(progress, second.Split('>')[0]);
        var effect = Open(progress, Answer(OpenPullStatus.Diverged, second, secondChain));
        Assert.True(effect is PullAction.LeaveSource, why);
    }

    [Fact]
    public void Where_every_source_contradicts_and_none_is_believed_the_replica_stops_and_keeps_what_it_has()
    {
        var progress = Linked("hub-0");
        AssertLeaves(SourceFault.Diverged, Open(progress, Answer(OpenPullStatus.Diverged, "hub-0")));
        Link(progress, "hub-1");
        AssertLeaves(SourceFault.Diverged, Open(progress, Answer(OpenPullStatus.Diverged, "hub-1")));
        Link(progress, "hub-2");
        _effects.Clear();
        progress.Step(new PullEvent.Opened(Attempt, Answer(OpenPullStatus.Diverged, "hub-2")), _effects);
        Assert.Empty(_effects);
        Assert.Equal((PullState.Stopped, StopReason.Diverged), (progress.State, progress.StopReason));
    }

    [Fact]
    public void A_source_that_has_what_the_replica_has_clears_the_doubt()
    {
        var progress = Linked("hub-0");
        AssertLeaves(SourceFault.Diverged, Open(progress, Answer(OpenPullStatus.Diverged, "hub-0")));
        Link(progress, "hub-1");
        Open(progress, Answer(OpenPullStatus.Open, "hub-1"));
        Link(progress, "hub-2");
        AssertLeaves(SourceFault.Diverged, Open(progress, Answer(OpenPullStatus.Diverged, "hub-2")));
    }

    [Fact]
    public void What_a_source_said_of_another_position_is_forgotten()
    {
        var progress = Linked("hub-0");
        AssertLeaves(SourceFault.Diverged, Open(progress, Answer(OpenPullStatus.Diverged, "hub-0")));
        progress.Reset(At(12));
        Link(progress, "hub-1");
        AssertLeaves(SourceFault.Diverged, Open(progress, Answer(OpenPullStatus.Diverged, "hub-1")));
    }

    /// <summary>Links to a source of a region with several nodes, and gives its answer. Sources named eu are neighbours.</summary>
    private void Ask(PullStateMachine progress, OpenPullAnswer answer, int upstreams, int witnesses)
    {
        var node = answer.Path[0];
        var standing = new SourceStanding(node.Value.StartsWith("eu", StringComparison.Ordinal), upstreams, witnesses);
        _effects.Clear();
        progress.Step(new PullEvent.LinkLost(), _effects);
        progress.Step(new PullEvent.LinkUp(node, upstreams + 1) { Standing = standing }, _effects);
        progress.Step(new PullEvent.Opened(Assert.IsType<PullAction.Open>(Assert.Single(_effects)).Attempt, answer), _effects);
    }

    /// <param name="answers">Paths of the sources in turn. One with = has the same records, one with + has those and more.</param>
    [Theory]
    [InlineData("hub-0 hub-1", 0, PullState.Stopped)]
    [InlineData("hub-0 =eu-1 hub-1", 0, PullState.Stopped)]
    [InlineData("hub-0 =eu-1", 0, PullState.Pulling)]
    [InlineData("hub-0 =hub-1 hub-1", 0, PullState.Disconnected)]
    [InlineData("hub-0 eu-1>hub-0", 0, PullState.Disconnected)]
    [InlineData("hub-0 hub-1", 1, PullState.Disconnected)]
    [InlineData("hub-0 hub-1 =eu-1", 1, PullState.Stopped)]
    [InlineData("hub-0 hub-1 hub-0", 1, PullState.Stopped)]
    [InlineData("hub-0 hub-1 +eu-1", 1, PullState.Pulling)]
    [InlineData("hub-0 hub-1 eu-1>hub-0", 1, PullState.Bootstrapping)]
    internal void A_replica_that_all_upstreams_contradict_stops_unless_a_neighbour_decides(string answers, int witnesses, PullState expected)
    {
        var progress = Linked("hub-0");
        foreach (var said in answers.Split(' '))
        {
            var answer = Answer(said[0] is '=' or '+' ? OpenPullStatus.Open : OpenPullStatus.Diverged, said.TrimStart('=', '+'));
            Ask(progress, said[0] == '=' ? answer with { Source = At(10).Position } : answer, upstreams: 2, witnesses);
        }

        Assert.Equal((expected, expected == PullState.Stopped), (progress.State, progress.StopReason == StopReason.Diverged));
    }

    [Fact]
    public void Only_the_last_upstream_that_contradicts_is_left_to_ask_a_neighbour()
    {
        var progress = Linked("hub-0");
        Ask(progress, Answer(OpenPullStatus.Diverged, "hub-0"), upstreams: 2, witnesses: 2);
        AssertLeaves(SourceFault.Diverged, _effects[^1]);
        Ask(progress, Answer(OpenPullStatus.Diverged, "hub-1"), upstreams: 2, witnesses: 2);
        AssertLeaves(SourceFault.DivergedLast, _effects[^1]);
        Ask(progress, Answer(OpenPullStatus.Diverged, "eu-1>hub-0", chain: 78), upstreams: 2, witnesses: 1);
        AssertLeaves(SourceFault.Diverged, _effects[^1]);
    }

    [Theory]
    [InlineData("hub-0", 1, StopReason.OtherCluster)]
    [InlineData("hub-0", 2, StopReason.None)]
    [InlineData("eu-1", 1, StopReason.None)]
    internal void The_only_upstream_stops_a_replica_of_another_cluster_despite_neighbours(string source, int upstreams, StopReason reason)
    {
        var progress = Linked("hub-0");
        Ask(progress, Answer(OpenPullStatus.OtherCluster, source), upstreams, witnesses: 1);
        Assert.Equal(reason, progress.StopReason);
    }
}
