using System.Net;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Sequencing.Tests;

/// <summary>
/// Goal: a member whose Raft log version 0.1 kept in files has all of it, and what it promised, in its database. Method: logs as that version wrote
/// them, moved, also after a move that was interrupted.
/// </summary>
public sealed class RaftFilesTests : IDisposable
{
    private const int ChunkBytes = 1 << 20;

    private static readonly IPEndPoint[] s_members = [new(IPAddress.Loopback, 4001), new(IPAddress.Loopback, 4002), new(IPAddress.Loopback, 4003)];

    private readonly TempDirectory _directory = new();
    private readonly DataDirectory _data;
    private readonly NodeStore _store;

    public RaftFilesTests()
    {
        _data = DataDirectory.Take(_directory.Sub("hub"));
        _store = NodeStore.Open(_data, StoreOptions.For(NodeId.Parse("hub-0")));
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static ClusterMemberId IdOf(int member) => ClusterMemberId.FromEndPoint(s_members[member]);

    /// <summary>A log with entries of term 1 and more than are moved at once, whose member has voted in term 3.</summary>
    private async Task WriteFilesAsync(int commands, ClusterMemberId? candidate)
    {
        await using var log = new DurableWriteAheadLog(
            new() { Location = _data.RaftPath, ChunkSize = ChunkBytes, HashAlgorithm = WriteAheadLog.IntegrityHashAlgorithm.XxHash3 });
        await log.InitializeAsync(Stop);
        IRaftLog raft = log;
        await raft.UpdateTermAsync(1, resetLastVote: true, Stop);
        await raft.AppendAsync(new EmptyLogEntry { Term = 1 }, Stop);
        for (var i = 1; i <= commands; i++)
        {
            await raft.AppendAsync(new BinaryLogEntry { Content = PayloadOf(i), Term = 1, CommandId = HubStateMachine.CommandKind + 1 }, Stop);
        }

        await raft.CommitAsync(commands / 2, Stop);
        await raft.UpdateTermAsync(3, resetLastVote: true, Stop);
        if (candidate is { } id)
        {
            await raft.UpdateVotedForAsync(id, Stop);
        }

        await log.FlushAsync(Stop);
    }

    private static byte[] PayloadOf(int command) => [.. BitConverter.GetBytes(command), .. new byte[command % 50]];

    private Task MoveAsync() => RaftFiles.MoveAsync(_store, _data.RaftPath, ChunkBytes, s_members, Stop);

    private RaftVotes AssertMoved(int commands)
    {
        Assert.False(RaftFiles.AreIn(_data.RaftPath));
        Assert.Equal(["mark"], Directory.EnumerateFileSystemEntries(_data.RaftPath).Select(Path.GetFileName));
        using var log = RaftLogStore.Open(_store, _data.RaftPath);
        var entries = log.ReadAll().ToList();
        Assert.Equal(commands + 1, entries.Count);
        Assert.Equal((new Term(1), (int?)null, 0), (entries[0].Term, entries[0].CommandId, entries[0].Payload.Length));
        Assert.All(entries.Skip(1), (entry, i) => Assert.Equal(PayloadOf(i + 1), entry.Payload.ToArray()));
        return log.Votes;
    }

    [Theory]
    [InlineData(null)]
    [InlineData(1)]
    public async Task Entries_term_and_vote_are_moved_into_the_database(int? candidate)
    {
        await WriteFilesAsync(2_500, candidate is { } member ? IdOf(member) : null);
        Assert.True(RaftFiles.AreIn(_data.RaftPath));
        await MoveAsync();
        var votes = AssertMoved(2_500);
        Assert.Equal(new(3), votes.Term);
        Assert.Equal(candidate is { } voted ? DotNextLog.BytesOf(IdOf(voted)).ToArray() : null, votes.Candidate?.ToArray());
    }

    /// <summary>The member that it voted for may have been removed since. It must not vote a second time in that term.</summary>
    [Fact]
    public async Task A_vote_for_a_member_that_is_not_known_any_more_still_counts()
    {
        await WriteFilesAsync(1, ClusterMemberId.FromEndPoint(new IPEndPoint(IPAddress.Loopback, 4999)));
        await MoveAsync();
        var candidate = AssertMoved(1).Candidate;
        Assert.NotNull(candidate);
        Assert.All(s_members, (_, i) => Assert.NotEqual(DotNextLog.BytesOf(IdOf(i)).ToArray(), candidate.Value.ToArray()));
    }

    [Fact]
    public async Task A_move_that_was_interrupted_begins_again()
    {
        await WriteFilesAsync(10, IdOf(0));
        using (var log = RaftLogStore.Open(_store, _data.RaftPath))
        {
            // What an earlier move had written by then, and more than there is now.
            var written = Enumerable.Range(1, 20).Select(i => new RaftLogEntry(new(i), new(1), CommandId: null, IsConfiguration: false, new byte[3])).ToList();
            log.Append(written, default, replacedTo: null);
            log.Sync(new(new(20), new(1)));
        }

        await MoveAsync();
        AssertMoved(10);
    }

    [Fact]
    public async Task What_is_left_of_a_log_that_was_moved_is_deleted_at_the_next_start()
    {
        await WriteFilesAsync(1, null);
        File.Delete(Path.Combine(_data.RaftPath, "checkpoint"));
        RaftLogStore.Open(_store, _data.RaftPath).Dispose();
        RaftFiles.DeleteRest(_data.RaftPath);
        Assert.Equal(["mark"], Directory.EnumerateFileSystemEntries(_data.RaftPath).Select(Path.GetFileName));
    }

    [Fact]
    public async Task A_log_that_is_damaged_is_refused_and_left_as_it_is()
    {
        await WriteFilesAsync(20, null);
        var file = Directory.GetFiles(Path.Combine(_data.RaftPath, "data")).MaxBy(file => new FileInfo(file).Length)!;
        var bytes = await File.ReadAllBytesAsync(file, Stop);
        bytes[bytes.AsSpan().IndexOf(PayloadOf(15))] ^= 1;
        await File.WriteAllBytesAsync(file, bytes, Stop);
        Assert.Equal(StorageFault.Corrupt, (await Assert.ThrowsAsync<StorageException>(MoveAsync)).Fault);
        Assert.True(RaftFiles.AreIn(_data.RaftPath));
        Assert.Equal(bytes, await File.ReadAllBytesAsync(file, Stop));
    }

    public void Dispose()
    {
        _store.Dispose();
        _data.Dispose();
        _directory.Dispose();
    }
}
