using System.Buffers.Binary;
using System.IO.Hashing;
using Quicksilver.Core;
namespace Quicksilver.Model;

/// <summary>Who wants to pull, and from where on.</summary>
/// <param name="Gateway">Where the child's own cluster can be reached, for status; empty where nobody can ask it.</param>
/// <param name="Cluster">The cluster the child's data belongs to; zero for an empty child.</param>
/// <param name="Position">Position of the child; the first page starts after it.</param>
/// <param name="Chain">Chain hash of the child at its position: the source compares it with its own.</param>
/// <param name="Accepts">What pages may be compressed with; none where the way between them is short.</param>
/// <param name="Keyspaces">Patterns of the keyspaces that the child holds, see <see cref="Subscription"/>; null for all. The catalog comes along always.</param>
/// <remarks>ID 8 is retired.</remarks>
[GenerateSerializer, Immutable, Alias("qs.OpenPullRequest")]
internal sealed record OpenPullRequest(
    [property: Id(0)] NodeId Child,
    [property: Id(1)] RegionName Region,
    [property: Id(2)] string Gateway,
    [property: Id(3)] ClusterUuid Cluster,
    [property: Id(4)] LogPosition Position,
    [property: Id(5)] ChainHash Chain,
    [property: Id(6)] PageEncoding Accepts = PageEncoding.None,
    [property: Id(7)] string[]? Keyspaces = null)
{
    /// <summary>
    /// The newest history of the cluster that the child has, or has heard of from another node. A source whose history was replaced by it stops serving.
    /// None from a caller that is not a node.
    /// </summary>
    [Id(9)] public HistoryId Newest { get; init; }

    /// <summary>The caller has completed a backup up to <see cref="Position"/>, and needs no session.</summary>
    [Id(10)] public bool IsBackedUp { get; init; }

    /// <summary>As <see cref="OpenSnapshotRequest.AcceptsStubs"/>. If such a child is empty and its region is sharded, the answer is <see cref="OpenPullStatus.TooOld"/>.</summary>
    [Id(11)] public bool AcceptsStubs { get; init; }

    /// <summary>The <see cref="OpenPullAnswer.RestoreProof"/> that the child was given last.</summary>
    [Id(12)] internal PeerProof? RestoreProof { get; init; }

    /// <summary>The highest feature level whose records the child can apply; 0 from version 0.7, and from a backup.</summary>
    [Id(13)] internal int SupportedFeatureLevel { get; init; }
}

/// <summary>How the records of a page are packed. On the wire: explicit numbers, append-only.</summary>
internal enum PageEncoding : byte
{
    None = 0,

    /// <summary>Zstandard, with the last 32 KiB of records of the session as a raw dictionary (docs/internals/log-format.md).</summary>
    Zstd = 1,
}

/// <summary>Answer to a request to pull. On the wire: explicit numbers, append-only.</summary>
internal enum OpenPullStatus : byte
{
    Unspecified = 0,
    Open = 1,

    /// <summary>The child's position is before the oldest record the source has.</summary>
    TooOld = 2,

    /// <summary>The source is behind the child in the same history. Not divergence: try another source, or wait.</summary>
    SourceBehind = 3,

    /// <summary>Same revision, another chain hash, or another history: one of the two is wrong.</summary>
    Diverged = 4,

    /// <summary>The child's data belongs to another cluster.</summary>
    OtherCluster = 5,

    /// <summary>The child would pull from itself.</summary>
    Self = 6,

    /// <summary>
    /// The source has no data yet, is stopping, or serves as many children as it may. Or its data is from before a restore: the answer names the new history.
    /// </summary>
    Unavailable = 7,

    /// <summary>The source pulls from the child, straight or over others.</summary>
    Cycle = 8,

    /// <summary>The source does not hold all the keyspaces that the child asks for.</summary>
    NotHeld = 9,

    /// <summary>The child's certificate is not for its name.</summary>
    Refused = 10,
}

/// <param name="Session">Names the session in <see cref="NextPageRequest"/>.</param>
/// <param name="Source">Position of the source now.</param>
/// <param name="Oldest">First revision the source still has.</param>
/// <param name="Path">The source, the node it pulls from, and so on up to the hub; ends earlier where a node pulls from nobody at the moment.</param>
/// <param name="Chain">Chain hash of the source's log at the child's revision; empty where the source does not have it.</param>
[GenerateSerializer, Immutable, Alias("qs.OpenPullAnswer")]
internal sealed record OpenPullAnswer(
    [property: Id(0)] OpenPullStatus Status,
    [property: Id(1)] long Session,
    [property: Id(2)] ClusterUuid Cluster,
    [property: Id(3)] LogPosition Source,
    [property: Id(4)] Revision Oldest,
    [property: Id(5)] LogTime LogTime,
    [property: Id(6)] NodeId[] Path,
    [property: Id(7)] ChainHash Chain)
{
    /// <summary>The histories of restores that an operator has declared mistakes. Null for none.</summary>
    [Id(20)] public HistoryId[]? Dismissed { get; init; }

    /// <summary>True if <see cref="Source"/> names a restore that the source has only heard of.</summary>
    [Id(21)] public bool IsRestoreUnconfirmed { get; init; }

    /// <summary>Always <see cref="FeatureLevels.Baseline"/>. Without it, the <c>qs</c> of 0.7 would not compress a backup.</summary>
    [Id(22)] internal int FeatureLevel { get; init; }

    /// <summary>A hub member's signature of the history of a restored hub. Null without a restore.</summary>
    [Id(23)] internal PeerProof? RestoreProof { get; init; }

    /// <summary>Only for <see cref="OpenPullRequest.IsBackedUp"/>: the cluster's nodes, as text.</summary>
    [Id(24)] internal string? Roster { get; init; }
}

/// <summary>How a source is, for a child that looks for one.</summary>
/// <param name="Age">How long ago the source's own View was known to be the hub's newest; null where it does not know.</param>
/// <param name="Path">As in <see cref="OpenPullAnswer"/>.</param>
[GenerateSerializer, Immutable, Alias("qs.SourceDescription")]
internal sealed record SourceDescription(
    [property: Id(0)] NodeId Node,
    [property: Id(1)] ClusterUuid Cluster,
    [property: Id(2)] LogPosition Position,
    [property: Id(3)] Revision Oldest,
    [property: Id(4)] TimeSpan? Age,
    [property: Id(5)] NodeId[] Path)
{
    /// <inheritdoc cref="OpenPullAnswer.Dismissed"/>
    [Id(20)] public HistoryId[]? Dismissed { get; init; }

    /// <summary><see cref="TimeCorrections.Text"/>, for backups.</summary>
    [Id(21)] internal string? Corrections { get; init; }

    /// <summary>The hub's time, for a paused replica, which gets no pages. None if it is not known.</summary>
    [Id(22)] internal LogTime LogTime { get; init; }

    /// <inheritdoc cref="OpenPullAnswer.FeatureLevel"/>
    [Id(23)] internal int FeatureLevel { get; init; }

    /// <summary>Only in the answer to a replica that has named its revision: it lacks more than a few small records.</summary>
    [Id(24)] internal bool IsFarAhead { get; init; }
}

/// <summary>Asks for the next page of a session. Requests are numbered from 0 and answered in the order of their numbers.</summary>
/// <param name="Applied">How far the child has applied: lets the source report and, later, hold its log.</param>
/// <param name="MaxBytes">Most bytes of records; a page with anything has at least one record.</param>
/// <param name="MaxWait">How long the source may wait for something to send; at most 3 s.</param>
/// <param name="Pace">
/// The least time between two pages, while few records are waiting: so the requests of a long way are answered one by one over the time that
/// one takes, and none of them has to be waited for. At most 250 ms.
/// </param>
[GenerateSerializer, Immutable, Alias("qs.NextPageRequest")]
internal sealed record NextPageRequest(
    [property: Id(0)] long Session,
    [property: Id(1)] long Number,
    [property: Id(2)] Revision Applied,
    [property: Id(3)] int MaxBytes,
    [property: Id(4)] TimeSpan MaxWait,
    [property: Id(5)] TimeSpan Pace = default);

/// <summary>What a page is. On the wire: explicit numbers, append-only.</summary>
internal enum PageStatus : byte
{
    Unspecified = 0,
    Ok = 1,

    /// <summary>The source does not know the session or the number: open again.</summary>
    SessionLost = 2,

    /// <summary>The log was cut past the cursor while the session was open.</summary>
    TooOld = 3,

    /// <summary>The source found its own log damaged and does not serve it.</summary>
    SourceDamaged = 4,
}

/// <summary>
/// Records [<paramref name="From"/>, <paramref name="To"/>) of the change log, exactly as the source stores them, or nothing
/// new when the two are equal. For a child that holds some keyspaces: those of the records that are of them, so there may be none, and there
/// is nothing more for it before <paramref name="To"/>. The rest of the header is the time mark: it takes no revision.
/// </summary>
/// <param name="Source">Position of the source when it made the page.</param>
/// <param name="Oldest">First revision the source still has.</param>
/// <param name="LogTime">The leader's clock as the source knows it.</param>
/// <param name="SourceAge">How long ago the source's own View was known to be the hub's newest; zero at the hub.</param>
/// <param name="Records">Each record with its length in front.</param>
/// <param name="Path">As in <see cref="OpenPullAnswer"/>, where it changed since the last page; else null.</param>
/// <param name="RawBytes">Bytes of the records before they were packed; 0 where they were not.</param>
/// <param name="Chain">For a child that holds some keyspaces: chain of the log before <paramref name="To"/>, which it cannot work out; else empty.</param>
/// <param name="Checksum">
/// For a child that holds some keyspaces: XxHash3 over the records, before they were packed, seeded with that of From, To and Chain. What a way
/// changes of the log's chains would not show there otherwise.
/// </param>
[GenerateSerializer, Immutable, Alias("qs.LogPage")]
internal sealed record LogPage(
    [property: Id(0)] PageStatus Status,
    [property: Id(1)] ClusterUuid Cluster,
    [property: Id(2)] LogPosition Source,
    [property: Id(3)] Revision Oldest,
    [property: Id(4)] LogTime LogTime,
    [property: Id(5)] TimeSpan SourceAge,
    [property: Id(6)] Revision From,
    [property: Id(7)] Revision To,
    [property: Id(8)] Payload Records,
    [property: Id(9)] NodeId[]? Path = null,
    [property: Id(10)] PageEncoding Encoding = PageEncoding.None,
    [property: Id(11)] int RawBytes = 0,
    [property: Id(12)] ChainHash Chain = default,
    [property: Id(13)] ulong Checksum = 0)
{
    /// <summary>True if an operator has paused the source's own replication.</summary>
    [Id(14)] public bool IsSourcePaused { get; init; }

    /// <summary>True where it is as its source made it.</summary>
    public bool IsWhole => Checksum == ComputeChecksum();

    /// <summary>The same, with its checksum.</summary>
    public LogPage Sealed() => this with { Checksum = ComputeChecksum() };

    private ulong ComputeChecksum()
    {
        Span<byte> head = stackalloc byte[(2 * sizeof(long)) + ChainHash.SizeBytes];
        BinaryPrimitives.WriteInt64BigEndian(head, From.Value);
        BinaryPrimitives.WriteInt64BigEndian(head[sizeof(long)..], To.Value);
        Chain.Write(head[(2 * sizeof(long))..]);
        return XxHash3.HashToUInt64(Records.Span, (long)XxHash3.HashToUInt64(head));
    }
}
