using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>
/// The bound in bytes of the end of the change log that conditions may read, and that is therefore never truncated. Apply and retention each have one.
/// Invariant: for every revision that a member still has, whether it is in the window depends on the replicated state alone, and the start of the
/// window never moves back. So a member that truncated up to the start decides like one that kept everything. For one thread.
/// </summary>
internal sealed class ConditionWindow
{
    /// <summary>Of the records as they are in the log. Part of the format.</summary>
    public const long MaxBytes = 16L << 20;

    /// <summary>A hub's window has all records that are this young, so that an upload does not fail the conditions of its own transaction. Part of the format.</summary>
    public static readonly TimeSpan MinAge = TimeSpan.FromMinutes(5);

    // The last records that fit, oldest first: each record is read once.
    private readonly Queue<(Revision Revision, int Bytes)> _records = new();
    private long _bytes;
    private Revision _start = Revision.None;
    private LogPosition _read;

    /// <summary>
    /// The first revision from which on the records have at most <see cref="MaxBytes"/>. If the log or <see cref="Limits.MaxConditionWindow"/> ends before
    /// that, some revision at or before that end. Throws <see cref="StorageException"/>.
    /// </summary>
    public Revision FirstByBytes(View view)
    {
        if (view.Position == _read)
        {
            return _start;
        }

        var known = view.Position.History == _read.History && view.Position.Revision > _read.Revision && view.Progress.Oldest <= _read.Revision.Next
            ? _read.Revision
            : Revision.None;
        var outside = view.Position.Revision.Value - Limits.MaxConditionWindow;
        var added = new Stack<(Revision Revision, int Bytes)>();
        long bytes = 0;
        using (var cursor = view.OpenLog())
        {
            for (var more = cursor.SeekForPrevious(view.Position.Revision); more && cursor.Revision.Value > Math.Max(known.Value, outside) && bytes <= MaxBytes; more = cursor.Previous())
            {
                added.Push((cursor.Revision, cursor.Record.Length));
                bytes += cursor.Record.Length;
            }
        }

        if (known == Revision.None)
        {
            _records.Clear();
            (_bytes, _start) = (0, Revision.None);
        }

        // If these do not reach back to the known ones, a limit ended them, and the same limit removes the known ones below.
        foreach (var record in added)
        {
            _records.Enqueue(record);
        }

        _bytes += bytes;
        while (_records.TryPeek(out var first) && (_bytes > MaxBytes || first.Revision.Value <= outside))
        {
            _start = _bytes > MaxBytes ? first.Revision.Next : _start;
            _bytes -= _records.Dequeue().Bytes;
        }

        _read = view.Position;
        return _start;
    }

    /// <summary>The first revision that is not older than <see cref="MinAge"/>, by the log time of the View. Throws <see cref="StorageException"/>.</summary>
    public static Revision FirstByAge(View view) =>
        view.Progress.LogTime.Value > MinAge.TotalMilliseconds ? ChangeLog.FirstSince(view, view.Progress.LogTime.Add(-MinAge)) : view.Progress.Oldest;
}
