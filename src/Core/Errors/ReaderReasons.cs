namespace Quicksilver.Core;

/// <summary>What the problem of a reader means for the receipt of a change. The numbers and the names are on the wire.</summary>
[Flags]
internal enum ReaderReasons
{
    /// <summary>The reader is healthy, or it or its node does not send reasons.</summary>
    None = 0,

    /// <summary>The reader uses no part of a revision.</summary>
    RejectedRevision = 1,

    /// <summary>Only health checks fail.</summary>
    FailingChecks = 2,

    /// <summary>Any other fault, such as an invalid key.</summary>
    Other = 4,

    /// <summary>The problem is blamed on a revision that a part of the reader does not have yet.</summary>
    CatchingUp = 8,
}
