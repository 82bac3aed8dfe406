namespace Quicksilver.Api;

/// <summary>What the Consul port needs of its node beside <see cref="IApiNode"/>.</summary>
internal interface IConsulNode
{
    /// <summary>As <c>/healthz/ready</c>.</summary>
    bool IsReady { get; }

    /// <summary>Null if the node cannot evaluate the principal's rights now; a read then reports why.</summary>
    ConsulRights? FindRights(string principal, string keyspace);

    /// <summary>The ring that this node serves under a name; 0 for none.</summary>
    int RingOf(string keyspace);
}
