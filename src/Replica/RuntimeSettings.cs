using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replication;

namespace Quicksilver.Replica;

/// <summary>What the parts below a node's silo go by, checked: a node's (<c>NodeSettings</c>), or an embedded replica's (<see cref="QuicksilverReplicaOptions"/>).</summary>
internal sealed record RuntimeSettings(NodeId NodeId, RegionName Region, string DataDirectory, IReadOnlyList<string> Upstreams, Subscription Keyspaces)
{
    public NodeRole Role { get; init; } = NodeRole.Replica;

    /// <summary>Where clients and other nodes reach this one; empty for an embedded replica.</summary>
    public string Gateway { get; init; } = "";

    /// <summary>An embedded replica's certificate; a node's is loaded by its host.</summary>
    public CertificateFiles? Certificate { get; init; }

    public GatewayLinkOptions Link { get; init; } = new() { Gateways = [] };

    public long BlockCacheBytes { get; init; }

    public int HotRows { get; init; }

    public long CacheBytes { get; init; }

    public long? MinFreeDiskBytes { get; init; }

    /// <summary>Measures the free disk space; null for the file system's figure. For tests, which fill a disk under a running node.</summary>
    public Func<long>? FreeBytes { get; init; }

    public int MaxWaiters { get; init; }

    /// <summary>
    /// How long the hub may take to answer a read that this node hands on; null for the default. For tests: whoever shares a machine with others may
    /// get no processor for seconds.
    /// </summary>
    public TimeSpan? Patience { get; init; }

    /// <summary>Longest value that a hub node lets in, bytes.</summary>
    public long MaxValueBytes { get; init; } = Limits.MaxLargeValueBytes;

    public TimeSpan MaxLag { get; init; }

    public bool ServeWhenDiverged { get; init; }

    /// <summary>As <c>Rollouts:Ignore</c>.</summary>
    public bool IgnoresRings { get; init; }

    /// <summary>See <see cref="SetupAdvice"/>.</summary>
    public string? Setup { get; init; }

    public required SourceOptions Sources { get; init; }

    public required ScrubOptions Scrub { get; init; }

    public required RetentionOptions Retention { get; init; }
}
