using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;

namespace Quicksilver.Hosting;

/// <summary>
/// The settings of the node that a machine is about to become. They are read as the node will read them. Throws
/// <see cref="SetupException"/> or <see cref="ConfigurationException"/>.
/// </summary>
internal sealed class PlannedNode
{
    private const int DefaultRaftPort = 32_000;

    /// <summary>The IPv4 networks that the internet does not route.</summary>
    private static readonly IPNetwork[] s_private =
        [.. new[] { "10.0.0.0/8", "100.64.0.0/10", "169.254.0.0/16", "172.16.0.0/12", "192.168.0.0/16" }.Select(IPNetwork.Parse)];

    private readonly MachineLayout _layout;
    private readonly string _region;
    private readonly string _name;
    private readonly Dictionary<string, string> _saved;
    private readonly Dictionary<string, string> _chosen;
    private readonly int _savedRaftPort;
    private readonly NodeSettings _settings;

    /// <param name="name">
    /// Null if the hub has yet to choose it. What the machine has for that node stays, unless an argument differs.
    /// </param>
    public PlannedNode(SetupArguments arguments, MachineLayout layout, string region, string? name)
    {
        (_layout, _region, _name) = (layout, region, name ?? "node");
        _saved = layout.ReadSettings(_name);
        RequireAllowed(arguments);
        Address = arguments.Address ?? _saved.GetValueOrDefault(KnownSettings.Address.Key)?.Trim('[', ']') ?? throw arguments.Usage();
        _chosen = new(_saved, StringComparer.OrdinalIgnoreCase) { [KnownSettings.Address.Key] = Address };

        // A machine that starts anew may have the settings of a former node of that name.
        var reset = File.Exists(layout.Files.Certificate) ? [] : Fixed(_name).Where(one => one.Key != KnownSettings.DataDirectory.Key);
        var hasNewAddress = Address != _saved.GetValueOrDefault(KnownSettings.Address.Key)?.Trim('[', ']');
        var removed = hasNewAddress ? arguments.Unset.Append(KnownSettings.BehindNat.Key) : arguments.Unset;
        foreach (var key in _saved.Keys.Where(key => removed.Any(unset => IsAtOrBelow(key, unset))))
        {
            _chosen.Remove(key);
        }

        foreach (var (key, value) in reset.Concat(arguments.Settings))
        {
            _chosen[key] = value;
        }

        var listed = layout.FindHub()?.Members.FirstOrDefault(member => member.Name == name)?.Raft;
        _savedRaftPort = listed is null ? DefaultRaftPort : int.Parse(listed.Split(':')[^1], CultureInfo.InvariantCulture);
        var raftPort = arguments.RaftPort ?? _savedRaftPort;
        HasNewRaftPort = listed is not null && raftPort != _savedRaftPort;
        _settings = Read(_chosen, raftPort);
        if (arguments.Address is not null && _settings.BindAddress is null && IsPublic(_settings.Listening)
            && !PortCheck.HasAddress(_settings.Listening))
        {
            // A cloud translates the public address of a machine. A private address that is missing is more likely mistyped.
            _chosen[KnownSettings.BehindNat.Key] = "true";
            _settings = Read(_chosen, raftPort);
        }

        var gateway = _settings.GatewayText;
        Member = new(_name, RaftAt(raftPort), gateway, HubAnnouncer.WithPort(gateway, _settings.Ports.Http))
        {
            Host = gateway == _settings.LastingGateway ? null : _settings.Name?.Host,
        };
        NamedHosts = [.. AddressesIn(_chosen), .. arguments.Hosts];
        string[] resolved = CertifiesIpAddress ? [_settings.Address.ToString()] : [];
        Hosts = [.. resolved.Prepend(NodePlaces.HostOf(_settings.LastingGateway)).Union(NamedHosts)];
    }

    public bool IsHub => _region == Invitation.HubRegion;

    /// <summary>An IP address or a DNS name.</summary>
    public string Address { get; }

    public KnownMember Member { get; }

    public bool HasNewRaftPort { get; }

    public bool CertifiesIpAddress => _settings is { AdvertisedGateway: null, HasOnlyName: false };

    /// <summary>The hosts that the settings and the arguments name.</summary>
    public IReadOnlyList<string> NamedHosts { get; }

    /// <summary>For a new certificate: the named hosts, and the IP address that the machine's name has now.</summary>
    public IReadOnlyList<string> Hosts { get; }

    /// <summary>The address and the advertised host in the settings file.</summary>
    public IEnumerable<string> SavedAddresses => AddressesIn(_saved);

    public string DataDirectory => _settings.DataDirectory;

    public TimeSpan CertificateLife => _settings.CertificateLife;

    /// <summary>True if its address is not on an interface of this machine, which may then be unable to reach it.</summary>
    public bool IsTranslated => _settings.BindAddress is not null && !PortCheck.HasAddress(_settings.Address);

    public IEnumerable<IPEndPoint> Endpoints => NodeHost.PortsOf(_settings).Select(port => port.Endpoint);

    /// <summary>The settings of the file, at the planned address. Null if the file is missing or invalid.</summary>
    public NodeSettings? Saved
    {
        get
        {
            try
            {
                Dictionary<string, string> atAddress = new(_saved, _saved.Comparer) { [KnownSettings.Address.Key] = Address };
                return _saved.Count == 0 ? null : Read(atAddress, _savedRaftPort);
            }
            catch (ConfigurationException)
            {
                return null;
            }
        }
    }

    public int SavedHttpPort => (Saved ?? _settings).Ports.Http;

    /// <summary>The whole settings file, as it will be.</summary>
    public string SettingsText => FindNewSettingsText(CertificateLife) ?? ServiceUser.ReadAllText(_layout.SettingsOf(_name));

    /// <summary>The gateway at which <c>qs</c> on this machine reaches the node.</summary>
    public string LocalGateway => IsTranslated ? HubAnnouncer.WithPort(LocalHttp, _settings.Ports.Gateway) : Member.ByName().Gateway;

    /// <summary>Its HTTP port, as this machine reaches it.</summary>
    public string LocalHttp => new IPEndPoint(_settings.LocalAddress, _settings.Ports.Http).ToString();

    /// <summary>Whether this member has that Raft endpoint, in whatever spelling.</summary>
    public bool IsAt(string raft) => HubMember.TryCreate(_settings.NodeId, raft, out var member) && _settings.HubMembers.Contains(member);

    /// <summary>Null if the settings file is right.</summary>
    /// <param name="life">Of the certificates that the hub signs.</param>
    public string? FindNewSettingsText(TimeSpan life)
    {
        if (_saved.Count == 0)
        {
            return _layout.FormatSettings(WithFixed(_chosen, life));
        }

        // A file that was there before the first setup may have only the operator's own settings.
        var all = File.Exists(_layout.Files.Certificate) ? _chosen : WithFixed(_chosen, life);
        List<KeyValuePair<string, string?>> changed =
        [
            .. _saved.Keys.Union(all.Keys, _saved.Comparer).Select(key => KeyValuePair.Create(key, all.GetValueOrDefault(key)))
                .Where(setting => _saved.GetValueOrDefault(setting.Key) != setting.Value),
        ];
        return changed is [] ? null : _layout.EditSettings(_name, changed);
    }

    /// <summary>For a node without a service, whose user is that of this process.</summary>
    public void TryHere()
    {
        // A machine that has been set up may be running. An invalid file does not tell its present ports.
        var held = File.Exists(_layout.Files.Certificate) ? NodeHost.PortsOf(Saved ?? _settings) : [];
        NodeTrial.Run(_settings, _layout, [.. held.Select(port => port.Endpoint.Port)]);
    }

    private static bool IsPublic(IPAddress address) =>
        address.AddressFamily == AddressFamily.InterNetwork && !Array.Exists(s_private, network => network.Contains(address));

    private static bool IsAtOrBelow(string key, string parent) => $"{key}:".StartsWith($"{parent}:", StringComparison.OrdinalIgnoreCase);

    private static IEnumerable<string> AddressesIn(Dictionary<string, string> settings)
    {
        string[] hosts =
        [
            settings.GetValueOrDefault(KnownSettings.Address.Key, ""),
            NodePlaces.HostOf(settings.GetValueOrDefault(KnownSettings.AdvertisedGateway.Key, "")),
        ];
        return hosts.Where(host => host.Length > 0);
    }

    private string RaftAt(int port) => FormattableString.Invariant($"{HubFile.InBrackets(Address)}:{port}");

    private void RequireAllowed(SetupArguments arguments)
    {
        var (given, dataKey) = (arguments.Settings, KnownSettings.DataDirectory.Key);
        var own = Fixed(_name).Keys.Append(KnownSettings.Address.Key);
        if (own.FirstOrDefault(key => (key != dataKey && given.ContainsKey(key)) || arguments.Unset.Any(unset => IsAtOrBelow(key, unset)))
            is { } taken)
        {
            throw new SetupException($"This command sets {taken} itself. See --help for --address, --name and --directory.");
        }

        if (_layout.IsService && given.FirstOrDefault(setting => setting.Value.AsSpan().ContainsAny('\'', '\n')).Key is { } quoted)
        {
            throw new SetupException($"The value of {quoted} has a single quote or a line break. Set it in the settings file instead.");
        }

        if (given.TryGetValue(dataKey, out var data))
        {
            _layout.RequireUsableData(data, _saved.GetValueOrDefault(dataKey));
        }
    }

    private Dictionary<string, string> WithFixed(Dictionary<string, string> chosen, TimeSpan life)
    {
        var all = Fixed(_name);
        if (IsHub && life != KnownSettings.CertificateLife.Default)
        {
            all[KnownSettings.CertificateLife.Key] = Durations.Format(life);
        }

        foreach (var (key, value) in chosen)
        {
            all[key] = value;
        }

        return all;
    }

    private Dictionary<string, string> Fixed(string name)
    {
        Dictionary<string, string> all = new(StringComparer.OrdinalIgnoreCase)
        {
            [KnownSettings.Role.Key] = IsHub ? "hub" : "replica",
            [KnownSettings.Region.Key] = _region,
            [KnownSettings.NodeId.Key] = name,
            [KnownSettings.DataDirectory.Key] = _layout.DataOf(name),
            [KnownSettings.Certificate.Key] = _layout.Files.Certificate,
            [KnownSettings.HubMembersFile.Key] = _layout.MembersFile,
        };
        if (IsHub)
        {
            all[KnownSettings.Authority.Key] = _layout.Files.Authorities;
        }

        return all;
    }

    private NodeSettings Read(Dictionary<string, string> chosen, int raftPort) =>
        NodeTrial.Read(WithFixed(chosen, KnownSettings.CertificateLife.Default), RaftAt(raftPort), _layout);
}
