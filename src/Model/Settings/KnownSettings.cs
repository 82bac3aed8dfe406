namespace Quicksilver.Model;

/// <summary>
/// Every setting of a node: key, type, default, lowest and highest value. The reader, its warnings, the options of an embedded replica and
/// the defaults of the engines derive from these fields. docs/reference/settings.md is generated from them and their comments:
/// <c>value</c> describes a default that is not fixed, and <c>remarks</c> the valid texts.
/// </summary>
internal static class KnownSettings
{
    /// <summary>Constants, because they are also defaults of parameters.</summary>
    public const int DefaultGatewayPort = 30000, DefaultSiloPort = 11111, DefaultHttpPort = 8080;

    private const int MaxPort = 65_535;

    /// <summary>The two regions of the development cluster take the ports after the hub's.</summary>
    private const int MaxFirstPort = MaxPort - 2;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1), Day = TimeSpan.FromDays(1);

    /// <summary>Hub nodes order writes; replicas serve a region.</summary>
    /// <value>required</value>
    /// <remarks><c>hub</c>, <c>replica</c></remarks>
    public static readonly Setting Role = new("Role");

    /// <summary>Stable, unique name. Stored in the data directory.</summary>
    /// <value>required</value>
    /// <remarks>1 to 63 of <c>a-z 0-9 . _ -</c>, first a letter or digit</remarks>
    public static readonly Setting NodeId = new("NodeId");

    /// <summary>Region that the node serves. Its nodes must reach each other's gateway ports.</summary>
    /// <value>hub: <c>hub</c>; replica: required</value>
    /// <remarks>as <c>NodeId</c>; <c>hub</c> is reserved</remarks>
    public static readonly Setting Region = new("Region");

    /// <summary>Directory of this node alone, on a local disk. Created if missing.</summary>
    /// <value>required</value>
    /// <remarks>path</remarks>
    public static readonly Setting DataDirectory = new("DataDirectory");

    /// <summary>
    /// Other nodes connect to it, and all ports bind to it. No wildcard. A name is resolved at each start, with IPv4 preferred.
    /// Others are told the IP address. If <c>init</c> or <c>join</c> has set up the node, and the name leads only to 127.0.1.1, the node
    /// binds to all addresses, and announces the name.
    /// </summary>
    /// <value><c>127.0.0.1</c></value>
    /// <remarks>IP address or host name</remarks>
    public static readonly AddressSetting Address = new("Address");

    /// <summary>
    /// All ports, including the Raft port, bind to it instead. <c>*</c> is all addresses, whether the machine has IPv4, IPv6 or both.
    /// <c>::</c> is for IPv4 too.
    /// </summary>
    /// <remarks>IP address of this machine, <c>*</c>, <c>0.0.0.0</c>, <c>::</c></remarks>
    public static readonly AddressSetting BindAddress = new("BindAddress");

    /// <summary>
    /// Says that a network translates <c>Address</c>, which is not on an interface of this machine. <c>BindAddress</c> is then <c>*</c> by
    /// default. <c>init</c> and <c>join</c> set it for a public address, and remove it when the address changes.
    /// </summary>
    public static readonly SwitchSetting BehindNat = new("BehindNat");

    /// <summary>
    /// Where clients and other regions reach the gateway port, if not at <c>Address</c>, for example behind a load balancer.
    /// </summary>
    /// <remarks><c>HOST:PORT</c></remarks>
    public static readonly Setting AdvertisedGateway = new("AdvertisedGateway");

    /// <summary>The port for applications with a certificate, <c>qs</c> and other nodes.</summary>
    public static readonly Setting<int> GatewayPort = new("Ports:Gateway", DefaultGatewayPort, 1, MaxPort);

    /// <summary>Every node binds this port, so it must be free. Nothing connects to it.</summary>
    public static readonly Setting<int> SiloPort = new("Ports:Silo", DefaultSiloPort, 1, MaxPort);

    /// <summary>The port of the API, of health checks and of metrics.</summary>
    public static readonly Setting<int> HttpPort = new("Ports:Http", DefaultHttpPort, 1, MaxPort);

    /// <summary>Permits other addresses than loopback without a certificate.</summary>
    public static readonly SwitchSetting AllowInsecure = new("AllowInsecure");

    /// <summary>
    /// The node's certificate, made by <c>qs certificates node</c>. It turns TLS on for all ports, and is required for any address that
    /// is not loopback.
    /// </summary>
    /// <remarks>path of a PEM file</remarks>
    public static readonly Setting Certificate = new("Security:Certificate");

    /// <summary>
    /// The private key of the certificate; by default the file beside it with <c>.key</c>. Only the node's user may read it.
    /// </summary>
    /// <remarks>path of a PEM file</remarks>
    public static readonly Setting CertificateKey = new("Security:Key");

    /// <summary>
    /// Authorities whose certificates are accepted; by default <c>ca.pem</c> beside the certificate; more than one while the authority
    /// changes.
    /// </summary>
    /// <remarks>path of a PEM file</remarks>
    public static readonly Setting Authorities = new("Security:Authorities");

    /// <summary>
    /// On a hub member: the authority with which it signs for machines that join. The key is the file beside it with <c>.key</c>.
    /// </summary>
    /// <remarks>path of a PEM file</remarks>
    public static readonly Setting Authority = new("Security:Authority");

    /// <summary>
    /// On a hub member: how long the certificates of <c>quicksilver join</c> last. Nodes renew them after a twelfth of that.
    /// </summary>
    public static readonly Setting<TimeSpan> CertificateLife = new("Security:CertificateLife", 365 * Day, 60 * Second, 3650 * Day);

    /// <summary><c>allow</c>: connections without TLS are accepted too, while a running cluster is secured.</summary>
    /// <value><c>refuse</c></value>
    /// <remarks><c>refuse</c>, <c>allow</c></remarks>
    public static readonly Setting Plain = new("Security:Plain");

    /// <summary>The only server that gets the node's own token when it fetches the keys of an issuer.</summary>
    /// <remarks><c>https://HOST[:PORT]</c></remarks>
    public static readonly Setting DiscoveryServer = new("Discovery:Server");

    /// <summary>The file with the token for <c>Discovery:Server</c>. It is read for each fetch.</summary>
    /// <remarks>path</remarks>
    public static readonly Setting DiscoveryTokenFile = new("Discovery:TokenFile");

    /// <summary>
    /// The authorities of the certificate of <c>Discovery:Server</c>. By default, the node uses those that are set for the issuer.
    /// </summary>
    /// <remarks>path of a PEM file</remarks>
    public static readonly Setting DiscoveryAuthorities = new("Discovery:Authorities");

    /// <summary>A port for clients of Consul, whose own is 8500. It opens when the node has started.</summary>
    public static readonly RangeSetting<int> ConsulPort = new("Consul:Port", 1, MaxPort);

    /// <summary>The keyspace that the Consul port serves.</summary>
    /// <remarks>a name</remarks>
    public static readonly Setting ConsulKeyspace = new("Consul:Keyspace");

    /// <summary>
    /// <c>Local</c>: the node answers from its own data, even if a query asks for <c>consistent</c>, as Traefik does.
    /// <c>Linearizable</c>: the hub answers queries without <c>stale</c>, and they fail while it is unreachable.
    /// </summary>
    /// <value><c>Local</c></value>
    /// <remarks><c>Local</c>, <c>Linearizable</c></remarks>
    public static readonly Setting ConsulReads = new("Consul:Reads");

    /// <summary>Origins whose pages may evaluate flags.</summary>
    /// <remarks>list of <c>SCHEME://HOST[:PORT]</c></remarks>
    public static readonly ListSetting FlagOrigins = new("Flags:AllowedOrigins");

    /// <summary>The keyspace for OpenFeature requests that name none.</summary>
    /// <value><c>flags</c></value>
    /// <remarks>name of a keyspace</remarks>
    public static readonly Setting FlagKeyspace = new("Flags:Keyspace");

    /// <summary>
    /// All members, including this one. <c>HOST</c> is an IP address, to which the Raft port binds, or a DNS name: the port then binds to
    /// <c>Address</c>.
    /// </summary>
    /// <value>hub: required; replica: not allowed</value>
    /// <remarks>1, 3 or 5 of <c>NODE=HOST:RAFTPORT</c></remarks>
    public static readonly ListSetting HubMembers = new("Hub:Members");

    /// <summary>
    /// Set by <c>quicksilver init</c> and <c>join</c>. The node keeps the hub's members in this file, and uses them if <c>Hub:Members</c>
    /// or
    /// <c>Upstreams</c> is not set.
    /// </summary>
    /// <remarks>path of a JSON file</remarks>
    public static readonly Setting HubMembersFile = new("Hub:MembersFile");

    /// <summary>
    /// A replica replicates from these gateways of the hub or of another region, in order of preference. Writes go there too.
    /// </summary>
    /// <value>replica: required; hub: not allowed</value>
    /// <remarks>one or more <c>HOST:PORT</c>; IPv6 in brackets</remarks>
    public static readonly ListSetting Upstreams = new("Upstreams");

    /// <summary>
    /// Orders <c>Upstreams</c> by a hash of the region's name, so that many regions with the same list share the hub's members evenly.
    /// The chart sets it for a region without <c>upstreams</c>, unless the hub is spread.
    /// </summary>
    public static readonly SwitchSetting SpreadUpstreams = new("Replication:SpreadUpstreams");

    /// <summary>A replica replicates only these keyspaces.</summary>
    /// <value>all</value>
    /// <remarks>up to 64 names or patterns with <c>*</c></remarks>
    public static readonly ListSetting Keyspaces = new("Keyspaces");

    /// <summary>Nodes of the region that replicate from <c>Upstreams</c>; the others replicate from them.</summary>
    public static readonly Setting<int> Relays = new("Replication:Relays", 1, 1, 64);

    /// <summary>Fail over from an upstream that has not caught up with the hub for this long, if another is ahead.</summary>
    public static readonly Setting<TimeSpan> StaleSourceAfter = new("Replication:StaleSourceAfter", 30 * Second, Second, Day);

    /// <summary>Stay at least this long before failing back to the preferred upstream.</summary>
    public static readonly Setting<TimeSpan> ReturnAfter = new("Replication:ReturnAfter", 30 * Second, Second, Day);

    /// <summary>With more lag the node is not ready, if its upstream has newer records.</summary>
    public static readonly Setting<TimeSpan> MaxLag = new("Replication:MaxLag", 30 * Second, Second, 365 * Day);

    /// <summary>Serve reads although the node has diverged.</summary>
    public static readonly SwitchSetting ServeWhenDiverged = new("Replication:ServeWhenDiverged");

    /// <summary>Serve the stable copies of staged keyspaces, and not the rings of this region.</summary>
    public static readonly SwitchSetting IgnoreRollouts = new("Rollouts:Ignore");

    /// <summary>
    /// The read rate of the background check for corruption, which also uses at most 10 % of one CPU core. 0 turns it off.
    /// </summary>
    public static readonly Setting<long> ScrubBytesPerSecond = new("Scrub:BytesPerSecond", 4L << 20, 0, 1L << 40);

    /// <summary>Time between the starts of two scrubs.</summary>
    public static readonly Setting<TimeSpan> ScrubEvery = new("Scrub:Every", Day, Second / 10, 365 * Day);

    /// <summary>Records of the change log are truncated at this age.</summary>
    public static readonly Setting<TimeSpan> RetentionMaxAge = new("Retention:MaxAge", 7 * Day, Second, 3650 * Day);

    /// <summary>
    /// Truncate the log if it is larger. In a sharded region the default is 2 GiB on an owner and 256 MiB on an edge, and at most a
    /// sixteenth of the disk.
    /// </summary>
    public static readonly Setting<long> RetentionMaxBytes = new("Retention:MaxBytes", 10L << 30, 1L << 20, 1L << 50);

    /// <summary>The additional size of the change log that is retained for downstream nodes that have not read it.</summary>
    public static readonly Setting<long> RetentionMaxHoldBytes = new("Retention:MaxHoldBytes", 2L << 30, 0, 1L << 50);

    /// <summary>The time between two checks of the change log's limits.</summary>
    public static readonly Setting<TimeSpan> RetentionPeriod = new("Retention:Period", 10 * Second, Second / 10, 3600 * Second);

    /// <summary>Hub members log the changes of these keyspaces as an audit trail.</summary>
    /// <remarks>names, or patterns with <c>*</c></remarks>
    public static readonly ListSetting AuditKeyspaces = new("Audit:Keyspaces");

    /// <summary>Those of <c>Audit:Keyspaces</c> whose values are logged too.</summary>
    /// <remarks>names, or patterns with <c>*</c></remarks>
    public static readonly ListSetting AuditValues = new("Audit:Values");

    /// <summary>The most lines of the audit trail that a member logs. Further changes wait in the change log.</summary>
    public static readonly Setting<int> AuditLinesPerSecond = new("Audit:LinesPerSecond", 200, 1, 100_000);

    /// <summary>
    /// With less free disk space the node takes no new data. Default: 1/20 of the disk, from 64 to 512 MiB, but at most a third of it.
    /// </summary>
    /// <value>automatic</value>
    public static readonly RangeSetting<long> MinFreeDiskBytes = new("Limits:MinFreeDiskBytes", 0, 1L << 50);

    /// <summary>Memory of the database for blocks, indexes and filters. Default: 1/8 of the available memory, 64 MiB to 8 GiB.</summary>
    /// <value>automatic</value>
    public static readonly RangeSetting<long> BlockCacheBytes = new("Limits:BlockCacheBytes", 8L << 20, 1L << 40);

    /// <summary>
    /// The size of the row cache, by default one row per 16 KiB of available memory, 1,000 to 2,000,000. A row counts once for each KiB,
    /// including its key; one of more than 4 KiB is left out.
    /// </summary>
    /// <value>automatic</value>
    public static readonly RangeSetting<int> HotRows = new("Limits:HotRows", 0, 10_000_000);

    /// <summary>Writes that wait to be ordered; more are rejected as <c>Overloaded</c>.</summary>
    public static readonly Setting<int> MaxQueuedCommands = new("Limits:MaxQueuedCommands", 65_536, 1, 10_000_000);

    /// <summary>Reads that wait for a revision; more are rejected as <c>Overloaded</c>.</summary>
    public static readonly Setting<int> MaxWaiters = new("Limits:MaxWaiters", 10_000, 1, 10_000_000);

    /// <summary>Longest value; the same on all hub nodes.</summary>
    public static readonly Setting<long> MaxValueBytes =
        new("Limits:MaxValueBytes", 25L << 20, Limits.MaxValueBytes, Limits.MaxLargeValueBytes);

    /// <summary>In a sharded region: disk space for fetched values of shards that the node does not own. 0 is valid too, and turns the cache off.</summary>
    public static readonly Setting<long> CacheMaxBytes = new("Cache:MaxBytes", 1L << 30, 1L << 20, 1L << 50);

    /// <summary>Parent of the three data directories.</summary>
    /// <value><c>.quicksilver</c></value>
    public static readonly Setting DevelopmentData = new("Development:DataDirectory");

    /// <summary>Gateway port of <c>hub-0</c>; <c>eu-0</c> and <c>us-0</c> use the next two.</summary>
    public static readonly Setting<int> DevelopmentGatewayPort = new("Development:GatewayPort", DefaultGatewayPort, 1, MaxFirstPort);

    /// <summary>HTTP port of <c>hub-0</c>; <c>eu-0</c> and <c>us-0</c> use the next two.</summary>
    public static readonly Setting<int> DevelopmentHttpPort = new("Development:HttpPort", DefaultHttpPort, 1, MaxFirstPort);

    /// <summary>Silo port of <c>hub-0</c>; <c>eu-0</c> and <c>us-0</c> use the next two.</summary>
    public static readonly Setting<int> DevelopmentSiloPort = new("Development:SiloPort", 31000, 1, MaxFirstPort);

    /// <summary>Raft port of <c>hub-0</c>.</summary>
    public static readonly Setting<int> DevelopmentRaftPort = new("Development:RaftPort", 32000, 1, MaxPort);

    /// <summary>Port of the dashboard; 0 for none.</summary>
    public static readonly Setting<int> DashboardPort = new("Development:DashboardPort", 8090, 0, MaxPort);

    /// <summary>As <c>Flags:AllowedOrigins</c>, with commas between the origins.</summary>
    public static readonly Setting DevelopmentOrigins = new("Development:AllowedOrigins");

    /// <summary>All of the above, by their keys in any case.</summary>
    public static IReadOnlyDictionary<string, Setting> ByKey => field ??= typeof(KnownSettings).GetFields()
        .Select(declared => declared.GetValue(null)).OfType<Setting>()
        .ToDictionary(setting => setting.Key, StringComparer.OrdinalIgnoreCase);
}
