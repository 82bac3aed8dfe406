using System.Collections.Immutable;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>
/// Goal: a short job stops a change only if its runs do worse with it. Method: a server and a scheduled job in one ring, on virtual time,
/// for each way in which a run can fail, and for names that change or stay.
/// </summary>
public sealed class JobTests : TimeProvider
{
    private const string Key = "banner";
    private const int Old = 1, Changed = 2, Corrected = 3;

    private readonly FleetHub _hub = new(ImmutableDictionary<string, int>.Empty.Add(Key, Old).Add("switch", Old));
    private readonly FleetRegion _region;
    private long _now;
    private int _runs;
    private Func<bool> _fails = () => false;
    private (End End, bool HasNewNames, int Minutes) _job = (End.ExitCode, true, 1);

    public JobTests() => _region = new("eu", 1, 1, this) { IsChecked = true };

    public enum End
    {
        ExitCode,
        FailedStart,
        Killed,
    }

    public static MatrixTheoryData<End, bool, int> Jobs => new(Enum.GetValues<End>(), [true, false], [1, 25]);

    public static MatrixTheoryData<End, bool> Ends => new(Enum.GetValues<End>(), [true, false]);

    public override long TimestampFrequency => 1_000;

    private bool HasChange => _region.Rows[Key] == Changed;

    private bool HasArrived => _hub.RowsOf(FleetHub.Name)[Key] != Old;

    public override long GetTimestamp() => _now;

    [Theory]
    [MemberData(nameof(Jobs))]
    public void A_job_that_was_failing_does_not_stop_a_change(End end, bool hasNewNames, int minutes)
    {
        (_job, _fails) = ((end, hasNewNames, minutes), () => true);
        Release();
        Assert.True(HasArrived, _hub.State.Reason ?? _hub.State.Waiting);
    }

    [Theory]
    [MemberData(nameof(Jobs))]
    public void A_job_that_fails_now_and_then_does_not_stop_a_change(End end, bool hasNewNames, int minutes)
    {
        (_job, _fails) = ((end, hasNewNames, minutes), () => _runs % (minutes == 1 ? 4 : 2) == 1);
        Release();
        Assert.True(HasArrived, _hub.State.Reason ?? _hub.State.Waiting);
    }

    [Theory]
    [MemberData(nameof(Ends))]
    public void A_change_that_breaks_a_job_is_taken_back(End end, bool hasFailedOnce)
    {
        (_job.End, _fails) = (end, () => HasChange || (hasFailedOnce && _runs == 20));
        Release();
        Assert.Contains("Export", _hub.State.Reason, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Ends))]
    public void Runs_that_failed_before_a_kill_switch_excuse_nothing(End end, bool hasNewNames)
    {
        (_job, _fails) = ((end, hasNewNames, 3), () => HasChange || _region.Rows["switch"] == Old);
        Release(() =>
        {
            _hub.Write("switch", Changed);
            _hub.Send(new(OrderKind.Push) { Keys = [new("switch"u8.ToArray(), _hub.Store.Revision)] });
        });
        Assert.Contains("Export", _hub.State.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void A_run_that_failed_with_a_change_does_not_excuse_that_change_later()
    {
        (_job.Minutes, _fails) = (25, () => HasChange);
        Release();
        _hub.Write(Key, Old);
        _hub.Write("switch", Changed);
        Pass(12);
        Assert.Equal(Changed, _hub.RowsOf(FleetHub.Name)["switch"]);

        _hub.Write(Key, Changed);
        Pass(14);
        Assert.Contains("Export", _hub.State.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void A_change_that_kills_the_only_run_of_its_bake_is_taken_back()
    {
        (_job, _fails) = ((End.Killed, true, 25), () => HasChange);
        Release();
        Assert.Contains("Export", _hub.State.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void A_correction_does_not_wait_for_the_next_run_and_says_so()
    {
        (_job.Minutes, _fails) = (25, () => HasChange);
        Release();
        Assert.Equal(RolloutPhase.Held, _hub.State.Phase);

        _job.Minutes = 24 * 60;
        _hub.Write(Key, Corrected);
        Pass(12);

        Assert.True(HasArrived, _hub.State.Waiting);
        Assert.Contains(_hub.State.FinishedDoubts!, one => one.Text.Contains("the job Export", StringComparison.Ordinal));
    }

    /// <summary>A job with a period of 25 minutes has two runs before the change, and one in its bake.</summary>
    private void Release(Action? intervene = null)
    {
        _hub.Send(new(OrderKind.Set) { Plan = new(["eu"], TimeSpan.FromMinutes(10)) });
        Pass(70);
        intervene?.Invoke();
        _hub.Write(Key, Changed);
        Pass(14);
    }

    private void Pass(int minutes)
    {
        for (var end = _now + (minutes * 60_000); _now < end;)
        {
            _now += 5_000;
            _region.Replicate(_now, _hub);
            Send(Report("server", "Shop@web-1"));
            if (_now % (_job.Minutes * 60_000) == 0)
            {
                Run();
            }

            _region.Report(_now);
            _hub.Run(_now, [_region.Evidence]);
        }
    }

    private void Run()
    {
        var healthy = Report($"run {++_runs}", $"Export@export-{(_job.HasNewNames ? _runs : 0)}");
        var crashed = healthy with { IsHealthy = false, IsCrashed = true, Problem = "It has exited with a failure." };
        ReaderReport[] rest = !_fails() ? [healthy, healthy with { IsShutdown = true }] : _job.End switch
        {
            End.ExitCode => [healthy, crashed],
            End.FailedStart => [crashed with { IsStarting = true }],
            _ => [healthy],
        };
        Array.ForEach([healthy with { IsStarting = true }, .. rest], Send);
    }

    private ReaderReport Report(string id, string name) =>
        new(id, name, new(default, default, new(default, default, new(_region.Revision))), true, "", false);

    private void Send(ReaderReport report)
    {
        var node = 0;
        _region.Take(ref node, report);
    }
}
