using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>What a node knows of the leader's clock, and how old its knowledge of the log is.</summary>
internal interface ILogClock
{
    /// <summary>The log time now, as well as this node can tell: what a new operation id may carry. None where it cannot tell.</summary>
    LogTime Now { get; }

    /// <summary>
    /// How long ago, by monotonic time, this node's View was known to be the hub's newest; null where never. At a hub member: how long ago it had a
    /// leader and had applied what it knew to be committed, zero while both are so.
    /// </summary>
    TimeSpan? Age { get; }

    /// <summary>False while <see cref="Now"/> rests on the clock of one hub member, which the others may contradict.</summary>
    internal bool IsConfirmed => true;

    /// <summary>The last log time that is known to have differed from the wall clock. Earlier times name no revision. None if never.</summary>
    LogTime SkewedUntil => LogTime.None;

    /// <summary>How far log time was ahead at a time of the wall clock, if it was wrong then and this node has measured by how much.</summary>
    TimeSpan? SkewAt(LogTime wall) => null;
}
