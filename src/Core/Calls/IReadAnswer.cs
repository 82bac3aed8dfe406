namespace Quicksilver.Core;

/// <summary>What the answers of all reads have in common.</summary>
internal interface IReadAnswer
{
    ReadStatus Status { get; }

    AnswerContext Context { get; }

    /// <summary>For people, if the status is not Ok.</summary>
    string? Problem { get; }
}
