using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// Judges the parts and the commits of bulk transactions, and makes the contents of their records
/// (docs/internals/design/bulk-transactions.md).
/// </summary>
internal sealed class BulkJudge(
    ApplyBatch batch, AccessJudge access, RolloutJudge rollouts, GuardJudge guards, ConditionEvaluator conditions,
    LargeValueJudge largeValues)
{
    private static readonly CommitOutcome s_misfit =
        CommitOutcome.Invalid("The parts of the bulk transaction are not in key order, exceed its limits, or do not match its totals.");

    /// <summary>True once a commit has used up the entry. Invariant: no later command of the entry is judged.</summary>
    public bool IsEntryFull { get; private set; }

    /// <summary>A new entry begins.</summary>
    public void Begin() => IsEntryFull = false;

    /// <summary>Null if the part is to be stored; else its outcome.</summary>
    /// <param name="mutations">For its record: the put of its row.</param>
    public CommitOutcome? JudgePart(
        in CommandView part, KeyspaceState keyspace, ReadOnlySpan<byte> principal, LogTime now, ByteWriter mutations)
    {
        if (BulkPart.ProblemOf(part) is { } problem)
        {
            return CommitOutcome.Invalid(problem);
        }

        var overridden = GuardKind.None;
        if (!part.IsRolloutStep
            && (JudgeKeyspace(part, keyspace) ?? guards.Judge(part, keyspace, principal, now, out overridden)) is { } refused)
        {
            return refused;
        }

        var (key, verdict) = (part.ReadBulkPart().Key, new PartVerdict(now, guards.HashOf(keyspace), overridden));
        MutationFormat.WriteOnePut(mutations, key.Span, verdict.ToBytes(), part.Bytes);
        var command = mutations.Written(mutations.Length - part.Bytes.Length, part.Bytes.Length);
        CommandWriter.ClearOperationId(command);

        // The changes of a part are never replaced, because every reader of the change log knows the ID of the upload.
        using var stored = batch.OpenPart(keyspace.Id, key);
        return !stored.Found ? null
            : !stored.Command.SequenceEqual(command) ? CommitOutcome.UploadAgain
            : PartVerdict.Read(stored.Verdict) with { At = now } == verdict ? CommitOutcome.Unchanged(batch.Revision)
            : null;
    }

    /// <summary>Null if the upload is to be committed; else the outcome of the commit.</summary>
    public CommitOutcome? JudgeCommit(
        in CommandView commit, KeyspaceState keyspace, ReadOnlySpan<byte> principal, LogTime now, out BulkManifest? manifest,
        out GuardKind overridden)
    {
        (manifest, overridden) = (null, GuardKind.None);
        var early = !commit.IsRolloutStep ? JudgeKeyspace(commit, keyspace) ?? conditions.Judge(commit, keyspace.Id)
            : rollouts.Rows is { } rows ? conditions.Judge(commit, rows)
            : CommitOutcome.KeyspaceNotFound;
        var totals = commit.ReadBulkCommit();
        if (early is not null || totals.Parts == 0)
        {
            // A commit without parts asks whether the hub takes bulk transactions.
            return early ?? CommitOutcome.Unchanged(batch.Revision);
        }

        IsEntryFull = true;
        var list = new UploadSummary(BulkCommit.UploadOf(totals.Secret));
        var check = commit.IsRolloutStep ? null : guards.BeginList(keyspace);
        var skips = !commit.IsRolloutStep && ((commit.Options & CommandOptions.SkipUnchanged) != 0 || keyspace.Settings.SkipUnchanged);
        for (var i = 0; i < totals.Parts; i++)
        {
            using var stored = batch.OpenPart(keyspace.Id, BulkKeys.PartOf(list.Upload, i));
            var verdict = stored.Found ? PartVerdict.Read(stored.Verdict) : default;
            if (!stored.Found || (!commit.IsRolloutStep && verdict.GuardsHash != guards.HashOf(keyspace)))
            {
                return CommitOutcome.UploadAgain;
            }

            var firstCondition = commit.ConditionCount + list.Conditions;
            var command = CommandView.Parse(stored.Command);
            if (command.IsRolloutStep != commit.IsRolloutStep || !list.TryAdd(command, stored.Revision, verdict.At))
            {
                return s_misfit;
            }

            if (JudgeAgain(command, keyspace, principal, now) is { } refused)
            {
                return refused.Kind == CommitKind.ConditionFailed
                    ? CommitOutcome.ConditionFailed(firstCondition + refused.Index, refused.Revision)
                    : refused;
            }

            skips = skips && access.MayCompare(principal, command, now) && batch.WouldChangeNothing(keyspace.Id, command.MutationBytes);
            guards.AddToList(check, command, verdict.Overridden, principal);
        }

        manifest = list.ToManifest(now);
        if ((manifest.Puts, manifest.Deletes) != (totals.Puts, totals.Deletes)
            || !BulkCommit.HasBounds(commit, manifest.FirstKey, manifest.LastKey))
        {
            return s_misfit;
        }

        return skips ? CommitOutcome.Unchanged(batch.Revision) : guards.JudgeList(check, commit, keyspace, principal, now, out overridden);
    }

    /// <summary>The mutations in the record of a commit: they delete the parts, and put the <see cref="BulkMark"/>.</summary>
    public ReadOnlySpan<byte> MutationsOf(KeyspaceId keyspace, BulkManifest manifest)
    {
        var mutations = new ByteWriter();
        mutations.WriteVarint(manifest.Parts.Count + 1);
        for (var i = 0; i < manifest.Parts.Count; i++)
        {
            MutationFormat.Write(mutations, Mutation.DeletePart(BulkKeys.PartOf(manifest.Upload, i)));
        }

        var mark = new BulkMark(batch.RowRevision(keyspace, BulkKeys.Last), manifest.FirstKey, manifest.LastKey);
        MutationFormat.Write(mutations, MutationKind.Put, BulkKeys.Last, default, mark.ToBytes());
        return mutations.WrittenSpan;
    }

    private CommitOutcome? JudgeKeyspace(in CommandView command, KeyspaceState keyspace) =>
        SystemKeyspaces.Find(keyspace.Name.Value) is null
            ? rollouts.Judge(command, keyspace)
            : CommitOutcome.Invalid($"Keyspace '{keyspace.Name}' takes no bulk transactions. Change fewer keys at once.");

    /// <summary>Judges a stored part by the state that its commit finds.</summary>
    private CommitOutcome? JudgeAgain(in CommandView part, KeyspaceState keyspace, ReadOnlySpan<byte> principal, LogTime now)
    {
        var denied = access.Find(principal, now) is { } who
            ? WriteRights.Judge(who, Encoding.ASCII.GetString(principal), rollouts.Current.RightsOf(keyspace.Name.Value), part)
            : null;

        // The limit on the size of the list bounds this work.
        largeValues.Begin();
        return denied ?? conditions.Judge(part, keyspace.Id) ?? largeValues.Judge(part);
    }
}
