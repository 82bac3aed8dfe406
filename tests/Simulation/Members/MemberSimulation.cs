using Quicksilver.Core;
using Quicksilver.Sequencing;

namespace Quicksilver.Simulation.Members;

/// <summary>
/// One history. First an operator changes the members while nodes crash, pause, lose disks and are cut off. Then only a majority runs, and must acknowledge a write.
/// Then all run: every approved node must become a voter, and every voter must have all acknowledged writes.
/// </summary>
internal sealed class MemberSimulation
{
    private const int MaxEvents = 1_000_000;

    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    private readonly Simulator _simulator;
    private readonly World _world;
    private int _writes;
    private bool _repairs = true;

    private MemberSimulation(int seed, Plant plant, Trace trace)
    {
        _simulator = new(seed, trace);
        _world = new(_simulator, plant);
    }

    private SimulatedNode[] Nodes => _world.Nodes;

    private List<SimulatedNode> Leaders => [.. Nodes.Where(node => node.Process is { IsServing: true, Raft.Leader.IsEstablished: true })];

    public static (World World, string TraceHash) Run(int seed, Plant plant = Plant.None, TextWriter? text = null)
    {
        var trace = new Trace(text);
        var simulation = new MemberSimulation(seed, plant, trace);
        simulation.Run();
        return (simulation._world, trace.Hash);
    }

    private void Run()
    {
        var founders = Nodes[.._world.Pick([1, 1, 3, 3, 5, 5])];
        _world.Configured = [.. founders.Select(node => node.Address)];
        _world.Members = new(_world.Configured, LogIndex.None);
        Array.ForEach(founders, node => _simulator.After(_simulator.Between(0, 500), "start", node.SwitchOn));
        Every(_world.Pick([100, 400]), "write", Write);
        Every(1_500, "repair", Repair);
        if (!RunUntil(() => _world.Acknowledged > 0, "no new hub acknowledged a write", 5 * Deadline))
        {
            return;
        }

        _world.Configured = [.. Nodes.Select(node => node.Address)];
        RunFaults();
        _world.HasFaults = false;
        _world.Heal();
        if (RunMajority())
        {
            RunAll();
        }
    }

    private void Every(double milliseconds, string what, Action run) => _simulator.After(TimeSpan.FromMilliseconds(milliseconds * (0.5 + _simulator.Random.NextDouble())), what, () =>
    {
        run();
        Every(milliseconds, what, run);
    });

    /// <summary>False if something went wrong.</summary>
    private bool RunUntil(Func<bool> isReached, string otherwise, TimeSpan? limit = null)
    {
        var end = _simulator.Now + (limit ?? Deadline);
        while (_world.Wrong.Count == 0 && !isReached())
        {
            if (_simulator.Now > end)
            {
                _world.Fail($"{otherwise}: {string.Join("; ", Nodes.Where(node => node.IsOn).Select(Describe))}");
            }

            _simulator.RunUntil(_simulator.Now + Step, MaxEvents);
        }

        return _world.Wrong.Count == 0;
    }

    private static string Describe(SimulatedNode node) =>
        $"{node} {node.Process?.State}, term {node.Disk.Term}, log to {node.Disk.Last}, applied {node.Disk.Store.Applied}, "
        + $"voters {string.Join(' ', VotingRules.Latest(node.Disk.InLog, node.Disk.Members).Members.Select(member => member.Node))}";

    private void AtLeader(string what, Action<SimulatedLeader> act)
    {
        if (Leaders is [_, ..] leaders && _world.Pick(leaders).Process is { } process)
        {
            process.After(TimeSpan.Zero, what, () => (process.Raft?.Leader is { } leader ? () => act(leader) : (Action?)null)?.Invoke());
        }
    }

    private void Write() => AtLeader("propose", leader =>
    {
        if (Nodes.Any(node => node.Disk.Store.HasData))
        {
            leader.Propose(++_writes);
        }
    });

    private void Change(MembershipChange change) => AtLeader("change", leader => leader.Change(change));

    /// <summary>The operator does what a node's log asks for.</summary>
    private void Repair()
    {
        if (_repairs && Nodes.Where(node => node.Process is { DemandsRepair: true }).ToList() is [_, ..] broken)
        {
            Change(new MembershipChange.Remove(_world.Pick(broken).Name, Rejoins: true, Force: false));
        }
    }

    private void RunFaults()
    {
        // The faults end after a time, or right after a step of a membership change or a copy, so that the majority has to deal with that.
        var (end, steps) = (_simulator.Now + _simulator.Between(4_000, 25_000), _simulator.Random.Next(1, 60));
        void OnStep(SimulatedNode node)
        {
            if (_world.HasFaults && _simulator.Chance(0.25))
            {
                Strike(_simulator.Chance(0.5) ? node : _world.Pick(Nodes));
            }

            end = --steps == 0 ? _simulator.Now + _simulator.Between(0, 1_000) : end;
        }

        (_world.AppendedMembers, _world.CopiedPage) = (OnStep, OnStep);
        Every(700, "operator", () => (_world.HasFaults ? Operate : (Action?)null)?.Invoke());
        Every(_world.Pick([700, 3_000]), "fault", () => (_world.HasFaults ? Strike : (Action<SimulatedNode>?)null)?.Invoke(_world.Pick(Leaders is [var leader] && _simulator.Chance(0.3) ? [leader] : Nodes)));
        while (_simulator.Now < end && _world.Wrong.Count == 0)
        {
            _simulator.RunUntil(_simulator.Now + TimeSpan.FromMilliseconds(5), MaxEvents);
        }
    }

    private void Operate()
    {
        var node = _world.Pick(Nodes);
        if (!_world.Members.Has(node.Name) && _simulator.Chance(0.9))
        {
            node.SwitchOn();
            Change(new MembershipChange.Approve(node.Address));
            return;
        }

        switch (_simulator.Random.Next(8))
        {
            case 0 or 1:
                Change(new MembershipChange.Remove(node.Name, Rejoins: _simulator.Chance(0.6), Force: true));
                break;
            case 2 or 3:
                LoseData(node);
                break;
            case 4:
                Change(new MembershipChange.Transfer(To: null));
                break;
            case 5:
                // The retention of the change logs.
                Array.ForEach(Nodes, other => other.Disk.Store = other.Disk.Store with { Oldest = other.Disk.Store.Revision + 1 });
                break;
        }
    }

    /// <summary>Only as many disks fail as a hub can survive.</summary>
    private void LoseData(SimulatedNode node)
    {
        if (!IsMajority(Nodes.Where(other => other != node), InPlay()))
        {
            return;
        }

        node.Crash("loses data");
        node.MayNeedRepair = true;
        switch (_simulator.Random.Next(3))
        {
            case 0:
                node.Disk.IsCorrupted = true;
                break;
            case 1:
                node.Disk.LoseRaftDirectory();
                break;
            default:
                node.Disk = new();
                break;
        }
    }

    private void Strike(SimulatedNode node)
    {
        var time = _simulator.Between(200, 15_000);
        var kind = _simulator.Random.Next(5);
        _simulator.Note($"fault {kind} at {node} for {time.TotalSeconds:0.0} s");
        if (kind == 0)
        {
            // Not in the middle of the event that calls this.
            _simulator.After(TimeSpan.Zero, "crash", () => node.Crash("crashes"));
            return;
        }

        if (kind == 1)
        {
            node.Process?.Pause(time);
            return;
        }

        // From all others in both directions, only what it receives, or from some.
        var others = Nodes.Where(other => other != node && (kind != 4 || _simulator.Chance(0.5))).ToList();
        void Cut(bool isCut) => others.ForEach(other =>
        {
            _world.SetCut(other, node, isCut);
            _world.SetCut(node, other, isCut && kind != 3);
        });
        Cut(true);
        _simulator.After(time, "heal", () => Cut(false));
    }

    /// <summary>The committed membership, each that is in a log after it and may still be committed, and that of a promotion in progress.</summary>
    private List<HubConfiguration> InPlay()
    {
        List<HubConfiguration> logged = [_world.Members, .. Nodes.SelectMany(node => node.Disk.AllInLog).Where(members => members.AsOf > _world.Members.AsOf)];
        var learners = Nodes.Select(node => node.Process?.Raft?.Leader?.Promoting).OfType<HubMember>();
        return [.. logged, .. learners.SelectMany(learner => logged.Select(members => members with { Members = [.. members.Members.Union([learner])] }))];
    }

    private static bool IsMajority(IEnumerable<SimulatedNode> nodes, List<HubConfiguration> memberships)
    {
        var voting = nodes.Where(node => node.Disk.HasVotes).Select(node => node.Address).ToHashSet();
        return memberships.TrueForAll(members => VotingRules.IsMajority(members, voting.Contains));
    }

    private bool RunMajority()
    {
        // The leader first, and in half of the histories those with the longest logs next.
        var (left, memberships, byLength) = (Nodes.ToList(), InPlay(), _simulator.Chance(0.5));
        foreach (var node in Nodes.OrderByDescending(node => (node.Process?.Raft?.Leader is not null, byLength ? node.Disk.Last : _simulator.Random.Next())).ToList())
        {
            if (IsMajority(left.Where(other => other != node), memberships))
            {
                left.Remove(node);
                node.SwitchOff();
            }
        }

        _repairs = false;
        _simulator.Note($"only {string.Join(' ', left)} run");
        left.ForEach(node => node.SwitchOn());
        var before = _writes;
        return RunUntil(() => _world.LastAcknowledgedWrite > before, "a connected majority acknowledged no write");
    }

    private void RunAll()
    {
        _repairs = true;
        Array.ForEach(Nodes, node => node.SwitchOn());
        var acknowledged = _world.Acknowledged;
        bool IsSettled() => _world.Members.Invited.Count == 0 && _world.Members.Members.Select(_world.NodeOf).All(node =>
            node.Process is { State: LifecycleState.Voter, IsServing: true, Raft.Status.HasCaughtUp: true } && node.Disk.Store.Revision >= acknowledged);
        RunUntil(IsSettled, "not every approved node became a voter with all writes");
    }
}
