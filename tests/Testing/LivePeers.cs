using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replication;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Testing;

/// <summary>The other members of <see cref="HubMembers"/>, called directly. Like a node, it copies whichever member it reaches, and another one at the next attempt.</summary>
internal sealed class LivePeers(HubMembers hub, NodeId self) : IHubPeers
{
    private int _questions;

    private ReplicaIdentity Identity => new(self, RegionName.Parse("hub"), "");

    private IEnumerable<(NodeId Node, HubEngine Engine, NodeStore Store)> Reached =>
        from member in hub.Members.ToList()
        let engine = member.Engine
        let store = member.Store
        where member.Node != self && engine?.Raft.Session is not null && store is not null && hub.Reaches(self, member.Node)
        select (member.Node, engine!, store!);

    public async Task<MembershipAnswer?> AskAsync(CancellationToken cancellation)
    {
        _questions++;
        foreach (var (_, engine, store) in Reached)
        {
            if (await engine.Sequencer.ReadBarrierAsync(cancellation) is not null)
            {
                var (agreed, committed) = (engine.Agreed, ((IHubMembership)engine).Committed);
                var invited = agreed.Invited.FirstOrDefault(member => member.Node == self);
                return new(agreed.Has(self), invited?.Endpoint, store.Progress.Cluster)
                {
                    InvitedHost = invited?.Host, Applied = store.Progress.AppliedIndex, Committed = hub.TellsTerms ? committed : null,
                };
            }
        }

        return null;
    }

    Task<MemberState?> IHubPeers.CopyLogAsync(NodeStore store, LogIndex atLeast, Action<RaftFloor> copying, CancellationToken cancellation) =>
        CopyAsync<MemberState?>(async (node, engine, source) =>
        {
            using var log = new LogSource(node, source, engine.Clock, new(), TimeProvider.System);
            HubConfiguration? agreed = null;
            async Task<(StoreProgress, Term)> AskAsync(CancellationToken stop)
            {
                var progress = source.Progress;
                var term = (hub.TellsTerms ? engine.Raft.TermOf(progress.AppliedIndex) : null) ?? default;
                agreed = AgreedAt(engine, progress.AppliedIndex);
                copying(new(progress.AppliedIndex, term));
                await hub.WhileCopying();
                return (progress, term);
            }

            var copied = await new MemberDownload(Identity, store, NullLogger.Instance).CopyLogAsync(node, log, atLeast, AskAsync, cancellation);
            return copied is var (progress, term) ? new(progress, term, agreed!) : null;
        });

    public Task<(IncomingSnapshot Snapshot, HubConfiguration Agreed)> ReceiveAsync(NodeStore store, LogIndex atLeast, CancellationToken cancellation) =>
        CopyAsync(async (node, engine, source) =>
        {
            using var snapshots = new SnapshotSource(node, source, engine.Raft.TermOf, new(), TimeProvider.System);
            var snapshot = await new SnapshotDownload(Identity, store, NullLogger.Instance) { WithKeptRows = true }.ReceiveAsync(
                snapshots, node, header => MemberDownload.IsUsable(header, atLeast), cancellation);
            await hub.WhileCopying();
            return (snapshot, AgreedAt(engine, snapshot.Header!.Progress.AppliedIndex));
        });

    private Task<T> CopyAsync<T>(Func<NodeId, HubEngine, NodeStore, Task<T>> copy)
    {
        var sources = Reached.OrderByDescending(source => source.Engine.Raft.Leadership.IsLeader).ToList();
        var (node, engine, store) = sources.Count > 0 ? sources[(_questions - 1) % sources.Count] : throw new IOException("No other member can be reached.");
        return copy(node, engine, store);
    }

    private static HubConfiguration AgreedAt(IHubMembership engine, LogIndex applied) =>
        engine.AgreedNow is var agreed && agreed.AsOf < applied ? agreed with { AsOf = applied } : agreed;

    public Task RequestMembershipAsync(CancellationToken cancellation)
    {
        foreach (var (_, engine, _) in Reached)
        {
            engine.BeginAdd(self);
        }

        return Task.CompletedTask;
    }
}
