using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// What every answer says beside its result: whose it is, where the answering node stands, and what time the log has, from
/// which the next operation ids are made.
/// </summary>
/// <param name="Cluster">Zero until the hub has formed, or until a replica has heard from it.</param>
/// <param name="Position">For a read, the position of the one View that answered it; for a write, at or after the write.</param>
/// <param name="LogTime">The leader's clock as this node knows it, now; never ahead of what the leader would stamp by more than <c>OperationWindow.MaxLead</c>.</param>
/// <param name="WriteGateway">Gateway of the node that can take writes without forwarding them, or null where not known.</param>
[GenerateSerializer, Immutable, Alias("qs.AnswerContext")]
internal readonly record struct AnswerContext(
    [property: Id(0)] ClusterUuid Cluster,
    [property: Id(1)] LogPosition Position,
    [property: Id(2)] LogTime LogTime,
    [property: Id(3)] string? WriteGateway)
{
    /// <summary>In a refusal: the history that the request named, if an operator has declared its restore a mistake. Else null.</summary>
    [Id(20)] public HistoryId? Dismissed { get; init; }

    /// <summary>
    /// If a ring or the stable copy of a staged keyspace was read: the copy that the caller's region has at <see cref="Position"/>, under
    /// the staged name. Only for a caller with <see cref="ReadRequirement.KnowsRings"/>.
    /// </summary>
    [Id(21)] internal KeyspaceInfo? Ring { get; init; }

    /// <summary>In the answer to a get, in place of a <see cref="Ring"/> that is the copy that was read. It costs less to send.</summary>
    [Id(22)] internal bool IsOwnRing { get; init; }

    internal bool IsOfStaged => IsOwnRing || Ring is not null;
}
