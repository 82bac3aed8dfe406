using Quicksilver.Model;

namespace Quicksilver.Replication;

/// <summary>How much of the change log a node keeps.</summary>
internal sealed record RetentionOptions
{
    internal const long OwnerMaxBytes = 2L << 30, EdgeMaxBytes = 256L << 20;

    /// <summary>Records older than this are cut, by log time. Default 7 days.</summary>
    public TimeSpan MaxAge { get; init; } = KnownSettings.RetentionMaxAge.Default;

    /// <summary>The log is cut where its tables are larger than this, bytes. Default 10 GiB; in a sharded region 2 GiB on an owner and 256 MiB on an edge.</summary>
    public long MaxBytes { get; init; } = KnownSettings.RetentionMaxBytes.Default;

    /// <summary>True if <see cref="MaxBytes"/> holds in a sharded region too, although it equals the default.</summary>
    internal bool IsMaxBytesSet { get; init; }

    /// <summary>
    /// How much more is kept for children that pull or copy and are not that far yet, bytes. Past it the log is cut all the same, and they
    /// begin with a copy: a full disk would stop everybody. Default 2 GiB.
    /// </summary>
    public long MaxHoldBytes { get; init; } = KnownSettings.RetentionMaxHoldBytes.Default;

    /// <summary>
    /// The last records that are kept whatever else is set, as far back as <see cref="IRetainedLog.WindowStart"/>: the node itself reads them. Default
    /// <see cref="Limits.MaxConditionWindow"/>.
    /// </summary>
    public long MinRecords { get; init; } = Limits.MaxConditionWindow;

    /// <summary>
    /// Hub: the window of operation ids, which are rebuilt from the log at a start. Of the last so many records, those younger than
    /// <see cref="OperationsAge"/> are kept. Default 0.
    /// </summary>
    public long OperationsCount { get; init; }

    /// <summary>As <see cref="OperationsCount"/>.</summary>
    public TimeSpan OperationsAge { get; init; }

    /// <summary>Between two looks at the log. Default 10 s.</summary>
    public TimeSpan Period { get; init; } = KnownSettings.RetentionPeriod.Default;

    /// <summary>Records have whole values on every node, so in a sharded region a long log would undo what stubs save.</summary>
    /// <param name="diskBytes">Size of the disk, of which the default takes a sixteenth at most.</param>
    internal RetentionOptions InShardedRegion(bool keepsValues, long diskBytes) => this with
    {
        MinRecords = Math.Min(MinRecords, 1),
        MaxBytes = IsMaxBytesSet || MaxBytes != KnownSettings.RetentionMaxBytes.Default
            ? MaxBytes
            : Math.Min(keepsValues ? OwnerMaxBytes : EdgeMaxBytes, diskBytes / 16),
    };
}

/// <summary>A log as the policy sees it.</summary>
internal interface IRetainedLog
{
    /// <summary>First revision there is.</summary>
    Revision Oldest { get; }

    Revision Last { get; }

    /// <summary>Log time of the state. What apply may read again is judged by it and by no clock.</summary>
    LogTime LogTime { get; }

    /// <summary>The time by which <see cref="RetentionOptions.MaxAge"/> is judged; not before <see cref="LogTime"/>.</summary>
    internal LogTime Now => LogTime;

    /// <summary>About how many bytes the records from a revision on take.</summary>
    long BytesFrom(Revision from);

    /// <summary>First revision written at or after a log time; one more than the last where there is none.</summary>
    Revision FirstSince(LogTime time);

    /// <summary>Records before this one do not count for <see cref="RetentionOptions.MinRecords"/>. By default all do, whatever their size.</summary>
    Revision WindowStart => Revision.None;
}

/// <param name="Oldest">The first revision to keep.</param>
/// <param name="Waiting">A child whose records are cut although it is not that far; null where there is none.</param>
internal sealed record RetentionCut(Revision Oldest, NodeId? Waiting);

/// <summary>What keeps the first record of a change log.</summary>
internal enum RetentionReason
{
    /// <summary>It is within the age and the size that are set.</summary>
    Settings,

    /// <summary><see cref="RetentionOptions.MinRecords"/>.</summary>
    Window,

    /// <summary><see cref="RetentionOptions.OperationsAge"/>.</summary>
    Operations,

    Downstream,
}

/// <param name="Child">For <see cref="RetentionReason.Downstream"/>.</param>
internal readonly record struct RetentionLimit(RetentionReason Reason, NodeId Child = default);

/// <summary>A child that still needs the records from <paramref name="From"/> on.</summary>
internal readonly record struct RetentionHold(NodeId Child, Revision From);

/// <summary>Decides where the change log of a node begins. No clock, no disk: what it must know is handed in.</summary>
internal static class RetentionPolicy
{
    /// <summary>What is to be cut now; null where nothing is.</summary>
    public static RetentionCut? Decide(RetentionOptions options, IRetainedLog log, IReadOnlyCollection<RetentionHold> holds) => Decide(options, log, holds, out _);

    /// <param name="limit">Why the log is not shorter after that.</param>
    internal static RetentionCut? Decide(RetentionOptions options, IRetainedLog log, IReadOnlyCollection<RetentionHold> holds, out RetentionLimit limit)
    {
        var byAge = log.Now.Value > options.MaxAge.TotalMilliseconds ? log.FirstSince(log.Now.Add(-options.MaxAge)) : log.Oldest;
        var due = Later(byAge, FirstWithin(log, options.MaxBytes));
        limit = new(RetentionReason.Settings);
        if (due > log.Oldest && Needed(options, log) is var (needed, reason) && needed < due)
        {
            (due, limit) = (needed, new(reason));
        }

        if (due <= log.Oldest)
        {
            return null;
        }

        NodeId? waiting = null;
        if (holds.Count > 0)
        {
            var first = holds.MinBy(hold => hold.From.Value);
            if (first.From < due)
            {
                var most = FirstWithin(log, options.MaxBytes + options.MaxHoldBytes);
                waiting = most > first.From ? first.Child : null;
                if (Later(first.From, most) is var held && held < due)
                {
                    (due, limit) = (held, new(RetentionReason.Downstream, first.Child));
                }
            }
        }

        return due > log.Oldest ? new(due, waiting) : null;
    }

    /// <summary>What the node itself may have to read again.</summary>
    private static (Revision First, RetentionReason Reason) Needed(RetentionOptions options, IRetainedLog log)
    {
        var last = log.Last.Value;
        var window = Later(new(Math.Max(1, last + 1 - options.MinRecords)), log.WindowStart);
        if (options.OperationsCount == 0)
        {
            return (window, RetentionReason.Window);
        }

        var byCount = new Revision(Math.Max(1, last + 1 - options.OperationsCount));
        var operations = log.LogTime.Value > options.OperationsAge.TotalMilliseconds
            ? Later(byCount, log.FirstSince(log.LogTime.Add(-options.OperationsAge)))
            : byCount;
        return window < operations ? (window, RetentionReason.Window) : (operations, RetentionReason.Operations);
    }

    /// <summary>The first revision from which on the log is within a size.</summary>
    private static Revision FirstWithin(IRetainedLog log, long maxBytes)
    {
        var (first, end) = (log.Oldest.Value, log.Last.Value + 1);
        if (log.BytesFrom(log.Oldest) <= maxBytes)
        {
            return log.Oldest;
        }

        while (first < end)
        {
            var middle = first + ((end - first) / 2);
            (first, end) = log.BytesFrom(new(middle)) <= maxBytes ? (first, middle) : (middle + 1, end);
        }

        return new(first);
    }

    private static Revision Later(Revision a, Revision b) => a > b ? a : b;
}
