using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: a member behind the log that the others keep catches up without ending, whatever they write meanwhile, and after a crash anywhere on the way.
/// Method: three members that keep little of their Raft log; more than that is written while one copies, or the copy crashes at each of its writes.
/// </summary>
public sealed class BehindMemberTests : IAsyncLifetime
{
    private const int BatchPuts = 1_000;

    private readonly TempDirectory _directory = new();
    private HubMembers _hub = null!;
    private HubMembers.Member _behind = null!;
    private Commands _commands = null!;
    private Revision _last = new(1);
    private ReadOnlyMemory<byte> _lastPut;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>One member is stopped, and behind.</summary>
    public async ValueTask InitializeAsync()
    {
        _hub = await HubMembers.StartAsync(_directory, 3, Stop, new() { RaftLog = new() { CutAfterBytes = 512 << 10 } }, HubMembers.Patient);
        _commands = new(_hub.LogTime);
        await _hub.CommitAsync([_commands.Create("flags")], Stop);
        _behind = _hub.Members.First(member => member != _hub.Leader);

        // A member that has applied nothing would begin with a snapshot, and not with the change log.
        await Eventually.TrueAsync(() => _behind.Store!.Progress.Position.Revision == _last, "a member that has the keyspace", Stop);
        await _hub.StopAsync(_behind, Stop);
        await WriteAsync(5);
    }

    /// <summary>Four batches are more than the members keep of their Raft log.</summary>
    private async Task WriteAsync(int batches)
    {
        for (var batch = 0; batch < batches; batch++)
        {
            await _hub.CommitAsync([.. Enumerable.Range(0, BatchPuts).Select(i => _lastPut = _commands.Put(new(1), $"k{i + (batch * 100)}", $"{_last}{new('v', 100)}"))], Stop);
            _last = new(_last.Value + BatchPuts);
        }
    }

    [Fact]
    public async Task A_member_behind_the_kept_log_catches_up_without_ending_while_the_others_write_more_than_they_keep()
    {
        foreach (var other in _hub.Members.Where(other => other != _behind))
        {
            await Eventually.TrueAsync(() => other.Store!.Progress.Position.Revision == _last, "a member that has applied the last write", Stop);
            other.Store!.CutLog(_last, Stop);
        }

        // While it asks for the change log, which was cut; then while it receives a snapshot, and while it copies what was written during that.
        var batches = new Queue<int>([0, 6, 4]);
        _hub.WhileCopying = () => batches.TryDequeue(out var count) ? WriteAsync(count) : Task.CompletedTask;
        await _hub.RestartAsync(_behind, Stop);
        await Eventually.TrueAsync(() => _behind.Engine!.Fault.IsCompleted || _behind.Engine.HasCaughtUp, "a member that has caught up", Stop);
        Assert.Empty(batches);
        Assert.Equal(1, _behind.Store!.Progress.FullCopies);

        // It knows the operations that it has copied: it would apply a retry a second time otherwise.
        await _hub.CommitAsync([_lastPut], Stop);
        await WriteAsync(1);
        await Eventually.TrueAsync(() => _behind.Engine!.Fault.IsCompleted || _behind.Store.Progress.Position.Revision == _last, "a member in step", Stop);
        Assert.False(_behind.Engine!.Fault.IsCompleted);
        await _hub.WaitForEqualAsync(_last, Stop);
    }

    [Fact]
    public async Task A_member_behind_the_kept_log_goes_on_after_a_crash_at_each_write_of_its_copy()
    {
        // A snapshot that it began to receive at an earlier start. The change log of another member makes up for it.
        var snapshot = Directory.CreateDirectory(Path.Combine(_behind.Path, "snapshot")).FullName;
        await File.WriteAllTextAsync(Path.Combine(snapshot, "state"), "begun", Stop);
        var crashes = 0;
        while (await _hub.CrashAsync(_behind, isWritten: crashes % 2 == 1, Stop))
        {
            crashes++;
        }

        // Before and after each of at least two pages, and of the step that makes the state whole.
        Assert.InRange(crashes, 6, 20);
        Assert.Equal(0, _behind.Store!.Progress.FullCopies);
        Assert.False(Directory.Exists(snapshot));
        await _hub.WaitForEqualAsync(_last, Stop);

        // Its vote counts, with what it promised.
        await _hub.StopAsync(_hub.Members.First(other => other != _behind), Stop);
        await WriteAsync(1);
        await _hub.WaitForEqualAsync(_last, Stop);
    }

    public async ValueTask DisposeAsync()
    {
        await (_hub?.DisposeAsync() ?? ValueTask.CompletedTask);
        _directory.Dispose();
    }
}
