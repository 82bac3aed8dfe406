using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>How far a walk over a store is, by the sizes of its table files. It reads no row, and so is an estimate.</summary>
internal static class StoredShare
{
    /// <summary>The part of the rows up to a key of <c>data</c>, 0 to 1.</summary>
    public static double OfRows(View view, ReadOnlySpan<byte> key) => Of(view, SnapshotSection.Rows, key, withLog: false);

    /// <summary>The part up to a key of a section, 0 to 1. Only the rows and the change log count: the other sections are small.</summary>
    /// <param name="key">Empty for the start of the section.</param>
    public static double Of(View view, SnapshotSection section, ReadOnlySpan<byte> key, bool withLog)
    {
        var rows = BytesOf(view, SnapshotSection.Rows, default);
        var all = rows + (withLog ? BytesOf(view, SnapshotSection.Records, default) : 0);
        var before = section switch
        {
            SnapshotSection.Rows => 0,
            SnapshotSection.KeyspaceStates or SnapshotSection.Records => rows,
            _ => all,
        };
        var within = section is SnapshotSection.Rows or SnapshotSection.Records && !key.IsEmpty ? BytesOf(view, section, key) : 0;
        return all > 0 ? Math.Min(1, (before + within) / (double)all) : section == SnapshotSection.Rows ? 0 : 1;
    }

    /// <param name="end">Empty for all of the section.</param>
    private static long BytesOf(View view, SnapshotSection section, ReadOnlySpan<byte> end)
    {
        var range = SnapshotSections.RangeOf(view, section);
        var limit = end.IsEmpty ? range.End : end;
        return limit.SequenceCompareTo(range.First) > 0
            ? view.Database.ApproximateBytes(SnapshotSections.FamilyOf(section), range.First, limit)
            : 0;
    }
}
