using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>
/// On the leader: decides whether all replicas can apply bulk transactions (docs/internals/design/feature-levels.md). Regions need some
/// seconds to report their nodes, so one census spans the retries of <c>qs hub upgrade</c>. Safe for concurrent use.
/// </summary>
internal sealed class ReplicaCensus(TimeProvider time)
{
    /// <summary>How long to wait for one more node. A region asks every 5 s whether its report is wanted.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(12);

    /// <summary>A caller retries several times a second. After a longer pause, the next call is another command.</summary>
    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly Dictionary<NodeId, NodeStatus> _reported = [];
    private long _begunAt;
    private long _heardAt;

    /// <summary>Null if no census is under way.</summary>
    private long? _askedAt;

    /// <summary>Starts a census unless one is under way. Returns the regions whose nodes have all reported in it.</summary>
    public RegionName[] Begin(IEnumerable<RosterEntry> roster)
    {
        lock (_gate)
        {
            if (_askedAt is not { } last || time.GetElapsedTime(last) > AbandonedAfter)
            {
                _reported.Clear();
                _begunAt = _heardAt = time.GetTimestamp();
            }

            _askedAt = time.GetTimestamp();
            return [.. _reported.Values.Select(node => node.Region).Except(Missing(roster).Select(entry => entry.Region))];
        }
    }

    /// <summary>After <see cref="Begin"/>. The answer is Unavailable while reports are awaited, and any other ends the census.</summary>
    public HubChangeAnswer Judge(IEnumerable<RosterEntry> roster, IEnumerable<NodeStatus> hub, IEnumerable<RegionOverview> regions)
    {
        lock (_gate)
        {
            // Invariant: only reports from after the start count. An earlier one may be of a build that was replaced since.
            var (known, elapsed) = (_reported.Count, time.GetElapsedTime(_begunAt));
            foreach (var node in regions.Where(region => region.Age < elapsed).SelectMany(region => region.Details ?? []))
            {
                _reported[node.Node] = node;
            }

            _heardAt = _reported.Count > known ? time.GetTimestamp() : _heardAt;
            var missing = Missing(roster);
            if (missing.Count > 0 && time.GetElapsedTime(_heardAt) < Patience)
            {
                _askedAt = time.GetTimestamp();
                var awaited = string.Join(", ", missing.Select(entry => entry.Node).Take(OldReplicas.MaxListed));
                return new(HubAnswerStatus.Unavailable, $"it waits for the versions of {awaited}. Repeat this command");
            }

            _askedAt = null;
            return Verdict([.. hub, .. _reported.Values], missing);
        }
    }

    private static HubChangeAnswer Verdict(NodeStatus[] nodes, List<RosterEntry> missing)
    {
        var old = OldReplicas.Find(nodes).ToList();
        var unknown = missing.Select(entry => entry.Node).Except(old.Select(replica => replica.Node)).Select(node =>
            $"{node} does not report to the hub, so its version is unknown. Start it, or see 'qs status'. {Diagnosis.IfGone(node.Value)}");
        return old.Select(replica => replica.Text).Concat(unknown).ToList() is [_, ..] lines
            ? new(
                HubAnswerStatus.Refused,
                $"The hub was not upgraded, because older replicas would stop at the first bulk transaction.\n{string.Join('\n', lines)}")
            : new(HubAnswerStatus.Ok, null);
    }

    /// <summary>A name can occur twice in the list of a roster.</summary>
    private List<RosterEntry> Missing(IEnumerable<RosterEntry> roster) =>
    [
        .. roster.GroupBy(entry => entry.Node, (_, entries) => entries.Aggregate((one, other) => one.MergedWith(other)))
            .Where(entry => entry.IsExpected && !_reported.ContainsKey(entry.Node)),
    ];
}
