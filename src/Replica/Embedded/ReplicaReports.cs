using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>What the reports of an embedded replica's client need to know of the replica.</summary>
internal sealed class ReplicaReports(QuicksilverReplica replica) : ILocalReplica
{
    public LinkSession? Upstream => (replica.Engines?.Role as ReplicaRole)?.Upstream;

    public LogPosition? Position => replica.Engines?.Store.Progress.Position;

    public KeyspaceName NameOf(KeyspaceId copy, KeyspaceName asked)
    {
        using var view = replica.AcquireView();
        if (replica.Engines?.Node.Rings.Of(view).Find(copy) is not { } staged || view.FindKeyspace(copy) is not { } real)
        {
            return asked;
        }

        return real.Name == staged.Name ? KeyspaceName.Parse(RolloutNames.Stable(staged.Name.Value)) : real.Name;
    }
}
