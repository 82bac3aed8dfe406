using Orleans.Concurrency;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>A grain call that a node makes for a caller without a certificate, if that caller has the right to it.</summary>
/// <param name="Gateway">Of the node whose grain is meant; empty for the node that gets this.</param>
/// <param name="Method">The aliases of the interface and the method, such as <c>qs.IHub/Repair</c>.</param>
/// <param name="Key">Of the grain, as text.</param>
/// <param name="Arguments">Each as Orleans serializes it, without a cancellation token.</param>
[GenerateSerializer, Immutable, Alias("qs.AdminCall")]
internal sealed record AdminCall(
    [property: Id(0)] string Gateway, [property: Id(1)] string Method, [property: Id(2)] string Key, [property: Id(3)] Payload[] Arguments);

/// <summary>Judges and makes the calls of administration.</summary>
internal interface IAdminCalls
{
    /// <summary>
    /// Returns the serialized result. Throws <see cref="QuicksilverException"/>, or <see cref="TypeLoadException"/> if the node lacks
    /// the method.
    /// </summary>
    /// <param name="caller">Null for one with all rights.</param>
    Task<Payload> CallAsync(CallerIdentity? caller, AdminCall call, CancellationToken cancellation);
}

/// <summary><see cref="IAdminCalls"/> for dashboards and other nodes (key: 0).</summary>
[Alias("qs.IAdmin")]
internal interface IAdminGrain : IGrainWithIntegerKey, IExternalContract
{
    const string Type = "qs.admin";

    /// <inheritdoc cref="IAdminCalls.CallAsync"/>
    [Alias("Call"), AlwaysInterleave, ResponseTimeout("00:00:35")]
    Task<Payload> Call(CallerIdentity? caller, AdminCall call, CancellationToken cancellation = default);
}
