using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>
/// The step of a restore that finds out who will have access and how the regions are sharded, and leaves the <see cref="KeptChanges"/>
/// for the node.
/// </summary>
internal sealed class RestoredAccess(bool keepsRevocations = true)
{
    /// <summary>True if the hub is to be another cluster.</summary>
    public bool IsCopy { get; init; }

    /// <summary>
    /// Changes of shard tables, by region. The hub gets the newest tables, because the disks of the nodes were laid out by them. A copy
    /// gets none, because they name the nodes of the original.
    /// </summary>
    public IReadOnlyList<PolicyChange> Layouts { get; private set; } = [];

    /// <summary>The shard tables as the restored hub will have them, by region.</summary>
    public IReadOnlyDictionary<string, string> Tables { get; private set; } = new Dictionary<string, string>();

    /// <summary>Changes of layouts after this position are not known.</summary>
    public BackupPosition? End { get; private set; }

    /// <summary>The policies as the restored hub will have them.</summary>
    public Dictionary<string, string> Rows { get; private set; } = [];

    public IReadOnlyList<PolicyChange> Kept { get; private set; } = [];

    /// <summary>The principals that were added after the restored revision, or have got a key or a secret since.</summary>
    public IReadOnlyList<string> LockedOut { get; private set; } = [];

    /// <summary>Revocations after this position are not known.</summary>
    public BackupPosition? KnownUntil { get; private set; }

    /// <summary>Those at the end of the backup.</summary>
    public TimeCorrections Corrections { get; private set; } = TimeCorrections.None;

    /// <summary>Later files that could not be used, each with the reason.</summary>
    public List<string> Problems { get; } = [];

    /// <summary>To be called before the directory gets its plan, so that no node starts without the revocations.</summary>
    /// <param name="files">All files of the backup.</param>
    /// <param name="chosen">Those that are restored. Checked copies are in <paramref name="directory"/>.</param>
    public void Prepare(
        IBackupPlace backup, IReadOnlyList<BackupFile> files, IReadOnlyList<BackupFile> chosen, Revision revision, string directory, CancellationToken cancellation)
    {
        var copies = new BackupDirectory(directory);
        BackupPolicies policies;
        using (var state = copies.Open(chosen[0], cancellation))
        {
            policies = BackupPolicies.OfState(state, cancellation);
        }

        foreach (var file in chosen.Skip(1))
        {
            using var changes = copies.Open(file, cancellation);
            policies.Follow(changes, revision, cancellation);
        }

        Rows = new(policies.RowsOf(KeptChanges.Revocations));
        var tables = new Dictionary<string, string>(policies.RowsOf(KeptChanges.Layouts));
        KnownUntil = policies.At;
        var restoredTimes = policies.CorrectionsAt;
        policies = ReadLatest(policies, backup, [.. files], cancellation);
        (End, Corrections) = (policies.At, policies.Corrections);
        if (keepsRevocations)
        {
            var latest = KeptRevocations.InTimeOf(Rows, restoredTimes, policies.RowsOf(KeptChanges.Revocations), policies.CorrectionsAt);
            (Kept, KnownUntil) = (KeptRevocations.Between(Rows, latest), End);
        }

        foreach (var (key, value) in Kept)
        {
            Rows.Remove(key);
            if (value is not null)
            {
                Rows.Add(key, value);
            }
        }

        LockedOut = KeptRevocations.FindLockedOut(Rows, policies.RowsOf(KeptChanges.Revocations));
        Tables = IsCopy ? new Dictionary<string, string>() : policies.RowsOf(KeptChanges.Layouts);
        Layouts =
        [
            .. from region in tables.Keys.Union(Tables.Keys).Order(StringComparer.Ordinal)
               where RegionName.TryParse(region, out _) && tables.GetValueOrDefault(region) != Tables.GetValueOrDefault(region)
               select new PolicyChange(region, Tables.GetValueOrDefault(region)),
        ];
        KeptChanges.Revocations.Write(directory, Kept);
        KeptChanges.Layouts.Write(directory, Layouts);
    }

    /// <summary>Reads on as far as the files permit. A corrupted or archived one does not fail the restore: it may be the reason for restoring an earlier revision.</summary>
    private BackupPolicies ReadLatest(BackupPolicies policies, IBackupPlace backup, List<BackupFile> unread, CancellationToken cancellation)
    {
        while (true)
        {
            var at = policies.At.Position.Revision;
            unread.RemoveAll(file => file.Last <= at);

            // The latest state saves all changes before it, and bridges gaps.
            if ((unread.FindLast(file => file.IsState) ?? unread.FindLast(file => file.First <= at.Next)) is not { } next)
            {
                Problems.AddRange(unread.Select(file => $"{file.Name}: Revisions before it are missing.").Take(1));
                return policies;
            }

            unread.Remove(next);
            using var stream = backup.Open(next, cancellation);
            try
            {
                if (next.IsState)
                {
                    var state = BackupPolicies.OfState(stream, cancellation);
                    policies = state.At.MayShareLog(policies.At) ? state : throw new MalformedDataException("It is of another cluster or history.");
                }
                else
                {
                    policies.Follow(stream, next.Last, cancellation);
                }
            }
            catch (Exception e) when (e is MalformedDataException or ArchivedFileException)
            {
                Problems.Add($"{next.Name}: {e.Message}");
            }
        }
    }
}
