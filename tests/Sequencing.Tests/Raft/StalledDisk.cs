using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing.Tests;

/// <summary>The disk of a Raft log whose flush takes as long as the test wants.</summary>
internal sealed class StalledDisk(IRaftLogStore disk) : IRaftLogStore
{
    private readonly ManualResetEventSlim _open = new(true);
    private readonly TaskCompletionSource _stalling = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TimeSpan _limit;

    /// <summary>Is told of entries before they are written.</summary>
    public Action<IReadOnlyList<RaftLogEntry>> Appending { get; set; } = static _ => { };

    public Task Stalling => _stalling.Task;

    public RaftVotes Votes => disk.Votes;

    /// <param name="limit">How long the next flush takes; null until <see cref="GoOn"/>.</param>
    public void Stall(TimeSpan? limit = null)
    {
        _limit = limit ?? Timeout.InfiniteTimeSpan;
        _open.Reset();
    }

    public void GoOn() => _open.Set();

    public void SaveVotes(RaftVotes votes) => disk.SaveVotes(votes);

    public IEnumerable<RaftLogEntry> ReadAll() => disk.ReadAll();

    public RaftLogEntry Read(LogIndex index) => disk.Read(index);

    public void Append(IReadOnlyList<RaftLogEntry> entries, RaftFloor before, LogIndex? replacedTo)
    {
        Appending(entries);
        disk.Append(entries, before, replacedTo);
    }

    public void CutOff(RaftFloor end, LogIndex last) => disk.CutOff(end, last);

    public void Sync(RaftFloor last)
    {
        _stalling.TrySetResult();
        _open.Wait(_limit, TestContext.Current.CancellationToken);
        _open.Set();
        disk.Sync(last);
    }

    public void Dispose()
    {
        disk.Dispose();
        _open.Dispose();
    }
}
