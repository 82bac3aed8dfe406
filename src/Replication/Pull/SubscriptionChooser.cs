using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replication;

/// <summary>
/// Chooses between all that a partial replica needs and the keyspaces that its settings name, by what its source has. A source only
/// says yes or no, so the other subscription is tried in a request to open a session.
/// Invariant: a session that was opened for a trial is not pulled, and nothing is dropped for a source that cannot serve the rest.
/// </summary>
internal sealed class SubscriptionChooser(ReplicaNeeds needs)
{
    private Subscription _held = Subscription.All;
    private Subscription? _nextTrial;
    private Subscription? _trial;
    private bool _hasLeftSource;
    private bool _awaitsRetry;

    /// <summary>Retries since the last link was made.</summary>
    public int Retries { get; private set; }

    public void OnHeld(Subscription held) => _held = held;

    public void OnLinked() => (_nextTrial, Retries) = (_held.Equals(needs.Whole) ? null : needs.Whole, 0);

    /// <summary>True if a session is to be opened again, because the source may have more by now.</summary>
    public bool OnRetryDue(Subscription wanted)
    {
        var isDue = _awaitsRetry && !wanted.Equals(needs.Whole);
        (_nextTrial, _awaitsRetry) = (isDue ? needs.Whole : _nextTrial, false);
        return isDue;
    }

    /// <summary>What the next request asks for; null for what the store holds.</summary>
    public Subscription? BeginOpen() => _trial = _nextTrial;

    /// <summary>What the store is to hold before a session is opened again; null if the answer is handled as any other.</summary>
    /// <param name="hasOthers">True if another source could be tried.</param>
    public Subscription? OnOpened(OpenPullStatus status, Subscription wanted, bool hasOthers)
    {
        if (status is OpenPullStatus.Open or OpenPullStatus.TooOld or OpenPullStatus.Diverged)
        {
            // A retry that became due while this request was in flight follows at once.
            (_nextTrial, _hasLeftSource) = (_trial is null ? _nextTrial : null, false);
            return _nextTrial is null ? _trial : wanted;
        }

        if (status != OpenPullStatus.NotHeld)
        {
            return null;
        }

        _nextTrial = null;
        if (_trial is not null)
        {
            return _trial.Equals(needs.Whole) ? needs.Keeping(_held) : null;
        }

        if (needs.Named.Covers(_held) || (hasOthers && !_hasLeftSource))
        {
            // Another source may let the replica keep its rings.
            _hasLeftSource = true;
            return null;
        }

        _nextTrial = needs.Named;
        return wanted;
    }

    /// <summary>True if <see cref="OnRetryDue"/> is to be called after a pause.</summary>
    public bool TryBeginPause(Subscription wanted)
    {
        if (_awaitsRetry || wanted.Equals(needs.Whole))
        {
            return false;
        }

        (_awaitsRetry, Retries) = (true, Retries + 1);
        return true;
    }
}
