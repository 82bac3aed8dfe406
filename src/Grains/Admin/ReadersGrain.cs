using Orleans.Concurrency;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>Lists the <see cref="ReaderTable"/> of the node it lives on.</summary>
[PlaceOnNode, Reentrant, GrainType("qs.readers")]
internal sealed class ReadersGrain(NodeContext node) : Grain, IReadersGrain, IIncomingGrainCallFilter
{
    public ValueTask<ReadersAnswer> Of(KeyspaceName keyspace)
    {
        using var view = node.Store.AcquireView();
        var changes = new List<LatestChange>();
        var rings = Enumerable.Range(1, RolloutNames.MaxRings).Select(ring => RolloutNames.Ring(keyspace.Value, ring));
        foreach (var text in rings.Prepend(keyspace.Value))
        {
            if (KeyspaceName.TryParse(text, out var name) && view.FindKeyspace(name) is { } found
                && view.FindKeyspace(found.Id) is { } state)
            {
                var latest = LatestOf(view, state);
                changes.Add(new(name, latest) { Age = AgeOf(view, latest) });
            }
        }

        return new(new ReadersAnswer(node.Readers.List(real => ReaderIntake.IsOrIsRingOf(real, keyspace)), [.. changes]));
    }

    public ValueTask<ReaderRecord[]> OfRings() => new(node.Readers.List(static real => RolloutNames.AsRing(real.Value) is not null));

    public ValueTask<ApplicationOperations[]> Operations() => new(node.Readers.Operations.List());

    private static Revision LatestOf(View view, KeyspaceState keyspace)
    {
        using var log = view.OpenKeyspaceLog(keyspace.Id);
        if (keyspace.Sequence != KeyspaceSequence.None && log.Seek(keyspace.Sequence))
        {
            return log.Revision;
        }

        // If its last change is truncated, a reader is known to have it only from the end of the truncated part on.
        return view.FindCut(keyspace.Id) is null ? keyspace.CreatedAt : new(view.Progress.Oldest.Value - 1);
    }

    private TimeSpan? AgeOf(View view, Revision revision)
    {
        using var log = view.OpenLog();
        return log.Seek(revision) && log.Revision == revision
            ? TimeSpan.FromMilliseconds(Math.Max(0, node.Clock.Now.Value - RecordView.Parse(log.Record).Header.LogTime.Value))
            : null;
    }

    Task IIncomingGrainCallFilter.Invoke(IIncomingGrainCallContext context) => NodeForwarding.InvokeAsync(context, node.Node);
}
