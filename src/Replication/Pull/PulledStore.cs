using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>The <see cref="NodeStore"/> of a replica. Renews its applier whenever what that knows of the keyspaces is of another state.</summary>
internal sealed class PulledStore(NodeStore store, SnapshotReceiver receiver) : IPulledStore
{
    private PageApplier _applier = new(store);

    public StoreProgress Progress => store.Progress;

    public (string Problem, string Path)? LowDisk => store.Disk.Problem is { } problem ? (problem, store.Path) : null;

    public (NodeId Source, StoreProgress Progress) Received => (receiver.Whole.Header!.Source, receiver.Whole.Header!.Progress);

    public bool Subscribe(Subscription wanted)
    {
        var adds = store.Subscribe(wanted);
        _applier = new(store);
        return adds;
    }

    public bool TryWiden(Subscription wanted)
    {
        var isWider = store.TryWiden(wanted);
        _applier = new(store);
        return isWider;
    }

    public StoreProgress Apply(LogPage page, (Revision Revision, ChainHash Chain)? upTo) => _applier.Apply(page, upTo);

    public void AddReceived()
    {
        store.Add(receiver.Whole);
        _applier = new(store);
    }

    public void InstallReceived(DateTimeOffset? quarantinedAt)
    {
        store.Install(receiver.BeginInstall(), quarantinedAt);
        _applier = new(store);
    }

    public bool MayAdopt => store.MayAdopt();

    public void Adopt(HistoryId history)
    {
        store.Adopt(history);
        _applier = new(store);
    }

    public void ReleaseReceived() => receiver.Release();

    public void DiscardIncoming() => store.DiscardIncoming();
}
