namespace Quicksilver.Contracts;

/// <summary>How fresh an answer must be. On the wire: explicit numbers, append-only.</summary>
public enum ReadConsistency : byte
{
    Unspecified = 0,

    /// <summary>Not older than the session's own writes and whatever it has read.</summary>
    Session = 1,

    /// <summary>Whatever the answering node has; still one revision, never a mixture.</summary>
    Eventual = 2,

    /// <summary>Not older than any write that was acknowledged before the read began. Answered by the hub.</summary>
    Linearizable = 3,
}
