using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Several commands, each all or nothing by itself; a single commit is a batch of one.</summary>
/// <param name="Commands">See <see cref="CommandBatch"/>. At most <see cref="Limits.MaxCommandsPerBatch"/>.</param>
[GenerateSerializer, Immutable, Alias("qs.CommitManyRequest")]
internal sealed record CommitManyRequest([property: Id(0)] Payload Commands)
{
    /// <summary>From a node of the hub to its leader: which call it is. None elsewhere.</summary>
    [Id(1)] public CallId Call { get; init; }

    /// <summary>
    /// The cluster that the commands are for; none where the sender does not know one yet. A node of another cluster, to which an address may
    /// have come to lead, refuses them all as Unavailable: they name keyspaces by numbers that it has as well.
    /// </summary>
    [Id(2)] public ClusterUuid Cluster { get; init; }

    /// <summary>The principal who wants all of these commands; null for whoever is trusted with everything. As <see cref="ReadRequirement.OnBehalf"/>.</summary>
    [Id(3)] public string? OnBehalf { get; init; }

    /// <summary>
    /// The newest history of <see cref="Cluster"/> that the sender has seen; none if it has seen none. The commands are
    /// committed in this history only. A node that knows another one as the newest refuses them all as Unavailable, and its answer names that one.
    /// </summary>
    [Id(4)] public HistoryId History { get; init; }

    /// <summary>
    /// Names of writers with a certificate, for the change log: one for each command, or one for all. They give no right, and are not part of what makes
    /// a retry the same request. Null for none.
    /// </summary>
    [Id(5)] public string?[]? Authors { get; init; }

    /// <summary>
    /// As <see cref="ReadRequirement.Credential"/>: one for each command, or one for all. Not part of what makes a retry the
    /// same request. Null for none.
    /// </summary>
    [Id(6)] internal string?[]? Credentials { get; init; }

    /// <summary>From a client with a certificate to a region: one of its <see cref="WriteTokens"/>, for all commands. Null for none.</summary>
    [Id(7)] internal string? Token { get; init; }

    /// <summary>Set by the gateway that has taken the call, if certificates are limited. It is never sent.</summary>
    [field: NonSerialized]
    internal CommitScreen? Screen { get; init; }
}

/// <summary>Sends the commands that their caller may make, and answers for all of them.</summary>
/// <param name="commands">Valid, and wrapped with their principal if the request names one.</param>
internal delegate ValueTask<CommitManyAnswer> CommitScreen(
    IReadOnlyList<ReadOnlyMemory<byte>> commands, Func<IReadOnlyList<ReadOnlyMemory<byte>>, ValueTask<CommitManyAnswer>> send);

/// <param name="Outcomes">One per command, in the order of the request.</param>
[GenerateSerializer, Immutable, Alias("qs.CommitManyAnswer")]
internal sealed record CommitManyAnswer(
    [property: Id(0)] CommitOutcome[] Outcomes,
    [property: Id(1)] AnswerContext Context);
