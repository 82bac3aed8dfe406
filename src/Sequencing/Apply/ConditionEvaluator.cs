using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// Judges the conditions of the transactions of one Raft entry against the state its batch has reached. Its work is bounded for
/// the whole entry, by counts that are the same on every member.
/// </summary>
internal sealed class ConditionEvaluator(ApplyBatch batch)
{
    private readonly ConditionWindow _window = new();
    private Revision? _firstYoung;
    private int _work;

    // A condition of this transaction failed because of that, and not because of a change.
    private bool _isSpent;

    /// <summary>A new entry begins.</summary>
    public void Begin() => (_work, _firstYoung) = (0, null);

    /// <summary>Builds before this feature level decide otherwise.</summary>
    private bool IsStrict => batch.FeatureLevel >= FeatureLevels.StrictApply;

    /// <summary>Null where all hold; else the outcome that names the first that does not.</summary>
    /// <param name="keyspace">Whose rows they are about.</param>
    public CommitOutcome? Judge(in CommandView command, KeyspaceId keyspace)
    {
        var before = _work;
        _isSpent = false;
        var reader = command.Conditions;
        for (var i = 0; i < command.ConditionCount; i++)
        {
            var condition = ConditionView.Read(ref reader);
            if (Holds(keyspace, condition, out var actual))
            {
                continue;
            }

            // What others of the entry have spent is there again in the next one.
            return _isSpent && _work - before <= Limits.MaxConditionWork && IsStrict ? CommitOutcome.Overloaded(EntryApplier.RetryAfter) : CommitOutcome.ConditionFailed(i, actual);
        }

        return null;
    }

    private bool Holds(KeyspaceId keyspace, in ConditionView condition, out Revision actual)
    {
        switch (condition.Kind)
        {
            case ConditionKind.KeyUnchangedSince or ConditionKind.PrefixUnchangedSince when condition.Revision > batch.Revision && IsStrict:
                // Read before a restore to an earlier revision: nobody knows what was different then.
                actual = condition.Kind == ConditionKind.KeyUnchangedSince ? batch.RowRevision(keyspace, condition.Key) : Revision.None;
                actual = actual == Revision.None ? batch.Revision : actual;
                return false;
            case ConditionKind.Absent:
                actual = batch.RowRevision(keyspace, condition.Key);
                return actual == Revision.None;
            case ConditionKind.RevisionIs:
                actual = batch.RowRevision(keyspace, condition.Key);
                return actual == condition.Revision;
            case ConditionKind.KeyUnchangedSince:
                actual = batch.RowRevision(keyspace, condition.Key);

                // A row that is there carries its last change. One that is not there may have been deleted since.
                return actual != Revision.None
                    ? actual <= condition.Revision
                    : UnchangedByLog(keyspace, condition, isPrefix: false, ref actual);
            case ConditionKind.PrefixUnchangedSince:
                actual = Revision.None;
                return UnchangedByLog(keyspace, condition, isPrefix: true, ref actual);
            default:
                throw new MalformedDataException($"Condition kind {condition.Kind} is unknown to this version.");
        }
    }

    /// <summary>
    /// Looks for a change after the condition's revision: first in the batch, then back through the log of the keyspace. The
    /// window is counted in revisions, bytes and log time, so every member judges alike whatever else it has kept: none cuts its log within the window, but for a restore, after
    /// which the log of all members begins at the same revision.
    /// </summary>
    private bool UnchangedByLog(KeyspaceId keyspace, in ConditionView condition, bool isPrefix, ref Revision actual)
    {
        // A key is found at once.
        _work += isPrefix || !IsStrict ? batch.StagedRows : 1;
        if (isPrefix && _work > Limits.MaxConditionWork && IsStrict)
        {
            (_isSpent, actual) = (true, batch.Revision);
            return false;
        }

        var staged = batch.LatestStagedChange(keyspace, condition.Key, isPrefix);
        if (staged > condition.Revision)
        {
            actual = staged;
            return false;
        }

        if (batch.Revision.Value - condition.Revision.Value > Limits.MaxConditionWindow || (condition.Revision.Next < batch.Base.Progress.Oldest && IsStrict)
            || IsBeyondBytes(condition.Revision.Next))
        {
            actual = batch.Revision;
            return false;
        }

        using var sequence = batch.Base.OpenKeyspaceLog(keyspace);
        if (!sequence.SeekForPrevious(new(long.MaxValue)) || sequence.Revision <= condition.Revision)
        {
            return true;
        }

        using var log = batch.Base.OpenLog();
        do
        {
            if (_work > Limits.MaxConditionWork)
            {
                (_isSpent, actual) = (true, batch.Revision);
                return false;
            }

            if (!log.Seek(sequence.Revision) || log.Revision != sequence.Revision)
            {
                throw new StorageException(StorageFault.Corrupt, $"The change log lacks revision {sequence.Revision}.");
            }

            if (Touches(RecordView.Parse(log.Record), condition.Key, isPrefix))
            {
                actual = sequence.Revision;
                return false;
            }
        }
        while (sequence.Previous() && sequence.Revision > condition.Revision);

        return true;
    }

    /// <summary>By the state before the entry, which is all that retention can have seen.</summary>
    private bool IsBeyondBytes(Revision next) =>
        batch.FeatureLevel >= FeatureLevels.TimedConditionWindow && next <= batch.Base.Position.Revision
        && next < _window.FirstByBytes(batch.Base) && next < (_firstYoung ??= ConditionWindow.FirstByAge(batch.Base));

    private bool Touches(in RecordView record, ReadOnlySpan<byte> key, bool isPrefix)
    {
        var reader = new ByteReader(record.MutationBytes);
        var count = reader.ReadCount(Limits.MaxMutations, "the number of mutations");
        _work += count + (IsStrict ? (record.MutationBytes.Length + record.Manifest.Length) / Limits.ConditionRecordBytes : 0);

        // Members differ in the parts that they have kept, so only the first and the last key of a bulk transaction count.
        if (record.IsBulk && BulkManifest.Read(record.Manifest) is var bulk && (isPrefix ? bulk.Overlaps(key) : bulk.Spans(key)))
        {
            return true;
        }

        for (var left = count; left > 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            if (isPrefix ? mutation.ChangesBelow(key) : mutation.Changes(key))
            {
                return true;
            }
        }

        return false;
    }
}
