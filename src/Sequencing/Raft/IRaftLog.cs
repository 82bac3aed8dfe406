using DotNext.Net.Cluster.Consensus.Raft;
using Quicksilver.Core;

namespace Quicksilver.Sequencing;

/// <summary>A Raft log that keeps its word: what it has acknowledged is on disk, and a leader appends in the term of its own leadership.</summary>
internal interface IRaftLog : IPersistentState, IAsyncDisposable
{
    /// <summary>Term in which this member last began to lead; 0 for never. Whether it still does is another matter.</summary>
    Term LeadingTerm { get; }

    /// <summary>
    /// Number of the write that the disk is at work on, with its flush; null where there is none. One that stays the same for long is a disk that stalls.
    /// </summary>
    long? FlushUnderWay { get; }

    /// <summary>The last entry that was applied.</summary>
    LogIndex Applied { get; }

    /// <summary>Term of an entry; null where the log does not have it.</summary>
    Term? TermOf(LogIndex index);
}
