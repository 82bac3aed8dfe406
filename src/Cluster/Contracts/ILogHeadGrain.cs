using Orleans.Concurrency;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>
/// Tells a replica that pulls from a relay when this node has more (key: the node id).
/// </summary>
[Alias("qs.ILogHead")]
internal interface ILogHeadGrain : IGrainWithStringKey, IExternalContract
{
    const string Type = "qs.loghead";

    /// <summary>Describes the node once it is beyond a revision, or after a few seconds.</summary>
    [Alias("After"), AlwaysInterleave, ResponseTimeout("00:00:06")]
    ValueTask<SourceDescription> After(Revision revision, CancellationToken cancellation = default);
}
