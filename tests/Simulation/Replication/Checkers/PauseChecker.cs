using Quicksilver.Replication;
using Quicksilver.Storage;

namespace Quicksilver.Simulation.Replication.Checkers;

/// <summary>
/// For one process of a replica: nothing is applied between a pause and its end, no page that arrives is applied while the disk
/// is low, and a pinned replica keeps no link to another upstream.
/// </summary>
internal sealed class PauseChecker(SimulatedNode node, Verdict verdict)
{
    private bool _isPaused;

    /// <summary>The puller has taken an event.</summary>
    /// <param name="before">What the store had before it.</param>
    public void Stepped(PullEvent happened, StoreProgress before)
    {
        _isPaused = happened is PullEvent.Paused || (_isPaused && happened is not PullEvent.Resumed);
        var hasChanged = node.Store.Progress.Position != before.Position;
        var isPage = happened is PullEvent.PageArrived { Page.Records.Length: > 0 };
        verdict.Count("pages dropped for a pause", isPage && _isPaused ? 1 : 0);
        verdict.Count("pages dropped for a low disk", isPage && node.IsLowOnDisk ? 1 : 0);
        if (hasChanged && _isPaused)
        {
            verdict.Fail("pause", $"{node.Id} went from {before.Position.Revision} to {node.Store.Last} during a pause");
        }

        if (hasChanged && isPage && node.IsLowOnDisk)
        {
            verdict.Fail("disk", $"{node.Id} applied a page at {before.Position.Revision} although its disk is low");
        }
    }

    /// <summary>A link of a replica is up.</summary>
    public static void Linked(SimulatedNode node, SimulatedNode source, Verdict verdict)
    {
        if (node.Upstream?.Pinned is { } pinned && pinned != source.Id.Value)
        {
            verdict.Fail("pin", $"{node.Id} is pinned to {pinned}, and linked to {source.Id}");
        }
    }
}
