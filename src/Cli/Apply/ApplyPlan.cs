using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Apply;

/// <summary>What a plan does with a key. The output has these names in small letters.</summary>
internal enum ApplyAction
{
    Create,
    Update,
    Delete,

    /// <summary>The value stays, and gets the owner's mark.</summary>
    Mark,

    /// <summary>Changed by hand; not written.</summary>
    Drift,

    /// <summary>Another owner's; not written.</summary>
    Conflict,
}

/// <summary>A key that is not as its file asks.</summary>
/// <param name="Value">Null if the files lack the key.</param>
/// <param name="Stored">Null if the store lacks it.</param>
/// <param name="Reason">For drift, also if it is overwritten, for a conflict, and for a key of another input.
/// Completes "the key ...".</param>
internal sealed record ApplyStep(ApplyAction Action, Key Key, byte[]? Value, Entry? Stored, string? Reason = null)
{
    /// <summary>See <see cref="ApplyMark.IsRenamed"/>.</summary>
    public bool IsRenamed { get; init; }

    /// <summary>False if only the name of the input changes.</summary>
    public bool IsDifference => Action != ApplyAction.Mark || Reason is null;

    public bool IsWrite => Action is not (ApplyAction.Drift or ApplyAction.Conflict);

    /// <summary>The revision that a write replaces.</summary>
    public Revision Revision => Stored?.Revision ?? Revision.None;
}

/// <param name="Id">Equal for plans that write the same over the same revisions.</param>
/// <param name="Steps">In key order.</param>
/// <param name="Unchanged">The number of the files' keys that need nothing.</param>
internal sealed record ApplyPlan(string Id, WatchCursor At, InputClaim Claim, IReadOnlyList<ApplyStep> Steps, int Unchanged)
{
    public IEnumerable<ApplyStep> Writes => Steps.Where(step => step.IsWrite);

    public int Count(ApplyAction action) => Steps.Count(step => step.Action == action);

    /// <summary>Each key must still have the revision that was read. Deletes come last, so a renamed key is never missing.</summary>
    public IEnumerable<ListChange> ToChanges(string note) => Writes.OrderBy(step => step.Value is null).Select(step => new ListChange(
        step.Value is { } value ? Mutation.Put(step.Key, value, MarkOf(step, value).ToMetadata(note)) : Mutation.Delete(step.Key))
    {
        IfRevision = step.Revision, Outcome = step.Action == ApplyAction.Mark ? RowOutcome.Unchanged : RowOutcome.Changed,
    });

    private ApplyMark MarkOf(ApplyStep step, byte[] value) =>
        new(Claim.Owner, ApplyMark.HashOf(value)) { Input = Claim.Input, IsRenamed = step.IsRenamed };
}
