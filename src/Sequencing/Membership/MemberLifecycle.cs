using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using static Quicksilver.Sequencing.MemberAction;

namespace Quicksilver.Sequencing;

/// <summary>
/// The life of a hub node as a state machine: forming, joining, copying, repair and removal. Events go in, actions come out. It waits for nothing and touches no file:
/// <see cref="MemberDriver"/> does, and so does the simulation. Each state has one <c>In</c> method, and the <c>T</c> numbers are those of the diagram in
/// docs/internals/design/hub-membership.md. Not safe for concurrent use.
/// </summary>
/// <param name="self">This node, as configured.</param>
/// <param name="isAlone">True if no other member is configured. Then no leader may ever answer.</param>
internal sealed class MemberLifecycle(HubMember self, bool isAlone, Formation formation)
{
    private static readonly TimeSpan FormingPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan StartingPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan UnansweredPause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    /// <summary>Between two questions while the node waits for a person.</summary>
    private static readonly TimeSpan OperatorPause = TimeSpan.FromSeconds(2);

    /// <summary>A voter without a leader for this long asks whether it was removed. Longer than an election takes.</summary>
    private static readonly TimeSpan LeaderlessLimit = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan FirstReportDelay = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReportPeriod = TimeSpan.FromSeconds(30);

    /// <summary>Unanswered questions after which a node that is configured alone stops waiting for its repair.</summary>
    private const int MaxQuestionsAlone = 5;

    private List<MemberAction> _actions = [];
    private MemberFacts _facts = new();
    private TimeSpan _now;
    private TimeSpan _enteredAt;
    private (MemberAction Report, TimeSpan At)? _reported;

    private bool _wasRemoved;
    private bool _wasUnapproved;

    // Copying: the entry that a source must have applied, and the source of the last snapshot that was installed.
    private LogIndex _needed;
    private MemberState? _installed;

    // AwaitingRepair.
    private Exception? _defect;
    private int _questions;

    public LifecycleState State { get; private set; }

    /// <summary>The state in which a node with these files starts (T1).</summary>
    public static LifecycleState StateOf(NodeId self, MemberFacts facts)
    {
        var applied = facts.Store.AppliedIndex;
        var isVoter = facts.Members.Has(self);

        // A joining node gets its membership last. Version 0.1 wrote no committed entry, and kept the membership of a larger hub during a second copy.
        var isLearner = facts is { HasMembers: true, IsJoining: true }
            && (facts.Committed is not null || applied != LogIndex.None || (facts.Members.Members.Count == 1 && facts.Store.Position.History.IsRestored));
        if (isVoter || isLearner)
        {
            return applied < facts.Behind ? LifecycleState.Copying : isVoter ? LifecycleState.Voter : LifecycleState.Learner;
        }

        if (!facts.HasData && !facts.HasMembers)
        {
            return LifecycleState.Forming;
        }

        return facts.IsJoining ? LifecycleState.AwaitingApproval : LifecycleState.AwaitingRepair;
    }

    /// <summary>What a process does first.</summary>
    public static IReadOnlyList<MemberAction> Start() => [new Open()];

    /// <summary>Returns at least one action.</summary>
    /// <param name="now">Monotonic.</param>
    public IReadOnlyList<MemberAction> Handle(MemberEvent result, MemberFacts facts, TimeSpan now)
    {
        (_actions, _facts, _now) = ([], facts, now);
        if (result is MemberEvent.Corrupted corrupted)
        {
            AwaitRepair(corrupted.Why);  // T12
            return _actions;
        }

        if (facts.IsReplaced && State is not (LifecycleState.AwaitingRepair or LifecycleState.Fenced))
        {
            _defect = MemberRemovedException.Restored();
            Enter(LifecycleState.Fenced, new StopRaft(), new Report(MemberNotice.HubRestored), new AskLeader());  // T15
            return _actions;
        }

        switch (State)
        {
            case LifecycleState.Opening or LifecycleState.Removed:
            case LifecycleState.Fenced when !facts.IsReplaced:  // T16
            case LifecycleState.AwaitingMove when !facts.IsMisplaced:  // T18
                Resume();
                break;
            case LifecycleState.Voter when IsVoter && facts.IsMisplaced:
                Enter(LifecycleState.Opening, new StopRaft());  // T19
                break;
            case LifecycleState.AwaitingMove:
                InAwaitingMove(result);
                break;
            case LifecycleState.Forming:
                InForming();
                break;
            case LifecycleState.AwaitingApproval:
                InAwaitingApproval(((MemberEvent.LeaderAsked)result).Answer);
                break;
            case LifecycleState.Copying:
                InCopying(result);
                break;
            case LifecycleState.Learner:
                InLearner();
                break;
            case LifecycleState.Voter:
                InVoter(result);
                break;
            case LifecycleState.AwaitingRepair or LifecycleState.Fenced:
                InAwaitingRepair(((MemberEvent.LeaderAsked)result).Answer);
                break;
        }

        return _actions;
    }

    private bool IsVoter => _facts.Members.Has(self.Node);

    /// <summary>Continues in the state that the files name: at a start (T1), after a copy (T7), and after the data was archived (T14).</summary>
    private void Resume()
    {
        if (IsVoter && _facts.IsJoining)
        {
            // Otherwise its data would be deleted after a removal, and not archived.
            Do(new SetJoining(false));
        }

        switch (StateOf(self.Node, _facts))
        {
            case LifecycleState.Forming when !_wasRemoved:
                Enter(LifecycleState.Forming);
                InForming();
                break;
            case LifecycleState.Forming or LifecycleState.AwaitingApproval:
            case LifecycleState.Learner when _facts.Members.Invited.Any(approved => approved.Node == self.Node && approved != self):  // T20
                Enter(LifecycleState.AwaitingApproval, new AskLeader());
                break;
            case LifecycleState.Copying:
                BeginCopy();
                break;
            case LifecycleState.AwaitingRepair:
                // The leader is asked before the operator is told: a removed member has the same files.
                (_defect, _questions) = (NeedsRepairException.VotesLost(self.Node, _facts.Store.AppliedIndex), 0);
                Enter(LifecycleState.AwaitingRepair, _facts.HasOthers ? new AskLeader() : new End(_defect));
                break;
            case LifecycleState.Voter when _facts.IsMisplaced:
                Enter(LifecycleState.AwaitingMove, new ListenForMove(), new Ready());  // T17
                break;
            case var state:
                // The copy is complete. A crash left its mark, and what the Raft log has received since counts.
                DoIf(_facts.Behind is not null, new SetBehind(null));
                Enter(state, new StartRaft());
                DoIf(state == LifecycleState.Voter, new Ready());
                break;
        }
    }

    private void InForming()
    {
        if (formation.FormedWithout is { } member)
        {
            Enter(LifecycleState.AwaitingApproval, new Report(MemberNotice.FormedWithoutIt, member), new AskLeader());  // T3
        }
        else if (formation.Missing.Count == 0)
        {
            // T2. The marks are those of a join that was interrupted before it had any data.
            DoIf(_facts.IsJoining, new SetJoining(false));
            DoIf(_facts.Behind is not null, new SetBehind(null));
            DoIf(_facts.Committed is not null, new SetCommitted(null));
            Enter(LifecycleState.Voter, new Form(formation.CommonLevel), new StartRaft(), new Ready());
        }
        else
        {
            if (_now - _enteredAt > FirstReportDelay)
            {
                Notify(new Report(MemberNotice.MembersMissing));
            }

            DoIf(_now > _enteredAt, new Wait(FormingPause));
            Do(new AskMembers());
        }
    }

    /// <summary>A node joins only if an operator has approved it. Otherwise one that was removed for good would come back by itself.</summary>
    private void InAwaitingApproval(MembershipAnswer? answer)
    {
        if (answer is null ? isAlone || !_facts.HasOthers : !answer.IsOf(_facts.Store.Cluster))
        {
            Do(new End(NoData(needsRepair: false)));
        }
        else if (answer is null)
        {
            // Ending would not help: a supervisor would start the node again, or give up on it.
            Notify(new Report(MemberNotice.NoLeaderAnswers));
            Do(new Wait(UnansweredPause), new AskLeader());
        }
        else if (answer.IsMember && _wasUnapproved)
        {
            Do(new End(new FormationRefusedException(
                $"'{self.Node}' joined the hub while this node waited for approval: another process uses the same Quicksilver:NodeId. Stop one of them.")));
        }
        else if (answer.IsMember)
        {
            AwaitRepair(NoData(needsRepair: true));  // T5
        }
        else if (answer.ApprovalOf(self.Node) is var approved && approved != self)
        {
            _wasUnapproved = true;
            Notify(approved is null ? new Report(MemberNotice.NotApproved) : new Report(MemberNotice.ApprovedElsewhere, approved));
            Do(new Wait(OperatorPause), new AskLeader());
        }
        else
        {
            // T4. The leader's committed entry is after any removal of this node, which VotingRules rely on.
            (_wasUnapproved, _installed) = (false, null);
            DoIf(!_facts.IsJoining, new SetJoining(true));
            DoIf(_facts.HasMembers, new SetMembers(null));
            DoIf(_facts.Committed != answer.Committed, new SetCommitted(answer.Committed));
            Enter(LifecycleState.Copying);
            Copy(answer);
        }
    }

    private FormationRefusedException NoData(bool needsRepair) => new(
        "This node has no data, but its hub is already initialised. A member that lost its data must not vote until it is repaired. "
        + $"Run 'qs hub repair {self.Node}' against another hub node ('qs hub add' if it was never a member).")
    {
        NeedsRepair = needsRepair,
    };

    private void BeginCopy()
    {
        _installed = null;
        var missing = _facts.Raft.Missing ?? new(_facts.Behind ?? default, default);
        Enter(LifecycleState.Copying, _facts.HasOthers ? new AskLeader() : new End(NeedsRepairException.BehindLeader(_facts.Store.AppliedIndex, missing)));
    }

    /// <summary>
    /// The one way to get the state of another member, for joining and lagging nodes alike: the change log if it reaches back to the store, else a snapshot and then the
    /// change log. The log must follow the snapshot, because the others may write more meanwhile than they keep of their Raft logs.
    /// </summary>
    private void InCopying(MemberEvent result)
    {
        switch (result)
        {
            case MemberEvent.LeaderAsked asked when !_facts.HasMembers:
                // T6: each attempt of a joining node needs its approval.
                State = LifecycleState.AwaitingApproval;
                InAwaitingApproval(asked.Answer);
                break;

            case MemberEvent.LeaderAsked asked when IsVoter && SaysRemoved(asked.Answer):
                Remove(new MemberRemovedException($"'{self.Node}' was removed from the hub while it was behind."));  // T11
                break;

            case MemberEvent.LeaderAsked asked:
                Copy(asked.Answer?.IsOf(_facts.Store.Cluster) == true ? asked.Answer : null);
                break;

            case MemberEvent.SnapshotReceived { Source: var source } when Accept(source):
                _installed = source;
                Do(new InstallSnapshot(), new CopyLog(_needed));
                break;

            case MemberEvent.LogCopied { Source: var source } when Accept(source):
                Do(new BeginLog(source));
                FinishCopy(source);
                break;

            case MemberEvent.LogUnusable or MemberEvent.CopyFailed when _installed is { Progress: var state } && IsStoreAt(state):
                FinishCopy(_installed);
                break;

            case MemberEvent.LogUnusable:
                Do(new ReceiveSnapshot(_needed));
                break;

            case MemberEvent.CopyFailed:
                Do(new Wait(RetryPause), new AskLeader());
                break;

            case MemberEvent.Done:
                Resume();  // T7
                break;
        }
    }

    private bool IsStoreAt(StoreProgress state) => (_facts.Store.AppliedIndex, _facts.Store.Position) == (state.AppliedIndex, state.Position);

    private void Copy(MembershipAnswer? leader)
    {
        // A member that applies slowly can be behind all that the leader keeps of its log, and so would be its copy. Without a leader any source will do that has
        // what this node needs, because there may be no leader before this node is back.
        _needed = new[] { _facts.Behind ?? default, _facts.Store.AppliedIndex, leader?.Applied ?? default }.Max();
        if (leader is null && _facts.Committed is { } committed)
        {
            // The others may have the entries without knowing that they are committed, and only a leader would tell them.
            Do(new TellCommitted(committed));
        }

        Do(_facts.HasData ? new CopyLog(_needed) : new ReceiveSnapshot(_needed));
    }

    /// <summary>What must be on disk before the state of a source is. False if the source says that this voter was removed.</summary>
    private bool Accept(MemberState source)
    {
        var isNewer = _facts.HasMembers && source.Agreed.AsOf > _facts.Members.AsOf;
        if (isNewer && IsVoter && !source.Agreed.Has(self.Node))
        {
            Remove(new MemberRemovedException($"'{self.Node}' was removed from the hub while it was down."));  // T11
            return false;
        }

        // A membership that is newer than the state does no harm. An older one would stay, because its entries are not in the new log.
        DoIf(isNewer, new SetMembers(source.Agreed));
        RaiseCommitted(new(source.Progress.AppliedIndex, source.AppliedTerm));
        return true;
    }

    private void FinishCopy(MemberState source)
    {
        _installed = null;
        if (_facts.HasMembers)
        {
            Do(new SetBehind(null));
        }
        else if (source.Agreed.Has(self.Node) || source.Agreed.AsOf < _facts.Committed?.Index)
        {
            // The source has not applied the removal of this node. With its membership the node would vote as the member that it was before.
            Do(new Wait(RetryPause), new AskLeader());
        }
        else
        {
            Do(new SetMembers(source.Agreed));
        }
    }

    private void RaiseCommitted(RaftFloor entry) => DoIf(_facts.Committed is not { } known || known.Index < entry.Index, new SetCommitted(entry));

    private void InLearner()
    {
        if (_facts.Raft.Missing is { } missing)
        {
            FallBehind(missing);  // T9
        }
        else if (IsVoter)
        {
            Enter(LifecycleState.Voter, new SetJoining(false), new Ready());  // T8
        }
        else
        {
            Do(_facts.HasOthers ? new RequestPromotion() : new End(NoData(needsRepair: false)), new Wait(RetryPause));
        }
    }

    private void InVoter(MemberEvent result)
    {
        var raft = _facts.Raft;
        if (!IsVoter || (result is MemberEvent.LeaderAsked asked && SaysRemoved(asked.Answer)))
        {
            Remove(new MemberRemovedException(  // T10
                $"'{self.Node}' was removed from the hub. After a restart it archives its data, waits for approval ('qs hub add') and rejoins empty."));
        }
        else if (raft.Missing is { } missing)
        {
            FallBehind(missing);  // T9
        }
        else if (raft.HasLeader && !(raft.HasCaughtUp && _facts.HasData))
        {
            Do(raft.IsLeader && !_facts.HasData ? new Initialize() : new Synchronize(), new Wait(StartingPause));
        }
        else if (raft.Leaderless > LeaderlessLimit && _facts.HasOthers && result is not MemberEvent.LeaderAsked)
        {
            // No leader replicates to a removed member, so it may never hear of its removal.
            Do(new AskLeader());
        }
        else
        {
            Do(new Wait(raft.Leaderless > LeaderlessLimit ? OperatorPause : RetryPause));
        }
    }

    /// <summary>Only an operator knows whether this node has moved, or runs on a copy of the data of a member that still votes.</summary>
    private void InAwaitingMove(MemberEvent result)
    {
        if (result is MemberEvent.LeaderAsked asked && SaysRemoved(asked.Answer))
        {
            Remove(new MemberRemovedException($"'{self.Node}' was removed from the hub."));  // T10
            return;
        }

        Notify(new Report(MemberNotice.Misplaced));
        var isQuestionDue = _facts.HasOthers && _now - _enteredAt > FirstReportDelay && result is not MemberEvent.LeaderAsked;
        Do(isQuestionDue ? new AskLeader() : new Wait(FirstReportDelay));
    }

    /// <summary>The member keeps its votes: all that it acknowledged and is about to drop is either committed and in the copy, or was never committed.</summary>
    private void FallBehind(RaftFloor missing)
    {
        Do(new StopRaft());
        RaiseCommitted(missing);
        Do(new SetBehind(missing.Index));
        BeginCopy();
    }

    private void AwaitRepair(Exception why)
    {
        (_defect, _questions) = (why, 0);
        Enter(LifecycleState.AwaitingRepair, new StopRaft());

        // Data that is corrupted again right after it was replaced needs a person.
        if (!_facts.HasOthers || (_wasRemoved && why is not FormationRefusedException))
        {
            Do(new End(why));
            return;
        }

        Notify(new DemandRepair(why));
        Do(new AskLeader());
    }

    /// <summary>
    /// Corruption, loss or a restore alone is no reason to drop data: only the leader's answer that this node has no vote. A fenced node
    /// that were empty earlier could form a new hub with the other members from before.
    /// </summary>
    private void InAwaitingRepair(MembershipAnswer? answer)
    {
        if (SaysRemoved(answer))
        {
            Remove(_defect!);  // T13
        }
        else if (isAlone && !_facts.IsReplaced && (answer is not null || ++_questions == MaxQuestionsAlone))
        {
            Do(new End(_defect!));
        }
        else
        {
            if (answer is not null || _reported?.Report is DemandRepair)
            {
                Notify(new DemandRepair(_defect!));
            }
            else if (!_facts.IsReplaced)
            {
                Notify(new Report(MemberNotice.NoLeaderAnswers));
            }

            DoIf(State == LifecycleState.Fenced && answer is null && IsVoter, new Ready());
            Do(new Wait(answer is null ? UnansweredPause : OperatorPause), new AskLeader());
        }
    }

    private bool SaysRemoved(MembershipAnswer? answer) => answer is { IsMember: false } && answer.IsOf(_facts.Store.Cluster);

    private void Remove(Exception why)
    {
        _wasRemoved = true;
        if (why is FormationRefusedException)
        {
            // It has nothing to archive but the beginning of a copy, which it continues.
            Enter(LifecycleState.AwaitingApproval, new AskLeader());
            return;
        }

        var hadVote = State is not (LifecycleState.AwaitingRepair or LifecycleState.Fenced);
        Enter(LifecycleState.Removed, new StopRaft());
        DoIf(hadVote, new SetMembers(null));
        Do(new Archive(why), new Open());
    }

    private void Enter(LifecycleState state, params ReadOnlySpan<MemberAction> actions)
    {
        (State, _enteredAt, _reported) = (state, _now, null);
        Do(actions);
    }

    /// <summary>Repeats a report only after <see cref="ReportPeriod"/>.</summary>
    private void Notify(MemberAction report)
    {
        if (_reported is not { } last || last.Report != report || _now - last.At > ReportPeriod)
        {
            _reported = (report, _now);
            Do(report);
        }
    }

    private void Do(params ReadOnlySpan<MemberAction> actions) => _actions.AddRange(actions);

    private void DoIf(bool condition, MemberAction action)
    {
        if (condition)
        {
            Do(action);
        }
    }
}
