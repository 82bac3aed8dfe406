using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.Runtime;
using Orleans.Runtime.Services;
using Orleans.Services;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Sequencing;

namespace Quicksilver.Grains;

/// <summary>
/// One per silo, addressed by silo and so without the grain directory: how the nodes of one hub or region talk to each other, first of
/// all a follower to the leader. Peers call it through the gateway once <see cref="PeerGate"/> has admitted them.
/// </summary>
[Alias("qs.INodeService")]
internal interface INodeService : IGrainService
{
    /// <summary>Hands validated commands to this node's sequencer; a call that was handed over before, or is late, is answered Unknown.</summary>
    [Alias("Sequence"), ResponseTimeout("00:00:08")]
    Task<CommitManyAnswer> Sequence(CommitManyRequest request);

    /// <summary>A read barrier, where this node leads; null otherwise.</summary>
    [Alias("ReadBarrier"), ResponseTimeout("00:00:05")]
    Task<Revision?> ReadBarrier();

    [Alias("Describe"), ResponseTimeout("00:00:05")]
    Task<NodeStatus> Describe();

    /// <summary>
    /// Sends a report to the cluster that this node pulls from, see <see cref="IReports.SendAsync"/>. Not known to nodes that have no
    /// <see cref="IOverviewGrain"/>.
    /// </summary>
    [Alias("SendReport"), ResponseTimeout("00:00:05")]
    Task<ReportAnswer?> SendReport(RegionOverview[]? regions);

    /// <summary>As <see cref="IHubGrain.Members"/>, where this node leads.</summary>
    [Alias("Members"), ResponseTimeout("00:00:05")]
    Task<HubMembersAnswer> Members();

    /// <summary>As <see cref="IHubGrain.Remove"/>, where this node leads. The leader itself resigns first and answers Unavailable.</summary>
    [Alias("RemoveMember"), ResponseTimeout("00:00:09")]
    Task<HubChangeAnswer> RemoveMember(NodeId target, bool force);

    /// <summary>As <see cref="RemoveMember"/>, for <see cref="IHubGrain.Repair"/>.</summary>
    [Alias("RepairMember"), ResponseTimeout("00:00:09")]
    Task<HubChangeAnswer> RepairMember(NodeId target, bool force);

    /// <summary>As <see cref="IHubGrain.Invite"/>, where this node leads.</summary>
    [Alias("InviteMember"), ResponseTimeout("00:00:09")]
    Task<HubChangeAnswer> InviteMember(HubMemberInfo newcomer);

    /// <summary>As <see cref="IHubGrain.JoinAs"/>, where this node leads.</summary>
    [Alias("AddMemberAs"), ResponseTimeout("00:00:05")]
    Task<HubChangeAnswer> AddMemberAs(NodeId newcomer, int supportedFeatureLevel);

    /// <summary>As <see cref="IHubGrain.Transfer"/>, where this node leads.</summary>
    [Alias("Transfer"), ResponseTimeout("00:00:09")]
    Task<HubChangeAnswer> Transfer(NodeId from, NodeId? to);

    /// <summary>As <see cref="IHubGrain.Upgrade"/>, where this node leads.</summary>
    [Alias("Upgrade"), ResponseTimeout("00:00:09")]
    Task<HubChangeAnswer> Upgrade();

    /// <summary>As <see cref="IHubGrain.CorrectTime"/>, if this node leads.</summary>
    [Alias("CorrectTime"), ResponseTimeout("00:00:09")]
    Task<HubChangeAnswer> CorrectTime(LogTime callerClock);

    /// <summary>Leaves the next election to others, for 2 s at most. Answers at once.</summary>
    [Alias("StandAside"), ResponseTimeout("00:00:05")]
    Task StandAside();
}

/// <summary>What only hub nodes have: the way into the order, and who votes on it.</summary>
internal sealed record HubServices(ISequencer? Sequencer, IHubMembership? Membership)
{
    /// <summary>Term of a Raft entry; null where the member does not know it any more, or this is no member.</summary>
    public Func<LogIndex, Term?> TermOf { get; init; } = static _ => null;

    /// <inheritdoc cref="HubEngine.RequiresTls"/>
    internal bool RequiresTls { get; init; }

    /// <summary>Does <see cref="IHubGrain.DismissRestore"/>; null if this is not a member.</summary>
    internal Func<HistoryId, bool, Task<HubChangeAnswer>>? DismissRestore { get; init; }
}

/// <inheritdoc/>
[Reentrant]
internal sealed class NodeService(
    GrainId id, Silo silo, ILoggerFactory loggers, NodeContext node, HubServices hub, INodeMonitor monitor, IReports reports, MemberChanges changes)
    : GrainService(id, silo, loggers), INodeService
{
    private readonly DuplicateFilter _copies = new();

    /// <inheritdoc/>
    public async Task<CommitManyAnswer> Sequence(CommitManyRequest request)
    {
        using var span = node.Serve(Traces.ServeCommit);
        var commands = CheckedCommands.Read(request);
        span?.SetTag(Traces.CommandsTag, commands.Count);
        if (hub.Sequencer is null || !_copies.IsFirst(request.Call))
        {
            return new(commands.OutcomesWith(hub.Sequencer is null ? CommitOutcome.Unavailable : CommitOutcome.Unknown), node.Answer(node.Store.Progress));
        }

        if (node.Store.Fence.IsReplaced)
        {
            return new(commands.OutcomesWith(CommitOutcome.Unavailable), node.Answer(node.Store.Progress));
        }

        var outcomes = commands.Good.Count == 0 ? [] : await hub.Sequencer.CommitAsync(commands.Good, CancellationToken.None);
        var context = node.Answer(node.Store.Progress);
        return new(commands.OutcomesWith(outcomes), hub.Sequencer.Leadership.IsLeader ? context with { WriteGateway = node.Gateway } : context);
    }

    /// <inheritdoc/>
    public async Task<Revision?> ReadBarrier() =>
        hub.Sequencer is { } sequencer && !node.Store.Fence.IsReplaced ? await sequencer.ReadBarrierAsync(CancellationToken.None) : null;

    /// <inheritdoc/>
    /// <remarks>The status reads the disk. Forwarded writes and read barriers share the scheduler of this service, and must not wait for that.</remarks>
    public Task<NodeStatus> Describe() => Task.Run(() => monitor.Status with { Readers = node.Readers.Describe() });

    /// <inheritdoc/>
    public Task<ReportAnswer?> SendReport(RegionOverview[]? regions) => reports.SendAsync(regions).AsTask();

    /// <inheritdoc/>
    public Task<HubMembersAnswer> Members() => changes.MembersAsync();

    /// <inheritdoc/>
    public Task<HubChangeAnswer> RemoveMember(NodeId target, bool force) => changes.RemoveAsync(target, force, invite: false);

    /// <inheritdoc/>
    public Task<HubChangeAnswer> RepairMember(NodeId target, bool force) => changes.RemoveAsync(target, force, invite: true);

    /// <inheritdoc/>
    public Task<HubChangeAnswer> InviteMember(HubMemberInfo newcomer) => changes.InviteAsync(newcomer);

    /// <inheritdoc/>
    public Task<HubChangeAnswer> AddMemberAs(NodeId newcomer, int supportedFeatureLevel) => Task.FromResult(changes.Add(newcomer, supportedFeatureLevel));

    /// <inheritdoc/>
    public Task<HubChangeAnswer> Transfer(NodeId from, NodeId? to) => changes.TransferAsync(from, to);

    /// <inheritdoc/>
    public Task<HubChangeAnswer> Upgrade() => changes.UpgradeAsync();

    /// <inheritdoc/>
    public Task<HubChangeAnswer> CorrectTime(LogTime callerClock) => changes.CorrectTimeAsync(callerClock);

    /// <inheritdoc/>
    public Task StandAside()
    {
        hub.Membership?.BeginStandAside();
        return Task.CompletedTask;
    }
}

/// <summary>Reaches the node service of a silo.</summary>
internal interface INodeServiceClient : IGrainServiceClient<INodeService>
{
    INodeService On(SiloAddress silo);
}

/// <inheritdoc/>
internal sealed class NodeServiceClient(IServiceProvider services) : GrainServiceClient<INodeService>(services), INodeServiceClient
{
    /// <inheritdoc/>
    public INodeService On(SiloAddress silo) => GetGrainService(silo);
}
