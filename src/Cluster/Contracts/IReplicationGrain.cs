using Orleans.Concurrency;
using Quicksilver.Model;

namespace Quicksilver.Contracts;

/// <summary>A pause or a pin that an operator has set on the pull of a replica. It ends by itself, and with the process of the node.</summary>
/// <param name="By">Who set it, as the caller named itself.</param>
/// <param name="Until">When it ends, by the clock of the node.</param>
/// <param name="Source">Gateway that the pull is pinned to; null for a pause.</param>
[GenerateSerializer, Immutable, Alias("qs.PullOverride")]
public sealed record PullOverride([property: Id(0)] string By, [property: Id(1)] DateTimeOffset Until, [property: Id(2)] string? Source)
{
    internal static readonly TimeSpan DefaultDuration = TimeSpan.FromMinutes(10);

    /// <summary>So that one that is forgotten does not outlast a shift.</summary>
    internal static readonly TimeSpan MaxDuration = TimeSpan.FromHours(4);
}

/// <summary>Where a replica pulls from, and what operators have set.</summary>
/// <param name="Source">Gateway that it is connected to; null for none.</param>
/// <param name="Candidates">Gateways that it can pull from, best first.</param>
/// <param name="Pause">Null unless it is paused.</param>
/// <param name="Pin">Null if it selects its source itself.</param>
[GenerateSerializer, Immutable, Alias("qs.SteeringStatus")]
public sealed record SteeringStatus(
    [property: Id(0)] string? Source,
    [property: Id(1)] string[] Candidates,
    [property: Id(2)] PullOverride? Pause,
    [property: Id(3)] PullOverride? Pin);

/// <param name="Status">Of the node, after the call.</param>
/// <param name="Refusal">Why nothing was changed; null on success.</param>
[GenerateSerializer, Immutable, Alias("qs.SteeringAnswer")]
internal sealed record SteeringAnswer([property: Id(0)] NodeStatus Status, [property: Id(1)] string? Refusal);

/// <summary>
/// The pull of one replica (key: the node id); the grain lives on that node and holds no state. Each call can be repeated. <c>by</c> is shown to operators
/// and logged; the node does not verify it.
/// </summary>
[Alias("qs.IReplication")]
internal interface IReplicationGrain : IGrainWithStringKey, IExternalContract
{
    [Alias("Status"), AlwaysInterleave]
    ValueTask<SteeringAnswer> Status();

    /// <summary>Stops the pull for a time from now, in place of an earlier pause. Pages that have arrived already are still applied.</summary>
    [Alias("Pause"), AlwaysInterleave]
    ValueTask<SteeringAnswer> Pause(TimeSpan duration, string by);

    /// <summary>Ends a pause, if there is one.</summary>
    [Alias("Resume"), AlwaysInterleave]
    ValueTask<SteeringAnswer> Resume(string by);

    /// <summary>Connects only to one of <see cref="SteeringStatus.Candidates"/> for a time from now, even if that does not work.</summary>
    [Alias("Pin"), AlwaysInterleave]
    ValueTask<SteeringAnswer> Pin(string source, TimeSpan duration, string by);

    /// <summary>Ends a pin, if there is one.</summary>
    [Alias("Unpin"), AlwaysInterleave]
    ValueTask<SteeringAnswer> Unpin(string by);
}
