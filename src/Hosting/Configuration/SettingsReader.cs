using System.Globalization;
using System.Net;
using Microsoft.Extensions.Configuration;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Hosting.Membership;
using Quicksilver.Model;
using Quicksilver.Sequencing;

namespace Quicksilver.Hosting;

/// <summary>What the process is to run.</summary>
/// <param name="Nodes">One node, or all nodes of a development cluster.</param>
public sealed record ProcessSettings(bool IsDevelopment, IReadOnlyList<NodeSettings> Nodes)
{
    /// <summary>Port of the dashboard of a development cluster; 0 for none.</summary>
    public int DashboardPort { get; init; }

    /// <summary>Values that may mean something else than their writer thinks.</summary>
    internal IReadOnlyList<AmbiguousSetting> Ambiguous { get; init; } = [];
}

/// <summary>
/// Reads the section <c>Quicksilver</c> (JSON, environment, command line). Every key must be known and every value valid, or
/// nothing starts: a setting that is silently ignored is found out at night.
/// </summary>
public static class SettingsReader
{
    public const string SectionName = "Quicksilver";

    private static readonly HashSet<string> NodeKeys = new(StringComparer.OrdinalIgnoreCase)
    {
        "Role", "NodeId", "Region", "DataDirectory", "Address", "BindAddress", "AdvertisedGateway", "AllowInsecure", "Security:Certificate", "Security:Key", "Security:Authorities", "Security:Plain", "Ports:Gateway", "Ports:Silo", "Ports:Http",
        "Consul:Port", "Consul:Keyspace", "Consul:Reads",
        "Hub:Members", "Hub:RaftLog", "Upstreams", "Membership:Directory", "Membership:Redis", "Membership:RedisFile", "Membership:PostgreSql", "Membership:PostgreSqlFile", "Membership:AzureTable", "Membership:AzureTableFile", "Limits:BlockCacheBytes", "Limits:HotRows", "Limits:MaxQueuedCommands", "Limits:MaxWaiters", "Limits:MaxValueBytes", "Limits:MinFreeDiskBytes",
        "Keyspaces", "Replication:Relays", "Replication:StaleSourceAfter", "Replication:ReturnAfter", "Replication:MaxLag", "Replication:ServeWhenDiverged",
        "Rollouts:Ignore", "Discovery:Server", "Discovery:TokenFile", "Discovery:Authorities",
        "Scrub:BytesPerSecond", "Scrub:Every", "Retention:MaxAge", "Retention:MaxBytes", "Retention:MaxHoldBytes", "Retention:Period",
        "Flags:AllowedOrigins", "Flags:Keyspace", "Cache:MaxBytes",
    };

    private static readonly HashSet<string> ListKeys = new(StringComparer.OrdinalIgnoreCase) { "Hub:Members", "Upstreams", "Keyspaces", "Flags:AllowedOrigins" };

    /// <summary>The regions of the development cluster take the ports after the hub's.</summary>
    private const int FirstPortMax = 65_533;

    private static readonly string[] DevelopmentRegions = ["eu", "us"];

    private static readonly HashSet<string> DevelopmentKeys = new(StringComparer.OrdinalIgnoreCase)
    {
        "Development:DataDirectory", "Development:GatewayPort", "Development:HttpPort", "Development:SiloPort", "Development:RaftPort", "Development:DashboardPort",
        "Development:AllowedOrigins",
    };

    /// <summary>Every setting that there is, below the section; docs/configuration.md has a row for each.</summary>
    internal static IEnumerable<string> Keys => NodeKeys.Concat(DevelopmentKeys);

    /// <summary>
    /// Reads the settings. Without any, the development cluster, unless <paramref name="environment"/> says otherwise. Throws
    /// <see cref="ConfigurationException"/>.
    /// </summary>
    public static ProcessSettings Read(IConfiguration configuration, string? environment)
    {
        var section = configuration.GetSection(SectionName);
        var keys = Leaves(section).ToList();
        foreach (var (key, value) in keys)
        {
            if (!IsKnown(key))
            {
                throw new ConfigurationException($"{SectionName}:{key}", "...", "unknown setting. Correct the name or remove it; docs/configuration.md lists all settings.");
            }
        }

        var isDevelopment = keys.TrueForAll(key => DevelopmentKeys.Contains(key.Key));
        if (!isDevelopment && keys.Find(key => DevelopmentKeys.Contains(key.Key)) is { Key: { } mixed, Value: var mixedValue })
        {
            throw new ConfigurationException($"{SectionName}:{mixed}", mixedValue, "it is for the development cluster only and cannot be combined with the settings of a node. Remove one or the other.");
        }

        var ambiguous = AmbiguousSetting.In(keys);
        if (isDevelopment)
        {
            if (!string.IsNullOrEmpty(environment) && !environment.Equals("Development", StringComparison.OrdinalIgnoreCase))
            {
                throw new ConfigurationException($"{SectionName}:Role", null, $"a node needs configuration in environment {environment}. Set Role to 'hub' or 'replica', and NodeId, Region and DataDirectory.");
            }

            return new(true, Development(section)) { DashboardPort = (int)Number(section, "Development:DashboardPort", 8090, 0, 65_535), Ambiguous = ambiguous };
        }

        return new(false, [Node(section)]) { Ambiguous = ambiguous };
    }

    private static bool IsKnown(string key) => NodeKeys.Contains(key) || DevelopmentKeys.Contains(key)
        || ListKeys.Contains(WithoutIndex(key));

    private static string WithoutIndex(string key)
    {
        var colon = key.LastIndexOf(':');
        return colon > 0 && int.TryParse(key.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out _) ? key[..colon] : key;
    }

    private static IEnumerable<(string Key, string? Value)> Leaves(IConfigurationSection section, string prefix = "")
    {
        foreach (var child in section.GetChildren())
        {
            var key = prefix.Length == 0 ? child.Key : $"{prefix}:{child.Key}";
            if (child.Value is not null)
            {
                yield return (key, child.Value);
            }

            foreach (var leaf in Leaves(child, key))
            {
                yield return leaf;
            }
        }
    }

    private static NodeSettings Node(IConfigurationSection section)
    {
        var role = section["Role"] switch
        {
            "hub" => NodeRole.Hub,
            "replica" => NodeRole.Replica,
            var other => throw new ConfigurationException($"{SectionName}:Role", other, "use 'hub' or 'replica'."),
        };
        if (!NodeId.TryParse(section["NodeId"], out var node))
        {
            throw new ConfigurationException($"{SectionName}:NodeId", section["NodeId"], "use a stable name such as 'eu-0': 1 to 63 of a-z, 0-9, '.', '_', '-', starting with a letter or digit.");
        }

        var regionText = section["Region"] ?? (role == NodeRole.Hub ? "hub" : null);
        if (!RegionName.TryParse(regionText, out var region))
        {
            throw new ConfigurationException($"{SectionName}:Region", regionText, "set the name of the region this node serves, such as 'eu'.");
        }

        if (string.IsNullOrWhiteSpace(section["DataDirectory"]))
        {
            throw new ConfigurationException($"{SectionName}:DataDirectory", section["DataDirectory"], "set a directory on a local disk that no other node uses.");
        }

        if (role == NodeRole.Replica && region.Value == "hub")
        {
            throw new ConfigurationException($"{SectionName}:Region", regionText, "'hub' is reserved for the hub. Use another region name.");
        }

        var address = Address(section);
        var ports = Distinct(
            new NodePorts(Port(section, "Ports:Gateway", 30000), Port(section, "Ports:Silo", 11111), Port(section, "Ports:Http", 8080)));
        var settings = new NodeSettings
        {
            Role = role,
            NodeId = node,
            Region = region,
            DataDirectory = section["DataDirectory"]!,
            Address = address,
            BindAddress = BindAddress(section),
            AdvertisedGateway = AdvertisedGateway(section),
            Certificate = Certificate(section),
            AllowsPlain = Plain(section),
            Ports = ports,
            Consul = ConsulPort.Read(section),
            Discovery = DiscoverySettings.Read(section),
            HubMembers = role == NodeRole.Hub ? Members(section, node) : NotAllowed<HubMember>(section, "Hub:Members", "only hub nodes have members. Remove it."),
            RaftLog = role == NodeRole.Hub ? RaftLog(section) : NotAllowed<RaftLogKind>(section, "Hub:RaftLog", "only hub nodes have a Raft log. Remove it.").FirstOrDefault(),
            Upstreams = role == NodeRole.Replica ? Upstreams(section) : NotAllowed<string>(section, "Upstreams", "a hub node has no upstreams. Remove it."),
            Membership = Membership(section),
            Keyspaces = role == NodeRole.Replica ? Keyspaces(section) : NotAllowed<Subscription>(section, "Keyspaces", "a hub node replicates all keyspaces. Remove it.").FirstOrDefault(Subscription.All),
            FlagOrigins = Origins(section, "Flags:AllowedOrigins"),
            FlagKeyspace = FlagKeyspace(section),
            Relays = (int)Number(section, "Replication:Relays", 1, 1, 64),
            Sources = new()
            {
                StaleAfter = Duration(section, "Replication:StaleSourceAfter", TimeSpan.FromSeconds(30), TimeSpan.FromSeconds(1), TimeSpan.FromDays(1)),
                ReturnAfter = Duration(section, "Replication:ReturnAfter", TimeSpan.FromSeconds(30), TimeSpan.FromSeconds(1), TimeSpan.FromDays(1)),
            },
            MaxLag = Duration(section, "Replication:MaxLag", TimeSpan.FromSeconds(30), TimeSpan.FromSeconds(1), TimeSpan.FromDays(365)),
            ServeWhenDiverged = Flag(section, "Replication:ServeWhenDiverged"),
            IgnoresRings = Flag(section, "Rollouts:Ignore"),
            Scrub = new()
            {
                BytesPerSecond = Number(section, "Scrub:BytesPerSecond", 4L << 20, 0, 1L << 40),
                Every = Duration(section, "Scrub:Every", TimeSpan.FromDays(1), TimeSpan.FromMilliseconds(100), TimeSpan.FromDays(365)),
            },
            Retention = new()
            {
                MaxAge = Duration(section, "Retention:MaxAge", TimeSpan.FromDays(7), TimeSpan.FromSeconds(1), TimeSpan.FromDays(3650)),
                MaxBytes = Number(section, "Retention:MaxBytes", 10L << 30, 1 << 20, 1L << 50),
                IsMaxBytesSet = section["Retention:MaxBytes"] is not null,
                MaxHoldBytes = Number(section, "Retention:MaxHoldBytes", 2L << 30, 0, 1L << 50),
                Period = Duration(section, "Retention:Period", TimeSpan.FromSeconds(10), TimeSpan.FromMilliseconds(100), TimeSpan.FromHours(1)),
            },
            MinFreeDiskBytes = section["Limits:MinFreeDiskBytes"] is null ? null : Number(section, "Limits:MinFreeDiskBytes", 0, 0, 1L << 50),
            BlockCacheBytes = Number(section, "Limits:BlockCacheBytes", NodeSettings.DefaultBlockCacheBytes, 8L << 20, 1L << 40),
            HotRows = (int)Number(section, "Limits:HotRows", NodeSettings.DefaultHotRows, 0, 10_000_000),
            CacheMaxBytes = section["Cache:MaxBytes"] == "0" ? 0 : Number(section, "Cache:MaxBytes", 1L << 30, 1 << 20, 1L << 50),
            MaxQueuedCommands = (int)Number(section, "Limits:MaxQueuedCommands", 65_536, 1, 10_000_000),
            MaxWaiters = (int)Number(section, "Limits:MaxWaiters", 10_000, 1, 10_000_000),
            MaxValueBytes = Number(section, "Limits:MaxValueBytes", 25L << 20, Limits.MaxValueBytes, Limits.MaxLargeValueBytes),
        };
        if (settings.RaftEndpoint is { } raft && !IPAddress.IsLoopback(raft.Address) && !IsProtected(section))
        {
            throw new ConfigurationException($"{SectionName}:Hub:Members", $"{node}={raft}", OpenAddress);
        }

        return settings;
    }

    private static IPAddress Address(IConfigurationSection section)
    {
        var text = section["Address"] ?? "127.0.0.1";
        if (!IPAddress.TryParse(text, out var address))
        {
            throw new ConfigurationException($"{SectionName}:Address", text, "use an IP address of this machine.");
        }

        if (IsWildcard(address))
        {
            throw new ConfigurationException($"{SectionName}:Address", text, "other nodes connect to this address, so it cannot be a wildcard. Use an IP address of this machine, and set BindAddress to the wildcard.");
        }

        return IPAddress.IsLoopback(address) || IsProtected(section) ? address : throw new ConfigurationException($"{SectionName}:Address", text, OpenAddress);
    }

    private static bool IsWildcard(IPAddress address) => address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    private static IPAddress? BindAddress(IConfigurationSection section) =>
        section["BindAddress"] is not { } text ? null
        : !IPAddress.TryParse(text, out var address) ? throw new ConfigurationException($"{SectionName}:BindAddress", text, "use an IP address of this machine, or 0.0.0.0 or :: for all its addresses.")
        : IPAddress.IsLoopback(address) || IsProtected(section) ? address
        : throw new ConfigurationException($"{SectionName}:BindAddress", text, OpenAddress);

    private static string? AdvertisedGateway(IConfigurationSection section) =>
        section["AdvertisedGateway"] is not { } text ? null
        : GatewayAddress.TryParse(text, out var gateway) && !(IPAddress.TryParse(gateway.Host, out var address) && IsWildcard(address)) ? gateway.ToString()
        : throw new ConfigurationException($"{SectionName}:AdvertisedGateway", text, "write it as HOST:PORT, as other nodes and clients reach the gateway port.");

    private const string OpenAddress =
        "other machines reach this address, so it needs a certificate. Make one with 'qs certificates init' and 'qs certificates node', and set Security:Certificate to it; or set AllowInsecure to true if the network is trusted.";

    private static bool IsProtected(IConfigurationSection section) => Certificate(section) is not null || Flag(section, "AllowInsecure");

    private static bool Plain(IConfigurationSection section) => section["Security:Plain"] switch
    {
        null or "" or "refuse" => false,
        "allow" when Certificate(section) is not null => true,
        "allow" => throw new ConfigurationException($"{SectionName}:Security:Plain", "allow", "a node without a certificate has only plain connections. Set Security:Certificate, or remove it."),
        var other => throw new ConfigurationException($"{SectionName}:Security:Plain", other, "use refuse or allow."),
    };

    private static CertificateFiles? Certificate(IConfigurationSection section)
    {
        var (certificate, key, authorities) = (section["Security:Certificate"], section["Security:Key"], section["Security:Authorities"]);
        if (string.IsNullOrWhiteSpace(certificate))
        {
            return (certificate ?? key ?? authorities) is null
                ? null
                : throw new ConfigurationException($"{SectionName}:Security:Certificate", certificate, "set the path of the node's certificate: Key and Authorities belong to it.");
        }

        var files = CertificateFiles.Of(certificate, key, authorities);
        foreach (var (name, file) in new[] { ("Certificate", files.Certificate), ("Key", files.Key), ("Authorities", files.Authorities) })
        {
            if (!File.Exists(file))
            {
                throw new ConfigurationException($"{SectionName}:Security:{name}", file, "file not found. Set the path of a PEM file.");
            }
        }

        return files;
    }

    private static List<HubMember> Members(IConfigurationSection section, NodeId self)
    {
        var texts = List(section, "Hub:Members");
        var members = new List<HubMember>();
        foreach (var text in texts)
        {
            var parts = text.Split('=');
            if (parts.Length != 2 || !NodeId.TryParse(parts[0].Trim(), out var node) || !HubMember.TryCreate(node, parts[1].Trim(), out var member))
            {
                throw new ConfigurationException($"{SectionName}:Hub:Members", text, "write each member as NODE=HOST:RAFTPORT, for example hub-0=10.0.0.1:32000.");
            }

            if (members.Exists(other => other.Node == node || other.EndpointText == member.EndpointText))
            {
                throw new ConfigurationException($"{SectionName}:Hub:Members", text, "a member or an endpoint is listed twice. List each once.");
            }

            members.Add(member);
        }

        if (members.Count is not (1 or 3 or 5))
        {
            throw new ConfigurationException($"{SectionName}:Hub:Members", string.Join(", ", texts), "a hub has 1, 3 or 5 members. List all of them.");
        }

        return members.Exists(member => member.Node == self)
            ? members
            : throw new ConfigurationException($"{SectionName}:Hub:Members", string.Join(", ", texts), $"this node ('{self}') is missing. Add it.");
    }

    private static List<string> Upstreams(IConfigurationSection section)
    {
        var upstreams = List(section, "Upstreams");
        if (upstreams.Count == 0)
        {
            throw new ConfigurationException($"{SectionName}:Upstreams", null, "set at least one gateway to replicate from, as HOST:PORT.");
        }

        foreach (var upstream in upstreams)
        {
            if (!GatewayAddress.TryParse(upstream, out _))
            {
                throw new ConfigurationException($"{SectionName}:Upstreams", upstream, "write each gateway as HOST:PORT.");
            }
        }

        return upstreams;
    }

    private static MembershipStore? Membership(IConfigurationSection section)
    {
        string[] keys = ["Directory", "Redis", "RedisFile", "PostgreSql", "PostgreSqlFile", "AzureTable", "AzureTableFile"];
        var given = keys.Where(key => section[$"Membership:{key}"] is not null).ToList();
        if (given.Count == 0)
        {
            return null;
        }

        if (given.Count > 1)
        {
            throw new ConfigurationException($"{SectionName}:Membership", string.Join(", ", given), "only one membership table can be used. Remove the others.");
        }

        // What may have a password in it is not repeated.
        var setting = $"{SectionName}:Membership:{given[0]}";
        var value = section[$"Membership:{given[0]}"]!;
        var isFile = given[0].EndsWith("File", StringComparison.Ordinal);
        var store = new MembershipStore(Enum.Parse<MembershipKind>(isFile ? given[0][..^4] : given[0]), isFile ? SecretIn(setting, value) : value);
        if (string.IsNullOrWhiteSpace(store.Location))
        {
            throw new ConfigurationException(setting, value, $"the {(isFile ? "file" : "value")} is empty. Set the location of the table, or remove the setting.");
        }

        MembershipStores.Check(store);
        if (!Flag(section, "AllowInsecure") && MembershipStores.WhyOpen(store) is { } problem)
        {
            throw new ConfigurationException(setting, null, problem);
        }

        return store;
    }

    /// <summary>What a file has that a secret is kept in, without the line end that editors put there.</summary>
    private static string SecretIn(string setting, string path)
    {
        const int MaxBytes = 64 << 10;
        try
        {
            return new FileInfo(path) is { Length: > MaxBytes }
                ? throw new ConfigurationException(setting, path, "the file is longer than 64 KiB. Write nothing but the connection string into it.")
                : TextFile.Read(path, isStrict: true).Trim();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or FormatException)
        {
            throw new ConfigurationException(setting, path, $"the file cannot be read: {e.Message.TrimEnd('.')}. Set the path of a file with the connection string.");
        }
    }

    private static Subscription Keyspaces(IConfigurationSection section)
    {
        var patterns = List(section, "Keyspaces");
        return patterns.Count == 0 ? Subscription.All
            : Subscription.TryCreate(patterns, out var subscription, out var problem) ? subscription
            : throw new ConfigurationException($"{SectionName}:Keyspaces", string.Join(", ", patterns), $"{problem}.");
    }

    private static KeyspaceName FlagKeyspace(IConfigurationSection section) => section["Flags:Keyspace"] switch
    {
        null => NodeSettings.DefaultFlagKeyspace,
        var text when KeyspaceName.TryParse(text, out var name) => name,
        var text => throw new ConfigurationException($"{SectionName}:Flags:Keyspace", text, "use the name of a keyspace, such as 'flags'."),
    };

    /// <summary>As browsers send them: without a default port or a slash.</summary>
    private static string[] Origins(IConfigurationSection section, string key) =>
    [
        .. List(section, key).Select(text => Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { Host.Length: > 0, PathAndQuery: "/", UserInfo: "", Fragment: "" }
            ? url.GetLeftPart(UriPartial.Authority)
            : throw new ConfigurationException($"{SectionName}:{key}", text, "write each origin as SCHEME://HOST[:PORT], without a path or '*'.")),
    ];

    private static T[] NotAllowed<T>(IConfigurationSection section, string key, string fix) =>
        List(section, key) is { Count: > 0 } list ? throw new ConfigurationException($"{SectionName}:{key}", string.Join(", ", list), fix) : [];

    /// <summary>A list: one value with commas, or numbered values.</summary>
    private static List<string> List(IConfigurationSection section, string key)
    {
        var list = section.GetSection(key);
        if (list.Value is not null && list.GetChildren().Any())
        {
            throw new ConfigurationException($"{SectionName}:{key}", list.Value, "it is set both as one value and as numbered values. Use one form.");
        }

        return list.Value is { } text
            ? [.. text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)]
            : [.. list.GetChildren().Select(child => child.Value ?? "")];
    }

    private static RaftLogKind RaftLog(IConfigurationSection section) => section["Hub:RaftLog"]?.ToUpperInvariant() switch
    {
        null or "DATABASE" => RaftLogKind.Database,
        "FILES" => RaftLogKind.Files,
        _ => throw new ConfigurationException($"{SectionName}:Hub:RaftLog", section["Hub:RaftLog"], "use 'database' or 'files', or remove the setting."),
    };

    private static bool Flag(IConfigurationSection section, string key) => section[key] switch
    {
        null => false,
        var text when bool.TryParse(text, out var value) => value,
        var text => throw new ConfigurationException($"{SectionName}:{key}", text, "use true or false."),
    };

    private static NodePorts Distinct(NodePorts ports) =>
        ports.Gateway != ports.Silo && ports.Gateway != ports.Http && ports.Silo != ports.Http
            ? ports
            : throw new ConfigurationException($"{SectionName}:Ports", $"Gateway {ports.Gateway}, Silo {ports.Silo}, Http {ports.Http}", "the three ports must differ.");

    private static int Port(IConfigurationSection section, string key, int fallback, int max = 65_535) => (int)Number(section, key, fallback, 1, max);

    private static TimeSpan Duration(IConfigurationSection section, string key, TimeSpan fallback, TimeSpan min, TimeSpan max) =>
        section[key] is not { } text ? fallback
        : Durations.TryParseSetting(text, out var value) && value >= min && value <= max ? value
        : throw new ConfigurationException(
            $"{SectionName}:{key}", text,
            $"{(Durations.MeaningIfAmbiguous(text) is { } meaning ? $"that is read as {meaning}; " : "")}use a time from {Durations.Format(min)} to {Durations.Format(max)}, with one of the units ms, s, m, h and d.");

    private static long Number(IConfigurationSection section, string key, long fallback, long min, long max)
    {
        var text = section[key];
        if (text is null)
        {
            return fallback;
        }

        return long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var value) && value >= min && value <= max
            ? value
            : throw new ConfigurationException($"{SectionName}:{key}", text, $"use a whole number from {min} to {max}.");
    }

    /// <summary>What each of three nodes has that share a process with its memory.</summary>
    private const int DevelopmentHotRows = 20_000;

    /// <summary>A hub of one and the regions eu and us, all in this process.</summary>
    private static List<NodeSettings> Development(IConfigurationSection section)
    {
        var data = section["Development:DataDirectory"] ?? ".quicksilver";
        var gateway = Port(section, "Development:GatewayPort", 30000, FirstPortMax);
        var http = Port(section, "Development:HttpPort", 8080, FirstPortMax);
        var silo = Port(section, "Development:SiloPort", 31000, FirstPortMax);
        var raft = Port(section, "Development:RaftPort", 32000);
        var hub = new NodeSettings
        {
            Role = NodeRole.Hub,
            NodeId = NodeId.Parse("hub-0"),
            Region = RegionName.Parse("hub"),
            DataDirectory = Path.Combine(data, "hub-0"),
            Ports = new(gateway, silo, http),
            HubMembers = [new(NodeId.Parse("hub-0"), new(IPAddress.Loopback, raft))],
            HotRows = DevelopmentHotRows,
            FlagOrigins = Origins(section, "Development:AllowedOrigins"),
        };
        return
        [
            hub,
            .. DevelopmentRegions.Select((region, i) => new NodeSettings
            {
                Role = NodeRole.Replica,
                NodeId = NodeId.Parse($"{region}-0"),
                Region = RegionName.Parse(region),
                DataDirectory = Path.Combine(data, $"{region}-0"),
                Ports = new(gateway + 1 + i, silo + 1 + i, http + 1 + i),
                Upstreams = [hub.GatewayText],
                HotRows = DevelopmentHotRows,
                FlagOrigins = hub.FlagOrigins,
            }),
        ];
    }
}
