using System.Net;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Replication;
using Quicksilver.Sequencing;

namespace Quicksilver.Hosting;

/// <summary>Ports of a node. All are bound to <see cref="NodeSettings.BindAddress"/>.</summary>
/// <param name="Gateway">Where clients and links of other regions connect. Default 30000.</param>
/// <param name="Silo">Orleans binds it, and nothing connects to it. Default 11111.</param>
/// <param name="Http">Health and metrics. Default 8080.</param>
internal sealed record NodePorts(
    int Gateway = KnownSettings.DefaultGatewayPort, int Silo = KnownSettings.DefaultSiloPort, int Http = KnownSettings.DefaultHttpPort);

/// <summary>Everything that configures one node, read once at start and checked.</summary>
internal sealed record NodeSettings
{
    public required NodeRole Role { get; init; }

    public required NodeId NodeId { get; init; }

    /// <summary>The region; <c>hub</c> for hub nodes. Also the Orleans cluster id: one cluster per region.</summary>
    public required RegionName Region { get; init; }

    public required string DataDirectory { get; init; }

    public NodePorts Ports { get; init; } = new();

    /// <summary>The address that other nodes connect to. Default loopback; another one needs a certificate, or AllowInsecure.</summary>
    public IPAddress Address { get; init; } = IPAddress.Loopback;

    /// <summary>Null if the settings have an IP address.</summary>
    internal OwnName? Name { get; init; }

    /// <summary>
    /// True if the name that <c>init</c> or <c>join</c> got leads only to loopback here. The node then listens on all addresses, and
    /// announces only the name. A node that was set up by hand, or behind a proxy, may be on loopback on purpose.
    /// </summary>
    internal bool HasOnlyName =>
        this is { Certificate: not null, KnownHub: not null, Name.IsHidden: true }
        && (AdvertisedGateway is null || BindAddress is not null);

    /// <summary>The address all ports are bound to; a wildcard for all addresses of the machine. Null, the default, for <see cref="Address"/>.</summary>
    public IPAddress? BindAddress { get; init; }

    /// <summary><c>HOST:PORT</c> at which others reach the gateway port; null, the default, for <see cref="Address"/> with that port.</summary>
    public string? AdvertisedGateway { get; init; }

    /// <summary>The node's certificate, which secures all its ports; null for a node without TLS.</summary>
    internal CertificateFiles? Certificate { get; init; }

    /// <summary>The file of the authority with which a hub member signs certificates; null if it signs none.</summary>
    internal string? Authority { get; init; }

    /// <summary>Of the certificates that this hub member signs for nodes that renew them.</summary>
    internal TimeSpan CertificateLife { get; init; } = KnownSettings.CertificateLife.Default;

    /// <summary>Null unless this node was set up by <c>quicksilver init</c> or <c>join</c>.</summary>
    internal HubFile? KnownHub { get; init; }

    /// <summary>The gateways of <see cref="KnownHub"/>; null if the settings name the upstreams.</summary>
    internal Func<IReadOnlyList<string>>? LearnedUpstreams { get; init; }

    internal IReadOnlyList<string> CurrentUpstreams => LearnedUpstreams?.Invoke() ?? Upstreams;

    /// <summary>Only chooses the <see cref="SetupAdvice"/>. The chart is known by its paths.</summary>
    internal string? Setup => this switch
    {
        { KnownHub: not null, Role: NodeRole.Hub } or { LearnedUpstreams: not null } => SetupAdvice.Joined,
        { DataDirectory: "/data/node" } when Certificate?.Certificate == $"/etc/quicksilver/{NodeId}.pem" => SetupAdvice.Chart,
        { IsOfDevelopment: true } => SetupAdvice.Development,
        _ => null,
    };

    /// <summary>As <see cref="PeerTransport.AllowsPlain"/>.</summary>
    internal bool AllowsPlain { get; init; }

    /// <summary>What <see cref="Certificate"/> names, in use. Set by the host, which owns it.</summary>
    internal PeerTransport? Transport { get; init; }

    /// <summary>The port for Consul's KV reads; null, the default, for none.</summary>
    internal ConsulPort? Consul { get; init; }

    /// <summary>For an issuer that gives its keys only to callers with a token; null, the default, for none.</summary>
    internal DiscoveryAccess? Discovery { get; init; }

    /// <summary>Null, the default, for no audit trail.</summary>
    internal AuditOptions? Audit { get; init; }

    /// <summary>True for a node of the development cluster, whose ports have other settings.</summary>
    internal bool IsOfDevelopment { get; init; }

    /// <summary>True if the node has a process of its own, whose code has not run yet.</summary>
    internal bool WarmsUp { get; init; }

    /// <summary>
    /// True in the tests of an application. Its newer OpenTelemetry may not fit our exporter for Prometheus, which uses its internals.
    /// </summary>
    internal bool IsTestServer { get; init; }

    /// <summary>Hub only: all members, this one included.</summary>
    public IReadOnlyList<HubMember> HubMembers { get; init; } = [];

    /// <summary>Replica only: gateways to pull from and to send writes to, in order of preference.</summary>
    public IReadOnlyList<string> Upstreams { get; init; } = [];

    /// <summary>Replica: when a source is left for another.</summary>
    public SourceOptions Sources { get; init; } = new();

    /// <summary>Replica: how the link to the upstream behaves; its gateways are <see cref="Upstreams"/>. For tests, which cannot wait for seconds.</summary>
    internal GatewayLinkOptions Link { get; init; } = new() { Gateways = [] };

    /// <summary>As <see cref="RuntimeSettings.Patience"/>, and the deadline of operations over HTTP and gRPC that name none.</summary>
    internal TimeSpan? Patience { get; init; }

    /// <summary>Replica: how many nodes of the region pull from outside; the others pull from them. Default 1.</summary>
    public int Relays { get; init; } = KnownSettings.Relays.Default;

    /// <summary>Replica: with more lag than this the node is not ready, while it knows of records that it does not have. Default 30 s.</summary>
    public TimeSpan MaxLag { get; init; } = KnownSettings.MaxLag.Default;

    /// <summary>Replica: go on serving reads where the node stopped because it and its sources have different histories. Default no.</summary>
    public bool ServeWhenDiverged { get; init; }

    /// <summary>Serve the stable copies of staged keyspaces, and not the rings of this region.</summary>
    internal bool IgnoresRings { get; init; }

    /// <summary>Origins whose pages may evaluate flags, such as <c>https://shop.example</c>. Default none.</summary>
    public IReadOnlyList<string> FlagOrigins { get; init; } = [];

    /// <summary>The keyspace of OFREP requests that name none. Default <c>flags</c>.</summary>
    public KeyspaceName FlagKeyspace { get; init; } = DefaultFlagKeyspace;

    internal static KeyspaceName DefaultFlagKeyspace => KeyspaceName.Parse("flags");

    /// <summary>Replica: the keyspaces to hold. Default all.</summary>
    public Subscription Keyspaces { get; init; } = Subscription.All;

    /// <summary>How the data is looked through for damage.</summary>
    public ScrubOptions Scrub { get; init; } = new();

    /// <summary>How much of the change log is kept.</summary>
    public RetentionOptions Retention { get; init; } = new();

    /// <summary>Free disk space below which the node takes no new data, bytes. Null, the default, is a twentieth of the disk, 64 to 512 MiB.</summary>
    public long? MinFreeDiskBytes { get; init; }

    /// <inheritdoc cref="RuntimeSettings.FreeBytes"/>
    internal Func<long>? FreeBytes { get; init; }

    /// <summary>Memory for table blocks of the database, their indexes and filters, bytes. Default <see cref="DefaultBlockCacheBytes"/>.</summary>
    public long BlockCacheBytes { get; init; } = DefaultBlockCacheBytes;

    /// <summary>
    /// An eighth of the memory that this process may use, at least 64 MiB and at most 8 GiB; taken only as there are blocks to keep. A node is there
    /// to read: with all blocks in memory a get takes half the time (docs/internals/profiles.md).
    /// </summary>
    public static long DefaultBlockCacheBytes { get; } = Math.Clamp(MemoryPlan.AvailableBytes / 8, 64L << 20, 8L << 30);

    /// <summary>About how many of the rows that are read most are kept in memory; 0 for none. Default <see cref="DefaultHotRows"/>.</summary>
    public int HotRows { get; init; } = DefaultHotRows;

    /// <summary>
    /// One for each 16 KiB of the memory that this process may use, at least 1,000 and at most 2,000,000: with rows of 150 bytes an
    /// eightieth of it, with the largest that enter a fifteenth, where it is more than the least. Reads of 64 rows that are all there are three
    /// to four times as fast (docs/internals/profiles.md).
    /// </summary>
    public static int DefaultHotRows { get; } = Storage.RowCache.CapacityFor(MemoryPlan.AvailableBytes);

    /// <summary>In a sharded region: most disk space for fetched values of shards that the node does not own, bytes; 0 for none. Default 1 GiB.</summary>
    public long CacheMaxBytes { get; init; } = KnownSettings.CacheMaxBytes.Default;

    /// <summary>Most commands that wait for the sequencer. Default 65,536.</summary>
    public int MaxQueuedCommands { get; init; } = KnownSettings.MaxQueuedCommands.Default;

    /// <summary>Most reads that wait for a revision. Default 10,000.</summary>
    public int MaxWaiters { get; init; } = KnownSettings.MaxWaiters.Default;

    /// <summary>Longest value that the hub takes, bytes. Default 25 MiB.</summary>
    public long MaxValueBytes { get; init; } = KnownSettings.MaxValueBytes.Default;

    /// <summary>What ports are bound to. Kestrel and Orleans know the wildcard that is for IPv4 too by its object.</summary>
    internal IPAddress Listening => BindAddress switch
    {
        null when HasOnlyName => ListenAddress.Parse("*")!,
        null => Address,
        var all when all.Equals(IPAddress.IPv6Any) => IPAddress.IPv6Any,
        var one => one,
    };

    /// <summary>The address at which this machine reaches the node's ports.</summary>
    internal IPAddress LocalAddress => Listening switch
    {
        _ when BindAddress is null => Address,

        // The wildcard of IPv6 is for IPv4 too, and a machine may lack the address ::1.
        var all when all.Equals(IPAddress.Any) || all.Equals(IPAddress.IPv6Any) => IPAddress.Loopback,
        var one => one,
    };

    /// <summary>Where the Raft port listens by <see cref="HubMembers"/>; null for a replica.</summary>
    internal IPEndPoint? RaftEndpoint => HubMembers.FirstOrDefault(member => member.Node == NodeId) is { } self ? RaftEndpointOf(self) : null;

    /// <summary>Where the Raft port listens. A member with a name has no address of its own.</summary>
    internal IPEndPoint RaftEndpointOf(HubMember self) => BindAddress is null && self.Host is null ? self.Endpoint : new(Listening, self.Endpoint.Port);

    /// <summary>The gateway as other nodes and clients are told of it.</summary>
    public string GatewayText => AdvertisedGateway ?? PeerGateway;

    /// <summary>The gateway as the nodes of the same hub or region reach it while this process runs.</summary>
    internal string PeerGateway => HasOnlyName ? GatewayByName : OwnGateway;

    /// <summary>The gateway as the operator gave it, for records that outlive this process.</summary>
    internal string LastingGateway => AdvertisedGateway ?? GatewayByName;

    private string GatewayByName => Name is null ? OwnGateway : FormattableString.Invariant($"{Name.Host}:{Ports.Gateway}");

    /// <summary>The gateway as the node's silo knows it.</summary>
    internal string OwnGateway => new IPEndPoint(Address, Ports.Gateway).ToString();

    /// <summary>As in the hello of the gateway: the silo's first, because messages to it bear that one.</summary>
    internal IReadOnlyList<string> GatewayNames => GatewayText == OwnGateway ? [OwnGateway] : [OwnGateway, GatewayText];

    internal RosterEntry ToRosterEntry() => new(NodeId, Region, Role, GatewayText, PeerGateway, Version: 0, IsRetired: false);

    /// <summary>Reads the certificate if the name has several addresses, so that a new interface does not move the node.</summary>
    internal NodeSettings AtCertifiedAddress() =>
        Name is { Addresses.Count: > 1 } && Certificate is not null
        && PeerCertificate.FindAll(Certificate.Certificate) is [var own, ..]
            ? this with { Address = Name.Choose(CertificateFields.HostsOf(own)) }
            : this;

    /// <summary>What of this the parts below the silo go by.</summary>
    internal RuntimeSettings ToRuntime() => new(NodeId, Region, DataDirectory, Upstreams, Keyspaces)
    {
        Role = Role,
        Gateway = GatewayText,
        Link = Link with { Transport = Transport },
        BlockCacheBytes = BlockCacheBytes,
        HotRows = HotRows,
        CacheBytes = CacheMaxBytes,
        MinFreeDiskBytes = MinFreeDiskBytes,
        FreeBytes = FreeBytes,
        MaxWaiters = MaxWaiters,
        Patience = Patience,
        MaxValueBytes = MaxValueBytes,
        MaxLag = MaxLag,
        ServeWhenDiverged = ServeWhenDiverged,
        IgnoresRings = IgnoresRings,
        Setup = Setup,
        Sources = Sources,
        Scrub = Scrub,
        Retention = Role == NodeRole.Hub
            ? Retention with { OperationsCount = OperationWindow.Default.MaxCount, OperationsAge = OperationWindow.Default.MaxAge }
            : Retention,
    };
}
