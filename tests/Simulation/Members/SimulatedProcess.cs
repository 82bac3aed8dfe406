using Quicksilver.Core;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Simulation.Members;

/// <summary>The driver of one run of a node: does what the product's <see cref="MemberLifecycle"/> decides, and may crash after each durable action.</summary>
internal sealed class SimulatedProcess
{
    private static readonly MemberEvent Done = new MemberEvent.Done();
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(1);

    private readonly World _world;
    private readonly SimulatedNode _node;
    private readonly MemberLifecycle _lifecycle;
    private readonly Formation _formation;
    private readonly SimulatedCopier _copier;
    private Action? _wake;
    private bool _hasNews;
    private bool _hasApproval;
    private TimeSpan _pausedUntil;

    public SimulatedProcess(World world, SimulatedNode node, EmptyMember self)
    {
        (_world, _node) = (world, node);
        _formation = new(self, world.Configured);
        _lifecycle = new(node.Address, isAlone: world.Configured.Count == 1, _formation);
        _copier = new(world, node, this);
    }

    public SimulatedRaft? Raft { get; private set; }

    public LifecycleState State => _lifecycle.State;

    public bool IsServing { get; private set; }

    public bool DemandsRepair { get; private set; }

    private SimulatedDisk Disk => _node.Disk;

    private Simulator Simulator => _world.Simulator;

    public void Start() => Execute(MemberLifecycle.Start(), 0, Done);

    /// <summary>Runs only if this process is alive then, and after its pause.</summary>
    public void After(TimeSpan delay, string what, Action run) => Simulator.After(delay, what, () =>
    {
        if (_node.Process == this && Simulator.Now < _pausedUntil)
        {
            After(_pausedUntil - Simulator.Now, what, run);
        }
        else if (_node.Process == this)
        {
            run();
        }
    });

    public void Pause(TimeSpan time) => _pausedUntil = Simulator.Now + time;

    public void Wake()
    {
        _hasNews = true;
        if (_wake is { } wake)
        {
            _wake = null;
            After(TimeSpan.Zero, "wake", wake);
        }
    }

    /// <summary>True if the process has crashed.</summary>
    public bool CrashesAfter(string action)
    {
        if (_world.HasFaults && Simulator.Chance(_world.CrashChance))
        {
            _world.Count($"crash after {action}");
            _node.Crash($"crashes after {action}");
        }

        return _node.Process != this;
    }

    private void Handle(MemberEvent result)
    {
        var hidesJoining = _world.Plant == Plant.LearnerForgetsAtRestart && !_hasApproval;
        var facts = Disk.IsCorrupted ? new() { HasOthers = true } : new MemberFacts
        {
            Store = Disk.Store.Progress, Members = Disk.Members, IsJoining = Disk.IsJoining && !hidesJoining, Behind = Disk.Behind, Committed = Disk.Committed,
            HasOthers = true, Raft = Raft?.Status ?? default,
        };
        var before = State;
        _hasNews = false;
        var actions = _lifecycle.Handle(result, facts, Simulator.Now);
        if (State != before)
        {
            Simulator.Note($"{_node}: {before} -> {State}");
            _world.Count($"{before} -> {State}");
            DemandsRepair = false;
        }

        Execute(actions, 0, Done);
    }

    private void Execute(IReadOnlyList<MemberAction> actions, int next, MemberEvent result)
    {
        if (next == actions.Count)
        {
            Handle(result);
            return;
        }

        var action = actions[next];
        void Continue(MemberEvent result) => Execute(actions, result is MemberEvent.Corrupted ? actions.Count : next + 1, result);
        if (Write(action))
        {
            if (!CrashesAfter(action.GetType().Name))
            {
                After(Simulator.Between(0.5, 10), action.GetType().Name, () => Continue(Done));
            }
        }
        else
        {
            Call(action, Continue);
        }
    }

    /// <summary>The durable actions. False for the others.</summary>
    private bool Write(MemberAction action)
    {
        switch (action)
        {
            case MemberAction.Form:
                Disk.Members = new(_world.Configured, LogIndex.None);
                _node.MayNeedRepair = false;
                return true;
            case MemberAction.SetJoining joining:
                (Disk.IsJoining, _hasApproval) = (joining.IsJoining, true);
                return true;
            case MemberAction.SetBehind behind:
                Disk.Behind = _world.Plant == Plant.NoBehindMark ? null : behind.AtLeast;
                return true;
            case MemberAction.SetCommitted committed:
                Disk.Committed = committed.Entry;
                return true;
            case MemberAction.SetMembers members:
                Disk.Members = members.Members ?? SimulatedDisk.NoMembers;
                _node.MayNeedRepair &= members.Members is null;
                return true;
            case MemberAction.InstallSnapshot:
                _copier.InstallSnapshot();
                return true;
            case MemberAction.BeginLog begin:
                _copier.BeginLog(begin.Source);
                return true;
            case MemberAction.Archive when !IsServing:
                // The Raft directory goes first, and the file "joining" stays.
                Disk.LoseRaftDirectory();
                _node.Disk = CrashesAfter("half of Archive") ? Disk : new() { IsJoining = Disk.IsJoining };
                return true;
            default:
                return false;
        }
    }

    private void Call(MemberAction action, Action<MemberEvent> then)
    {
        switch (action)
        {
            case MemberAction.Open when Disk.IsCorrupted:
                then(new MemberEvent.Corrupted(new StorageException(StorageFault.Corrupt, "Corrupted.")));
                break;
            case MemberAction.AskMembers:
                _formation.Missing.ToList().ForEach(AskMember);
                After(Simulator.Between(20, 100), "members asked", () => then(Done));
                break;
            case MemberAction.AskLeader:
                AskLeader(UntilNews(CallTimeout, new MemberEvent.LeaderAsked(null), then));
                break;
            case MemberAction.Wait wait:
                UntilNews(wait.Time, Done, then);
                break;
            case MemberAction.CopyLog copy:
                _copier.CopyLog(copy.AtLeast, then);
                break;
            case MemberAction.ReceiveSnapshot receive:
                _copier.ReceiveSnapshot(receive.AtLeast, then);
                break;
            case MemberAction.Archive:
                _node.Crash("ends, because it was removed");
                break;
            case MemberAction.End or MemberAction.DemandRepair when !_node.MayNeedRepair || action is MemberAction.End:
                _world.Fail($"{_node} has lost nothing, and does this: {action}");
                break;
            default:
                Do(action);
                then(Done);
                break;
        }
    }

    private void Do(MemberAction action)
    {
        switch (action)
        {
            case MemberAction.StartRaft:
                Raft = new(_world, _node, this);
                Raft.Start();
                break;
            case MemberAction.StopRaft:
                Raft?.Stop();
                Raft = null;
                break;
            case MemberAction.Ready:
                IsServing = true;
                break;
            case MemberAction.DemandRepair:
                DemandsRepair = true;
                break;
            case MemberAction.Initialize:
                Raft!.Leader?.Propose(write: 0);
                break;
            case MemberAction.Synchronize:
                Raft!.Synchronize();
                break;
            case MemberAction.RequestPromotion:
                CallLeader("request promotion", (_, leader) => leader.BeginPromotion(_node));
                break;
            case MemberAction.TellCommitted tell when _world.Plant != Plant.KeepsCommitToItself:
                foreach (var other in Disk.Members.Members.Select(_world.NodeOf))
                {
                    _world.Send(_node, other, "committed", () => (other.Process?.Raft is { IsRunning: true } raft ? raft : null)?.OnToldCommitted(tell.Entry));
                }

                break;
        }
    }

    /// <summary>Returns what ends the action early. It ends by itself after a time, or when Raft has news.</summary>
    private Action<MemberEvent> UntilNews(TimeSpan limit, MemberEvent otherwise, Action<MemberEvent> then)
    {
        var isOver = false;
        void End(MemberEvent result)
        {
            if (!isOver)
            {
                (isOver, _wake) = (true, null);
                then(result);
            }
        }

        _wake = () => End(otherwise);
        After(_hasNews ? TimeSpan.Zero : limit, "waited", _wake);
        return End;
    }

    private void AskMember(HubMember member)
    {
        var (self, other) = (_formation.Self, _world.NodeOf(member));
        _world.Call(_node, other, "is the hub new", () =>
        {
            var process = other.Process!;
            var formation = process._formation;
            if (process.State == LifecycleState.Forming)
            {
                formation.OnAsked(self);
                formation.OnEmpty(self);
            }
            else if (process.Raft is not { IsRunning: true })
            {
                return null;
            }
            else if (_world.Plant == Plant.AnswersOnlyOnce || !formation.AnswersAsFormed(self, isBlank: other.Disk is { Term: 0, Last: 0, Store.HasData: false }))
            {
                return () => _formation.OnFormed(member);
            }

            return () => _formation.OnEmpty(formation.Self);
        });
    }

    /// <summary>Calls a node that serves and believes that it leads. It may have been replaced.</summary>
    private void CallLeader(string what, Action<SimulatedNode, SimulatedLeader> handle)
    {
        var leaders = _world.Nodes.Where(node => node != _node && node.Process is { IsServing: true, Raft.Leader: not null }).ToList();
        if (leaders.Count > 0 && _world.Pick(leaders) is var node)
        {
            _world.Send(_node, node, what, () =>
            {
                if (node.Process!.Raft?.Leader is { } leader)
                {
                    handle(node, leader);
                }
            });
        }
    }

    private void AskLeader(Action<MemberEvent> then) => CallLeader("am I a member", (node, leader) => leader.Barrier(() =>
    {
        var (disk, committed) = (node.Disk, node.Process!.Raft!.Committed);
        var approved = disk.Members.Invited.FirstOrDefault(member => member.Node == _node.Name);
        var answer = new MembershipAnswer(disk.Members.Has(_node.Name), approved?.Endpoint, disk.Store.Progress.Cluster)
        {
            Applied = new(disk.Store.Applied), Committed = new(new(committed), new(disk.TermAt(committed))),
        };
        _world.Send(node, _node, "answer", () => (_node.Process == this ? then : null)?.Invoke(new MemberEvent.LeaderAsked(answer)));
    }));
}
