using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>Asks the hub for what this node's View cannot answer. Every call returns null where the hub cannot be asked.</summary>
internal interface IHubReader
{
    /// <summary>
    /// Hub nodes: a revision that is not older than any write acknowledged before the call. Null in a region, which forwards.
    /// </summary>
    ValueTask<Revision?> ReadBarrierAsync(CancellationToken cancellation);

    /// <summary>Regions: lets the hub answer. Null on hub nodes, and where the link is down.</summary>
    ValueTask<TAnswer?> ForwardAsync<TAnswer>(Func<IGrainFactory, CancellationToken, ValueTask<TAnswer>> call, CancellationToken cancellation)
        where TAnswer : class;
}
