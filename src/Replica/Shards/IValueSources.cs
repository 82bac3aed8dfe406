using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>The other nodes that may have a value. Calls return null if the node does not answer in time, and do not throw.</summary>
internal interface IValueSources
{
    ValueTask<FetchAnswer?> AskOwnerAsync(ShardCopy copy, FetchRequest request);

    ValueTask<GetManyAnswer?> AskUpstreamAsync(KeyspaceId keyspace, GetManyRequest request);

    /// <summary>Connects to owners before a read needs them.</summary>
    void KeepLinks(IEnumerable<NodeId> owners);

    /// <summary>Another node of the region is ahead of this one: replication should look for a source that is further, at once.</summary>
    void OnBehind();
}
