using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// The parts of a value that was replaced since, and whose parts are removed: the change log has them, or the hub has kept them.
/// </summary>
/// <param name="key">The key that had the value.</param>
/// <param name="revision">At which it had it.</param>
internal sealed class PastParts(KeyspaceHistory history, Key key, ValueReference reference, Revision revision)
{
    /// <summary>
    /// Which revision wrote each part; null before somebody asks. Nothing leads from a key to its records, so all are looked for at once. Whoever reads the
    /// value reads its first part alone, and the others find this.
    /// </summary>
    private Dictionary<Key, Revision>? _writtenAt;

    /// <summary>Reads a part. Throws <see cref="QuicksilverException"/>: TooOld where it is gone.</summary>
    public async ValueTask<ReadOnlyMemory<byte>> ReadAsync(int part, CancellationToken cancellation)
    {
        QuicksilverException? cause = null;
        try
        {
            var partKey = ValueKeys.PartOf(reference.Id, part);
            _writtenAt ??= await FindAsync(cancellation).ConfigureAwait(false);
            if (await history.GetAsync(partKey, _writtenAt.GetValueOrDefault(partKey, revision), cancellation).ConfigureAwait(false) is { } old)
            {
                return old.Value;
            }
        }
        catch (QuicksilverException e) when (e.Code is QuicksilverErrorCode.TooOld or QuicksilverErrorCode.AccessDenied)
        {
            // Whose the parts were is deleted with them, so not everybody who may read the key may read these. What he can do is the same.
            cause = e;
        }

        throw new QuicksilverException(
            QuicksilverErrorCode.TooOld, $"The large value that '{key}' had at revision {revision} was replaced, and is no longer retained. Read the key again.", WriteOutcome.NotAWrite, cause);
    }

    private async ValueTask<Dictionary<Key, Revision>> FindAsync(CancellationToken cancellation)
    {
        var found = new Dictionary<Key, Revision>();
        HistoryAnswer answer;
        Revision? upTo = revision;
        do
        {
            answer = await history.AskAsync(
                ValueKeys.PartsOf(reference.Id).Memory, HistoryFlags.Prefix | HistoryFlags.KeysOnly, upTo, Revision.None, reference.PartCount, cancellation).ConfigureAwait(false);
            UndoPlanner.Unpack(answer.Changes, (writtenAt, parts) => parts.ForEach(part => found.TryAdd(part.Key, writtenAt)));
            upTo = answer.Next;
        }
        while (answer.End == HistoryEnd.More && found.Count < reference.PartCount);
        return found;
    }
}
