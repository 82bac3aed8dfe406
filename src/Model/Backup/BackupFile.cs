using System.Globalization;

namespace Quicksilver.Model;

/// <summary>
/// A file of a backup, by its name: <c>state-REVISION</c> has all rows at a revision, <c>changes-FIRST-LAST</c> the records from one revision to another,
/// both included. Revisions have 16 digits, so that names are in order.
/// </summary>
/// <param name="Name">Without its directory.</param>
/// <param name="First">First revision of the changes; of a state, its revision.</param>
/// <param name="Last">What a restore has after this file.</param>
internal sealed record BackupFile(string Name, bool IsState, Revision First, Revision Last)
{
    private const string StatePrefix = "state-";
    private const string ChangesPrefix = "changes-";

    public static string StateName(Revision revision) => string.Create(CultureInfo.InvariantCulture, $"{StatePrefix}{revision.Value:0000000000000000}");

    public static string ChangesName(Revision first, Revision last) =>
        string.Create(CultureInfo.InvariantCulture, $"{ChangesPrefix}{first.Value:0000000000000000}-{last.Value:0000000000000000}");

    /// <summary>The files of a backup in the order in which they were written; others in the directory are left out.</summary>
    public static IReadOnlyList<BackupFile> List(string directory) => List(Directory.EnumerateFiles(directory).Select(path => Path.GetFileName(path)));

    /// <summary>The same by the names of all files that there are.</summary>
    public static IReadOnlyList<BackupFile> List(IEnumerable<string> names) =>
        [.. names.Select(Parse).OfType<BackupFile>().OrderBy(file => file.Last).ThenByDescending(file => file.IsState)];

    private static BackupFile? Parse(string name)
    {
        if (name.StartsWith(StatePrefix, StringComparison.Ordinal))
        {
            return TryParse(name[StatePrefix.Length..], Revision.None, out var revision) ? new(name, true, revision, revision) : null;
        }

        return name.StartsWith(ChangesPrefix, StringComparison.Ordinal) && name[ChangesPrefix.Length..].Split('-') is [var first, var last]
            && TryParse(first, Revision.None.Next, out var from) && TryParse(last, from, out var to)
            ? new(name, false, from, to)
            : null;
    }

    /// <param name="least">A new cluster has a state before the first change.</param>
    private static bool TryParse(string digits, Revision least, out Revision revision)
    {
        var isNumber = long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var value);
        revision = new(value);
        return isNumber && revision >= least;
    }

    /// <summary>
    /// The files that a restore of a revision needs, in their order: the latest state before it, and what changed since; some changes may be in the state, or
    /// in the file before, already. Null where the backup does not have
    /// it, or has a gap.
    /// </summary>
    public static IReadOnlyList<BackupFile>? Select(IReadOnlyList<BackupFile> files, Revision at)
    {
        // A later state saves changes to apply; an earlier one may still have what the later one lacks.
        return files.Where(file => file.IsState && file.Last <= at).Reverse().Select(state => Follow(files, state, at))
            .FirstOrDefault(chosen => chosen[^1].Last >= at);
    }

    /// <summary>A state and the changes after it, up to a revision or to the first gap.</summary>
    public static IReadOnlyList<BackupFile> Follow(IReadOnlyList<BackupFile> files, BackupFile state, Revision at)
    {
        var chosen = new List<BackupFile> { state };
        while (chosen[^1].Last < at)
        {
            // They reach over a state that was written between two others. Of several the one that goes furthest.
            if (files.LastOrDefault(file => !file.IsState && file.First <= chosen[^1].Last.Next && file.Last > chosen[^1].Last) is not { } next)
            {
                break;
            }

            chosen.Add(next);
        }

        return chosen;
    }
}
