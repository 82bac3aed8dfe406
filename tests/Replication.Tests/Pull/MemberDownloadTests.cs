using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Replication.Tests;

/// <summary>
/// Goal: a node that joins the hub gets a whole copy, wherever its last try ended. Method: a copy that breaks off behind its snapshot, and a hub whose
/// log does not continue it.
/// </summary>
public sealed class MemberDownloadTests : IDisposable
{
    private static readonly NodeId s_hub = NodeId.Parse("hub-0");

    private readonly TempDirectory _directory = new();
    private readonly HubStore _hub;
    private readonly ReplicaStore _copy;

    public MemberDownloadTests()
    {
        _hub = new(_directory.Sub("hub"));
        _copy = new(_directory.Sub("copy"), "hub-1");
        Put("first");
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private void Put(string key, string value = "v") => _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, key, value));

    private async Task<bool> FillAsync(Func<StoreProgress?> ask)
    {
        using var snapshots = new SnapshotSource(s_hub, _hub.Store, _ => new(1), new(), TimeProvider.System);
        using var log = new LogSource(s_hub, _hub.Store, new HubLogClock(_hub.Store, () => true, TimeProvider.System), new(), TimeProvider.System);
        var download = new MemberDownload(new(_copy.Store.Options.Node, RegionName.Parse("hub"), ""), _copy.Store, NullLogger.Instance);
        return await download.FillAsync(s_hub, snapshots, log, _ => Task.FromResult(ask()), Stop);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_copy_that_the_log_does_not_continue_is_replaced_by_a_new_snapshot(bool isRestored)
    {
        Assert.False(await FillAsync(() => null));
        Assert.Equal(_hub.Store.Progress.Position, _copy.Store.Progress.Position);
        Put("second");
        Put("third");
        if (isRestored)
        {
            lock (_hub.Store.Writing)
            {
                var progress = _hub.Store.Progress;
                _hub.Store.WriteAndPublish(new(), progress with { Position = progress.Position with { History = progress.Position.History.Restored(default, 1) } });
            }
        }
        else
        {
            _hub.Store.CutLog(_hub.Store.Progress.Position.Revision, Stop);
        }

        Assert.True(await FillAsync(() => _hub.Store.Progress));
        Assert.Equal(_hub.Hashes(), _copy.Hashes());
        Assert.Equal((_hub.Store.Progress.Position, _hub.Index), (_copy.Store.Progress.Position, _copy.Store.Progress.AppliedIndex));
    }

    /// <summary>While it copied much, the hub wrote much.</summary>
    [Fact]
    public async Task A_copy_ends_with_a_part_of_few_bytes_however_few_revisions_there_were()
    {
        Assert.False(await FillAsync(() => null));
        var value = new string('v', Limits.MaxValueBytes);
        Enumerable.Range(0, 17).ToList().ForEach(i => Put($"large-{i}", value));
        var parts = 0;
        Assert.True(await FillAsync(() =>
        {
            Put($"part-{++parts}");
            return _hub.Store.Progress;
        }));
        Assert.Equal(2, parts);
        Assert.Equal(_hub.Hashes(), _copy.Hashes());
    }

    [Fact]
    public async Task A_member_that_is_behind_takes_the_log_alone_and_only_from_one_that_tells_all_it_needs()
    {
        Assert.True(await FillAsync(() => _hub.Store.Progress));
        var (before, at) = (_copy.Store.Progress, _hub.Index);
        Put("second");
        async Task<(StoreProgress Progress, Term AppliedTerm)?> CopyAsync(LogIndex atLeast, Term term)
        {
            using var log = new LogSource(s_hub, _hub.Store, new HubLogClock(_hub.Store, () => true, TimeProvider.System), new(), TimeProvider.System);
            return await new MemberDownload(new(_copy.Store.Options.Node, RegionName.Parse("hub"), ""), _copy.Store, NullLogger.Instance)
                .CopyLogAsync(s_hub, log, atLeast, _ => Task.FromResult((_hub.Store.Progress, term)), Stop);
        }

        await Assert.ThrowsAsync<InvalidOperationException>(() => CopyAsync(_hub.Index.Next, new(3)));
        Assert.Null(await CopyAsync(_hub.Index, default));
        Assert.Equal((before, at), (_copy.Store.Progress, _copy.Store.Progress.AppliedIndex));

        // Until it begins its Raft log there, it has applied no entry.
        Assert.Equal((_hub.Store.Progress, new Term(3)), await CopyAsync(_hub.Index, new(3)));
        Assert.Equal((_hub.Store.Progress.Position, LogIndex.None), (_copy.Store.Progress.Position, _copy.Store.Progress.AppliedIndex));
        Assert.Equal(_hub.Hashes(), _copy.Hashes());

        // One that has a later state already, by a snapshot, does not wait for a node that lags.
        var raft = _directory.Sub("raft");
        RaftLogStore.Begin(_copy.Store, raft, _hub.Store.Progress with { AppliedIndex = _hub.Index.Next }, new(3));
        Assert.Equal(new RaftFloor(_hub.Index.Next, new(3)), _copy.Store.ReadRaftFloor());
        Assert.Null(await CopyAsync(_hub.Index, new(3)));
    }

    public void Dispose()
    {
        _copy.Dispose();
        _hub.Dispose();
        _directory.Dispose();
    }
}
