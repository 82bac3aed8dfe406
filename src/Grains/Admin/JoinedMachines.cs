using System.Text;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>
/// Keeps a hub member's roster and the rows of the replicas that joined with a token in step: the roster learns of each admission, and the
/// row learns of each retirement. Rows of credentials do not count, because jobs have them too. Safe for concurrent use.
/// </summary>
internal sealed class JoinedMachines(NodeStore store, NodeRoster roster)
{
    private const int MaxWrittenAtOnce = 100;

    private volatile Registry? _registry;

    private sealed record Registry(ChainHash Chain, Dictionary<NodeId, Joined> Machines);

    /// <summary>The newest row of a name.</summary>
    private sealed record Joined(MachineKey Id, Machine Machine, Revision Revision)
    {
        public bool IsRevoked { get; init; }

        public RosterEntry Entry => new(
            NodeId.Parse(Id.Name), RegionName.Parse(Machine.Region), NodeRole.Replica, RosterEntry.NoAddress, RosterEntry.NoAddress,
            Math.Max(Machine.RetiredVersion, Machine.RosterVersion + 1), IsRetired: Machine.RetiredVersion > Machine.RosterVersion);

        /// <summary>A revoked machine that the roster does not know can never connect.</summary>
        public bool Counts => !IsRevoked || Entry.IsRetired;
    }

    private string History => store.Progress.Position.History.ToString();

    /// <summary>What the rows of a store that has just been restored say of its replicas.</summary>
    public static IEnumerable<RosterEntry> EntriesOf(NodeStore restored) =>
        from joined in Read(restored, last: null).Machines.Values where joined.Counts select joined.Entry;

    /// <summary>
    /// Enters the machines that this hub has admitted. Rows of an earlier history are left to the restore, because only that knows
    /// whether the hub is a copy.
    /// </summary>
    public void Enter()
    {
        try
        {
            var history = History;
            var admitted = (_registry = Read(store, _registry)).Machines.Values.Where(joined => joined.Machine.History == history);
            if (admitted.Where(joined => joined.Counts).Select(joined => joined.Entry).ToList() is [_, ..] entries)
            {
                roster.Merge(store.Progress.Cluster, entries);
            }
        }
        catch (Exception e) when (e is IOException or StorageException)
        {
            // The store reports a disk that fails, and the status must still be answered.
        }
    }

    /// <summary>The roster, with the <see cref="RosterEntry.Absence"/> of each node that has not reached this hub.</summary>
    public IReadOnlyList<RosterEntry> Describe() =>
        [.. roster.Entries.Select(entry => entry is { HasAddress: false, IsExpected: true } ? Explain(entry) : entry)];

    private RosterEntry Explain(RosterEntry entry)
    {
        const string Lost = "has not reached the hub since the restore, and may serve old data. Start it if it is down.";
        var joined = _registry?.Machines.GetValueOrDefault(entry.Node);
        if (joined?.Machine.History == History || !store.Progress.Position.History.IsRestored)
        {
            return entry with { Absence = "has joined, but has not reached the hub since then. Start it, or check its log if it runs" };
        }

        var options = joined is { IsRevoked: true } ? $" --replace {entry.Node}" : "";
        var advice = joined is null
            ? $"put it into Quicksilver:Upstreams of {entry.Node}, and restart that node"
            : $"run 'qs invite --region {entry.Region}{options}' on a hub machine, and run the printed command on {entry.Node}";
        return entry with { Absence = $"{Lost} If the hub has a new address, {advice}" };
    }

    /// <summary>What the leader writes after <see cref="Enter"/>. It is empty unless a machine was retired, or has returned.</summary>
    public (List<Condition> Conditions, List<Mutation> Changes) FindUnrecordedRetirements()
    {
        List<Condition> conditions = [];
        List<Mutation> changes = [];
        foreach (var entry in roster.Entries.Where(entry => entry.Role == NodeRole.Replica))
        {
            if (changes.Count < MaxWrittenAtOnce && _registry?.Machines.GetValueOrDefault(entry.Node) is { Entry: var recorded } joined
                && (entry.IsRetired || recorded.IsRetired) && entry.CompareState(recorded) > 0)
            {
                var machine = entry.IsRetired
                    ? joined.Machine with { RetiredVersion = entry.Version }
                    : joined.Machine with { RetiredVersion = 0, RosterVersion = entry.Version - 1 };
                conditions.Add(Condition.RevisionIs(joined.Id.ToString(), joined.Revision));
                changes.Add(Mutation.Put(joined.Id.ToString(), JoinRows.Write(machine)));
            }
        }

        return (conditions, changes);
    }

    private static Registry Read(NodeStore source, Registry? last)
    {
        using var view = source.AcquireView();
        if (view.FindKeyspace(AccessRows.Keyspace) is not { } found || view.FindKeyspace(found.Id) is not { } keyspace)
        {
            return new(default, []);
        }

        if (last?.Chain == keyspace.Chain)
        {
            return last;
        }

        List<Joined> all = [];
        using var rows = view.OpenRows(keyspace.Id);
        var prefix = Encoding.ASCII.GetBytes(JoinRows.MachinePrefix);
        for (var more = rows.Seek(prefix); more && rows.Key.StartsWith(prefix); more = rows.Next())
        {
            if (MachineKey.Parse(Encoding.Latin1.GetString(rows.Key)) is { } id && JoinRows.Read<Machine>(rows.Row.Value) is { } machine)
            {
                all.Add(new(id, machine, rows.Row.Revision));
            }
        }

        Dictionary<NodeId, Joined> machines = [];
        var newestFirst = all.OrderByDescending(joined => joined.Machine.AdmittedAt);
        foreach (var joined in newestFirst.DistinctBy(joined => joined.Id.Key).DistinctBy(joined => joined.Id.Name))
        {
            if (joined.Machine is { End: null, Region: not Invitation.HubRegion } && RegionName.TryParse(joined.Machine.Region, out _))
            {
                var revocation = Encoding.ASCII.GetBytes(RevocationRows.Prefix + joined.Id.Key);
                machines.Add(joined.Entry.Node, joined with { IsRevoked = rows.Seek(revocation) && rows.Key.SequenceEqual(revocation) });
            }
        }

        return new(keyspace.Chain, machines);
    }
}
