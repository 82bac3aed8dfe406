using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <content>Copies of a source's state: of everything, or of keyspaces to add.</content>
internal sealed partial class PullStateMachine
{
    /// <summary>Keyspaces that are to be held and are not. Null where there are none.</summary>
    private sealed class Addition
    {
        /// <summary>Revision of their copy, once it is here: pages are applied up to it, and then it is put in place.</summary>
        public Revision? At { get; set; }

        /// <summary>No copy came. What is held already is pulled until the next try.</summary>
        public bool IsPaused { get; set; }

        /// <summary>Copies that did not come from this source.</summary>
        public int FailuresHere { get; set; }

        public int Tries { get; set; }

        public string? Trouble { get; set; }
    }

    // Null if the replica needs only the keyspaces that its settings name.
    private SubscriptionChooser? _chooser;

    /// <summary>What the store is to hold; null for what it has.</summary>
    internal Subscription? Wanted { get; private set; } = wanted;

    /// <summary>Before <see cref="Reset"/>: the replica also takes what its keyspaces need, if its source has that.</summary>
    internal void Need(ReplicaNeeds needs, Subscription held) =>
        (Wanted, _chooser) = (needs.Keeping(held), needs.Whole.Equals(needs.Named) ? null : new(needs));

    private void Want(Subscription chosen, List<PullAction> effects)
    {
        if (_chooser!.TryBeginPause(chosen))
        {
            effects.Add(new PullAction.AddLater(Pause(options.AddPause, options.MaxAddPause, _chooser.Retries - 1)));
        }

        if (chosen.Equals(Wanted))
        {
            Probe(effects);
            return;
        }

        Wanted = chosen;
        effects.Add(new PullAction.Subscribe(chosen));
    }

    private void OnAddDue(List<PullAction> effects)
    {
        _addition?.IsPaused = false;
        if ((_chooser?.OnRetryDue(Wanted!) == true || _addition is { At: null }) && State == PullState.Pulling)
        {
            Probe(effects);
        }
    }

    private void OnReceived(Revision at, List<PullAction> effects)
    {
        if (_replaces)
        {
            effects.Add(new PullAction.Install(_attempt, _isContradicted));
            return;
        }

        if (_isDamaged || _addition is null)
        {
            // What it would be added to is damaged.
            Bootstrap(effects);
            return;
        }

        _addition.At = at;
        if (_own.Position.Revision == at)
        {
            InstallAdded(effects);
        }
        else
        {
            Probe(effects);
        }
    }

    private void InstallAdded(List<PullAction> effects)
    {
        Leave(PullState.Bootstrapping);
        effects.Add(new PullAction.Install(_attempt, Quarantine: false, Adds: true));
    }

    /// <summary>A copy of everything takes the place of what is here, and of what was to be added to it.</summary>
    private void Bootstrap(List<PullAction> effects)
    {
        Leave(PullState.Bootstrapping);
        (_replaces, _copiedFrom) = (true, _link.Node);
        if (_addition is not null)
        {
            _addition.At = null;
        }

        effects.Add(new PullAction.Bootstrap(_attempt));
    }

    private void OnDamaged(PullEvent.Damaged damaged, List<PullAction> effects)
    {
        if (damaged.Copies < _copies)
        {
            return;
        }

        (_isDamaged, Trouble) = (true, damaged.Why);
        if (State != PullState.Pulling && !WaitsForDisk)
        {
            return;
        }

        if (damaged.Again && _copiedFrom == _link.Node && _link.Others > 0)
        {
            LeaveSource(PullProblem.SourceDamaged, $"the snapshot from this upstream is corrupted too: {damaged.Why}", effects);
            return;
        }

        // A source that has what this replica has.
        Bootstrap(effects);
    }

    private void OnBootstrapFailed(string why, List<PullAction> effects)
    {
        if (_addition is not null)
        {
            _addition.At = null;
        }

        if (_replaces || _addition is null)
        {
            BackOff(PullProblem.BootstrapFailed, $"no snapshot from the upstream: {why}", effects);
            return;
        }

        _addition.Trouble = $"no snapshot of the added keyspaces (Quicksilver:Keyspaces): {why}";
        if (++_addition.FailuresHere >= options.FailuresBeforeLeaving && _link is { Others: > 0, IsUp: true })
        {
            LeaveSource(PullProblem.BootstrapFailed, _addition.Trouble, effects);
            return;
        }

        // What is held already must not stand still for it.
        _addition.IsPaused = true;
        effects.Add(new PullAction.AddLater(Pause(options.AddPause, options.MaxAddPause, _addition.Tries++)));
        Probe(effects);
    }
}
