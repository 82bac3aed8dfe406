using System.Diagnostics.Metrics;
using Quicksilver.Contracts;
using Quicksilver.Sequencing;

namespace Quicksilver.Hosting;

/// <summary>What a hub member reports beside what every node does: its part of the status, and its instruments.</summary>
internal static class HubOperations
{
    public static HubState StateOf(HubEngine hub)
    {
        var leadership = hub.Sequencer.Leadership;
        var role = leadership switch
        {
            { IsLeader: true } => RaftRole.Leader,
            { Leader: not null } => RaftRole.Follower,
            _ => RaftRole.Candidate,
        };
        return new(
            role, leadership.Term, hub.Sequencer.QueuedCommands, [.. hub.Agreed.Members.Select(member => member.Node.Value)], EntryApplier.SupportedFeatureLevel,
            hub.HasCaughtUp, hub.IsCopying);
    }

    public static void AddTo(Meter meter, HubEngine hub)
    {
        meter.CreateObservableGauge("quicksilver.sequencer.queue", () => hub.Sequencer.QueuedCommands, description: "Commands that wait for a Raft entry.");
        meter.CreateObservableCounter("quicksilver.sequencer.refused", () => hub.Sequencer.RefusedCommands, description: "Commands rejected because the queue was full.");
        meter.CreateObservableGauge("quicksilver.raft.entries", () => hub.Raft.LogEntries, description: "Entries in the Raft log.");
        meter.CreateObservableGauge("quicksilver.raft.members", () => hub.Agreed.Members.Count, description: "Voting members.");
        meter.CreateObservableGauge("quicksilver.operations.remembered", () => hub.Applier.RememberedOperations, description: "Operation ids kept to deduplicate retries.");
        meter.CreateObservableGauge("quicksilver.raft.leader", () => hub.Sequencer.Leadership.IsLeader ? 1 : 0, description: "1 if this node is the hub leader.");
        meter.CreateObservableGauge("quicksilver.raft.term", () => hub.Sequencer.Leadership.Term.Value, description: "Raft term.");
    }
}
