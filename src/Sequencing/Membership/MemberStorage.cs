using System.Globalization;
using System.Net;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// The newest membership that this node knows to be committed, in the file <c>members</c> of the Raft directory. The file exists from the moment the node first takes
/// part in Raft, and wins over the configuration. Safe for concurrent use.
/// </summary>
internal sealed class MemberStorage
{
    public const string FileName = "members";

    private const string Heading = "quicksilver raft members 1";
    private const string VersionPrefix = "version ";

    private static readonly HubConfiguration None = new([], LogIndex.None);

    private readonly string _path;
    private readonly NodeId _self;
    private readonly IReadOnlyList<HubMember> _configured;
    private readonly Lock _saving = new();
    private volatile HubConfiguration _agreed = None;

    /// <summary>Reads what was saved before, if anything. Throws <see cref="StorageException"/> if the file is corrupted.</summary>
    /// <param name="directory">The Raft directory.</param>
    /// <param name="configured">Names and addresses as configured.</param>
    public MemberStorage(string directory, NodeId self, IReadOnlyList<HubMember> configured)
    {
        _path = Path.Combine(directory, FileName);
        _self = self;
        _configured = configured;
        Addresses = new(directory);
        if (File.Exists(_path))
        {
            _agreed = Read();
        }
    }

    /// <summary>Raised after <see cref="AdoptNewer"/> has changed the membership, on its thread.</summary>
    public event Action? MembersChanged;

    /// <summary>Has no members until this node has first taken part.</summary>
    public HubConfiguration Agreed => _agreed;

    public MemberAddresses Addresses { get; }

    /// <summary>The members of <see cref="Agreed"/>, at the addresses that they have now.</summary>
    public IReadOnlyList<HubMember> Located => [.. _agreed.Members.Select(Addresses.Of)];

    /// <summary>Of every node that is or was to be a member, as far as is known here.</summary>
    public IEnumerable<EndPoint> Endpoints => Known.Select(member => member.Address);

    private IEnumerable<HubMember> Known => [.. _agreed.Members, .. _agreed.Invited, .. _configured];

    public bool Contains(NodeId node) => _agreed.Has(node);

    /// <summary>The node of a name: as a member, else as approved, else as configured.</summary>
    public HubMember? Find(NodeId node) => Known.FirstOrDefault(member => member.Node == node);

    /// <summary>The hub is formed of the configured members. Durable on return.</summary>
    public void Form() => Adopt(new(_configured, LogIndex.None));

    /// <summary>The hub is formed of this node, which has data, and the other configured ones are approved to join. Durable on return.</summary>
    public void FormAlone() =>
        Adopt(new([.. _configured.Where(member => member.Node == _self)], LogIndex.None) { Invited = [.. _configured.Where(member => member.Node != _self)] });

    /// <summary>Durable on return.</summary>
    public void Adopt(HubConfiguration agreed)
    {
        var text = MembershipText.Encode(agreed);
        lock (_saving)
        {
            CheckedFile.Write(_path, Heading, string.Create(CultureInfo.InvariantCulture, $"{VersionPrefix}{agreed.AsOf.Value}\n{Encoding.ASCII.GetString(text)}"));
            _agreed = MembershipText.Parse(text, agreed.AsOf);
        }
    }

    /// <summary>As <see cref="Adopt"/>, unless the file is as new: a replay of the log brings entries that were saved before.</summary>
    public void AdoptNewer(HubConfiguration agreed)
    {
        lock (_saving)
        {
            if (agreed.AsOf <= _agreed.AsOf)
            {
                return;
            }

            Adopt(agreed);
        }

        MembersChanged?.Invoke();
    }

    /// <summary>This node was removed: it must not take part at its next start.</summary>
    public void Forget()
    {
        File.Delete(_path);
        _agreed = None;
    }

    private HubConfiguration Read() =>
        CheckedFile.Read(_path, Heading)?.Split('\n', 2) is [var first, var members] && first.StartsWith(VersionPrefix, StringComparison.Ordinal)
        && long.TryParse(first[VersionPrefix.Length..], NumberStyles.None, CultureInfo.InvariantCulture, out var version)
            ? MembershipText.Parse(Encoding.ASCII.GetBytes(members), new(version))
            : throw new StorageException(StorageFault.Corrupt, $"The membership file '{_path}' is corrupted. This member must be repaired.");
}
