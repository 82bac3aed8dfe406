using Orleans.Concurrency;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <param name="Pin">Names the pinned View on its node; it is let go after <see cref="INodeGrain.PinLifetime"/>.</param>
[GenerateSerializer, Immutable, Alias("qs.PinAnswer")]
internal sealed record PinAnswer(
    [property: Id(0)] long Pin,
    [property: Id(1)] ClusterUuid Cluster,
    [property: Id(2)] LogPosition Position,
    [property: Id(3)] string? Problem)
{
    /// <summary>Always true for a pin. Without it, <c>qs</c> of version 0.7 would not call <see cref="INodeGrain.PollHash"/>.</summary>
    [Id(4)] internal bool CanPoll { get; init; }
}

/// <param name="Problem">Why there are no hashes; null when there are.</param>
[GenerateSerializer, Immutable, Alias("qs.StateHashAnswer")]
internal sealed record StateHashAnswer(
    [property: Id(0)] LogPosition Position,
    [property: Id(1)] ChainHash Chain,
    [property: Id(2)] ChainHash State,
    [property: Id(3)] long Rows,
    [property: Id(4)] string? Problem)
{
    /// <summary>While <see cref="INodeGrain.PollHash"/> has no result yet: about the part that is hashed, 0 to 1. Otherwise null.</summary>
    [Id(5)] public double? Share { get; init; }
}

/// <summary>How a node was at one moment.</summary>
/// <param name="Lag">As <see cref="NodeStatus.Lag"/>.</param>
/// <param name="Reads">Keys looked up and rows listed since the node started.</param>
[GenerateSerializer, Immutable, Alias("qs.NodeSample")]
internal readonly record struct NodeSample([property: Id(0)] Revision Revision, [property: Id(1)] TimeSpan? Lag, [property: Id(2)] long Reads)
{
    /// <summary>Null if it is not known.</summary>
    [Id(3)]
    internal long? LagRevisions { get; init; }
}

/// <summary>How a node was over the last quarter of an hour, or since it started.</summary>
/// <param name="Period">From one sample to the next.</param>
/// <param name="Age">Of the last one.</param>
/// <param name="Samples">The oldest first.</param>
[GenerateSerializer, Immutable, Alias("qs.NodeTrend")]
internal sealed record NodeTrend([property: Id(0)] TimeSpan Period, [property: Id(1)] TimeSpan Age, [property: Id(2)] NodeSample[] Samples);

/// <summary>
/// One node by name (key: the node id); the grain lives on that node. Status and comparison only, nothing on any data path.
/// </summary>
[Alias("qs.INode")]
internal interface INodeGrain : IGrainWithStringKey, IExternalContract
{
    /// <summary>How long a pinned View is kept after it was pinned or last polled.</summary>
    static readonly TimeSpan PinLifetime = TimeSpan.FromMinutes(2);

    [Alias("Status"), AlwaysInterleave]
    ValueTask<NodeStatus> Status();

    /// <summary>How the node was.</summary>
    [Alias("Trend"), AlwaysInterleave]
    ValueTask<NodeTrend> Trend();

    /// <summary>
    /// Pins the current View. To compare nodes while writes go on: pin all, take the greatest revision R of the pins, and ask
    /// each for its hash at R; each hashes its pinned View with the records up to R laid over it.
    /// </summary>
    [Alias("Pin"), AlwaysInterleave]
    ValueTask<PinAnswer> Pin();

    /// <summary>
    /// Chain and state hash at exactly <paramref name="at"/>, which is not before the pin. Waits until the node has reached it.
    /// </summary>
    /// <param name="keyspaces">Patterns of the keyspaces to hash beside the catalog, see <see cref="Subscription"/>; null for all that the node holds.</param>
    /// <param name="keepPin">Whether the pin is asked for again. Else it is let go.</param>
    [Alias("StateHash"), AlwaysInterleave, ResponseTimeout("00:02:00")]
    Task<StateHashAnswer> StateHash(long pin, Revision at, string[]? keyspaces, bool keepPin, CancellationToken cancellation = default);

    /// <summary>
    /// As <see cref="StateHash"/>, with the length and the hash of each value in place of the value: a node of a sharded region has no more than that of some.
    /// </summary>
    [Alias("StubHash"), AlwaysInterleave, ResponseTimeout("00:02:00")]
    Task<StateHashAnswer> StubHash(long pin, Revision at, string[]? keyspaces, bool keepPin, CancellationToken cancellation = default);

    /// <summary>
    /// As <see cref="StateHash"/> or <see cref="StubHash"/>, without their time limit: the first call starts the hash, and each waits
    /// some seconds for it. Repeat the call until the answer has no <see cref="StateHashAnswer.Share"/>.
    /// </summary>
    [Alias("PollHash"), AlwaysInterleave, ResponseTimeout("00:00:30")]
    Task<StateHashAnswer> PollHash(long pin, Revision at, string[]? keyspaces, bool byStubs, bool keepPin, CancellationToken cancellation = default);
}
