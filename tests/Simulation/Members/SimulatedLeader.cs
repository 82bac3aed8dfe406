using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Simulation.Members;

/// <summary>One leadership: replication, read barriers, and membership changes as <see cref="MembershipRules"/> judge them.</summary>
internal sealed class SimulatedLeader(World world, SimulatedNode node, SimulatedRaft raft)
{
    private static readonly TimeSpan Heartbeat = TimeSpan.FromMilliseconds(200);

    /// <summary>Heartbeats without a majority after which the leader steps down; and that a node outside of the membership may miss.</summary>
    private const int Patience = 4;

    private readonly SimulatedDisk _disk = raft.Disk;
    private readonly long _term = raft.Disk.Term;
    private readonly Dictionary<HubMember, Progress> _progress = [];
    private readonly List<(int Round, long Index, Action Then)> _barriers = [];
    private long _first;
    private int _round;
    private int _beat;
    private bool _isChanging;

    private sealed class Progress
    {
        public long Next { get; set; }

        public long Match { get; set; }

        public int Round { get; set; }

        public int Beat { get; set; }

        /// <summary>For a node that is not a voter: what happens when it has caught up.</summary>
        public Action? CaughtUp { get; set; }
    }

    public bool IsEstablished => raft.Committed >= _first;

    /// <summary>The learner that is being promoted, or null.</summary>
    public HubMember? Promoting { get; private set; }

    private bool Leads => raft.Leader == this;

    public void Start()
    {
        // A hub of one commits what it has without an entry of its own.
        _first = raft.Latest.Members.Count == 1 ? _disk.Last : Append(new(_term));
        Beat();
    }

    private void Beat()
    {
        if (!Leads)
        {
            return;
        }

        _beat++;
        if (!VotingRules.IsMajority(raft.Latest, voter => voter == node.Address || ProgressOf(voter).Beat + Patience >= _beat))
        {
            raft.StepDown();
            return;
        }

        foreach (var (guest, progress) in _progress.Where(pair => !raft.Latest.Members.Contains(pair.Key) && pair.Value.Beat + Patience < _beat).ToList())
        {
            _progress.Remove(guest);
            Promoting = Promoting == guest && progress.CaughtUp is not null ? null : Promoting;
        }

        Replicate();
        raft.After(Heartbeat, "heartbeat", Beat);
    }

    private Progress ProgressOf(HubMember member) => _progress.TryGetValue(member, out var known) ? known : _progress[member] = new() { Next = _disk.Last + 1, Beat = _beat };

    public void Propose(int write)
    {
        Append(new(_term, IsCommand: true, write));
        Replicate();
    }

    private long Append(Entry entry)
    {
        raft.Append(entry);
        return _disk.Last;
    }

    private void Replicate()
    {
        _round++;
        foreach (var voter in raft.Latest.Members.Where(voter => voter != node.Address))
        {
            Send(voter, ProgressOf(voter));
        }

        foreach (var (guest, progress) in _progress.Where(pair => pair.Value.CaughtUp is not null))
        {
            Send(guest, progress);
        }

        Proceed();
    }

    private void Send(HubMember to, Progress progress)
    {
        var (round, committed, floor, members, previous) = (_round, raft.Committed, _disk.Floor, _disk.Members, progress.Next - 1);
        if (previous < floor.Index.Value)
        {
            raft.Call(world.NodeOf(to), "floor", other => other.OnFloor(node, _term, floor, members) is var isAccepted && other.Missing is not null
                ? null
                : Answer(other, isAccepted, floor.Index.Value));
            return;
        }

        var previousTerm = _disk.TermAt(previous);
        var entries = new Entry[Math.Min(world.EntriesPerRequest, _disk.Last - previous)];
        for (var i = 0; i < entries.Length; i++)
        {
            entries[i] = _disk[previous + 1 + i];
        }

        raft.Call(world.NodeOf(to), "append", other => Answer(other, other.OnAppend(node, _term, previous, previousTerm, entries, committed), previous + entries.Length));

        Action Answer(SimulatedRaft other, bool isAccepted, long end)
        {
            var (term, last) = (other.Disk.Term, other.Disk.Last);
            return () =>
            {
                raft.AdoptTerm(term);
                if (Leads && _progress.GetValueOrDefault(to) == progress)
                {
                    var before = progress.Next;
                    (progress.Round, progress.Beat) = (Math.Max(progress.Round, round), _beat);
                    progress.Match = isAccepted ? Math.Max(progress.Match, end) : progress.Match;
                    progress.Next = isAccepted ? Math.Max(before, end + 1) : Math.Min(before, Math.Clamp(last + 1, 1, Math.Max(previous, 1)));
                    OnAnswer(to, progress, hasMoved: progress.Next != before, hasCaughtUp: isAccepted && end >= committed);
                }
            };
        }
    }

    private void OnAnswer(HubMember from, Progress progress, bool hasMoved, bool hasCaughtUp)
    {
        if (hasCaughtUp && progress.CaughtUp is { } then)
        {
            _progress.Remove(from);
            then();
        }
        else if (hasMoved && progress.Next <= _disk.Last && (progress.CaughtUp is not null || raft.Latest.Members.Contains(from)))
        {
            Send(from, progress);
        }

        Proceed();
    }

    /// <summary>Commits what a majority has, and completes the barriers that waited for it.</summary>
    public void Proceed()
    {
        if (!Leads)
        {
            return;
        }

        var voters = raft.Latest;
        var held = HeldByMajority(voters);
        raft.Commit(held >= _first ? held : 0);
        while (Leads && _barriers is [var (round, index, then), ..] && raft.Applied >= Math.Max(index, _first)
            && VotingRules.IsMajority(voters, voter => voter == node.Address || ProgressOf(voter).Round >= round))
        {
            _barriers.RemoveAt(0);
            then();
        }
    }

    private long HeldByMajority(HubConfiguration voters)
    {
        Span<long> matches = stackalloc long[voters.Members.Count];
        var count = 0;
        foreach (var voter in voters.Members)
        {
            if (voter == node.Address || world.Plant != Plant.MedianOfAnswers || ProgressOf(voter).Round == _round)
            {
                matches[count++] = voter == node.Address ? _disk.Last : ProgressOf(voter).Match;
            }
        }

        return 2 * count > matches.Length ? VotingRules.HeldByMajority(matches[..count]).Value : 0;
    }

    /// <param name="then">Is not called if the leadership ends before.</param>
    public void Barrier(Action then)
    {
        _barriers.Add((_round + 1, _disk.Last, then));
        Replicate();
    }

    private LeaderView View => new(
        node.Name, _disk.Members, EntryApplier.SupportedFeatureLevel,
        world.Nodes.Where(other => other.Process?.Raft is { IsRunning: true } && world.Reaches(node, other) && world.Reaches(other, node)).Select(other => other.Name).ToHashSet(),
        world.Configured);

    public void BeginPromotion(SimulatedNode learner)
    {
        var promote = new MembershipChange.Promote(learner.Name, EntryApplier.SupportedFeatureLevel);
        if (Promoting is null && !_isChanging && IsEstablished && !raft.Latest.Has(learner.Name) && MembershipRules.Judge(promote, View) is ChangeVerdict.Append)
        {
            Promoting = learner.Address;
            CatchUp(learner.Address, () => Promoting = Change(promote) ? Promoting : null);
        }
    }

    private void CatchUp(HubMember guest, Action then)
    {
        _progress.Remove(guest);
        ProgressOf(guest).CaughtUp = then;
        Send(guest, ProgressOf(guest));
    }

    /// <summary>False if another change is in progress.</summary>
    public bool Change(MembershipChange change)
    {
        if (_isChanging || !IsEstablished)
        {
            return false;
        }

        _isChanging = true;
        Barrier(() =>
        {
            var (before, verdict) = (_disk.Members, MembershipRules.Judge(change, View));
            world.Simulator.Note($"{node} judges {change}: {(verdict is ChangeVerdict.Rejected rejected ? rejected.Why : verdict.GetType().Name)}");
            world.Count($"{change.GetType().Name} {verdict.GetType().Name}");
            if (verdict is ChangeVerdict.Append { Next: var next })
            {
                Append(new(_term, Members: next with { AsOf = new(_disk.Last + 1) }));
            }

            Barrier(() => EndChange(change, verdict, before));
        });
        return true;
    }

    private void EndChange(MembershipChange change, ChangeVerdict verdict, HubConfiguration before)
    {
        (_isChanging, Promoting) = (false, change is MembershipChange.Promote ? null : Promoting);
        if (before.Members.Except(_disk.Members.Members).FirstOrDefault() is { } removed)
        {
            CatchUp(removed, static () => { });
        }

        if (verdict is ChangeVerdict.Resign)
        {
            raft.StepDown();
            node.CloseConnections();
        }
    }
}
