using CsCheck;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication.Tests;

/// <summary>
/// Goal: pages are applied in order and only right after the applied position, whatever arrives when. Method: the state machine
/// alone; a table of every event in every state, then random sequences of events.
/// </summary>
public sealed class PullStateMachineTests
{
    private static readonly ClusterUuid Cluster = new(1, 2);
    private static readonly HistoryId History = new(3, 4);
    private static readonly PullOptions Options = new();

    private readonly PullStateMachine _progress = new(Options, new Random(1));
    private readonly List<PullAction> _effects = [];

    public PullStateMachineTests() => _progress.Reset(At(10));

    private static StoreProgress At(long revision) => new()
    {
        Cluster = Cluster, Position = new(LogId.Main, History, new(revision)), Chain = new(5, 6),
    };

    private static OpenPullAnswer Answer(OpenPullStatus status) =>
        new(status, 99, Cluster, new(LogId.Main, History, new(100)), new(1), new(1_000), [NodeId.Parse("hub-0")], new(5, 6));

    private static LogPage Page(long from, long to, PageStatus status = PageStatus.Ok, ClusterUuid? cluster = null, HistoryId? history = null) => new(
        status, cluster ?? Cluster, new(LogId.Main, history ?? History, new(100)), new(1), new(1_000), TimeSpan.Zero, new(from), new(to), default);

    private long Attempt { get; set; }

    /// <summary>One event; the effects in short.</summary>
    private string Step(PullEvent happened)
    {
        _effects.Clear();
        _progress.Step(happened, _effects);
        foreach (var effect in _effects)
        {
            Attempt = effect switch
            {
                PullAction.Open open => open.Attempt,
                PullAction.Wait wait => wait.Attempt,
                PullAction.Next next => next.Attempt,
                PullAction.Bootstrap bootstrap => bootstrap.Attempt,
                _ => Attempt,
            };
        }

        return string.Join(' ', _effects.Select(effect => effect.GetType().Name));
    }

    private void Reach(PullState state)
    {
        PullEvent[] way = state switch
        {
            PullState.Disconnected => [],
            PullState.Probing => [new PullEvent.LinkUp()],
            PullState.Waiting => [new PullEvent.LinkUp(), new PullEvent.CallFailed(1)],
            PullState.Pulling => [new PullEvent.LinkUp(), new PullEvent.Opened(1, Answer(OpenPullStatus.Open))],
            PullState.Bootstrapping => [new PullEvent.LinkUp(), new PullEvent.Opened(1, Answer(OpenPullStatus.TooOld))],
            _ => [new PullEvent.LinkUp(), new PullEvent.Opened(1, Answer(OpenPullStatus.OtherCluster))],
        };
        Array.ForEach(way, happened => Step(happened));
        Assert.Equal(state, _progress.State);
    }

    private PullEvent Event(string name)
    {
        var late = name.StartsWith("late ", StringComparison.Ordinal);
        var attempt = late ? Attempt - 1 : Attempt;
        return (late ? name[5..] : name) switch
        {
            "link up" => new PullEvent.LinkUp(),
            "link lost" => new PullEvent.LinkLost(),
            "wait over" => new PullEvent.WaitOver(attempt),
            "call failed" => new PullEvent.CallFailed(attempt),
            "open" => new PullEvent.Opened(attempt, Answer(OpenPullStatus.Open)),
            "open: too old" => new PullEvent.Opened(attempt, Answer(OpenPullStatus.TooOld)),
            "open: behind" => new PullEvent.Opened(attempt, Answer(OpenPullStatus.SourceBehind)),
            "open: diverged" => new PullEvent.Opened(attempt, Answer(OpenPullStatus.Diverged)),
            "open: other cluster" => new PullEvent.Opened(attempt, Answer(OpenPullStatus.OtherCluster)),
            "open: cycle" => new PullEvent.Opened(attempt, Answer(OpenPullStatus.Cycle)),
            "open: self" => new PullEvent.Opened(attempt, Answer(OpenPullStatus.Self)),
            "open: unavailable" => new PullEvent.Opened(attempt, Answer(OpenPullStatus.Unavailable)),
            "open: unspecified" => new PullEvent.Opened(attempt, Answer(OpenPullStatus.Unspecified)),
            "page" => new PullEvent.PageArrived(attempt, 0, Page(11, 15)),
            "empty page" => new PullEvent.PageArrived(attempt, 0, Page(11, 11)),
            "second page" => new PullEvent.PageArrived(attempt, 1, Page(15, 20)),
            "gap" => new PullEvent.PageArrived(attempt, 0, Page(12, 15)),
            "repeat" => new PullEvent.PageArrived(attempt, 0, Page(10, 15)),
            "backward page" => new PullEvent.PageArrived(attempt, 0, Page(11, 9)),
            "page: session lost" => new PullEvent.PageArrived(attempt, 0, Page(0, 0, PageStatus.SessionLost)),
            "page: damaged" => new PullEvent.PageArrived(attempt, 0, Page(11, 11, PageStatus.SourceDamaged)),
            "page: unspecified" => new PullEvent.PageArrived(attempt, 0, Page(11, 15, PageStatus.Unspecified)),
            "page: too old" => new PullEvent.PageArrived(attempt, 0, Page(11, 11, PageStatus.TooOld)),
            "page: other cluster" => new PullEvent.PageArrived(attempt, 0, Page(11, 15, cluster: new(9, 9))),
            "page: other history" => new PullEvent.PageArrived(attempt, 0, Page(11, 15, history: new(9, 9))),
            "refused" => new PullEvent.Refused("why"),
            "apply failed" => new PullEvent.ApplyFailed("why"),
            "snapshot" => new PullEvent.SnapshotReceived(attempt),
            "installed" => new PullEvent.Installed(At(50)),
            "bootstrap failed" => new PullEvent.BootstrapFailed(attempt, "why"),
            _ => throw new ArgumentException(name, nameof(name)),
        };
    }

    [Theory]
    [InlineData(PullState.Disconnected, "link up", PullState.Probing, "Open")]
    [InlineData(PullState.Disconnected, "link lost", PullState.Disconnected, "")]
    [InlineData(PullState.Disconnected, "wait over", PullState.Disconnected, "")]
    [InlineData(PullState.Disconnected, "call failed", PullState.Disconnected, "")]
    [InlineData(PullState.Disconnected, "open", PullState.Disconnected, "")]
    [InlineData(PullState.Disconnected, "open: too old", PullState.Disconnected, "")]
    [InlineData(PullState.Disconnected, "page", PullState.Disconnected, "")]
    [InlineData(PullState.Disconnected, "apply failed", PullState.Stopped, "")]
    [InlineData(PullState.Probing, "link up", PullState.Probing, "Open")]
    [InlineData(PullState.Probing, "link lost", PullState.Disconnected, "")]
    [InlineData(PullState.Probing, "wait over", PullState.Probing, "")]
    [InlineData(PullState.Probing, "call failed", PullState.Waiting, "Wait")]
    [InlineData(PullState.Probing, "late call failed", PullState.Probing, "")]
    [InlineData(PullState.Probing, "open", PullState.Pulling, "Next Next")]
    [InlineData(PullState.Probing, "late open", PullState.Probing, "")]
    [InlineData(PullState.Probing, "open: too old", PullState.Bootstrapping, "Bootstrap")]
    [InlineData(PullState.Probing, "late open: too old", PullState.Probing, "")]
    [InlineData(PullState.Probing, "open: behind", PullState.Waiting, "Wait")]
    [InlineData(PullState.Probing, "open: diverged", PullState.Stopped, "")]
    [InlineData(PullState.Probing, "open: other cluster", PullState.Stopped, "")]
    [InlineData(PullState.Probing, "open: self", PullState.Stopped, "")]
    [InlineData(PullState.Probing, "open: cycle", PullState.Waiting, "Wait")]
    [InlineData(PullState.Probing, "open: unavailable", PullState.Waiting, "Wait")]
    [InlineData(PullState.Probing, "open: unspecified", PullState.Waiting, "Wait")]
    [InlineData(PullState.Probing, "page", PullState.Probing, "")]
    [InlineData(PullState.Probing, "apply failed", PullState.Stopped, "")]
    [InlineData(PullState.Waiting, "link up", PullState.Probing, "Open")]
    [InlineData(PullState.Waiting, "link lost", PullState.Disconnected, "")]
    [InlineData(PullState.Waiting, "wait over", PullState.Probing, "Open")]
    [InlineData(PullState.Waiting, "late wait over", PullState.Waiting, "")]
    [InlineData(PullState.Waiting, "call failed", PullState.Waiting, "")]
    [InlineData(PullState.Waiting, "open", PullState.Waiting, "")]
    [InlineData(PullState.Waiting, "late open: diverged", PullState.Waiting, "")]
    [InlineData(PullState.Waiting, "page", PullState.Waiting, "")]
    [InlineData(PullState.Waiting, "apply failed", PullState.Stopped, "")]
    [InlineData(PullState.Pulling, "link up", PullState.Probing, "Open")]
    [InlineData(PullState.Pulling, "link lost", PullState.Disconnected, "")]
    [InlineData(PullState.Pulling, "wait over", PullState.Pulling, "")]
    [InlineData(PullState.Pulling, "call failed", PullState.Waiting, "Wait")]
    [InlineData(PullState.Pulling, "late call failed", PullState.Pulling, "")]
    [InlineData(PullState.Pulling, "open", PullState.Pulling, "")]
    [InlineData(PullState.Pulling, "open: diverged", PullState.Pulling, "")]
    [InlineData(PullState.Pulling, "page", PullState.Pulling, "Next Apply")]
    [InlineData(PullState.Pulling, "late page", PullState.Pulling, "")]
    [InlineData(PullState.Pulling, "empty page", PullState.Pulling, "Next Level")]
    [InlineData(PullState.Pulling, "second page", PullState.Pulling, "")]
    [InlineData(PullState.Pulling, "gap", PullState.Waiting, "Wait")]
    [InlineData(PullState.Pulling, "late gap", PullState.Pulling, "")]
    [InlineData(PullState.Pulling, "repeat", PullState.Waiting, "Wait")]
    [InlineData(PullState.Pulling, "backward page", PullState.Waiting, "Wait")]
    [InlineData(PullState.Pulling, "page: session lost", PullState.Waiting, "Wait")]
    [InlineData(PullState.Pulling, "page: damaged", PullState.Waiting, "Wait")]
    [InlineData(PullState.Pulling, "page: unspecified", PullState.Waiting, "Wait")]
    [InlineData(PullState.Pulling, "page: too old", PullState.Bootstrapping, "Bootstrap")]
    [InlineData(PullState.Pulling, "page: other cluster", PullState.Stopped, "")]
    [InlineData(PullState.Pulling, "page: other history", PullState.Waiting, "Wait")]
    [InlineData(PullState.Pulling, "refused", PullState.Waiting, "Wait")]
    [InlineData(PullState.Pulling, "apply failed", PullState.Stopped, "")]
    [InlineData(PullState.Probing, "snapshot", PullState.Probing, "")]
    [InlineData(PullState.Probing, "bootstrap failed", PullState.Probing, "")]
    [InlineData(PullState.Waiting, "snapshot", PullState.Waiting, "")]
    [InlineData(PullState.Pulling, "snapshot", PullState.Pulling, "")]
    [InlineData(PullState.Bootstrapping, "link up", PullState.Probing, "Open")]
    [InlineData(PullState.Bootstrapping, "link lost", PullState.Disconnected, "")]
    [InlineData(PullState.Bootstrapping, "wait over", PullState.Bootstrapping, "")]
    [InlineData(PullState.Bootstrapping, "call failed", PullState.Bootstrapping, "")]
    [InlineData(PullState.Bootstrapping, "open", PullState.Bootstrapping, "")]
    [InlineData(PullState.Bootstrapping, "page", PullState.Bootstrapping, "")]
    [InlineData(PullState.Bootstrapping, "snapshot", PullState.Bootstrapping, "Install")]
    [InlineData(PullState.Bootstrapping, "late snapshot", PullState.Bootstrapping, "")]
    [InlineData(PullState.Bootstrapping, "installed", PullState.Probing, "Open")]
    [InlineData(PullState.Bootstrapping, "bootstrap failed", PullState.Waiting, "Wait")]
    [InlineData(PullState.Bootstrapping, "late bootstrap failed", PullState.Bootstrapping, "")]
    [InlineData(PullState.Bootstrapping, "apply failed", PullState.Stopped, "")]
    [InlineData(PullState.Stopped, "link up", PullState.Stopped, "")]
    [InlineData(PullState.Stopped, "link lost", PullState.Stopped, "")]
    [InlineData(PullState.Stopped, "wait over", PullState.Stopped, "")]
    [InlineData(PullState.Stopped, "call failed", PullState.Stopped, "")]
    [InlineData(PullState.Stopped, "open", PullState.Stopped, "")]
    [InlineData(PullState.Stopped, "page", PullState.Stopped, "")]
    [InlineData(PullState.Stopped, "refused", PullState.Stopped, "")]
    [InlineData(PullState.Stopped, "apply failed", PullState.Stopped, "")]
    internal void Every_event_in_every_state_leads_where_the_table_says(PullState before, string happened, PullState after, string effects)
    {
        Reach(before);
        Assert.Equal(effects, Step(Event(happened)));
        Assert.Equal(after, _progress.State);
    }

    [Theory]
    [InlineData("open: diverged", StopReason.Diverged)]
    [InlineData("open: other cluster", StopReason.OtherCluster)]
    [InlineData("open: self", StopReason.Self)]
    [InlineData("page: other cluster", StopReason.OtherCluster)]
    [InlineData("apply failed", StopReason.StorageFailed)]
    internal void What_no_retry_can_mend_stops_with_its_reason_and_stays_so(string happened, StopReason reason)
    {
        Reach(happened.StartsWith("open", StringComparison.Ordinal) ? PullState.Probing : PullState.Pulling);
        Step(Event(happened));
        Assert.Equal((PullState.Stopped, reason), (_progress.State, _progress.StopReason));
        var trouble = _progress.Trouble;
        Assert.NotNull(trouble);
        foreach (var later in new[] { "link lost", "link up", "wait over", "open", "page", "open: self" })
        {
            Assert.Equal("", Step(Event(later)));
        }

        Step(new PullEvent.Applied(At(11).Position, default));
        Assert.Equal((PullState.Stopped, reason, trouble), (_progress.State, _progress.StopReason, _progress.Trouble));
    }

    [Fact]
    public void A_session_asks_from_its_own_position_and_keeps_its_window_of_requests_open()
    {
        Step(new PullEvent.LinkUp());
        var open = Assert.IsType<PullAction.Open>(_effects[0]);
        Assert.Equal((Cluster, At(10).Position, new ChainHash(5, 6)), (open.Cluster, open.Position, open.Chain));

        Step(new PullEvent.Opened(open.Attempt, Answer(OpenPullStatus.Open)));
        Assert.Equal(
            [new NextPageRequest(99, 0, new(10), Options.PageBytes, Options.MaxWait), new NextPageRequest(99, 1, new(10), Options.PageBytes, Options.MaxWait)],
            _effects.Cast<PullAction.Next>().Select(next => next.Request));

        Step(Event("page"));
        Assert.Equal(2, Assert.IsType<PullAction.Next>(_effects[0]).Request.Number);
        Step(new PullEvent.Applied(At(14).Position, new(7, 7)));
        Step(new PullEvent.PageArrived(Attempt, 1, Page(15, 15)));
        Assert.Equal((3L, new Revision(14)), (Assert.IsType<PullAction.Next>(_effects[0]).Request.Number, ((PullAction.Next)_effects[0]).Request.Applied));
    }

    [Fact]
    public void After_a_loss_it_resumes_from_what_was_applied_last()
    {
        Reach(PullState.Pulling);
        Step(Event("page"));
        Step(new PullEvent.Applied(At(14).Position, new(7, 7)));
        Step(new PullEvent.LinkLost());
        Step(new PullEvent.LinkUp());
        var open = Assert.IsType<PullAction.Open>(_effects[0]);
        Assert.Equal((At(14).Position, new ChainHash(7, 7)), (open.Position, open.Chain));
    }

    [Fact]
    public void Pages_that_arrive_out_of_order_are_applied_in_order()
    {
        Reach(PullState.Pulling);
        Assert.Equal("", Step(new PullEvent.PageArrived(Attempt, 1, Page(15, 20))));
        Assert.Equal("Next Apply", Step(new PullEvent.PageArrived(Attempt, 0, Page(11, 15))));
        Assert.Equal(new Revision(11), Assert.IsType<PullAction.Apply>(_effects[1]).Page.From);
        Assert.Equal("Next Apply", Step(new PullEvent.Applied(At(14).Position, new(7, 7))));
        Assert.Equal(new Revision(15), Assert.IsType<PullAction.Apply>(_effects[1]).Page.From);
        Assert.Equal("", Step(new PullEvent.Applied(At(19).Position, new(7, 8))));
        Assert.Equal(PullState.Pulling, _progress.State);
    }

    [Fact]
    public void A_page_of_an_earlier_session_is_ignored_in_the_next_one()
    {
        Reach(PullState.Pulling);
        var old = Attempt;
        Step(new PullEvent.LinkLost());
        Step(new PullEvent.LinkUp());
        Step(new PullEvent.Opened(Attempt, Answer(OpenPullStatus.Open)));
        Assert.NotEqual(old, Attempt);
        Assert.Equal("", Step(new PullEvent.PageArrived(old, 0, Page(11, 15))));
        Assert.Equal("", Step(new PullEvent.PageArrived(old, 0, Page(11, 15, PageStatus.TooOld))));
        Assert.Equal(PullState.Pulling, _progress.State);
        Assert.Equal("Next Apply", Step(new PullEvent.PageArrived(Attempt, 0, Page(11, 12))));
    }

    [Fact]
    public void An_empty_replica_takes_cluster_and_history_from_its_source()
    {
        var progress = new PullStateMachine(Options, new Random(1));
        progress.Reset(StoreProgress.Empty);
        progress.Step(new PullEvent.LinkUp(), _effects);
        Assert.Equal(default, Assert.IsType<PullAction.Open>(_effects[0]).Cluster);
        _effects.Clear();
        progress.Step(new PullEvent.Opened(1, Answer(OpenPullStatus.Open)), _effects);
        progress.Step(new PullEvent.PageArrived(1, 0, Page(1, 3)), _effects);
        Assert.Equal(new Revision(1), Assert.IsType<PullAction.Apply>(_effects[^1]).Page.From);
    }

    [Fact]
    public void An_empty_replica_takes_a_copy_where_the_log_is_long_and_reads_the_log_where_it_is_short()
    {
        var progress = new PullStateMachine(Options with { MaxRecordsToBegin = 99 }, new Random(1));
        progress.Reset(StoreProgress.Empty);
        progress.Step(new PullEvent.LinkUp(), _effects);
        _effects.Clear();
        progress.Step(new PullEvent.Opened(1, Answer(OpenPullStatus.Open)), _effects);
        Assert.IsType<PullAction.Bootstrap>(Assert.Single(_effects));

        // One that has something goes on with the log, however long it is.
        progress.Reset(At(1));
        progress.Step(new PullEvent.LinkUp(), _effects);
        _effects.Clear();
        progress.Step(new PullEvent.Opened(3, Answer(OpenPullStatus.Open)), _effects);
        Assert.Equal(PullState.Pulling, progress.State);
    }

    [Fact]
    public void After_a_copy_it_goes_on_from_the_revision_of_the_copy()
    {
        Reach(PullState.Bootstrapping);
        Step(Event("snapshot"));
        Step(Event("installed"));
        var open = Assert.IsType<PullAction.Open>(_effects[0]);
        Assert.Equal(At(50).Position, open.Position);
        Assert.Equal(1, _progress.Bootstraps);
    }

    [Fact]
    public void An_empty_replica_whose_first_source_gave_nothing_may_take_another_cluster_from_the_next_one()
    {
        // Nothing was applied, so nothing binds it to the first: a wrong upstream that is corrected must not need a restart.
        var progress = new PullStateMachine(Options, new Random(1));
        progress.Reset(StoreProgress.Empty);
        progress.Step(new PullEvent.LinkUp(), _effects);
        progress.Step(new PullEvent.Opened(1, Answer(OpenPullStatus.Open) with { Cluster = new(9, 9) }), _effects);
        progress.Step(new PullEvent.LinkLost(), _effects);
        _effects.Clear();
        progress.Step(new PullEvent.LinkUp(), _effects);
        Assert.Equal(default, Assert.IsType<PullAction.Open>(_effects[0]).Cluster);
    }

    [Fact]
    public void The_wait_grows_with_each_failure_up_to_its_limit_and_starts_again_after_a_success()
    {
        Step(new PullEvent.LinkUp());
        TimeSpan Fail()
        {
            Step(new PullEvent.CallFailed(Attempt));
            var wait = Assert.IsType<PullAction.Wait>(_effects[0]).Duration;
            Step(new PullEvent.WaitOver(Attempt));
            return wait;
        }

        for (var failure = 0; failure < 2_000; failure++)
        {
            var limit = Math.Min(Options.MaxBackoff.TotalMilliseconds, Options.MinBackoff.TotalMilliseconds * Math.Pow(2, Math.Min(failure, 30)));
            Assert.InRange(Fail().TotalMilliseconds, limit / 2, limit);
        }

        Step(new PullEvent.Opened(Attempt, Answer(OpenPullStatus.Open)));
        Assert.InRange(Fail().TotalMilliseconds, Options.MaxBackoff.TotalMilliseconds / 2, Options.MaxBackoff.TotalMilliseconds);
        Step(new PullEvent.Opened(Attempt, Answer(OpenPullStatus.Open)));
        Step(Event("empty page"));
        Assert.InRange(Fail().TotalMilliseconds, Options.MinBackoff.TotalMilliseconds / 2, Options.MinBackoff.TotalMilliseconds);
    }

    [Fact]
    public void Random_events_never_apply_a_page_that_does_not_follow_the_applied_position()
    {
        long applies = 0;
        Gen.Select(Gen.Int[0, 15], Gen.Int[0, 3], Gen.Int[0, 3], Gen.Int[-1, 2], Gen.Int[0, 4], Gen.Int[0, 30]).Array[0, 80].Sample(
            steps =>
            {
                var progress = new PullStateMachine(new() { Window = 3 }, new Random(1));
                progress.Reset(At(10));
                var position = 10L;
                var (attempt, number, nextFrom) = (0L, 0L, 11L);
                var effects = new List<PullAction>();
                foreach (var (what, lag, ahead, shift, length, rare) in steps)
                {
                    var of = attempt - (lag == 0 ? 1 : 0);
                    PullEvent happened = what switch
                    {
                        0 => new PullEvent.LinkUp(),
                        1 when rare == 0 => new PullEvent.LinkLost(),
                        2 => new PullEvent.WaitOver(of),
                        3 when rare < 5 => new PullEvent.CallFailed(of),
                        4 or 5 => new PullEvent.Opened(of, Answer(rare == 1 ? (OpenPullStatus)length : OpenPullStatus.Open)),
                        _ => new PullEvent.PageArrived(
                            of, number + (ahead == 3 ? 1 : 0), Page(position + 1 + (rare < 6 ? shift : 0), position + 1 + length, rare == 0 ? (PageStatus)lag : PageStatus.Ok)),
                    };
                    number = what >= 6 && ahead != 3 ? number + 1 : number;
                    for (PullEvent? next = happened; next is not null;)
                    {
                        var before = progress.State;
                        effects.Clear();
                        progress.Step(next, effects);
                        next = null;
                        foreach (var effect in effects)
                        {
                            Assert.NotEqual(PullState.Stopped, before);
                            switch (effect)
                            {
                                case PullAction.Open open:
                                    (attempt, number) = (open.Attempt, 0);
                                    Assert.Equal(position, open.Position.Revision.Value);
                                    break;
                                case PullAction.Wait wait:
                                    attempt = wait.Attempt;
                                    break;
                                case PullAction.Apply apply:
                                    Interlocked.Increment(ref applies);
                                    Assert.Null(next);
                                    Assert.Equal(position + 1, apply.Page.From.Value);
                                    Assert.True(apply.Page.To > apply.Page.From);
                                    if (rare == 7)
                                    {
                                        next = new PullEvent.Refused("random");
                                        break;
                                    }

                                    position = apply.Page.To.Value - 1;
                                    next = new PullEvent.Applied(At(position).Position, new(5, (ulong)position));
                                    break;
                            }
                        }
                    }

                    nextFrom = position + 1;
                }

                Assert.True(nextFrom >= 11);
            },
            iter: 10_000);
        Assert.True(applies > 1_000, $"Only {applies} pages were applied: the sequences are too tame.");
    }
}
