using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Storage;

namespace Quicksilver.Simulation.Replication;

/// <summary>The <see cref="SimulatedStore"/> of one process behind the ports of the product, with the bugs that are planted there. The hub is never restored.</summary>
internal sealed class SimulatedDisk(World world, SimulatedNode node) : IPulledStore, ISourceLog, IHistoryFence
{
    private readonly Dictionary<PullSession, SimulatedSelection> _selections = [];

    public StoreProgress Progress => node.Store.Progress;

    StoreProgress ISourceLog.Progress => world.Plant == Plant.ServesWhatItLacks ? Progress with { Subscription = Subscription.All } : Progress;

    public (NodeId Source, StoreProgress Progress) Received => (node.Incoming!.Snapshot.Source, node.Incoming.Snapshot.Progress);

    public ClusterUuid Cluster => Progress.Cluster;

    public HistoryId Newest => Progress.Position.History;

    public bool IsReplaced => false;

    public HeardRestore? Unconfirmed => null;

    public HistoryId[] Dismissed => [];

    public void Hear(ClusterUuid cluster, HistoryId history, string source, string gateway)
    {
    }

    public bool HearFromSource(OpenPullAnswer answer, NodeId? neighbour) => true;

    public LogPosition Tell(StoreProgress progress) => progress.Position;

    public ChainHash? FindChain(Revision revision)
    {
        var chain = node.Store.FindChain(revision);
        world.Verdict.Count("positions that a part does not know", chain is null && !Progress.Subscription.IsAll ? 1 : 0);
        return chain;
    }

    public Revision ReadPage(Revision from, ref ChainHash chain, int maxBytes, ByteWriter destination)
    {
        if (world.Plant == Plant.SkipsARecord && from < node.Store.Last && world.Simulator.Chance(0.2))
        {
            from = node.Store.ReadPage(from, ref chain, 1, new(1024));
        }

        return node.Store.ReadPage(from, ref chain, maxBytes, destination);
    }

    public Revision ReadSelected(PullSession session, ref ChainHash? chain, int maxBytes, ByteWriter destination)
    {
        if (!_selections.TryGetValue(session, out var selection))
        {
            _selections[session] = selection = new(world, node.Store, session.Subscription);
        }

        var end = selection.ReadPage(session.Cursor, ref chain, maxBytes, destination);
        world.Verdict.Count("pages that only say how far", destination.Length == 0 ? 1 : 0);
        return end;
    }

    public bool TryWiden(Subscription wanted) => false;

    public bool Subscribe(Subscription wanted)
    {
        var before = Progress.Subscription;
        var adds = node.Store.Subscribe(wanted);
        world.Simulator.Note($"{node.Id} is to hold {wanted}, held {before} and holds {Progress.Subscription}");
        world.Verdict.Count("keyspaces let go", node.Store.Last > Revision.None && !before.Equals(Progress.Subscription) ? 1 : 0);
        return adds;
    }

    public (string Problem, string Path)? LowDisk =>
        node.IsLowOnDisk && world.Plant != Plant.IgnoresALowDisk ? ("low", node.Id.Value) : null;

    public StoreProgress Apply(LogPage page, (Revision Revision, ChainHash Chain)? upTo)
    {
        node.Store.Apply(page, upTo);
        if (world.Plant == Plant.AppliesTwice && world.Simulator.Chance(0.05))
        {
            node.Store.Apply(page, upTo);
        }

        world.Verdict.Count(upTo is null ? "pages applied" : "pages applied in part");
        return Progress;
    }

    public void AddReceived()
    {
        node.Store.Add(node.Incoming!.Snapshot);
        OnInstalled("keyspaces added");
    }

    public void InstallReceived(DateTimeOffset? quarantinedAt)
    {
        var before = node.Store.TakeSnapshot(node.Id);
        node.Store.Install(node.Incoming!.Snapshot);
        OnInstalled("bootstraps");
        if (world.Plant == Plant.ShowsTheOldStateAgain)
        {
            node.Store.Replace(before);
            world.Checks.Shown(node);
        }
    }

    private void OnInstalled(string what)
    {
        node.Incoming = null;
        world.Verdict.Count(what);
        world.Checks.Shown(node);
    }

    public void Adopt(HistoryId history) => throw new InvalidOperationException("The simulated hub is never restored.");

    public void ReleaseReceived()
    {
    }

    public void DiscardIncoming() => node.Incoming = null;
}
