using Orleans.Concurrency;
using Quicksilver.Client;

namespace Quicksilver.Cluster;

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
