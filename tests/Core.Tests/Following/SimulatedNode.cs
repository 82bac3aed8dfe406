using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Core.Tests;

internal enum SimulatedCondition
{
    Healthy,
    Down,
    Hanging,
    Overloaded,

    /// <summary>It gets the hub's revisions only now and then.</summary>
    Lagging,

    /// <summary>It serves what it has, and gets nothing new.</summary>
    Paused,
}

/// <summary>Answers reads at its position in the log of a hub, with the statuses of a real node. It never waits.</summary>
internal sealed class SimulatedNode(SimulatedHub hub, Random random)
{
    public const int PageRows = 3;

    public SimulatedCondition Condition { get; set; }

    public LogPosition At { get; set; } = hub.Position;

    /// <summary>The log is truncated up to here.</summary>
    public LogPosition Truncated { get; set; }

    private AnswerContext Context => new(SimulatedHub.Cluster, At, new(1_000), null);

    public ResolveAnswer Resolve(KeyspaceName name, ReadRequirement requirement) =>
        Admit(requirement) is { } refusal ? new(refusal, Context, null, null)
        : name.Value == FollowerSimulation.Keyspace && hub[At].Keyspace is { } id
            ? new(ReadStatus.Ok, Context, new(id, name, KeyspaceSettings.Default, new(1)), null)
            : new(ReadStatus.KeyspaceNotFound, Context, null, null);

    /// <summary>Half of the pages are shared ones, which are compressed and may be older than the node.</summary>
    public ScanAnswer Scan(KeyspaceId keyspace, ScanRequest request)
    {
        if ((Admit(request.Requirement) ?? Judge(keyspace, ReadStatus.KeyspaceNotFound)) is { } refusal)
        {
            return new(refusal, Context, default, default, null);
        }

        var isShared = random.Next(2) == 0;
        var older = AtRevision(Math.Max(0, At.Revision.Value - random.Next(6)));
        var readAt = isShared && hub[older].Keyspace == keyspace ? older : At;
        var rows = TestRows.PutsOf(hub[readAt].Rows).Where(put => put.Key.Span.SequenceCompareTo(request.Cursor.Span) > 0).Take(PageRows).ToArray();
        var bytes = RowBlock.Of(rows, isPage: true).Bytes;
        var next = rows.Length == PageRows ? rows[^1].Key.Memory : default;
        return new(ReadStatus.Ok, Context, new(isShared ? PageCompression.Compress(bytes.Span) : bytes), new(next), null)
        {
            RawLength = isShared ? bytes.Length : 0, ReadAt = readAt == At ? Revision.None : readAt.Revision,
        };
    }

    public WatchAnswer Watch(KeyspaceId keyspace, WatchRequest request)
    {
        if (request.After is not { } after)
        {
            return (Admit(request.Requirement) ?? Judge(keyspace, ReadStatus.KeyspaceNotFound)) is { } refusal ? Refuse(refusal) : Answer(default, At);
        }

        return Condition == SimulatedCondition.Overloaded ? Refuse(ReadStatus.Overloaded)
            : after.History.Replaces(At.History) ? Refuse(ReadStatus.Unavailable)
            : after.History != At.History ? Refuse(ReadStatus.ForeignPosition)
            : At.Revision <= after.Revision ? Answer(default, after)
            : Judge(keyspace, ReadStatus.KeyspaceDeleted) is { } status ? Refuse(status)
            : after.History == Truncated.History && after.Revision < Truncated.Revision ? Refuse(ReadStatus.TooOld)
            : ReadChanges(after.Revision.Value, request.Start);
    }

    /// <param name="start">Has the offset of a page in its bulk transaction.</param>
    private WatchAnswer ReadChanges(long after, Payload start)
    {
        var writer = new ByteWriter();
        if (hub[AtRevision(after + 1)] is { IsBulk: true, Changes: var bulk })
        {
            if (start.Span is not [var first])
            {
                return Refuse(ReadStatus.TooOld) with { Rest = new(new byte[] { 0 }) };
            }

            var end = Math.Min(first + PageRows, bulk.Length);
            Write(after + 1, bulk[first..end]);
            return Answer(writer.WrittenMemory, AtRevision(after + 1)) with { Rest = end < bulk.Length ? new(new[] { (byte)end }) : default };
        }

        for (var last = Math.Min(At.Revision.Value, after + random.Next(1, 8)); after < last && !hub[AtRevision(after + 1)].IsBulk; after++)
        {
            Write(after + 1, hub[AtRevision(after + 1)].Changes);
        }

        return Answer(writer.WrittenMemory, AtRevision(after));

        void Write(long revision, Change[] changes)
        {
            if (changes.Length > 0)
            {
                writer.WriteVarint(revision);
                writer.WriteRaw(RowBlock.Of(changes).Bytes.Span);
            }
        }
    }

    private ReadStatus? Admit(ReadRequirement requirement) => Condition == SimulatedCondition.Overloaded ? ReadStatus.Overloaded
        : requirement.Consistency == ReadConsistency.Eventual || At.Covers(requirement.AtLeast) ? null
        : At.History.Replaces(requirement.AtLeast.History) ? ReadStatus.ForeignPosition
        : ReadStatus.NotYet;

    private ReadStatus? Judge(KeyspaceId keyspace, ReadStatus missing) =>
        hub[At].IsDenied ? ReadStatus.Denied : hub[At].Keyspace != keyspace ? missing : null;

    private LogPosition AtRevision(long revision) => At with { Revision = new(revision) };

    private WatchAnswer Answer(ReadOnlyMemory<byte> changes, LogPosition to) => new(ReadStatus.Ok, Context, new(changes), to, default, null)
    {
        Staleness = Condition == SimulatedCondition.Paused ? Staleness.Paused : Staleness.None,
    };

    private WatchAnswer Refuse(ReadStatus status) => new(status, Context, default, default, default, null);
}
