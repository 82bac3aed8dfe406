namespace Quicksilver.Replica;

/// <summary>How far the output of a logger is. A logger drops lines if its reader stalls, so the audit trail waits for the reader itself.</summary>
internal interface ILogBacklog
{
    /// <summary>The number of lines that were queued so far.</summary>
    long Added { get; }

    /// <summary>The number of those lines that were written.</summary>
    long Written { get; }

    /// <summary>True if the queue is far from full.</summary>
    bool HasRoom { get; }
}
