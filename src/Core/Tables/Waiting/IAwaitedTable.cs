using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>How far a table is.</summary>
/// <param name="Cursor">Its rows are valid here. The default before the first load.</param>
/// <param name="Version">Grows whenever the rows, or the copy that they are from, may have changed.</param>
/// <param name="Next">Completes when the table is further, and is cancelled when it has stopped.</param>
internal readonly record struct TableProgress(WatchCursor Cursor, long Version, Task Next)
{
    public LogPosition Position => Cursor.Position;
}

/// <summary>What the code that waits for a table needs from it. Safe for concurrent use.</summary>
internal interface IAwaitedTable
{
    TableProgress Progress { get; }

    /// <summary>Says that no row has changed between a cursor and a revision.</summary>
    void Advance(WatchCursor from, Revision to);
}
