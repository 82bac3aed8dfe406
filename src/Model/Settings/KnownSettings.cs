namespace Quicksilver.Model;

/// <summary>
/// Every setting of a node: key, type, default, lowest and highest value. The reader, its warnings, the options of an embedded replica and
/// the defaults of the engines derive from these fields. docs/configuration.md has a row for each.
/// </summary>
internal static class KnownSettings
{
    /// <summary>Constants, because they are also defaults of parameters.</summary>
    public const int DefaultGatewayPort = 30000, DefaultSiloPort = 11111, DefaultHttpPort = 8080;

    private const int MaxPort = 65_535;

    /// <summary>The two regions of the development cluster take the ports after the hub's.</summary>
    private const int MaxFirstPort = MaxPort - 2;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1), Day = TimeSpan.FromDays(1);

    public static readonly Setting Role = new("Role");
    public static readonly Setting NodeId = new("NodeId");
    public static readonly Setting Region = new("Region");
    public static readonly Setting DataDirectory = new("DataDirectory");
    public static readonly AddressSetting Address = new("Address");
    public static readonly AddressSetting BindAddress = new("BindAddress");
    public static readonly Setting AdvertisedGateway = new("AdvertisedGateway");
    public static readonly Setting<int> GatewayPort = new("Ports:Gateway", DefaultGatewayPort, 1, MaxPort);
    public static readonly Setting<int> SiloPort = new("Ports:Silo", DefaultSiloPort, 1, MaxPort);
    public static readonly Setting<int> HttpPort = new("Ports:Http", DefaultHttpPort, 1, MaxPort);

    public static readonly SwitchSetting AllowInsecure = new("AllowInsecure");
    public static readonly Setting Certificate = new("Security:Certificate");
    public static readonly Setting CertificateKey = new("Security:Key");
    public static readonly Setting Authorities = new("Security:Authorities");
    public static readonly Setting Plain = new("Security:Plain");
    public static readonly Setting DiscoveryServer = new("Discovery:Server");
    public static readonly Setting DiscoveryTokenFile = new("Discovery:TokenFile");
    public static readonly Setting DiscoveryAuthorities = new("Discovery:Authorities");

    public static readonly RangeSetting<int> ConsulPort = new("Consul:Port", 1, MaxPort);
    public static readonly Setting ConsulKeyspace = new("Consul:Keyspace");
    public static readonly Setting ConsulReads = new("Consul:Reads");
    public static readonly ListSetting FlagOrigins = new("Flags:AllowedOrigins");
    public static readonly Setting FlagKeyspace = new("Flags:Keyspace");

    public static readonly ListSetting HubMembers = new("Hub:Members");
    public static readonly Setting RaftLog = new("Hub:RaftLog");
    public static readonly ListSetting Upstreams = new("Upstreams");
    public static readonly SwitchSetting SpreadUpstreams = new("Replication:SpreadUpstreams");
    public static readonly ListSetting Keyspaces = new("Keyspaces");
    public static readonly Setting<int> Relays = new("Replication:Relays", 1, 1, 64);
    public static readonly Setting<TimeSpan> StaleSourceAfter = new("Replication:StaleSourceAfter", 30 * Second, Second, Day);
    public static readonly Setting<TimeSpan> ReturnAfter = new("Replication:ReturnAfter", 30 * Second, Second, Day);
    public static readonly Setting<TimeSpan> MaxLag = new("Replication:MaxLag", 30 * Second, Second, 365 * Day);
    public static readonly SwitchSetting ServeWhenDiverged = new("Replication:ServeWhenDiverged");
    public static readonly SwitchSetting IgnoreRollouts = new("Rollouts:Ignore");

    public static readonly Setting<long> ScrubBytesPerSecond = new("Scrub:BytesPerSecond", 4L << 20, 0, 1L << 40);
    public static readonly Setting<TimeSpan> ScrubEvery = new("Scrub:Every", Day, Second / 10, 365 * Day);
    public static readonly Setting<TimeSpan> RetentionMaxAge = new("Retention:MaxAge", 7 * Day, Second, 3650 * Day);
    public static readonly Setting<long> RetentionMaxBytes = new("Retention:MaxBytes", 10L << 30, 1L << 20, 1L << 50);
    public static readonly Setting<long> RetentionMaxHoldBytes = new("Retention:MaxHoldBytes", 2L << 30, 0, 1L << 50);
    public static readonly Setting<TimeSpan> RetentionPeriod = new("Retention:Period", 10 * Second, Second / 10, 3600 * Second);

    public static readonly ListSetting AuditKeyspaces = new("Audit:Keyspaces");
    public static readonly ListSetting AuditValues = new("Audit:Values");
    public static readonly Setting<int> AuditLinesPerSecond = new("Audit:LinesPerSecond", 200, 1, 100_000);

    public static readonly RangeSetting<long> MinFreeDiskBytes = new("Limits:MinFreeDiskBytes", 0, 1L << 50);
    public static readonly RangeSetting<long> BlockCacheBytes = new("Limits:BlockCacheBytes", 8L << 20, 1L << 40);
    public static readonly RangeSetting<int> HotRows = new("Limits:HotRows", 0, 10_000_000);
    public static readonly Setting<int> MaxQueuedCommands = new("Limits:MaxQueuedCommands", 65_536, 1, 10_000_000);
    public static readonly Setting<int> MaxWaiters = new("Limits:MaxWaiters", 10_000, 1, 10_000_000);
    public static readonly Setting<long> MaxValueBytes =
        new("Limits:MaxValueBytes", 25L << 20, Limits.MaxValueBytes, Limits.MaxLargeValueBytes);
    public static readonly Setting<long> CacheMaxBytes = new("Cache:MaxBytes", 1L << 30, 1L << 20, 1L << 50);

    public static readonly Setting DevelopmentData = new("Development:DataDirectory");
    public static readonly Setting<int> DevelopmentGatewayPort = new("Development:GatewayPort", DefaultGatewayPort, 1, MaxFirstPort);
    public static readonly Setting<int> DevelopmentHttpPort = new("Development:HttpPort", DefaultHttpPort, 1, MaxFirstPort);
    public static readonly Setting<int> DevelopmentSiloPort = new("Development:SiloPort", 31000, 1, MaxFirstPort);
    public static readonly Setting<int> DevelopmentRaftPort = new("Development:RaftPort", 32000, 1, MaxPort);
    public static readonly Setting<int> DashboardPort = new("Development:DashboardPort", 8090, 0, MaxPort);
    public static readonly Setting DevelopmentOrigins = new("Development:AllowedOrigins");

    /// <summary>At most one of them is set. Each is named after its kind of store.</summary>
    public static readonly Setting[] Membership =
    [
        new("Membership:Directory"), new("Membership:Redis"), new("Membership:RedisFile"), new("Membership:PostgreSql"),
        new("Membership:PostgreSqlFile"), new("Membership:AzureTable"), new("Membership:AzureTableFile"),
    ];

    /// <summary>All of the above, by their keys in any case.</summary>
    public static IReadOnlyDictionary<string, Setting> ByKey => field ??= typeof(KnownSettings).GetFields()
        .Select(declared => declared.GetValue(null)).OfType<Setting>().Concat(Membership)
        .ToDictionary(setting => setting.Key, StringComparer.OrdinalIgnoreCase);
}
