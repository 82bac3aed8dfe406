using System.Buffers;
using System.Buffers.Binary;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>The first byte of a request. Those below 16 are those of DotNext's TCP transport (docs/internals/log-format.md).</summary>
internal enum RaftRequestKind : byte
{
    Unspecified = 0,
    Vote = 1,
    AppendEntries = 4,
    InstallSnapshot = 5,
    PreVote = 7,
    Synchronize = 9,
    Committed = 16,
    CommitNotice = 17,
    Moves = 18,
}

/// <summary>A request from one member to another, and how its answer is read.</summary>
internal interface IRaftRequest<TAnswer>
{
    int AnswerBytes { get; }

    void Write(IBufferWriter<byte> output);

    TAnswer ReadAnswer(ReadOnlySpan<byte> answer);
}

/// <param name="Term">The candidate's term. For a pre-vote, the one before the election.</param>
/// <param name="Last">The last entry of the candidate's log.</param>
internal sealed record VoteRequest(bool IsPreVote, ClusterMemberId Candidate, long Term, RaftFloor Last, int Version) : IRaftRequest<Result<byte>>
{
    public static int Bytes => ClusterMemberId.Size + 28;

    public int AnswerBytes => RaftWire.ResultBytes;

    public static VoteRequest Read(bool isPreVote, ReadOnlySpan<byte> bytes) =>
        new(isPreVote, RaftWire.ReadId(ref bytes), RaftWire.ReadInt64(ref bytes), RaftWire.ReadPosition(ref bytes), RaftWire.ReadInt32(ref bytes));

    public void Write(IBufferWriter<byte> output)
    {
        output.WriteStart(IsPreVote ? RaftRequestKind.PreVote : RaftRequestKind.Vote, Candidate, Term);
        output.WritePosition(Last);
        output.WriteInt32(Version);
    }

    public Result<byte> ReadAnswer(ReadOnlySpan<byte> answer) => RaftWire.ReadResult(answer);
}

/// <summary>AppendEntries without its entries.</summary>
/// <param name="Previous">The entry before the first of the request.</param>
internal readonly record struct AppendHeader(ClusterMemberId Leader, long Term, RaftFloor Previous, LogIndex Committed, int Count, int Version)
{
    public static int Bytes => ClusterMemberId.Size + 40;

    public static AppendHeader Read(ReadOnlySpan<byte> bytes) => new(
        RaftWire.ReadId(ref bytes), RaftWire.ReadInt64(ref bytes), RaftWire.ReadPosition(ref bytes), new(RaftWire.ReadInt64(ref bytes)),
        RaftWire.ReadInt32(ref bytes), RaftWire.ReadInt32(ref bytes));
}

/// <param name="Entries">With their payloads in memory.</param>
internal sealed record AppendRequest(AppendHeader Header, IReadOnlyList<IRaftLogEntry> Entries) : IRaftRequest<Result<ReplicationStatus>>
{
    public int AnswerBytes => 17;

    public void Write(IBufferWriter<byte> output)
    {
        output.WriteStart(RaftRequestKind.AppendEntries, Header.Leader, Header.Term);
        output.WritePosition(Header.Previous);
        output.WriteInt64(Header.Committed.Value);
        output.WriteInt32(Header.Count);
        output.WriteInt32(Header.Version);
        foreach (var entry in Entries)
        {
            var payload = entry.TryGetMemory(out var bytes) ? bytes : throw new InvalidOperationException("The payload of an entry is not in memory.");
            output.WriteEntry(new(new(entry.Term), entry.CommandId, entry.IsConfiguration, IsSnapshot: false, payload.Length));
            output.WriteFrame(payload.Span);
        }
    }

    public static void WriteAnswer(IBufferWriter<byte> output, Result<ReplicationStatus> answer)
    {
        output.WriteInt64(answer.Term);
        output.WriteInt64(answer.Value.LastIndex);
        output.WriteByte((byte)answer.Value.Result);
    }

    public Result<ReplicationStatus> ReadAnswer(ReadOnlySpan<byte> answer) => new()
    {
        Term = RaftWire.ReadInt64(ref answer),
        Value = new() { LastIndex = RaftWire.ReadInt64(ref answer), Result = (HeartbeatResult)answer[0] },
    };
}

/// <summary>InstallSnapshot: the leader has truncated its log. The request has no state, because a member that lacks it copies it from another one.</summary>
/// <param name="Members">The membership that the leader has applied.</param>
internal sealed record FloorRequest(ClusterMemberId Leader, long Term, RaftFloor Floor, HubConfiguration Members, int Version) : IRaftRequest<Result<byte>>
{
    /// <summary>Of the part before the membership.</summary>
    public static int Bytes => ClusterMemberId.Size + 28 + WireEntry.Bytes;

    public int AnswerBytes => RaftWire.ResultBytes;

    public static FloorRequest Read(ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> members) => new(
        RaftWire.ReadId(ref bytes), RaftWire.ReadInt64(ref bytes), new(new(RaftWire.ReadInt64(ref bytes)), WireEntry.Read(ref bytes).Term),
        MembershipText.Parse(members, new(RaftWire.ReadInt64(ref bytes))), RaftWire.ReadInt32(ref bytes));

    public void Write(IBufferWriter<byte> output)
    {
        output.WriteStart(RaftRequestKind.InstallSnapshot, Leader, Term);
        output.WriteInt64(Floor.Index.Value);
        output.WriteEntry(new(Floor.Term, CommandId: null, IsConfiguration: false, IsSnapshot: true, Length: 0));
        output.WriteInt64(Members.AsOf.Value);
        output.WriteInt32(Version);
        output.WriteFrame(MembershipText.Encode(Members));
        output.WriteFrame([]);
    }

    public Result<byte> ReadAnswer(ReadOnlySpan<byte> answer) => RaftWire.ReadResult(answer);
}

/// <summary>Asks for the leader's commit index. The answer is null if the member does not lead.</summary>
/// <param name="Committed">The caller's commit index. If it is lower, the leader replicates at once.</param>
internal sealed record SynchronizeRequest(long Committed) : IRaftRequest<long?>
{
    public const int Bytes = 8;

    public int AnswerBytes => 9;

    public void Write(IBufferWriter<byte> output)
    {
        output.WriteByte((byte)RaftRequestKind.Synchronize);
        output.WriteInt64(Committed);
    }

    public static void WriteAnswer(IBufferWriter<byte> output, long? committed)
    {
        output.WriteByte(committed is null ? (byte)0 : (byte)1);
        output.WriteInt64(committed ?? 0);
    }

    public long? ReadAnswer(ReadOnlySpan<byte> answer) => answer[0] == 0 ? null : BinaryPrimitives.ReadInt64LittleEndian(answer[1..]);
}

/// <summary>Tells a member that an entry is committed. The answer is true if its log has that entry.</summary>
internal sealed record CommittedRequest(RaftFloor Entry) : IRaftRequest<bool>
{
    public const int Bytes = 16;

    public int AnswerBytes => 1;

    public static CommittedRequest Read(ReadOnlySpan<byte> bytes) => new(RaftWire.ReadPosition(ref bytes));

    public void Write(IBufferWriter<byte> output)
    {
        output.WriteByte((byte)RaftRequestKind.Committed);
        output.WritePosition(Entry);
    }

    public bool ReadAnswer(ReadOnlySpan<byte> answer) => answer[0] != 0;
}

/// <summary>The leader tells a follower that an entry is committed. Unlike a request, it has no answer.</summary>
internal static class CommitNotice
{
    /// <summary>After the first byte it is a <see cref="CommittedRequest"/>.</summary>
    public static void Write(IBufferWriter<byte> output, RaftFloor entry)
    {
        output.WriteByte((byte)RaftRequestKind.CommitNotice);
        output.WritePosition(entry);
    }

    /// <summary>Whether the bytes of one read or write are a notice and nothing else.</summary>
    public static bool IsAllOf(ReadOnlySpan<byte> bytes) =>
        bytes.Length == 1 + CommittedRequest.Bytes && bytes[0] == (byte)RaftRequestKind.CommitNotice;
}
