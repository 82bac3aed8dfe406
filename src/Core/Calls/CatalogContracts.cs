using Quicksilver.Model;

namespace Quicksilver.Core;

/// <param name="Keyspace">Null where the status is not Ok.</param>
[GenerateSerializer, Immutable, Alias("qs.ResolveAnswer")]
internal sealed record ResolveAnswer(
    [property: Id(0)] ReadStatus Status,
    [property: Id(1)] AnswerContext Context,
    [property: Id(2)] KeyspaceInfo? Keyspace,
    [property: Id(3)] string? Problem) : IReadAnswer
{
    /// <summary><see cref="TimeCorrections.Text"/> if the keyspace was found: the rows of rights and rollouts have log times.</summary>
    [Id(4)] internal string? Corrections { get; init; }
}

/// <param name="After">Only names after this one; null for the first page.</param>
/// <param name="Limit">Most names of the page, 1 to <see cref="Limits.MaxScanRows"/>.</param>
[GenerateSerializer, Immutable, Alias("qs.ListKeyspacesRequest")]
internal sealed record ListKeyspacesRequest(
    [property: Id(0)] ReadRequirement Requirement,
    [property: Id(1)] KeyspaceName? After,
    [property: Id(2)] int Limit);

/// <param name="HasMore">True where names after the last one are left.</param>
[GenerateSerializer, Immutable, Alias("qs.ListKeyspacesAnswer")]
internal sealed record ListKeyspacesAnswer(
    [property: Id(0)] ReadStatus Status,
    [property: Id(1)] AnswerContext Context,
    [property: Id(2)] KeyspaceInfo[] Keyspaces,
    [property: Id(3)] bool HasMore,
    [property: Id(4)] string? Problem) : IReadAnswer;
