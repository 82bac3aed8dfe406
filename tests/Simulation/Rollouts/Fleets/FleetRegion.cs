using System.Collections.Immutable;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Sequencing;

namespace Quicksilver.Simulation.Rollouts;

/// <summary>A region whose nodes have the product's tables of readers, and whose report is the product's tally.</summary>
internal sealed class FleetRegion(string name, int ring, int nodes, TimeProvider time)
{
    private readonly KeyspaceName _keyspace = KeyspaceName.Parse(RolloutNames.Ring(FleetHub.Name, ring));
    private readonly ReaderTable?[] _tables = [.. Enumerable.Range(0, nodes).Select(_ => new ReaderTable(time))];
    private readonly long[] _upAt = new long[nodes];
    private RolloutState? _state;

    public string Name => name;

    public int Ring => ring;

    public int Nodes => nodes;

    public List<FleetInstance> Instances { get; } = [];

    public ImmutableDictionary<string, int> Rows { get; private set; } = [];

    public long Revision { get; private set; }

    public bool IsReachable => Array.Exists(_tables, table => table is not null);

    /// <summary>Until then it neither replicates nor reports.</summary>
    public long CutOffUntil { get; set; }

    /// <summary>True if its reports pass the hub's check of their form, which takes time.</summary>
    public bool IsChecked { get; init; }

    /// <summary>What has last reached the hub.</summary>
    public RegionEvidence Evidence { get; private set; } = RolloutEvidence.Of(name, 0, default, false, default, null);

    public void Restart(int node, long upAt) => (_tables[node], _upAt[node]) = (null, upAt);

    /// <summary>Gives a report to the reader's node, or to the next one that runs.</summary>
    public bool Take(ref int node, ReaderReport report)
    {
        for (var attempts = 0; attempts < nodes; attempts++, node++)
        {
            if (_tables[node % nodes] is { } table)
            {
                table.Add("", _keyspace, report, _state);
                return true;
            }
        }

        return false;
    }

    public void Replicate(long now, FleetHub hub)
    {
        for (var node = 0; node < nodes; node++)
        {
            _tables[node] ??= now >= _upAt[node] ? new(time) : null;
        }

        if (now >= CutOffUntil && IsReachable)
        {
            (Rows, Revision) = (hub.RowsOf(_keyspace.Value), hub.Store.Revision);
            _state = hub.State;
        }
    }

    public void Report(long now)
    {
        Instances.ForEach(instance => instance.Confirm());
        if (now >= CutOffUntil && IsReachable)
        {
            var summary = ReaderTally.Summarize(
                Array.ConvertAll(_tables, table => table?.Describe()), _tables.SelectMany(table => table?.List(static _ => true) ?? []));
            summary = summary with { Operations = OperationTally.Sum(_tables.SelectMany(table => table?.Operations.List() ?? [])) };
            Evidence = RolloutEvidence.Of(name, now, default, true, new(Revision), IsChecked ? ReportCheck.Clean(summary) : summary);
        }
    }
}
