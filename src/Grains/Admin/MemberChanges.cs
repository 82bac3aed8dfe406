using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Sequencing;

namespace Quicksilver.Grains;

/// <summary>Answers questions about the members for the leader, and hands changes to its engine, which judges them.</summary>
internal sealed class MemberChanges(NodeContext node, HubServices hub, NodeDirectory nodes, INodeServiceClient services, TimeProvider time) : IDisposable
{
    private static readonly TimeSpan BarrierTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan DescribeTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(5);

    private const string NeedsMode = "Every certificate of this cluster has all rights. Choose their mode, and then repeat this command. "
        + "\"Limit the certificates\" in docs/security.md shows how to find the rights that applications need.\n"
        + "To give each certificate only the rights of its principal, run: qs access certificates limited\n"
        + "To let every certificate keep all rights, run: qs access certificates all";

    private static readonly HubChangeAnswer NotLeading = new(HubAnswerStatus.Unavailable, "this node is not the leader");

    private readonly ReplicaCensus _replicas = new(time);

    /// <summary>Members as they go over the wire.</summary>
    internal static HubMemberInfo[] Describe(IEnumerable<HubMember> members) =>
        [.. members.Select(member => new HubMemberInfo(member.Node, member.EndpointText))];

    /// <summary>Names the Raft ports that this member does not reach; null if there are none.</summary>
    internal static string? Unreached(HubServices hub) =>
        hub.Membership?.Unreached is [_, ..] ports ? string.Join("; ", ports.Select(port => port.Text)) : null;

    public async Task<HubMembersAnswer> MembersAsync()
    {
        using var limit = new CancellationTokenSource(BarrierTimeout, time);
        try
        {
            if (hub.Sequencer is { } sequencer && await sequencer.ReadBarrierAsync(limit.Token) is not null)
            {
                // In this order: the committed entry is not before the change that led to these members.
                var (agreed, committed, progress) = (hub.Membership!.Agreed, hub.Membership.Committed ?? default, node.Store.Progress);
                var members = Describe(hub.Membership.Locate(agreed.Members));
                return new(
                    HubAnswerStatus.Ok, members, node.Node, progress.AppliedIndex, Unreached(hub), Describe(agreed.Invited),
                    progress.Cluster)
                {
                    CommitIndex = committed.Index, CommitTerm = committed.Term,
                };
            }

            return new(HubAnswerStatus.Unavailable, [], null, default, NotLeading.Problem, []);
        }
        catch (OperationCanceledException)
        {
            return new(HubAnswerStatus.Unavailable, [], null, default, "the leader cannot reach a majority", []);
        }
    }

    /// <param name="invite">True where the node is to come back as a new member.</param>
    public Task<HubChangeAnswer> RemoveAsync(NodeId target, bool force, bool invite) => ChangeAsync(new MembershipChange.Remove(target, invite, force));

    public Task<HubChangeAnswer> InviteAsync(HubMemberInfo newcomer) => HubMember.TryCreate(newcomer.Node, newcomer.Endpoint, out var member)
        ? ChangeAsync(new MembershipChange.Approve(member))
        : Task.FromResult(Answer($"'{newcomer.Endpoint}' is not a Raft endpoint. Use HOST:PORT."));

    /// <param name="supportedLevel">Highest feature level that the newcomer's build can apply.</param>
    public HubChangeAnswer Add(NodeId newcomer, int supportedLevel)
    {
        if (hub is not { Sequencer: { Leadership.IsLeader: true }, Membership: { } membership })
        {
            return NotLeading;
        }

        return membership.Agreed.Has(newcomer) ? Answer(null)
            : membership.BeginPromotion(new(newcomer, supportedLevel)) is { } refusal ? Answer(refusal)
            : new(HubAnswerStatus.UnderWay, membership.Unreached.FirstOrDefault(port => port.Node == newcomer).Text);
    }

    public async Task<HubChangeAnswer> TransferAsync(NodeId from, NodeId? to)
    {
        // A repeated request finds another leader, which must not resign in its turn.
        if (from != node.Node && (to is not { } wanted || hub.Membership?.Agreed.Has(wanted) == true))
        {
            return await ChangeAsync(new MembershipChange.Transfer(node.Node));
        }

        var answer = await ChangeAsync(new MembershipChange.Transfer(to));
        return answer.Status == HubAnswerStatus.Ok && to != node.Node ? new(HubAnswerStatus.UnderWay, null) : answer;
    }

    public Task<HubChangeAnswer> UpgradeAsync() => LeadAsync((membership, cancellation) => membership.AloneAsync(() => UpgradeAsync(membership, cancellation), cancellation));

    private async Task<HubChangeAnswer> UpgradeAsync(IHubMembership membership, CancellationToken cancellation)
    {
        var others = membership.Agreed.Members.Select(member => member.Node).Where(member => member != node.Node);
        if (await LevelRaiser.FindUnableAsync(others, FeatureLevels.Supported, DescribeAsync) is { } unable)
        {
            return Answer(unable);
        }

        // A new leader may not have applied the choice yet.
        if (await hub.Sequencer!.ReadBarrierAsync(cancellation) is null)
        {
            return NotLeading;
        }

        // Below the baseline, the hub may be unable to store the choice.
        var hasMode = !hub.RequiresTls || new AccessGate(node).ForCertificates().StoredMode is CertificateMode.All or CertificateMode.Limited;
        var answer = hasMode ? await CheckReplicasAsync().WaitAsync(cancellation) : Answer(NeedsMode);
        var target = answer.Status == HubAnswerStatus.Ok ? FeatureLevels.Supported : FeatureLevels.Baseline;
        return await LevelRaiser.RaiseAsync(hub.Sequencer, node.Store.Progress.FeatureLevel, target, cancellation) is { } problem
            ? new(HubAnswerStatus.Unavailable, problem)
            : answer;
    }

    private async Task<HubChangeAnswer> CheckReplicasAsync()
    {
        if (node.Store.Progress.FeatureLevel >= FeatureLevels.BulkTransactions)
        {
            return Answer(null);
        }

        if (nodes.Current(node.Node, services)?.Grains is not { } grains)
        {
            return NotLeading;
        }

        var roster = await grains.GetGrain<IRosterGrain>(0).List();
        var overview = await grains.GetGrain<IOverviewGrain>(0).LookAtNodes(_replicas.Begin(roster));
        var status = await grains.GetGrain<IClusterGrain>(0).Status();
        return _replicas.Judge(roster, status.Nodes, overview.Regions);
    }

    internal Task<HubChangeAnswer> CorrectTimeAsync(LogTime callerClock) => LeadAsync(async (membership, cancellation) =>
    {
        var (by, refusal) = await membership.CorrectTimeAsync(callerClock, cancellation);
        return by == TimeSpan.Zero ? Answer(refusal) : new(HubAnswerStatus.Ok, $"set the hub's time back by {ClockSkew.Duration(by)}");
    });

    private async Task AskToStandAsideAsync(NodeId other)
    {
        if (await nodes.ConnectAsync(other, services) is not { } peer)
        {
            return;
        }

        try
        {
            await peer.Service.StandAside().WaitAsync(DescribeTimeout, time);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // It may win the election then, and the transfer is asked for again.
        }
    }

    private static HubChangeAnswer Answer(string? refusal) => refusal is null ? new(HubAnswerStatus.Ok, null) : new(HubAnswerStatus.Refused, refusal);

    private Task<HubChangeAnswer> ChangeAsync(MembershipChange change) =>
        LeadAsync(async (membership, cancellation) => Answer(await membership.ChangeAsync(change, AskToStandAsideAsync, cancellation)));

    private async Task<HubChangeAnswer> LeadAsync(Func<IHubMembership, CancellationToken, Task<HubChangeAnswer>> change)
    {
        if (hub is not { Sequencer.Leadership.IsLeader: true, Membership: { } membership })
        {
            return NotLeading;
        }

        try
        {
            using var limit = new CancellationTokenSource(ChangeTimeout, time);
            return await change(membership, limit.Token);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // It may have happened, or may still happen: the next look at the members tells.
            return new(HubAnswerStatus.Unavailable, e.Message);
        }
    }

    private async Task<MemberBuild?> DescribeAsync(NodeId other)
    {
        if (await nodes.ConnectAsync(other, services) is not { } peer)
        {
            return null;
        }

        try
        {
            var status = await peer.Service.Describe().WaitAsync(DescribeTimeout, time);
            return new(status.Version, status.SupportedFeatureLevel);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Whatever keeps it from answering: it cannot be counted on.
            return null;
        }
    }

    /// <summary>Has no effect.</summary>
    public void Dispose()
    {
    }
}
