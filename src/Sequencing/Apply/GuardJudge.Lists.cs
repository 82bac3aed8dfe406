using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <content>The guards that compare a whole bulk transaction with the stored rows. Its values were judged with its parts.</content>
internal sealed partial class GuardJudge
{
    /// <summary>What is known of a list after some of its parts.</summary>
    internal sealed class ListCheck(GuardRule rule)
    {
        public GuardRule Rule => rule;

        /// <summary>The keys that exist and are deleted.</summary>
        public int Deleted { get; set; }

        public GuardBreach? Breach { get; set; }

        /// <summary>All guards that speak against the list.</summary>
        public GuardKind Breached { get; set; }
    }

    /// <summary>Names the guards of a keyspace exactly; 0 if it has none.</summary>
    public ulong HashOf(KeyspaceState keyspace) => Find(keyspace)?.RowHash ?? 0;

    /// <summary>Null if the keyspace has no guards. The list has its own budget of work, because it is the last of its entry.</summary>
    public ListCheck? BeginList(KeyspaceState keyspace)
    {
        _left = Limits.MaxBulkGuardWork;
        return Find(keyspace) is { } rule ? new(rule) : null;
    }

    /// <param name="overridden">The guards that the writer overrode when it uploaded the part.</param>
    public void AddToList(ListCheck? list, in CommandView part, GuardKind overridden, ReadOnlySpan<byte> principal)
    {
        if (list is null)
        {
            return;
        }

        if (overridden != GuardKind.None)
        {
            list.Breach ??= new(Enum.GetValues<GuardKind>().First(kind => (kind & overridden) != 0), "a value of the list breaks it");
            list.Breached |= overridden;
        }

        var (countsDeletes, isPrincipal) = ((list.Rule.Deletes ?? list.Rule.DeletedPercent) is not null, Author.IsPrincipal(principal));
        var reader = new ByteReader(part.MutationBytes);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0 && _left >= 0; left--)
        {
            var mutation = MutationFormat.Read(ref reader);
            _current = mutation.IsPut ? GuardKind.SizeChange : GuardKind.Deletes;
            if (!mutation.IsPut)
            {
                list.Deleted += countsDeletes && Look(part.Keyspace, mutation.Key) >= 0 ? 1 : 0;
            }
            else if (JudgeSize(list.Rule, part.Keyspace, mutation, isPrincipal) is { } found)
            {
                list.Breach ??= OfKey(mutation.Key, found);
                list.Breached |= found.Kind;
            }
        }
    }

    /// <inheritdoc cref="Judge"/>
    public CommitOutcome? JudgeList(
        ListCheck? list, in CommandView commit, KeyspaceState keyspace, ReadOnlySpan<byte> principal, LogTime now, out GuardKind overridden)
    {
        overridden = list?.Breached ?? GuardKind.None;
        if (list is null)
        {
            return null;
        }

        var deletes = _left < 0 ? null : JudgeDeleted(list.Rule, keyspace.Id, list.Deleted);
        overridden |= deletes?.Kind ?? GuardKind.None;
        return Decide(list.Breach ?? deletes, commit, keyspace, principal, now, ref overridden);
    }
}
