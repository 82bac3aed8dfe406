using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Simulation.Members;

/// <summary>
/// A follower and candidate that behaves like the consensus library under <see cref="VotingRules"/>, by its own view of the membership: pre-votes, a commit index
/// that a restart forgets, an apply that lags, and a truncated log.
/// </summary>
internal sealed class SimulatedRaft
{
    private static readonly TimeSpan ElectionTimeout = TimeSpan.FromMilliseconds(500);

    private readonly World _world;
    private readonly SimulatedNode _node;
    private readonly SimulatedProcess _process;
    private TimeSpan _heardAt = TimeSpan.FromHours(-1);
    private TimeSpan _hadLeaderAt;
    private bool _isApplying;
    private long? _caughtUpAt;
    private int _round;

    public SimulatedRaft(World world, SimulatedNode node, SimulatedProcess process)
    {
        (_world, _node, _process, Disk, _hadLeaderAt) = (world, node, process, node.Disk, world.Simulator.Now);
        Committed = Applied = Math.Max(Disk.Floor.Index.Value, Math.Min(Disk.Last, Disk.Store.Applied));
    }

    public SimulatedDisk Disk { get; }

    public bool IsRunning { get; private set; } = true;

    public long Committed { get; private set; }

    public long Applied { get; private set; }

    public SimulatedNode? KnownLeader { get; private set; }

    /// <summary>Not null while this member leads.</summary>
    public SimulatedLeader? Leader { get; private set; }

    public RaftFloor? Missing { get; private set; }

    public HubConfiguration Latest => VotingRules.Latest(Disk.InLog, Disk.Members);

    public RaftStatus Status => new(
        Leader is { IsEstablished: true }, KnownLeader is not null, KnownLeader is null ? Now - _hadLeaderAt : default, Applied >= _caughtUpAt, Missing);

    private TimeSpan Now => _world.Simulator.Now;

    private RaftFloor KnownCommitted => _world.Plant == Plant.IgnoresItsRemoval ? default : Disk.Committed ?? default;

    public void Start()
    {
        var leadsAlone = Latest.Members is [var only] && only == _node.Address;
        AdoptTerm(VotingRules.FirstTerm(new(Disk.Term), KnownCommitted, leadsAlone).Value);
        if (leadsAlone)
        {
            Lead();
        }

        SetTimer();
    }

    public void Stop()
    {
        StepDown();
        IsRunning = false;
    }

    public void After(TimeSpan delay, string what, Action run) => _process.After(delay, what, () => (IsRunning ? run : null)?.Invoke());

    /// <summary>A request to the Raft port of another node.</summary>
    public void Call(SimulatedNode to, string what, Func<SimulatedRaft, Action?> handle) => _world.Call(_node, to, what, () =>
        to.Process?.Raft is { IsRunning: true } other && handle(other) is { } answer ? () => (IsRunning ? answer : null)?.Invoke() : null);

    private void SetTimer()
    {
        var (set, timeout) = (Now, ElectionTimeout * (1 + _world.Simulator.Random.NextDouble()));
        After(timeout, "election timer", () =>
        {
            if (Leader is null && _heardAt <= set)
            {
                SetLeader(null);
                Campaign(isPreVote: true);
            }

            SetTimer();
        });
    }

    public void Campaign(bool isPreVote)
    {
        var voters = Latest;
        if (!voters.Has(_node.Name))
        {
            return;
        }

        if (!isPreVote)
        {
            AdoptTerm(Disk.Term + 1);
            Disk.VotedFor = _node;
            _world.OnVote(_node, _node);
        }

        var (round, term, last) = (++_round, Disk.Term, new RaftFloor(new(Disk.Last), new(Disk.TermAt(Disk.Last))));
        var granted = new HashSet<HubMember>();
        void Count(HubMember voter)
        {
            if (round == _round && granted.Add(voter) && VotingRules.IsMajority(voters, granted.Contains))
            {
                _round++;
                (isPreVote ? () => Campaign(isPreVote: false) : (Action)Lead)();
            }
        }

        foreach (var voter in voters.Members.Where(voter => voter != _node.Address))
        {
            Call(_world.NodeOf(voter), isPreVote ? "pre-vote" : "vote", other =>
            {
                var (isGranted, theirs) = (other.OnVote(_node, isPreVote, term, last), other.Disk.Term);
                return isGranted ? () => Count(voter) : isPreVote && _world.Plant == Plant.IgnoresTermOfPreVote ? null : () => AdoptTerm(theirs);
            });
        }

        Count(_node.Address);
    }

    private bool OnVote(SimulatedNode candidate, bool isPreVote, long term, RaftFloor last)
    {
        var isRefused = _world.Plant switch
        {
            Plant.LearnerGrantsNoVote => !Disk.Members.Has(_node.Name),
            Plant.VotesOnlyForKnown => !Latest.Has(candidate.Name),
            _ => false,
        };
        var applied = _world.Plant == Plant.IgnoresItsRemoval ? SimulatedDisk.NoMembers : Disk.Members;
        if (isRefused || !VotingRules.MayLead(last, KnownCommitted, applied) || Leader is not null || Now - _heardAt < ElectionTimeout
            || Disk.Term > term + (isPreVote ? 1 : 0))
        {
            return false;
        }

        var isUpToDate = (last.Term.Value, last.Index.Value).CompareTo((Disk.TermAt(Disk.Last), Disk.Last)) >= 0;
        if (isPreVote)
        {
            return isUpToDate;
        }

        AdoptTerm(term);
        if (!isUpToDate || (Disk.VotedFor ?? candidate) != candidate)
        {
            return false;
        }

        Disk.VotedFor = candidate;
        _world.OnVote(_node, candidate);
        return true;
    }

    private void Lead()
    {
        _world.OnElected(_node);
        SetLeader(_node);
        Leader = new(_world, _node, this);
        Leader.Start();
    }

    public void AdoptTerm(long term)
    {
        if (term > Disk.Term)
        {
            (Disk.Term, Disk.VotedFor) = (term, null);
            StepDown();
        }
    }

    public void StepDown()
    {
        Leader = null;
        _round++;
        SetLeader(null);
    }

    /// <summary>The leader has resigned, or its process has ended.</summary>
    public void OnLeaderGone()
    {
        _heardAt = Now - ElectionTimeout;
        After(_world.Simulator.Between(5, 200), "failover", () => (_heardAt + ElectionTimeout <= Now && Leader is null ? (Action<bool>)Campaign : null)?.Invoke(true));
    }

    private void SetLeader(SimulatedNode? leader)
    {
        if (KnownLeader != leader)
        {
            (KnownLeader, _hadLeaderAt) = (leader, Now);
            _process.Wake();
        }
    }

    private bool Follow(SimulatedNode leader, long term)
    {
        if (term < Disk.Term)
        {
            return false;
        }

        AdoptTerm(term);
        (_heardAt, _round) = (Now, _round + 1);
        SetLeader(leader);
        return true;
    }

    public bool OnAppend(SimulatedNode leader, long term, long previous, long previousTerm, Entry[] entries, long committed)
    {
        if (!Follow(leader, term) || !Disk.Has(previous, previousTerm))
        {
            return false;
        }

        foreach (var (offset, entry) in entries.Index())
        {
            var index = previous + 1 + offset;
            if (!Disk.Has(index, entry.Term))
            {
                if (index <= Committed)
                {
                    _world.Fail($"{leader} replaces the committed entry {index} of {_node}");
                    return false;
                }

                if (index <= Disk.Last)
                {
                    Disk.TruncateFrom(index);
                }

                Append(entry);
            }
        }

        Commit(Math.Min(committed, previous + entries.Length));
        return true;
    }

    public void Append(Entry entry)
    {
        Disk.Append(entry);
        if (entry.Members is not null)
        {
            _world.AppendedMembers(_node);
        }
    }

    /// <summary>False also if this member lacks the state up to the floor. It takes no more part then.</summary>
    public bool OnFloor(SimulatedNode leader, long term, RaftFloor floor, HubConfiguration members)
    {
        if (!Follow(leader, term))
        {
            return false;
        }

        AdoptNewer(members);
        if (Disk.Has(floor.Index.Value, floor.Term.Value))
        {
            Commit(floor.Index.Value);
            return true;
        }

        Missing = floor;
        Stop();
        _process.Wake();
        return false;
    }

    public void OnToldCommitted(RaftFloor entry) => Commit(Disk.Has(entry.Index.Value, entry.Term.Value) ? entry.Index.Value : 0);

    public void Commit(long index)
    {
        while (Committed < index)
        {
            _world.OnCommitted(_node, ++Committed);
        }

        if (Applied < Committed && !_isApplying)
        {
            _isApplying = true;
            After(_world.Simulator.Between(0.1, _world.HasFaults && _world.Simulator.Chance(0.05) ? 2_000 : 2), "apply", Apply);
        }
    }

    private void Apply()
    {
        _isApplying = false;
        while (Applied < Committed)
        {
            var entry = Disk[++Applied];
            if (entry.Members is { } members)
            {
                AdoptNewer(members);
            }
            else if (entry.IsCommand && Applied > Disk.Store.Applied)
            {
                Disk.Store = Disk.Store with { HasData = true, Applied = Applied, Revision = Disk.Store.Revision + (entry.Write > 0 ? 1 : 0) };
                _world.OnApplied(_node);
                if (entry.Term == Disk.Term && Leader is not null)
                {
                    _world.OnAcknowledged(entry.Write, Disk.Store.Revision);
                }
            }
        }

        var floor = Applied - _world.KeptEntries;
        if (floor > Disk.Floor.Index.Value + _world.KeptEntries && Disk[floor].IsCommand)
        {
            Disk.TruncateUpTo(floor);
        }

        Leader?.Proceed();
    }

    private void AdoptNewer(HubConfiguration members)
    {
        if (members.AsOf > Disk.Members.AsOf)
        {
            Disk.Members = members;
            _process.Wake();
        }
    }

    public void Synchronize()
    {
        if (Leader is { } own)
        {
            own.Barrier(() => _caughtUpAt ??= Applied);
        }
        else if (KnownLeader is { } leader)
        {
            Call(leader, "synchronize", other => other is { Leader: not null, Committed: var committed } ? () => _caughtUpAt ??= committed : null);
        }
    }
}
