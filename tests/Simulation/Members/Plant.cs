namespace Quicksilver.Simulation.Members;

/// <summary>A bug that is planted, to see that the simulation finds it. Those with a commit were in this code until that commit.</summary>
internal enum Plant
{
    None = 0,

    /// <summary>fcbefbd: a node grants no vote until it knows that it is a member.</summary>
    LearnerGrantsNoVote = 1,

    /// <summary>fcbefbd: a learner that restarts is taken for a member that has lost its votes.</summary>
    LearnerForgetsAtRestart = 2,

    /// <summary>d501ab2: a member that is behind installs a snapshot, and does not copy what was written meanwhile.</summary>
    SnapshotOnly = 3,

    /// <summary>33c8f18: a joining node whose copy is older than the change log never gets a new snapshot.</summary>
    NoSecondSnapshot = 4,

    /// <summary>afc22e8: a member whose answer was lost while the hub was formed is told that the hub was formed without it.</summary>
    AnswersOnlyOnce = 5,

    /// <summary>Up to 56bad22: a member votes only for candidates in its own membership.</summary>
    VotesOnlyForKnown = 6,

    /// <summary>Up to 56bad22: the leader commits the median of the answers that it has so far.</summary>
    MedianOfAnswers = 7,

    /// <summary>A copy is not marked as incomplete.</summary>
    NoBehindMark = 8,

    /// <summary>A member that copies does not tell the others what is committed.</summary>
    KeepsCommitToItself = 9,

    /// <summary>A repaired node votes and follows as if it had never been a member.</summary>
    IgnoresItsRemoval = 10,

    /// <summary>Up to 56bad22: a candidate does not take a higher term from the answer to a pre-vote.</summary>
    IgnoresTermOfPreVote = 11,
}
