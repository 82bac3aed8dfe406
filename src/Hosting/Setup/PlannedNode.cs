using System.Globalization;
using System.Net;
using Microsoft.Extensions.Configuration;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;

namespace Quicksilver.Hosting;

/// <summary>
/// The settings of the node that a machine is about to become. They are checked as the node will check them, before a token is used or
/// a file is written. Throws <see cref="SetupException"/>, <see cref="ConfigurationException"/> or <see cref="PortInUseException"/>.
/// </summary>
internal sealed class PlannedNode
{
    private const int DefaultRaftPort = 32_000;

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
        RequireAllowed(arguments.Settings);
        Address = arguments.Address ?? _saved.GetValueOrDefault(KnownSettings.Address.Key)?.Trim('[', ']') ?? throw arguments.Usage();
        _chosen = new(_saved, StringComparer.OrdinalIgnoreCase) { [KnownSettings.Address.Key] = Address };

        // A machine that starts anew may have the settings of a former node of that name.
        var reset = File.Exists(layout.Files.Certificate) ? [] : Fixed(_name).Where(one => one.Key != KnownSettings.DataDirectory.Key);
        foreach (var (key, value) in reset.Concat(arguments.Settings))
        {
            _chosen[key] = value;
        }

        var listed = layout.FindHub()?.Members.FirstOrDefault(member => member.Name == name)?.Raft;
        _savedRaftPort = listed is null ? DefaultRaftPort : int.Parse(listed.Split(':')[^1], CultureInfo.InvariantCulture);
        var raftPort = arguments.RaftPort ?? _savedRaftPort;
        HasNewRaftPort = listed is not null && raftPort != _savedRaftPort;
        var read = ReadWithoutFiles(_chosen, RaftAt(raftPort));
        _settings = (read with { Certificate = layout.Files, KnownHub = new(layout.MembersFile, new([])) }).AtCertifiedAddress();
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
        var changed = all.Where(setting => _saved.GetValueOrDefault(setting.Key) != setting.Value).ToList();
        return changed is [] ? null : _layout.EditSettings(_name, changed);
    }

    public void RequireFreePorts() => RequireFree(NodeHost.PortsOf(_settings));

    /// <summary>The node may be running, so its present ports may be in use.</summary>
    public void RequireChangedPortsFree()
    {
        Setting[] addresses = [KnownSettings.Address, KnownSettings.BindAddress];
        if (addresses.Any(one => _saved.GetValueOrDefault(one.Key) != _chosen.GetValueOrDefault(one.Key)))
        {
            try
            {
                PortCheck.Require(NodeHost.PortsOf(_settings));
            }
            catch (PortInUseException e) when (e.IsTaken)
            {
                // The machine has the new address.
            }
        }

        try
        {
            var before = ReadWithoutFiles(new(_saved, _saved.Comparer) { [KnownSettings.Address.Key] = Address }, RaftAt(_savedRaftPort));
            var present = NodeHost.PortsOf(before).Select(one => one.Endpoint.Port);
            RequireFree(NodeHost.PortsOf(_settings).ExceptBy(present, one => one.Endpoint.Port));
        }
        catch (ConfigurationException)
        {
            // This command corrects an invalid file, which does not tell the present ports.
        }
    }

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

    private void RequireAllowed(Dictionary<string, string> given)
    {
        var dataKey = KnownSettings.DataDirectory.Key;
        var reserved = Fixed(_name).Keys.Append(KnownSettings.Address.Key).Except([dataKey]);
        if (reserved.FirstOrDefault(given.ContainsKey) is { } taken)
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

    private NodeSettings ReadWithoutFiles(Dictionary<string, string> chosen, string raft)
    {
        var trial = WithFixed(chosen, KnownSettings.CertificateLife.Default);

        // The files do not exist yet. These settings are only checked, and no node runs with them.
        trial[KnownSettings.AllowInsecure.Key] = "true";
        trial.Remove(KnownSettings.Certificate.Key);
        trial.Remove(KnownSettings.CertificateKey.Key);
        trial.Remove(KnownSettings.Authorities.Key);
        trial.Remove(KnownSettings.Plain.Key);
        trial.Remove(KnownSettings.Authority.Key);
        trial.Remove(KnownSettings.HubMembersFile.Key);
        var (list, standIn) = IsHub
            ? (KnownSettings.HubMembers.Key, $"{_name}={raft}")
            : (KnownSettings.Upstreams.Key, "hub.invalid:30000");
        if (!trial.ContainsKey($"{list}:0"))
        {
            trial.TryAdd(list, standIn);
        }

        var values = trial.Select(setting => KeyValuePair.Create($"Quicksilver:{setting.Key}", (string?)setting.Value));
        return SettingsReader.Read(new ConfigurationBuilder().AddInMemoryCollection(values).Build(), "Production").Nodes[0];
    }

    private void RequireFree(IEnumerable<(string Setting, IPEndPoint Endpoint)> ports)
    {
        try
        {
            PortCheck.Require(ports);
        }
        catch (PortInUseException e) when (e.IsTaken)
        {
            var option = e.Setting == KnownSettings.HubMembers.Name ? "--raft-port PORT" : $"--{e.Setting}=PORT";
            var why = _settings is { HasOnlyName: true, BindAddress: null }
                ? $" The node would listen on all addresses, because {_settings.Name!.Host} leads to {_settings.Address} on this machine. "
                    + $"To choose one, add --{KnownSettings.BindAddress.Name}=IP."
                : "";
            throw e.WithAdvice($"Stop the process that uses it, or add {option}.{why}");
        }
    }
}
