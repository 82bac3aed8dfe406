namespace Quicksilver.Sequencing;

/// <summary>One round of pre-votes or votes of this member, counted against the membership in its log. Safe for concurrent use.</summary>
internal sealed class Ballot(bool isPreVote, long term, HubConfiguration voters)
{
    /// <summary>The answer that grants a vote or a pre-vote.</summary>
    public const byte Granted = 1;

    private readonly Lock _gate = new();
    private readonly HashSet<HubMember> _asked = [];
    private readonly HashSet<HubMember> _granted = [];
    private readonly TaskCompletionSource _won = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public bool IsPreVote => isPreVote;

    public long Term => term;

    /// <summary>Completes when a majority has granted its votes.</summary>
    public Task Won => _won.Task;

    /// <summary>False if the member was asked before: then a new round has begun.</summary>
    public bool TryAsk(HubMember member)
    {
        lock (_gate)
        {
            return _asked.Add(member);
        }
    }

    public void Count(HubMember member, byte answer)
    {
        lock (_gate)
        {
            if (answer == Granted && _granted.Add(member) && VotingRules.IsMajority(voters, _granted.Contains))
            {
                _won.TrySetResult();
            }
        }
    }

    public bool HasVoteOf(HubMember member)
    {
        lock (_gate)
        {
            return _granted.Contains(member);
        }
    }
}

/// <summary>Groups the library's vote requests into rounds, and knows whether an election is in progress. Safe for concurrent use.</summary>
internal sealed class Ballots(TimeProvider time)
{
    private readonly Lock _gate = new();
    private Ballot? _current;
    private long _wonTerm = -1;
    private int _waiting;
    private long? _activeAt;

    /// <summary>The round that a request belongs to. The caller calls <see cref="Leave"/> when it stops waiting for the answer.</summary>
    public Ballot Join(VoteRequest request, HubMember to, HubConfiguration voters)
    {
        lock (_gate)
        {
            if (_current is not { } ballot || ballot.IsPreVote != request.IsPreVote || ballot.Term != request.Term || !ballot.TryAsk(to))
            {
                _current = ballot = new(request.IsPreVote, request.Term, voters);
                ballot.TryAsk(to);
            }

            _waiting++;
            return ballot;
        }
    }

    public void Leave()
    {
        lock (_gate)
        {
            _waiting--;
            _activeAt = time.GetTimestamp();
            _wonTerm = _current is { IsPreVote: false, Won.IsCompleted: true } won ? won.Term : _wonTerm;
        }
    }

    /// <summary>This member has granted a vote or a pre-vote to another.</summary>
    public void NoteGranted()
    {
        lock (_gate)
        {
            _activeAt = time.GetTimestamp();
        }
    }

    public bool HasWon(long term)
    {
        lock (_gate)
        {
            return _wonTerm == term;
        }
    }

    /// <summary>True if this member has taken part in no election for this long.</summary>
    public bool IsQuietFor(TimeSpan period)
    {
        lock (_gate)
        {
            return _waiting == 0 && (_activeAt is not { } at || time.GetElapsedTime(at) >= period);
        }
    }
}
