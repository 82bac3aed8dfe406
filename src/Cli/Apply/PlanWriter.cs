using Quicksilver.Cli.Wording;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Apply;

/// <summary>Commits a plan, each key under the condition that it is still at the revision that the plan saw.</summary>
internal sealed class PlanWriter(ApplyPlan plan, string note)
{
    /// <summary>What a step takes in a transaction beside its keys, value and metadata; enough for a reference to a large value.</summary>
    private const int StepBytes = 128;

    public int CommittedKeys { get; private set; }

    /// <summary>Of the last transaction.</summary>
    public Revision Revision { get; private set; } = plan.At.Position.Revision;

    /// <summary>The transactions that the plan needs. Deletes come last: between two parts, a renamed key must not be missing.</summary>
    public List<List<ApplyStep>> Parts => field ??= Split();

    /// <summary>Returns the key that was written after the plan was made, or null if all is committed.</summary>
    public async Task<Key?> CommitAsync(Invocation run, IKeyspace keyspace, bool overridesGuard)
    {
        // After a restore, the same revision can be another write.
        var options = new WriteOptions { OverrideGuard = overridesGuard, IfHistory = plan.At.Position.History };
        foreach (var part in Parts)
        {
            CommitResult result;
            try
            {
                var conditions = part.ConvertAll(step => Condition.RevisionIs(step.Key, step.Revision));
                result = await keyspace.CommitAsync(conditions, part.ConvertAll(ToMutation), options, run.Cancellation);
            }
            catch (QuicksilverException e) when (CommittedKeys > 0)
            {
                throw StoppedBy(e);
            }
            catch (OperationCanceledException e) when (CommittedKeys > 0)
            {
                throw StoppedBy(e.InnerException as QuicksilverException ?? new(QuicksilverErrorCode.Unavailable, "It was interrupted."));
            }

            if (result.Status == CommitStatus.ConditionFailed)
            {
                return part[result.FailedCondition].Key;
            }

            run.StagedWrites.Add(keyspace.Name.Value, part.Where(step => step.Action != ApplyAction.Mark).Select(step => step.Key));
            CommittedKeys += part.Count;
            Revision = result.Revision;
        }

        return null;
    }

    private List<List<ApplyStep>> Split()
    {
        var parts = new List<List<ApplyStep>>();
        var markBytes = MarkOf([], isRenamed: true).Length;
        long bytes = 0, largeBytes = 0;
        foreach (var step in plan.Writes.OrderBy(step => step.Value is null))
        {
            var length = step.Value?.Length ?? 0;
            var large = length > Limits.MaxValueBytes ? length : 0;
            var size = StepBytes + (2 * step.Key.Span.Length) + markBytes + length - large;
            if (parts.Count == 0 || parts[^1].Count == Limits.MaxConditions
                || bytes + size > Limits.MaxTransactionBytes || largeBytes + large > Limits.MaxLargeValueBytes)
            {
                parts.Add([]);
                (bytes, largeBytes) = (StepBytes, 0);
            }

            parts[^1].Add(step);
            bytes += size;
            largeBytes += large;
        }

        return parts;
    }

    private Mutation ToMutation(ApplyStep step) => step.Value is { } value
        ? Mutation.Put(step.Key, value, MarkOf(value, step.IsRenamed))
        : Mutation.Delete(step.Key);

    private byte[] MarkOf(byte[] value, bool isRenamed) =>
        new ApplyMark(plan.Claim.Owner, ApplyMark.HashOf(value)) { Input = plan.Claim.Input, IsRenamed = isRenamed }.ToMetadata(note);

    private QuicksilverException StoppedBy(QuicksilverException e) => new(
        e.Code,
        $"The command stopped after {English.Count(CommittedKeys, "key")}, at revision {Revision}. "
            + "Plan and apply again for the rest. "
            + KnownTexts.ReplaceNothingChanged(e.Message, "Nothing more was changed"),
        e.Outcome == WriteOutcome.Unknown ? WriteOutcome.Unknown : WriteOutcome.Committed, e)
    {
        OperationId = e.Outcome == WriteOutcome.Unknown ? e.OperationId : null,
    };
}
