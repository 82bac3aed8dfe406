using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replication;

/// <content>A source that is the wrong one, or that this replica has reason to doubt.</content>
internal sealed partial class PullStateMachine
{
    /// <summary>Longest way to the hub that a source may name: far beyond any tree.</summary>
    private const int MaxPath = 32;

    private const string NotRestored = "the upstream has not heard yet that the hub was restored";

    private const string Loop = "replication loop: the upstream replicates from this node";

    // Sources that have other records at the position in _own, and what they have there.
    private readonly Dictionary<NodeId, Contradiction> _against = [];

    /// <summary>The newest history that the node knows of, also from others than its source. Nothing is taken from one that it replaces.</summary>
    internal (ClusterUuid Cluster, HistoryId History) Newest { get; set; }

    /// <summary>
    /// Histories of restores that an operator has declared mistakes. Nothing is taken from them, and their data is given up.
    /// </summary>
    internal HistoryId[] Dismissed { get; set; } = [];

    /// <inheritdoc cref="IPulledStore.MayAdopt"/>
    internal bool MayAdopt { get; set; } = true;

    private bool IsReplaced(ClusterUuid cluster, HistoryId history) =>
        cluster == Newest.Cluster && !history.IsNone && (Newest.History.Replaces(history) || Dismissed.Contains(history));

    private string OfOtherCluster(ClusterUuid upstream) =>
        $"the upstream belongs to cluster {upstream}, this replica to {_pull.Cluster}; "
        + "a copy from 'qs restore --copy' is another cluster too. "
        + "Correct Quicksilver:Upstreams, or stop this node and empty its data directory, unless it has the last copy of a lost hub";

    private sealed record Contradiction(LogPosition Own, HistoryId History, ChainHash Chain, NodeId[] Path, bool IsNeighbour);

    private string Divergence => $"this replica has diverged from its upstream at revision {_own.Position.Revision}";

    private bool AllUpstreamsContradict =>
        _against.Values.Count(said => !said.IsNeighbour && said.Own == _own.Position) >= _link.Standing.Upstreams;

    /// <summary>
    /// The source has what this replica has; false if the replica stops all the same. A neighbour has the same records from the same
    /// place, so it does not outweigh an upstream.
    /// </summary>
    private bool TakeAgreement(OpenPullAnswer answer, List<PullAction> effects)
    {
        if (!_link.Standing.IsNeighbour)
        {
            _against.Clear();
        }
        else if (AllUpstreamsContradict && answer.Source.Revision <= _own.Position.Revision)
        {
            StopDiverged(effects);
            return false;
        }

        Forget(said => said.IsNeighbour);
        _isContradicted = false;
        return true;
    }

    private void Forget(Func<Contradiction, bool> isVoid)
    {
        foreach (var node in _against.Where(said => isVoid(said.Value)).Select(said => said.Key).ToList())
        {
            _against.Remove(node);
        }
    }

    private void Stop(StopReason reason, string why)
    {
        Leave(PullState.Stopped);
        StopReason = reason;
        Trouble = why;
    }

    private void StopDiverged(List<PullAction> effects)
    {
        if (_link.Standing.IsNeighbour)
        {
            // Two stopped nodes that stay linked to each other would forward writes in a circle.
            LeaveSource(PullProblem.Diverged, Divergence, effects);
        }

        Stop(StopReason.Diverged, Divergence);
    }

    /// <summary>Notes the source's way to the hub; false where this node is on it, or it is none, and the source was left.</summary>
    private bool TakePath(NodeId[]? path, List<PullAction> effects)
    {
        if (path is null || path.Length > MaxPath)
        {
            LeaveOrWait(PullProblem.WrongSource, "the upstream reports no valid path to the hub", effects);
            return false;
        }

        if (self != default && path.Contains(self))
        {
            LeaveOrWait(PullProblem.Cycle, Loop, effects);
            return false;
        }

        Route = path;
        return true;
    }

    /// <summary>
    /// This source has other records at this replica's position. One of the two is wrong, and nothing is given up on the word of one.
    /// </summary>
    private void OnDiverged(OpenPullAnswer answer, List<PullAction> effects)
    {
        Source = answer.Source;
        if (answer.Source.History.Replaces(_own.Position.History) && answer.Source.Log == _own.Position.Log
            && answer.Chain == _own.Chain && answer.Chain != ChainHash.Empty && !_isDamaged && _addition?.At is null && MayAdopt)
        {
            // Equal chains prove equal records up to here, and so equal rows.
            effects.Add(new PullAction.Adopt(answer.Source.History));
            return;
        }

        if (answer.Source.History.Replaces(_own.Position.History) || Dismissed.Contains(_own.Position.History))
        {
            // The hub was restored from a backup, or such a restore was dismissed. The driver archives what was dropped by that.
            Bootstrap(effects);
            return;
        }

        if (_own.Position.History.Replaces(answer.Source.History))
        {
            LeaveOrWait(PullProblem.SourceBehind, NotRestored, effects);
            return;
        }

        Forget(said => said.Own != _own.Position);

        // Back at an upstream after all of them have spoken: the neighbours have had their turn.
        var mayAskNeighbour = _link.Standing.Witnesses > 0 && (_link.Standing.IsNeighbour || !AllUpstreamsContradict);
        var now = new Contradiction(_own.Position, answer.Source.History, answer.Chain, answer.Path ?? [], _link.Standing.IsNeighbour);
        _against[_link.Node] = now;
        if (_against.Any(said => said.Key != _link.Node && IsIndependent(said.Key, said.Value, now) && (said.Value.History, said.Value.Chain) == (now.History, now.Chain)))
        {
            Bootstrap(effects);
            _isContradicted = true;
        }
        else if (!AllUpstreamsContradict || mayAskNeighbour)
        {
            var isLast = AllUpstreamsContradict && !_link.Standing.IsNeighbour;
            LeaveSource(PullProblem.Diverged, Divergence, effects, isLast ? SourceFault.DivergedLast : null);
        }
        else
        {
            StopDiverged(effects);
        }
    }

    /// <summary>True where two sources know what they say from two places. One whose path is only itself is the hub, or has nobody at the moment.</summary>
    private bool IsIndependent(NodeId other, Contradiction theirs, Contradiction now) =>
        now.Chain != ChainHash.Empty && !theirs.Path.Contains(_link.Node) && !now.Path.Contains(other) && (theirs.Path.Length > 1 || now.Path.Length > 1);

    private void LeaveOrStop(StopReason reason, string why, List<PullAction> effects)
    {
        if (_link.Standing.IsNeighbour || _link.Standing.Upstreams > 1)
        {
            LeaveSource(PullProblem.WrongSource, why, effects);
        }
        else
        {
            Stop(reason, why);
        }
    }

    private void LeaveOrWait(PullProblem problem, string why, List<PullAction> effects)
    {
        if (_link.Others > 0)
        {
            LeaveSource(problem, why, effects);
        }
        else
        {
            BackOff(problem, why, effects);
        }
    }

    private void LeaveSource(PullProblem problem, string why, List<PullAction> effects, SourceFault? fault = null)
    {
        Leave(PullState.Disconnected);
        (Problem, Trouble) = (problem, why);
        _link.Failures = 0;
        effects.Add(new PullAction.LeaveSource(fault ?? FaultOf(problem), why));
    }

    private static SourceFault FaultOf(PullProblem problem) => problem switch
    {
        PullProblem.PageRefused => SourceFault.Refused,
        PullProblem.SourceBehind => SourceFault.Behind,
        PullProblem.SourceUnavailable => SourceFault.Unavailable,
        PullProblem.BootstrapFailed => SourceFault.Unavailable,
        PullProblem.SourceDamaged => SourceFault.Damaged,
        PullProblem.Diverged => SourceFault.Diverged,
        PullProblem.WrongSource => SourceFault.Wrong,
        PullProblem.Cycle => SourceFault.Cycle,
        PullProblem.NotHeld => SourceFault.Wrong,
        _ => SourceFault.Failing,
    };
}
