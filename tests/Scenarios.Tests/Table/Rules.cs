using Quicksilver.Model;

namespace Quicksilver.Scenarios.Tests.Table;

/// <param name="When">As in the table of docs/consistency.md.</param>
/// <param name="Refusal">Null if the request is served.</param>
internal sealed record Rule(string When, QuicksilverErrorCode? Refusal, Func<Cell, bool> AppliesTo)
{
    public string Answer => Refusal is { } code ? $"`{code}`" : "served";
}

/// <summary>What a node must answer. The first rule that applies counts.</summary>
internal static class Rules
{
    public static IReadOnlyList<Rule> All { get; } =
    [
        new(
            "the node has no data, and no upstream that answers for it", QuicksilverErrorCode.Unavailable,
            cell => cell.State == State.Empty || cell is { Caller: Caller.Embedded, Credential: Credential.Revoked }),
        new(
            "the .NET client connects with a revoked key, token or certificate", QuicksilverErrorCode.NotAGateway,
            cell => cell.IsRevoked
                && cell.Caller is Caller.SdkWithCertificate or Caller.SdkWithCredentials or Caller.SdkOverFrames or Caller.LiveTable),
        new(
            "the key, secret or trust rule was removed, also while the node was paused or low on disk",
            QuicksilverErrorCode.CredentialsNeeded, cell => cell.IsRevoked),
        new(
            "a write or a `Linearizable` read, and no leader is reachable", QuicksilverErrorCode.Unavailable,
            cell => cell.NeedsLeader && (IsCutOff(cell.State) || cell.State is State.CannotForward or State.AwaitingMove)),
        new(
            "a write or a `Linearizable` read, and the hub is fenced", QuicksilverErrorCode.Unavailable,
            cell => cell is { NeedsLeader: true, State: State.Fenced }),
        new(
            "a write that adds data, except to access rights, and the hub is low on disk", QuicksilverErrorCode.Unavailable,
            cell => cell is { IsWrite: true, State: State.HubLowOnDisk }),
        new(
            "a write to a staged keyspace, and not to `NAME.next`", QuicksilverErrorCode.GuardRefused,
            cell => cell.Operation == Operation.WriteStaged),
        new(
            "the node does not replicate the keyspace", QuicksilverErrorCode.KeyspaceNotHeld,
            cell => cell is { Operation: Operation.GetElsewhere, Node: Node.Partial }),
        new(
            "the value is neither on the node nor in its cache, and no owner or upstream is reachable", QuicksilverErrorCode.Unavailable,
            cell => cell is { Operation: Operation.GetUnread, Caller: not Caller.Embedded }
                and ({ Node: Node.CacheOnly, State: State.CutOff } or { State: State.OwnerDown })),
        new("anything else", null, _ => true),
    ];

    public static Rule Of(Cell cell) => All.First(rule => rule.AppliesTo(cell));

    public static bool IsCutOff(State state) => state is State.CutOff or State.OwnerDown;

    /// <summary>Whether the hub takes a write, and the nodes apply it.</summary>
    public static bool Flows(State state) => state is State.Healthy or State.WarmingUp or State.Moving or State.TimeCorrected or State.Restored;

    /// <summary>Whether <c>qs status</c> exits with 6. The cells check <see cref="Flows"/> with real writes.</summary>
    public static bool IsDegraded(State state) => !Flows(state) && state != State.Paused;

    public static string? AlertOf(State state) => state switch
    {
        State.Empty or State.OwnerDown => "QuicksilverNodeDown",
        _ => IsDegraded(state) ? "QuicksilverDegraded" : null,
    };

    public static bool IsReady(Node node, State state) =>
        state is not (State.Empty or State.AwaitingMove) && !(state is State.WarmingUp or State.LowOnDisk && node != Node.Hub);

    /// <summary>How the state that <c>qs status</c> shows for a node must start.</summary>
    public static string[] StatusOf(Node node, State state) => (node, state) switch
    {
        (Node.Hub, State.HubLowOnDisk) or (not Node.Hub, State.LowOnDisk) => ["disk nearly full"],
        (_, State.Fenced) => ["fenced"],
        (Node.Hub, State.CutOff or State.AwaitingMove) => ["no leader"],
        (Node.Hub, _) => ["leading", "following"],
        (_, State.Paused) => ["paused"],

        // The nodes of a region replicate from each other while the hub is unreachable.
        (Node.Owner or Node.Edge or Node.Full or Node.BehindRelay, State.CutOff or State.OwnerDown) =>
            ["disconnected", "retrying", "connecting", "pulling"],
        (_, State.Empty or State.CutOff) => ["disconnected", "retrying"],
        _ => ["pulling"],
    };
}
