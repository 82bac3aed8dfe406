using Quicksilver.Model;

namespace Quicksilver.Replication;

/// <content>
/// A replica that applies nothing, because of an operator or its disk. It keeps its link, and asks the upstream for its
/// position instead of pages: so it knows its lag and its route to the hub, and the upstream does not count as stale.
/// </content>
internal sealed partial class PullStateMachine
{
    /// <summary>Between two questions to the upstream during a pause.</summary>
    private static readonly TimeSpan DescribePeriod = TimeSpan.FromMilliseconds(500);

    private PauseCauses _pausedBy;

    internal bool IsPausedBy(PauseCauses cause) => (_pausedBy & cause) != 0;

    /// <summary>The upstream has confirmed this replica's position, and only disk space is missing.</summary>
    private bool WaitsForDisk => State == PullState.Paused && _pausedBy == PauseCauses.LowDisk;

    private void OnPaused(PauseCauses cause, List<PullAction> effects)
    {
        _pausedBy |= cause;
        if (cause == PauseCauses.LowDisk)
        {
            // A snapshot continues: it needs the space of two copies for a while, and only its installation frees the old one.
            if (State == PullState.Pulling)
            {
                EnterPause(effects);
            }

            return;
        }

        if (State == PullState.Bootstrapping)
        {
            effects.Add(new PullAction.CancelBootstrap());
        }

        if (State is not (PullState.Disconnected or PullState.Paused))
        {
            EnterPause(effects);
        }
    }

    private void OnResumed(PauseCauses cause, List<PullAction> effects)
    {
        var wasPaused = IsPausedBy(cause);
        _pausedBy &= ~cause;
        if (wasPaused && State == PullState.Paused && !IsPausedBy(PauseCauses.Operator))
        {
            Probe(effects);
        }
    }

    private void EnterPause(List<PullAction> effects)
    {
        var route = Route;
        Leave(PullState.Paused);
        (Route, Problem) = (route, PullProblem.None);
        effects.Add(new PullAction.Describe(_attempt));
    }

    /// <param name="seen">Null if the call failed. Whether the link is lost is for its heartbeat to say.</param>
    private void OnDescribed(SourceDescription? seen, List<PullAction> effects)
    {
        if (seen is not null)
        {
            if (WaitsForDisk && !_own.Cluster.IsNone && seen.Position.History.Replaces(_own.Position.History))
            {
                // The hub was restored.
                Probe(effects);
                return;
            }

            // Writes take this route during the pause, so it must not be a loop.
            var isRoute = seen.Path is { Length: <= MaxPath } && !seen.Path.Contains(self);
            if (!isRoute && _link.Others > 0)
            {
                LeaveSource(PullProblem.Cycle, Loop, effects);
                return;
            }

            (Source, Route) = (seen.Position, isRoute ? seen.Path : []);
        }

        effects.Add(new PullAction.Wait(_attempt, DescribePeriod));
    }
}
