using System.Globalization;
using System.Net;
using Microsoft.Extensions.Configuration;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Sequencing;

namespace Quicksilver.Hosting;

/// <summary>What the process is to run.</summary>
/// <param name="Nodes">One node, or all nodes of a development cluster.</param>
internal sealed record ProcessSettings(bool IsDevelopment, IReadOnlyList<NodeSettings> Nodes)
{
    /// <summary>Port of the dashboard of a development cluster; 0 for none.</summary>
    public int DashboardPort { get; init; }

    /// <summary>Null for a single node.</summary>
    internal DevelopmentLayout? Development { get; init; }
}

/// <summary>
/// Reads the section <c>Quicksilver</c> (JSON, environment, command line). Every key must be known and every value valid, or
/// nothing starts: a setting that is silently ignored is found out at night.
/// </summary>
internal static class SettingsReader
{
    public const string SectionName = Setting.Section;

    /// <summary>Every setting that there is, below the section.</summary>
    internal static IEnumerable<string> Keys => KnownSettings.ByKey.Keys;

    /// <summary>
    /// Reads the settings. Without any, the development cluster, unless <paramref name="environment"/> says otherwise. Throws
    /// <see cref="ConfigurationException"/>.
    /// </summary>
    public static ProcessSettings Read(IConfiguration configuration, string? environment) =>
        Read(configuration, environment, Dns.GetHostAddresses);

    /// <param name="lookUp">Resolves the node's own name.</param>
    internal static ProcessSettings Read(IConfiguration configuration, string? environment, Func<string, IPAddress[]> lookUp)
    {
        var section = configuration.GetSection(SectionName);
        var keys = Leaves(section).ToList();
        foreach (var (key, value) in keys)
        {
            if (!IsKnown(key))
            {
                throw new ConfigurationException($"{SectionName}:{key}", "...", "unknown setting. Correct the name or remove it; docs/reference/settings.md lists all settings.");
            }
        }

        var isDevelopment = keys.TrueForAll(key => IsOfDevelopment(key.Key));
        if (!isDevelopment && keys.Find(key => IsOfDevelopment(key.Key)) is { Key: { } mixed, Value: var mixedValue })
        {
            throw new ConfigurationException($"{SectionName}:{mixed}", mixedValue, "it is for the development cluster only and cannot be combined with the settings of a node. Remove one or the other.");
        }

        keys.ForEach(one => AmbiguousSetting.Refuse(one.Key, one.Value ?? ""));
        if (isDevelopment)
        {
            if (!string.IsNullOrEmpty(environment) && !environment.Equals("Development", StringComparison.OrdinalIgnoreCase))
            {
                throw new ConfigurationException(
                    KnownSettings.Role.Name, null,
                    $"a node needs configuration in environment {environment}. "
                    + "Set Role to 'hub' or 'replica', and NodeId, Region and DataDirectory.");
            }

            return DevelopmentLayout.Read(section, Origins(section, KnownSettings.DevelopmentOrigins)).ToSettings();
        }

        return new(false, [Node(section, lookUp).AtCertifiedAddress()]);
    }

    private static bool IsKnown(string key) =>
        KnownSettings.ByKey.ContainsKey(key) || KnownSettings.ByKey.GetValueOrDefault(WithoutIndex(key)) is ListSetting;

    private static bool IsOfDevelopment(string key) => KnownSettings.ByKey.GetValueOrDefault(key) is { IsOfDevelopment: true };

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

    private static NodeSettings Node(IConfigurationSection section, Func<string, IPAddress[]> lookUp)
    {
        var role = section.Text(KnownSettings.Role) switch
        {
            "hub" => NodeRole.Hub,
            "replica" => NodeRole.Replica,
            var other => throw new ConfigurationException(KnownSettings.Role.Name, other, "use 'hub' or 'replica'."),
        };
        if (!NodeId.TryParse(section.Text(KnownSettings.NodeId), out var node))
        {
            throw new ConfigurationException(
                KnownSettings.NodeId.Name, section.Text(KnownSettings.NodeId),
                "use a stable name such as 'eu-0': 1 to 63 of a-z, 0-9, '.', '_', '-', starting with a letter or digit.");
        }

        var regionText = section.Text(KnownSettings.Region) ?? (role == NodeRole.Hub ? "hub" : null);
        if (!RegionName.TryParse(regionText, out var region))
        {
            throw new ConfigurationException(
                KnownSettings.Region.Name, regionText, "set the name of the region this node serves, such as 'eu'.");
        }

        if (string.IsNullOrWhiteSpace(section.Text(KnownSettings.DataDirectory)))
        {
            throw new ConfigurationException(
                KnownSettings.DataDirectory.Name, section.Text(KnownSettings.DataDirectory),
                "set a directory on a local disk that no other node uses.");
        }

        if (role == NodeRole.Replica && region.Value == "hub")
        {
            throw new ConfigurationException(
                KnownSettings.Region.Name, regionText, "'hub' is reserved for the hub. Use another region name.");
        }

        var (address, name) = Address(section, lookUp);
        var ports = Distinct(new(
            section.Read(KnownSettings.GatewayPort), section.Read(KnownSettings.SiloPort), section.Read(KnownSettings.HttpPort)));
        var known = section.Text(KnownSettings.HubMembersFile) is { Length: > 0 } file ? HubFile.Read(file) : null;
        var isSpread = role == NodeRole.Replica && section.Read(KnownSettings.SpreadUpstreams);
        Func<IReadOnlyList<string>>? learned = known is not null && role == NodeRole.Replica && section.List(KnownSettings.Upstreams) is []
            ? () => UpstreamOrder.Of(known.Gateways, region, isSpread)
            : null;
        var settings = new NodeSettings
        {
            KnownHub = known,
            LearnedUpstreams = learned,
            CertificateLife = section.Read(KnownSettings.CertificateLife),
            Role = role,
            NodeId = node,
            Region = region,
            DataDirectory = section.Text(KnownSettings.DataDirectory)!,
            Address = address,
            Name = name,
            BindAddress = BindAddress(section),
            AdvertisedGateway = AdvertisedGateway(section),
            Certificate = Certificate(section),
            Authority = Authority(section, role),
            AllowsPlain = Plain(section),
            Ports = ports,
            Consul = ConsulPort.Read(section),
            Discovery = DiscoverySettings.Read(section),
            Audit = Audit(section, role),
            HubMembers = role == NodeRole.Hub
                ? Members(section, node, known)
                : NotAllowed<HubMember>(section, KnownSettings.HubMembers, "only hub nodes have members. Remove it."),
            Upstreams = role == NodeRole.Replica
                ? learned?.Invoke() ?? UpstreamOrder.Of(Upstreams(section), region, isSpread)
                : NotAllowed<string>(section, KnownSettings.Upstreams, "a hub node has no upstreams. Remove it."),
            Keyspaces = role == NodeRole.Replica
                ? Patterns(section, KnownSettings.Keyspaces) ?? Subscription.All
                : NotAllowed<Subscription>(section, KnownSettings.Keyspaces, "a hub node replicates all keyspaces. Remove it.")
                    .FirstOrDefault(Subscription.All),
            FlagOrigins = Origins(section, KnownSettings.FlagOrigins),
            FlagKeyspace = FlagKeyspace(section),
            Relays = section.Read(KnownSettings.Relays),
            Sources = new()
            {
                StaleAfter = section.Read(KnownSettings.StaleSourceAfter),
                ReturnAfter = section.Read(KnownSettings.ReturnAfter),
            },
            MaxLag = section.Read(KnownSettings.MaxLag),
            ServeWhenDiverged = section.Read(KnownSettings.ServeWhenDiverged),
            IgnoresRings = section.Read(KnownSettings.IgnoreRollouts),
            Scrub = new()
            {
                BytesPerSecond = section.Read(KnownSettings.ScrubBytesPerSecond),
                Every = section.Read(KnownSettings.ScrubEvery),
            },
            Retention = new()
            {
                MaxAge = section.Read(KnownSettings.RetentionMaxAge),
                MaxBytes = section.Read(KnownSettings.RetentionMaxBytes),
                IsMaxBytesSet = section.Text(KnownSettings.RetentionMaxBytes) is not null,
                MaxHoldBytes = section.Read(KnownSettings.RetentionMaxHoldBytes),
                Period = section.Read(KnownSettings.RetentionPeriod),
            },
            MinFreeDiskBytes = section.Find(KnownSettings.MinFreeDiskBytes),
            BlockCacheBytes = section.Find(KnownSettings.BlockCacheBytes) ?? NodeSettings.DefaultBlockCacheBytes,
            HotRows = section.Find(KnownSettings.HotRows) ?? NodeSettings.DefaultHotRows,
            CacheMaxBytes = section.Text(KnownSettings.CacheMaxBytes) == "0" ? 0 : section.Read(KnownSettings.CacheMaxBytes),
            MaxQueuedCommands = section.Read(KnownSettings.MaxQueuedCommands),
            MaxWaiters = section.Read(KnownSettings.MaxWaiters),
            MaxValueBytes = section.Read(KnownSettings.MaxValueBytes),
        };
        if (settings.RaftEndpoint is { } raft && !IPAddress.IsLoopback(raft.Address) && !IsProtected(section))
        {
            throw new ConfigurationException(KnownSettings.HubMembers.Name, $"{node}={raft}", OpenAddress);
        }

        return settings;
    }

    private static (IPAddress, OwnName?) Address(IConfigurationSection section, Func<string, IPAddress[]> lookUp)
    {
        var text = section.Text(KnownSettings.Address) ?? "127.0.0.1";
        var name = IPAddress.TryParse(text, out var literal) ? null : OwnName.Resolve(text, lookUp);
        var address = literal ?? name!.Addresses[0];
        if (IsWildcard(address))
        {
            throw new ConfigurationException(
                KnownSettings.Address.Name, text,
                "other nodes connect to this address, so it cannot be a wildcard. "
                + "Use an IP address of this machine, and set BindAddress to the wildcard.");
        }

        return IPAddress.IsLoopback(address) || IsProtected(section)
            ? (address, name)
            : throw new ConfigurationException(KnownSettings.Address.Name, text, OpenAddress);
    }

    private static bool IsWildcard(IPAddress address) => address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    private static IPAddress? BindAddress(IConfigurationSection section) =>
        (section.Text(KnownSettings.BindAddress) ?? (section.Read(KnownSettings.BehindNat) ? "*" : null)) is not { } text ? null
        : ListenAddress.Parse(text) is not { } address ? throw new ConfigurationException(
            KnownSettings.BindAddress.Name, text, "use an IP address of this machine, or * for all its addresses.")
        : IPAddress.IsLoopback(address) || IsProtected(section) ? address
        : throw new ConfigurationException(KnownSettings.BindAddress.Name, text, OpenAddress);

    private static string? AdvertisedGateway(IConfigurationSection section) =>
        section.Text(KnownSettings.AdvertisedGateway) is not { } text ? null
        : GatewayAddress.TryParse(text, out var gateway) && !(IPAddress.TryParse(gateway.Host, out var address) && IsWildcard(address)) ? gateway.ToString()
        : throw new ConfigurationException(
            KnownSettings.AdvertisedGateway.Name, text, "write it as HOST:PORT, as other nodes and clients reach the gateway port.");

    private const string OpenAddress =
        "other machines reach this address, so it needs a certificate. Make one with 'qs certificates init' and 'qs certificates node', and set Security:Certificate to it; or set AllowInsecure to true if the network is trusted.";

    private static bool IsProtected(IConfigurationSection section) =>
        Certificate(section) is not null || section.Read(KnownSettings.AllowInsecure);

    private static bool Plain(IConfigurationSection section) => section.Text(KnownSettings.Plain) switch
    {
        null or "" or "refuse" => false,
        "allow" when Certificate(section) is not null => true,
        "allow" => throw new ConfigurationException(
            KnownSettings.Plain.Name,
            "allow", "a node without a certificate has only plain connections. Set Security:Certificate, or remove it."),
        var other => throw new ConfigurationException(KnownSettings.Plain.Name, other, "use refuse or allow."),
    };

    private static string? Authority(IConfigurationSection section, NodeRole role)
    {
        if (section.Text(KnownSettings.Authority) is not { Length: > 0 } file)
        {
            return null;
        }

        if (role != NodeRole.Hub || Certificate(section) is null)
        {
            throw new ConfigurationException(
                KnownSettings.Authority.Name, file,
                "only a hub member with a certificate signs others. Remove it; the authorities that a node trusts are Security:Authorities.");
        }

        try
        {
            SigningAuthority.Read(file).Dispose();
            return file;
        }
        catch (CertificateException e)
        {
            throw new ConfigurationException(KnownSettings.Authority.Name, file, e.Message);
        }
    }

    private static CertificateFiles? Certificate(IConfigurationSection section)
    {
        var (certificate, key, authorities) =
            (section.Text(KnownSettings.Certificate), section.Text(KnownSettings.CertificateKey), section.Text(KnownSettings.Authorities));
        if (string.IsNullOrWhiteSpace(certificate))
        {
            return (certificate ?? key ?? authorities) is null
                ? null
                : throw new ConfigurationException(
                    KnownSettings.Certificate.Name, certificate,
                    "set the path of the node's certificate: Key and Authorities belong to it.");
        }

        var files = CertificateFiles.Of(certificate, key, authorities);
        (Setting, string)[] named =
        [
            (KnownSettings.Certificate, files.Certificate), (KnownSettings.CertificateKey, files.Key),
            (KnownSettings.Authorities, files.Authorities),
        ];
        foreach (var (setting, file) in named)
        {
            if (!File.Exists(file))
            {
                throw new ConfigurationException(setting.Name, file, "file not found. Set the path of a PEM file.")
                {
                    Cause = new FileNotFoundException(null, file),
                };
            }
        }

        return files;
    }

    private static List<HubMember> Members(IConfigurationSection section, NodeId self, HubFile? known)
    {
        var texts = section.List(KnownSettings.HubMembers);
        if (texts is [] && known is not null)
        {
            return known.MembersWith(self, section.Text(KnownSettings.Address) ?? "127.0.0.1");
        }

        var members = new List<HubMember>();
        foreach (var text in texts)
        {
            var parts = text.Split('=');
            if (parts.Length != 2 || !NodeId.TryParse(parts[0].Trim(), out var node) || !HubMember.TryCreate(node, parts[1].Trim(), out var member))
            {
                throw new ConfigurationException(
                    KnownSettings.HubMembers.Name, text, "write each member as NODE=HOST:RAFTPORT, for example hub-0=10.0.0.1:32000.");
            }

            if (members.Exists(other => other.Node == node || other.EndpointText == member.EndpointText))
            {
                throw new ConfigurationException(
                    KnownSettings.HubMembers.Name, text, "a member or an endpoint is listed twice. List each once.");
            }

            members.Add(member);
        }

        if (members.Count is not (1 or 3 or 5))
        {
            throw new ConfigurationException(
                KnownSettings.HubMembers.Name, string.Join(", ", texts), "a hub has 1, 3 or 5 members. List all of them.");
        }

        return members.Exists(member => member.Node == self)
            ? members
            : throw new ConfigurationException(
                KnownSettings.HubMembers.Name, string.Join(", ", texts), $"this node ('{self}') is missing. Add it.");
    }

    private static List<string> Upstreams(IConfigurationSection section)
    {
        var upstreams = section.List(KnownSettings.Upstreams);
        if (upstreams.Count == 0)
        {
            throw new ConfigurationException(
                KnownSettings.Upstreams.Name, null, "set at least one gateway to replicate from, as HOST:PORT.");
        }

        foreach (var upstream in upstreams)
        {
            if (!GatewayAddress.TryParse(upstream, out _))
            {
                throw new ConfigurationException(KnownSettings.Upstreams.Name, upstream, "write each gateway as HOST:PORT.");
            }
        }

        return upstreams;
    }

    /// <summary>Null if there are none.</summary>
    private static Subscription? Patterns(IConfigurationSection section, Setting setting)
    {
        var patterns = section.List(setting);
        return patterns.Count == 0 ? null
            : Subscription.TryCreate(patterns, out var subscription, out var problem) ? subscription
            : throw new ConfigurationException(setting.Name, string.Join(", ", patterns), $"{problem}.");
    }

    private static AuditOptions? Audit(IConfigurationSection section, NodeRole role)
    {
        var rate = section.Read(KnownSettings.AuditLinesPerSecond);
        if (role == NodeRole.Hub && Patterns(section, KnownSettings.AuditKeyspaces) is { } keyspaces)
        {
            return new(keyspaces, Patterns(section, KnownSettings.AuditValues) ?? Subscription.None, rate);
        }

        var fix = role == NodeRole.Hub
            ? "the audit trail is off. Set Audit:Keyspaces too."
            : "only hub members log the audit trail. Set it on them, and remove it here.";
        NotAllowed<string>(section, KnownSettings.AuditKeyspaces, fix);
        NotAllowed<string>(section, KnownSettings.AuditValues, fix);
        return null;
    }

    private static KeyspaceName FlagKeyspace(IConfigurationSection section) => section.Text(KnownSettings.FlagKeyspace) switch
    {
        null => NodeSettings.DefaultFlagKeyspace,
        var text when KeyspaceName.TryParse(text, out var name) => name,
        var text => throw new ConfigurationException(KnownSettings.FlagKeyspace.Name, text, "use the name of a keyspace, such as 'flags'."),
    };

    /// <summary>As browsers send them: without a default port or a slash.</summary>
    private static string[] Origins(IConfigurationSection section, Setting setting) =>
    [
        .. section.List(setting).Select(text =>
            Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { Host.Length: > 0, PathAndQuery: "/", UserInfo: "", Fragment: "" }
            ? url.GetLeftPart(UriPartial.Authority)
            : throw new ConfigurationException(setting.Name, text, "write each origin as SCHEME://HOST[:PORT], without a path or '*'.")),
    ];

    private static T[] NotAllowed<T>(IConfigurationSection section, Setting setting, string fix) =>
        section.List(setting) is { Count: > 0 } list ? throw new ConfigurationException(setting.Name, string.Join(", ", list), fix) : [];

    private static NodePorts Distinct(NodePorts ports) =>
        ports.Gateway != ports.Silo && ports.Gateway != ports.Http && ports.Silo != ports.Http
            ? ports
            : throw new ConfigurationException($"{SectionName}:Ports", $"Gateway {ports.Gateway}, Silo {ports.Silo}, Http {ports.Http}", "the three ports must differ.");
}
