using Orleans.Concurrency;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>Some rows of the access keyspace, in key order.</summary>
/// <param name="Rows">For each row its key and its value, as <c>bytes</c>.</param>
/// <param name="Next">The first key of the next page; empty after the last one.</param>
[GenerateSerializer, Immutable, Alias("qs.AccessPage")]
internal sealed record AccessPage([property: Id(0)] AccessVersion Version, [property: Id(1)] Payload Rows, [property: Id(2)] Payload Next);

/// <summary>The newest access rights that the node behind the gateway knows, whether it has applied them or not (key: 0).</summary>
[Alias("qs.IAccess")]
internal interface IAccessGrain : IGrainWithIntegerKey, IExternalContract
{
    /// <summary>Grain type, by which a node's manifest says whether its build has this grain.</summary>
    const string Type = "qs.access";

    /// <summary>Their version, as soon as the rows are others than those of <paramref name="seen"/>, or after some seconds.</summary>
    [Alias("Wait"), AlwaysInterleave, ResponseTimeout("00:00:08")]
    ValueTask<AccessVersion> Wait(AccessVersion seen);

    /// <summary>The rows from a key on.</summary>
    [Alias("Read"), AlwaysInterleave, ResponseTimeout("00:00:10")]
    ValueTask<AccessPage> Read(Payload start);
}
