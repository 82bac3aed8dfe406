using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Grains;

/// <summary>Finds the leader and asks it. Holds no state.</summary>
[StatelessWorker, Reentrant, GrainType("qs.hub")]
internal sealed class HubGrain(NodeContext node, NodeDirectory nodes, HubServices hub, INodeServiceClient services) : Grain, IHubGrain
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(8);

    /// <inheritdoc/>
    public async Task<HubMembersAnswer> Members()
    {
        if (await FindLeaderAsync() is not { } leader)
        {
            return new(HubAnswerStatus.Unavailable, [], null, default, NoLeader, []);
        }

        try
        {
            return await leader.Service.Members().WaitAsync(Patience, leader.Lost);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return new(HubAnswerStatus.Unavailable, [], null, default, e.Message, []);
        }
    }

    /// <inheritdoc/>
    public async Task<HubChangeAnswer> Remove(NodeId target, bool force)
    {
        // The keys are read first, so that a machine that joins under this name afterwards keeps its key.
        var machines = ServiceProvider.GetRequiredService<HubMachineKeys>();
        var keys = machines.FindValid(target);
        if (keys is not [] && target == node.Node)
        {
            // A member that has left the hub cannot write its revocation.
            return new(
                HubAnswerStatus.Refused,
                $"{target} cannot remove and revoke itself. Run this command on another hub machine, or name another member with --gateway.");
        }

        var answer = await ChangeAsync(leader => leader.RemoveMember(target, force));
        if (keys is [] || !(answer.Status == HubAnswerStatus.Ok || (answer.Status == HubAnswerStatus.Refused && await HasLeftAsync(target))))
        {
            return answer;
        }

        try
        {
            await machines.RevokeAsync(target, keys);
            return new(HubAnswerStatus.Ok, null);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return new(HubAnswerStatus.Unavailable, $"{target} has left the hub, but may not be revoked yet. Repeat the removal. {e.Message}");
        }
    }

    /// <summary>An earlier attempt may have ended between the removal and the revocation.</summary>
    private async Task<bool> HasLeftAsync(NodeId target) => await Members() is { Status: HubAnswerStatus.Ok } known
        && !known.Members.Concat(known.Invited ?? []).Any(member => member.Node == target);

    /// <inheritdoc/>
    public Task<HubChangeAnswer> Repair(NodeId target, bool force) => ChangeAsync(leader => leader.RepairMember(target, force));

    /// <inheritdoc/>
    public Task<HubChangeAnswer> Invite(HubMemberInfo newcomer) => ChangeAsync(leader => leader.InviteMember(newcomer));

    /// <inheritdoc/>
    public Task<HubChangeAnswer> Transfer(NodeId from, NodeId? to) => ChangeAsync(leader => leader.Transfer(from, to));

    /// <inheritdoc/>
    public Task<HubChangeAnswer> Upgrade() => ChangeAsync(leader => leader.Upgrade());

    /// <inheritdoc/>
    public Task<HubChangeAnswer> CorrectTime(LogTime callerClock) => ChangeAsync(leader => leader.CorrectTime(callerClock));

    /// <inheritdoc/>
    public Task<HubChangeAnswer> JoinAs(NodeId newcomer, int supportedFeatureLevel) => ChangeAsync(leader => leader.AddMemberAs(newcomer, supportedFeatureLevel));

    /// <inheritdoc/>
    public Task<HubChangeAnswer> DismissRestore(HistoryId history, bool isDryRun) =>
        hub.DismissRestore?.Invoke(history, isDryRun) ?? Task.FromResult(new HubChangeAnswer(HubAnswerStatus.Refused, NoLeader));

    /// <inheritdoc/>
    public async Task<HubMoveAnswer> Move()
    {
        if (hub.Membership is not { } membership)
        {
            return new(HubAnswerStatus.Refused, NoLeader, [], []);
        }

        var verdict = await Task.Run(() => membership.MoveAsync(CancellationToken.None));
        var status = verdict.Refusal is null ? HubAnswerStatus.Ok : HubAnswerStatus.Refused;
        return new(status, verdict.Refusal, MemberChanges.Describe(verdict.Moves.Select(move => move.To)), [.. verdict.Silent]);
    }

    /// <inheritdoc/>
    public ValueTask<HubProgress> Progress()
    {
        var progress = node.Store.Progress;

        // Order matters: read after the progress, they miss no change up to it.
        var agreed = hub.Membership?.AgreedNow;
        return new(new HubProgress(
            progress.Cluster, progress.Position, progress.Chain, progress.Oldest, progress.AppliedIndex, progress.LogTime, progress.FeatureLevel,
            progress.NextKeyspace, progress.OperationsFloor,
            agreed is null ? [] : MemberChanges.Describe(agreed.Members),
            agreed is null || agreed.AsOf < progress.AppliedIndex ? progress.AppliedIndex : agreed.AsOf,
            agreed is null ? [] : MemberChanges.Describe(agreed.Invited))
        {
            AppliedTerm = hub.TermOf(progress.AppliedIndex) ?? default,
        });
    }

    private string NoLeader =>
        node.Role != NodeRole.Hub ? "this is not a hub node; use a gateway of the hub"
        : hub.Sequencer?.Leadership.Leader is { } leader ? $"'{node.Node}' cannot reach the gateway port of the leader '{leader}'"
        : $"the hub has no leader{Unreached}";

    private string Unreached => MemberChanges.Unreached(hub) is { } ports ? $": {ports}" : "";

    private async Task<HubChangeAnswer> ChangeAsync(Func<INodeService, Task<HubChangeAnswer>> change)
    {
        if (await FindLeaderAsync() is not { } leader)
        {
            return new(HubAnswerStatus.Unavailable, NoLeader);
        }

        try
        {
            return await change(leader.Service).WaitAsync(Patience, leader.Lost);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // It may have happened; whoever asked looks at the members next.
            return new(HubAnswerStatus.Unavailable, e.Message);
        }
    }

    private async Task<Peer?> FindLeaderAsync() => hub.Sequencer?.Leadership.Leader is { } leader ? await nodes.ConnectAsync(leader, services) : null;
}
