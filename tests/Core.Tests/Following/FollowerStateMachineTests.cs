using Quicksilver.Model;

namespace Quicksilver.Core.Tests;

/// <summary>Goal: the engine of a follower keeps its rules for loads, errors and pauses. Method: the test gives it events, and checks its decisions.</summary>
public sealed class FollowerStateMachineTests
{
    private static readonly HistoryId s_old = new(3, 4);
    private static readonly HistoryId s_restored = s_old.Restored(DateTimeOffset.UnixEpoch.AddYears(50), 1);

    private readonly FollowerStateMachine _machine = new(new(1));

    [Fact]
    public void A_load_is_repaired_from_its_oldest_page_and_published_at_its_newest()
    {
        Assert.Equal(BeginStep.Load, _machine.OnBegun(At(5), Staleness.None));
        _machine.OnLoaded(oldest: new(3), newest: new(8));
        Assert.Equal(At(3), _machine.Cursor);

        AssertPublishesFirstAt(8);
    }

    [Fact]
    public void An_unrepaired_load_is_not_published_at_the_head_of_a_node_that_lags()
    {
        _machine.OnBegun(At(5), Staleness.None);
        _machine.OnLoaded(oldest: new(5), newest: new(8));
        Assert.Equal(BeginStep.Resume, _machine.OnBegun(At(6), Staleness.None));

        AssertPublishesFirstAt(8);
    }

    [Fact]
    public void A_node_behind_the_cache_file_is_named_and_must_reach_it()
    {
        _machine.StartAt(At(9), hasRows: false);
        Load(5);
        Answer(5);
        Assert.Equal("The node is at revision 5, behind the one in use.", _machine.Problem);

        AssertPublishesFirstAt(9);
    }

    [Fact]
    public void The_history_before_a_restore_is_loaded_only_if_a_node_rejects_the_restored_one()
    {
        _machine.StartAt(At(9, s_restored), hasRows: true);
        Assert.Equal(BeginStep.OfferCursor, _machine.OnBegun(At(20), Staleness.None));
        _machine.OnOffered(ReadStatus.Ok);
        Assert.Equal(BeginStep.OfferCursor, _machine.OnBegun(At(20), Staleness.None));
        _machine.OnOffered(ReadStatus.ForeignPosition);

        Assert.Equal(BeginStep.Load, _machine.OnBegun(At(20), Staleness.None));
    }

    [Theory]
    [InlineData(QuicksilverErrorCode.AccessDenied, false, true)]
    [InlineData(QuicksilverErrorCode.AccessDenied, true, false)]
    [InlineData(QuicksilverErrorCode.TooOld, false, false)]
    [InlineData(null, false, false)]
    public void The_rows_survive_only_a_refusal_between_two_revisions(QuicksilverErrorCode? code, bool isApplying, bool resumes)
    {
        Load(5);
        _machine.OnPublished();
        if (isApplying)
        {
            _machine.OnApplying(new(6));
        }

        _machine.OnError(code is { } known ? new QuicksilverException(known, "Refused.") : new InvalidOperationException(), words: null);

        Assert.NotNull(_machine.Problem);
        Assert.Equal(resumes ? BeginStep.Resume : BeginStep.Load, _machine.OnBegun(At(7), Staleness.None));
    }

    [Fact]
    public void Pauses_grow_until_the_next_publication()
    {
        for (var round = 0; round < 2; round++)
        {
            Load(5);
            _machine.OnPublished();
            foreach (var longest in (int[])[32, 63, 125, 250, 500, 1_000, 2_000, 2_000])
            {
                Assert.InRange(_machine.OnError(new IOException(), words: null).Least.TotalMilliseconds, longest / 2, longest);
            }
        }
    }

    [Fact]
    public void Rows_that_do_not_fit_wait_for_a_change_and_longer_each_time()
    {
        foreach (var least in (int[])[1, 3, 9, 27, 81, 81])
        {
            Load(5);
            var pause = _machine.OnError(new InsufficientMemoryException(), "Too large.");

            Assert.InRange(pause.Least.TotalSeconds, least / 2.0, least);
            Assert.InRange(pause.Longest.TotalSeconds, 30, 60);
            Assert.Equal((At(5), "Too large."), (pause.ChangeAfter, _machine.Problem));
        }
    }

    [Fact]
    public void A_node_that_lags_is_asked_quickly_only_a_few_times()
    {
        _machine.OnBegun(At(5), Staleness.None);
        _machine.OnLoaded(oldest: new(5), newest: new(8));
        TimeSpan[] waits = [TimeSpan.Zero, .. Enumerable.Repeat(WatchRequests.LagWait, 5), WatchRequests.MaxWait];
        foreach (var wait in waits)
        {
            Assert.Equal(wait, _machine.Wait);
            Answer(5);
        }
    }

    [Fact]
    public void A_paused_node_is_named_until_it_resumes()
    {
        Load(5);
        _machine.OnPublished();
        Answer(5, Staleness.Paused);
        Assert.Equal("It may lack changes: an operator has paused the replication of the node.", _machine.Problem);
        Answer(5);
        Assert.Null(_machine.Problem);
    }

    [Fact]
    public void A_revision_that_the_rows_have_is_refused()
    {
        Load(5);

        Assert.Throws<MalformedDataException>(() => _machine.OnApplying(new(5)));
    }

    private static WatchCursor At(long revision, HistoryId? history = null) => new(new(1, 2), new(1), new(LogId.Main, history ?? s_old, new(revision)));

    private void Load(long revision)
    {
        Assert.Equal(BeginStep.Load, _machine.OnBegun(At(revision), Staleness.None));
        _machine.OnLoaded(new(revision), new(revision));
    }

    private void Answer(long revision, Staleness staleness = Staleness.None)
    {
        var at = At(revision);
        _machine.OnAnswer(new(ReadStatus.Ok, new(at.Cluster, at.Position, default, null), default, at.Position, default, null) { Staleness = staleness });
        _machine.OnReached(new(revision));
    }

    private void AssertPublishesFirstAt(long revision)
    {
        Answer(revision - 1);
        Assert.Null(_machine.NextPublication);
        Answer(revision);
        Assert.Equal(new Publication(At(revision), PublicationKind.Load), _machine.NextPublication);
    }
}
