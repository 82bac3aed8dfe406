using System.Net;
using System.Text.Json;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: settings and flags keep their released timeouts, failover and messages. Method: the test gives lines and errors to
/// the engine of a follower with two endpoints, and checks what it does next.
/// </summary>
[Trait(Tier.Name, Tier.Quick)]
public sealed class FollowerStateMachineTests : IDisposable
{
    private static readonly HttpRequestException s_down = new("Outer", new IOException("Down"));

    private readonly DrivenFollower _follower = new(endpoints: 2);

    private FollowerStateMachine Machine => _follower.Machine;

    /// <summary>A word says whether the next stream loads or resumes. With a "!" it does so at the next endpoint.</summary>
    [Theory]
    [InlineData("400", "Refused", "load!", "load", "load", "load")]
    [InlineData("403", "Refused", "load!", "load!", "load!", "load!")]
    [InlineData("404", "Refused", "load!", "load!", "load!", "load!")]
    [InlineData("401", "Refused", "load!", "resume!", "resume!", "load!")]
    [InlineData("503", "Refused", "load!", "resume!", "resume!", "load!")]
    [InlineData("down", "Down", "load!", "resume!", "resume!", "load!")]
    [InlineData("broken", "Broken", "load!", "resume!", "resume", "load!")]
    [InlineData("silent", "No answer for 35 s", "load!", "resume!", "resume!", "load!")]
    [InlineData("no JSON", "The answer is not a watch of Quicksilver", "load!", "resume!", "resume!", "load!")]
    [InlineData("no field", "The answer is not a watch of Quicksilver", "load!", "resume!", "resume!", "load!")]
    [InlineData("interrupted", "", "load", "resume", "resume", "resume")]
    public void An_error_has_its_outcome_in_each_phase(
        string error, string cause, string loading, string resuming, string following, string fetching)
    {
        Exception thrown = error switch
        {
            "down" => s_down,
            "broken" or "silent" or "interrupted" => new IOException("Broken."),
            "no JSON" => new JsonException("secret"),
            "no field" => new KeyNotFoundException("secret"),
            _ => new RefusedException(Enum.Parse<HttpStatusCode>(error), "Refused."),
        };
        Check(loading, isLoad: true);
        Check(resuming, isLoad: false);
        Check(following, isLoad: false, Put(6));
        Check(fetching, isLoad: false, Put(6), LargePut(7));

        void Check(string expected, bool isLoad, params object[] lines)
        {
            using var follower = new DrivenFollower(endpoints: 2);
            var machine = follower.Machine;
            machine.Begin(mustLoad: false);
            follower.Send(Loaded(5));
            follower.Fail(new IOException());
            machine.ChooseNext(isSecondLost: false, ahead: null);
            machine.Begin(isLoad);
            machine.OnOpened(tokenLife: null);
            Array.ForEach(lines, line => follower.Send(line));

            follower.Fail(thrown, isInterrupted: error == "interrupted", isSilent: error is "silent" or "interrupted");
            machine.ChooseNext(isSecondLost: false, ahead: null);

            var next = machine.Begin(mustLoad: false);
            Assert.Equal(expected, (next.IsLoad ? "load" : "resume") + (next.Endpoint == 1 ? "!" : ""));
            Assert.Equal(next.Endpoint == 1 ? $"http://127.0.0.1:1/: {cause}." : null, machine.Outage);
        }
    }

    [Theory]
    [InlineData(1, new[] { 10, 10, 10, 10, 10, 10, 10 })]
    [InlineData(3, new[] { 2, 4, 8, 16, 16, 16, 16 })]
    public void Patience_and_pauses_grow_with_each_round(int endpoints, int[] seconds)
    {
        using var follower = new DrivenFollower(endpoints);
        foreach (var (patience, pause) in seconds.Zip([200, 400, 800, 1_600, 3_200, 5_000, 5_000]))
        {
            for (var endpoint = 0; endpoint < endpoints; endpoint++)
            {
                var request = follower.Machine.Begin(mustLoad: false);
                follower.Fail(new OperationCanceledException(), isSilent: true);
                var waited = follower.Machine.ChooseNext(isSecondLost: false, ahead: null);

                var longest = endpoint == endpoints - 1 ? pause : 0;
                Assert.Equal((endpoint, TimeSpan.FromSeconds(patience)), (request.Endpoint, request.Patience));
                Assert.InRange(waited.TotalMilliseconds, longest / 2, longest);
                Assert.Contains($":{endpoint + 1}/: No answer for {patience} s.", follower.Machine.Outage, StringComparison.Ordinal);
            }
        }
    }

    [Fact]
    public void An_outage_logs_each_cause_once_and_then_its_end()
    {
        Open();
        for (var i = 0; i < 6; i++)
        {
            FailOver();
        }

        Assert.Equal("http://127.0.0.1:1/: Down. http://127.0.0.1:2/: Down.", Machine.Outage);
        Assert.False(_follower.IsStarted);
        _follower.Send(Loaded(5));

        Assert.Equal(["Following keyspace 'flags.ring1' from revision 5"], _follower.Messages.Skip(2));
        Assert.Equal((null, false, true), (Machine.Outage, Machine.HasFailures, _follower.IsStarted));
    }

    [Fact]
    public void An_application_starts_from_its_cache_only_when_every_endpoint_has_failed()
    {
        _follower.State.Load(new(), "cached", 5);
        Open();
        FailOver();
        Assert.False(_follower.IsStarted);
        FailOver();
        Assert.True(_follower.IsStarted);
    }

    [Fact]
    public void A_load_is_served_only_with_all_its_pages_and_values()
    {
        Open();
        _follower.Send(Put(1));
        FailOver();
        _follower.Send(Put(2));
        _follower.Send(LargePut(3));
        Assert.Equal(StreamStep.Fetch, _follower.Send(Loaded(5)));
        Assert.Equal(5, Machine.Wanted.Revision);
        Assert.Empty(_follower.Handed);

        _follower.Supply(_ => "large");

        Assert.Equal(["k2=small", "k3=large"], Assert.Single(_follower.Handed).Rows.Select(row => $"{row.Key}={row.Text}"));
    }

    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 5)]
    public void An_older_load_counts_only_from_the_node_that_has_rejected_the_cursor(bool failsOver, long served)
    {
        FollowSecondEndpoint();
        _follower.Send(new { end = "TooOld" });
        Assert.Equal("load at 1", Next());
        _follower.Send(Loaded(3));
        Assert.Equal("The node that answers is at revision 3, behind the one in use.", Machine.Outage);
        Assert.Equal("resume c5 at 1", Next());
        _follower.Fail(new RefusedException(HttpStatusCode.BadRequest, "Another history."));
        Assert.Equal("load at 1", Next());
        if (failsOver)
        {
            FailOver();
        }

        _follower.Send(Loaded(3));

        Assert.Equal(served, _follower.State.Served);
    }

    [Theory]
    [InlineData(null, 720)]
    [InlineData(3_600, 720)]
    [InlineData(60, 30)]
    [InlineData(-5, 1)]
    public void A_stream_is_renewed_before_its_token_expires_but_not_during_its_load(int? tokenSeconds, int lifeSeconds)
    {
        Machine.Begin(mustLoad: false);
        Machine.OnOpened(tokenSeconds * TimeSpan.FromSeconds(1));
        Assert.True(Machine.Continues(TimeSpan.FromHours(1)));
        _follower.Send(Loaded(5));

        Assert.True(Machine.Continues(TimeSpan.FromSeconds(lifeSeconds - 0.001)));
        Assert.False(Machine.Continues(TimeSpan.FromSeconds(lifeSeconds)));
        Assert.InRange(Machine.ChooseNext(isSecondLost: false, ahead: null).TotalMilliseconds, 50, 100);
    }

    [Theory]
    [InlineData(false, null, false, "resume c5 at 0")]
    [InlineData(true, null, false, "resume c5 at 1")]
    [InlineData(false, 1, false, "resume c5 at 1")]
    [InlineData(false, null, true, "load at 1")]
    public void A_renewed_stream_returns_to_the_first_endpoint_if_that_delays_nothing(
        bool isSecondLost, int? ahead, bool isRingGone, string expected)
    {
        FollowSecondEndpoint();
        _follower.Plan.Name.IsReplaced = isRingGone;
        Assert.False(Machine.Continues(KeyspaceSource.StreamLife));
        Assert.Equal(expected, Next(isSecondLost, ahead));
    }

    [Fact]
    public void A_paused_node_keeps_its_stream_and_is_named_until_it_resumes()
    {
        FollowSecondEndpoint();
        _follower.Send(new { stale = "it is paused." });
        Assert.True(Machine.RestartsSilence && Machine.Continues(TimeSpan.FromMinutes(1)));
        Assert.Equal("http://127.0.0.1:2/ may lack changes: it is paused.", Machine.Staleness);
        _follower.Send(null);
        Assert.Null(Machine.Staleness);
    }

    [Fact]
    public void Only_pages_give_a_load_more_time()
    {
        Open();
        _follower.Send(null);
        Assert.False(Machine.RestartsSilence);
        _follower.Send(Put(1));
        Assert.True(Machine.RestartsSilence);
    }

    [Fact]
    public void Signs_of_life_give_a_resumed_stream_more_time_only_after_its_cursor_is_confirmed()
    {
        FollowSecondEndpoint();
        FailOver();
        _follower.Send(null);
        Assert.False(Machine.RestartsSilence);
        _follower.Send(new { stale = "it is cut off" });
        Assert.False(Machine.RestartsSilence);

        _follower.Send(new { revision = 5, cursor = "c5" });
        _follower.Send(null);
        Assert.True(Machine.RestartsSilence);
    }

    [Fact]
    public void A_value_that_the_second_stream_has_delivered_is_not_fetched()
    {
        FollowSecondEndpoint();
        _follower.SendAsSecond(Put(6), _follower.State.Position.Epoch);
        Assert.Equal(StreamStep.None, _follower.Send(LargePut(6)));
        Assert.Equal(StreamStep.Fetch, _follower.Send(LargePut(7)));
    }

    [Fact]
    public void A_move_behind_the_second_stream_is_repeated_from_the_newer_cursor()
    {
        FollowSecondEndpoint();
        _follower.SendAsSecond(Put(6), _follower.State.Position.Epoch);
        _follower.Send(new { moved = true, revision = 6, cursor = "ring" });
        Assert.Equal("resume c6 at 0", Next());

        var changes = new[] { new { put = "k", length = 1, revision = 2 } };
        Assert.Equal(StreamStep.Fetch, _follower.Send(new { moved = true, revision = 6, cursor = "ring", changes }));
        Assert.Equal(StreamStep.FollowRing, _follower.Supply(_ => "large"));
        Assert.Equal("ring", _follower.Handed[^1].Cursor);
    }

    private static object Loaded(long revision) => new { loaded = true, revision, cursor = $"c{revision}" };

    private static object Put(long revision) => Change(revision, new { put = $"k{revision}", value = "small", revision });

    private static object LargePut(long revision) => Change(revision, new { put = $"k{revision}", length = 1, revision });

    private static object Change(long revision, params object[] changes) => new { revision, cursor = $"c{revision}", changes };

    private string Open()
    {
        var request = Machine.Begin(mustLoad: false);
        Machine.OnOpened(tokenLife: null);
        return request.IsLoad ? $"load at {request.Endpoint}" : $"resume {request.Cursor} at {request.Endpoint}";
    }

    private string Next(bool isSecondLost = false, int? ahead = null)
    {
        Assert.False(Machine.Continues(TimeSpan.Zero));
        Machine.ChooseNext(isSecondLost, ahead);
        return Open();
    }

    private void FailOver()
    {
        _follower.Fail(s_down);
        Next();
    }

    private void FollowSecondEndpoint()
    {
        Open();
        FailOver();
        _follower.Send(Loaded(5));
    }

    public void Dispose() => _follower.Dispose();
}
