using System.Collections.Concurrent;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Grains;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Grains believe their arguments. These rules of the <see cref="RelayTable"/> limit the arguments of a principal to what its
/// operation means, and throw <see cref="QuicksilverException"/> for others. Safe for concurrent use.
/// </summary>
internal sealed class AdminArguments(NodeSettings settings, NodeRoster roster)
{
    /// <summary>With more, all are forgotten and learned again.</summary>
    private const int MaxSubscriptions = 10_000;

    /// <summary>Those of partial replicas. The hash of keyspaces that a caller chooses would let it guess their values.</summary>
    private readonly ConcurrentDictionary<string, bool> _subscriptions = new();

    /// <summary>The name that a principal has given is replaced by its own.</summary>
    public static string UnderOwnName(RelayedCall call, string given) => call.By ?? given;

    public static CallerIdentity AboutCaller(RelayedCall call, CallerIdentity _) => call.Caller ?? throw call.Method.Invalid("caller");

    public static ReadRequirement ReadAsCaller(RelayedCall call, ReadRequirement read) =>
        read with { OnBehalf = call.Caller?.Principal, Credential = call.Caller?.Credential, Region = null };

    public static ScanRequest ScanAsCaller(RelayedCall call, ScanRequest scan) =>
        scan is null ? throw call.InvalidArguments() : scan with { Requirement = ReadAsCaller(call, scan.Requirement) };

    public static (NodeId, NodeId?) WithValidNames(RelayedCall call, (NodeId From, NodeId? To) transfer) =>
        IsValid(transfer.From) && IsValid(transfer.To ?? transfer.From) ? transfer : throw call.InvalidArguments();

    public static (NodeId, bool) WithValidTarget(RelayedCall call, (NodeId Target, bool Force) change) =>
        IsValid(change.Target) ? change : throw call.InvalidArguments();

    public static bool HasForce((NodeId Target, bool Force) change) => change.Force;

    public static HubMemberInfo WithValidMember(RelayedCall call, HubMemberInfo member) =>
        member is not null && IsValid(member.Node) ? member : throw call.InvalidArguments();

    /// <summary>The serializer does not check a name.</summary>
    private static bool IsValid(NodeId node) => NodeId.TryParse(node.Value, out _);

    /// <param name="keyspaces">Null for all data.</param>
    public string[]? AllOrOfPartialReplica(RelayedCall call, string[]? keyspaces) =>
        keyspaces is null || IsOfPartialReplica(keyspaces) ? keyspaces : throw call.InvalidArguments();

    public bool IsOfPartialReplica(string[] keyspaces) => _subscriptions.ContainsKey(string.Join(',', keyspaces));

    public RosterEntry[] OnlyToRetire(RelayedCall call, RosterEntry[] entries) => entries is [{ IsRetired: true } asked]
        ? [(FindReplica(asked) ?? throw UnknownReplica()) with { IsRetired = true }]
        : throw call.InvalidArguments();

    /// <summary>The entry comes from this node's roster, so that a caller can add no address or version to it.</summary>
    public RosterEntry? FindReplica(RosterEntry asked) =>
        roster.Entries.FirstOrDefault(known => (known.Node, known.Version, known.Role) == (asked.Node, asked.Version, NodeRole.Replica));

    public QuicksilverException UnknownReplica() =>
        new(QuicksilverErrorCode.Unavailable, $"{settings.NodeId} has not heard of that replica yet. Use a node of the hub.");

    /// <summary>Remembers the keyspaces of partial replicas.</summary>
    public void Learn(ClusterStatus status)
    {
        if (_subscriptions.Count > MaxSubscriptions)
        {
            _subscriptions.Clear();
        }

        foreach (var node in status.Nodes)
        {
            _ = (node.AllKeyspaces ?? node.Keyspaces) is { } held && _subscriptions.TryAdd(string.Join(',', held), true);
        }
    }
}
