using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;

namespace Quicksilver.Hosting;

/// <summary>
/// The file of the setting <c>Hub:MembersFile</c>, in which a node remembers the hub's members. It lies outside the data directory: a
/// member with an empty disk must still know the others, or it would form a second hub. One thread saves it, and any may read it.
/// </summary>
internal sealed class HubFile(string path, KnownHub first)
{
    private volatile KnownHub _current = first;
    private volatile KnownMember[] _moved = [];

    public KnownHub Current => _current;

    public FormedMark Formed { get; } = new(path);

    /// <summary>The members that have left their recorded addresses, and were found by their names.</summary>
    public KnownMember[] Moved { get => _moved; set => _moved = value; }

    public List<string> Gateways => [.. _current.Members.Select(member => GatewayOf(_moved.Contains(member) ? member.ByName() : member))];

    private static string GatewayOf(KnownMember member) => GatewayAddress.Parse(member.Gateway).ToString();

    private static string WithHost(string endpoint, string host) => InBrackets(host) + endpoint[endpoint.LastIndexOf(':')..];

    /// <summary>Throws <see cref="ConfigurationException"/>.</summary>
    public static HubFile Read(string path)
    {
        const string Advice = "Copy the file from another node of the cluster.";
        try
        {
            var text = TextFile.Read(path, isStrict: false, open: ServiceUser.OpenRead);
            return JoinRows.Read<KnownHub>(Encoding.UTF8.GetBytes(text)) is { } hub && IsValid(hub)
                ? new(path, hub)
                : throw new ConfigurationException(
                    KnownSettings.HubMembersFile.Name, path, $"it does not list the hub's members. {Advice}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            throw new ConfigurationException(KnownSettings.HubMembersFile.Name, path, $"it cannot be read: {e.Message} {Advice}")
            {
                Cause = e,
            };
        }
    }

    public static bool IsValid(KnownHub hub) => hub.Members.Count is > 0 and <= HubSize.Max && hub.Members.All(IsValid);

    public static bool IsValid(KnownMember? member) => member is not null && NodeId.TryParse(member.Name, out var name)
        && HubMember.TryCreate(name, member.Raft, out _) && GatewayAddress.TryParse(member.Gateway, out _)
        && GatewayAddress.TryParse(member.Http, out _);

    /// <summary>A host as it stands before a port.</summary>
    public static string InBrackets(string host) => host.Contains(':') ? $"[{host.Trim('[', ']')}]" : host;

    public static void Write(string path, KnownHub hub) =>
        PrivateFiles.Replace(path, Encoding.UTF8.GetString(JoinRows.Write(hub)) + "\n", isSecret: false);

    public static bool AreSame(KnownHub one, KnownHub? other) =>
        other is not null && (one.Authorities, one.Issuer) == (other.Authorities, other.Issuer) && one.Members.SequenceEqual(other.Members);

    /// <summary>Reads the file again. True if another program, such as <c>join</c>, has changed it.</summary>
    public bool Reload()
    {
        try
        {
            var before = _current;
            _current = Read(path).Current;
            return !AreSame(before, _current);
        }
        catch (ConfigurationException)
        {
            // The file is being edited or copied. The node continues with what it knows.
            return false;
        }
    }

    public void Save(KnownHub hub)
    {
        if (IsValid(hub) && !AreSame(hub, _current))
        {
            Write(path, hub);
            _current = hub;
        }
    }

    /// <summary>What the setting <c>Hub:Members</c> would be. A hub that grows has two or four members for a while.</summary>
    /// <param name="address">The setting <c>Address</c>, which the own Raft port follows when the machine has moved.</param>
    public List<HubMember> MembersWith(NodeId self, string address)
    {
        List<HubMember> members = [];
        foreach (var known in _current.Members)
        {
            var raft = known.Name == self.Value ? WithHost(known.Raft, address) : known.Raft;
            if (HubMember.TryCreate(NodeId.Parse(known.Name), raft, out var member))
            {
                members.Add(member);
            }
        }

        return members.Exists(member => member.Node == self)
            ? members
            : throw new ConfigurationException(KnownSettings.HubMembersFile.Name, path, $"it does not list '{self}'. Set Hub:Members.");
    }
}
