using System.Net;
using DotNext.IO;
using DotNext.IO.Log;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// A Raft log in files of the consensus library, where version 0.1 kept it with <c>Hub:RaftLog</c> = <c>files</c>. It is moved into the database
/// before the member takes part. A move that was interrupted begins again: the file that shows that there is such a log is deleted durably at the end.
/// </summary>
internal static class RaftFiles
{
    private const string Checkpoint = "checkpoint";

    private static readonly string[] s_directories = ["data", "metadata"];

    /// <summary>Entries that are in memory twice.</summary>
    private const int EntriesAtOnce = 1_000;

    /// <summary>True where a Raft directory has such a log.</summary>
    public static bool AreIn(string directory) => File.Exists(Path.Combine(directory, Checkpoint));

    /// <summary>Moves entries, term and vote. Throws <see cref="StorageException"/>: Corrupt where the log is damaged; it is left as it was then.</summary>
    /// <param name="chunkBytes">Size of one file of the log.</param>
    /// <param name="members">Everybody whom this member may have voted for.</param>
    public static async Task MoveAsync(NodeStore store, string directory, int chunkBytes, IEnumerable<EndPoint> members, CancellationToken cancellation)
    {
        var floor = store.ReadRaftFloor() ?? default;
        try
        {
            var files = new WriteAheadLog(
                new()
                {
                    Location = directory, ChunkSize = chunkBytes, HashAlgorithm = WriteAheadLog.IntegrityHashAlgorithm.XxHash3,
                    MemoryManagement = WriteAheadLog.MemoryManagementStrategy.PrivateMemory,
                },
                new NothingToApply(floor));
            await using (files.ConfigureAwait(false))
            {
                // Checks the hashes of all entries, before there is anything in the database.
                await files.InitializeAsync(cancellation).ConfigureAwait(false);
                await CopyAsync(files, store, directory, floor, members, cancellation).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is WriteAheadLog.HashMismatchException or WriteAheadLog.MissingPageException or WriteAheadLog.InternalException)
        {
            throw new StorageException(StorageFault.Corrupt, $"The Raft log in '{directory}' is corrupted: {e.Message} This member must be repaired.", e);
        }

        // Once it is gone, for good, the log in the database is the one that counts.
        File.Delete(Path.Combine(directory, Checkpoint));
        DirectorySync.Flush(directory);
        DeleteRest(directory);
    }

    private static async Task CopyAsync(
        WriteAheadLog files, NodeStore store, string directory, RaftFloor floor, IEnumerable<EndPoint> members, CancellationToken cancellation)
    {
        using var database = RaftLogStore.Open(store, directory);
        if (database.ReadAll().LastOrDefault() is { } moved)
        {
            // Of a move that was interrupted.
            database.CutOff(floor, moved.Index);
        }

        var last = floor;
        while (last.Index.Value < files.LastEntryIndex)
        {
            var end = Math.Min(files.LastEntryIndex, last.Index.Value + EntriesAtOnce);
            var entries = await files.ReadAsync(new Reader(last.Index.Next), last.Index.Value + 1, end, cancellation).ConfigureAwait(false);
            database.Append(entries, last, replacedTo: null);
            last = new(entries[^1].Index, entries[^1].Term);
        }

        database.Sync(last);
        database.SaveVotes(VotesOf(files, members));
    }

    private static RaftVotes VotesOf(IPersistentState log, IEnumerable<EndPoint> members)
    {
        // The library only says whether the vote, if there is one, was for somebody.
        var nobody = ClusterMemberId.FromEndPoint(new IPEndPoint(IPAddress.None, 0));
        var candidate = members.Select(ClusterMemberId.FromEndPoint).Where(id => log.IsVotedFor(id)).Append(nobody).First();
        return new(new(log.Term), log.IsVotedFor(nobody) ? (ReadOnlyMemory<byte>?)null : DotNextLog.BytesOf(candidate));
    }

    /// <summary>What a log that was moved has left, where the process ended before all of it was deleted.</summary>
    public static void DeleteRest(string directory)
    {
        File.Delete(Path.Combine(directory, "state"));
        foreach (var part in s_directories.Select(name => Path.Combine(directory, name)).Where(Directory.Exists))
        {
            Directory.Delete(part, recursive: true);
        }
    }

    /// <summary>The library applies what is committed as soon as it opens its log. All of it is in the store, or will be applied from the database.</summary>
    internal sealed class NothingToApply(RaftFloor floor) : IStateMachine
    {
        int IStateMachine.Version => HubStateMachine.ProtocolVersion;

        ISnapshot? ISnapshotManager.Snapshot => floor.Index == LogIndex.None ? null : new LogFloor(floor);

        ValueTask<long> IStateMachine.ApplyAsync(LogEntry entry, CancellationToken token) => new(entry.Index);

        ValueTask ISnapshotManager.ReclaimGarbageAsync(long watermark, CancellationToken token) => ValueTask.CompletedTask;
    }

    private sealed class Reader(LogIndex first) : ILogEntryConsumer<IRaftLogEntry, List<RaftLogEntry>>
    {
        public async ValueTask<List<RaftLogEntry>> ReadAsync<TEntry, TList>(TList entries, long? snapshotIndex, CancellationToken token)
            where TEntry : IRaftLogEntry
            where TList : IReadOnlyList<TEntry>
        {
            var read = new List<RaftLogEntry>(entries.Count);
            foreach (var entry in entries)
            {
                var payload = await entry.ToByteArrayAsync(null, token).ConfigureAwait(false);
                read.Add(new(new(first.Value + read.Count), new(entry.Term), entry.CommandId, entry.IsConfiguration, payload));
            }

            return read;
        }
    }
}
