using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>
/// The file of a backup that names the nodes. <c>qs restore</c> asks them for later writes, and a restored hub misses the replicas that
/// do not follow it.
/// The data can be restored without it, so trouble with this file is a warning.
/// </summary>
internal static class BackupRoster
{
    private const int MaxBytes = 8 << 20;

    private static readonly BackupFile s_file = new("expected-nodes", IsState: false, default, default);

    /// <summary>The replicas, as a restored hub gets them: see <see cref="RosterEntry.HasAddress"/>.</summary>
    public static List<RosterEntry> Read(IBackupPlace place, ClusterUuid cluster, Action<string>? warn, CancellationToken cancellation) =>
        [.. from entry in ReadAll(place, cluster, warn, cancellation) where entry.Role == NodeRole.Replica select entry.WithoutAddress()];

    /// <summary>Empty if the place has no such file of this cluster.</summary>
    public static List<RosterEntry> ReadAll(IBackupPlace place, ClusterUuid cluster, Action<string>? warn, CancellationToken cancellation)
    {
        try
        {
            using var file = place.Open(s_file, cancellation);
            var bytes = new byte[Math.Min(file.Length, MaxBytes)];
            file.ReadExactly(bytes);
            var entries = Parse(cluster, Encoding.UTF8.GetString(bytes));
            return entries is [] ? throw new InvalidDataException("It names no node of this cluster.") : entries;
        }
        catch (Exception e) when (e is UnauthorizedAccessException or ArchivedFileException or InvalidDataException)
        {
            warn?.Invoke(Warning(place, "read", e));
            return [];
        }
        catch (IOException)
        {
            // The backup is of an earlier version.
            return [];
        }
    }

    /// <summary>Adds to the file and never shortens it: a replica that cannot reach the hub knows only a part of the nodes.</summary>
    /// <param name="roster">As <see cref="OpenPullAnswer.Roster"/>.</param>
    public static async Task UpdateAsync(
        IBackupPlace place, ClusterUuid cluster, string roster, Action<string>? warn, CancellationToken cancellation)
    {
        if (Parse(cluster, roster) is not [_, ..] told)
        {
            return;
        }

        var saved = ReadAll(place, cluster, warn: null, cancellation);
        var merged = saved.Concat(told).GroupBy(entry => entry.Node.Value).OrderBy(node => node.Key, StringComparer.Ordinal)
            .Select(node => node.Aggregate((one, other) => one.MergedWith(other))).ToList();
        if (merged.SequenceEqual(saved))
        {
            return;
        }

        try
        {
            var bytes = Encoding.UTF8.GetBytes(RosterText.Write(cluster, merged));
            await place.WriteAsync(s_file.Name, file => file.WriteAsync(bytes, cancellation).AsTask(), cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            warn?.Invoke(Warning(place, "written", e));
        }
    }

    /// <summary>Copies the file into the directory that <c>qs restore</c> prepares.</summary>
    public static void Copy(IBackupPlace place, ClusterUuid cluster, string directory, Action<string>? warn, CancellationToken cancellation)
    {
        if (Read(place, cluster, warn, cancellation) is [_, ..] entries)
        {
            PrivateFiles.Replace(Path.Combine(directory, s_file.Name), RosterText.Write(cluster, entries), isSecret: false);
        }
    }

    private static List<RosterEntry> Parse(ClusterUuid cluster, string text) => RosterText.Read(cluster, text.Split('\n'));

    private static string Warning(IBackupPlace place, string verb, Exception e) =>
        $"'{place.NameOf(s_file.Name)}' cannot be {verb}: {e.Message} The data is not affected, but give 'qs restore' each region's "
        + "--gateway, and check afterwards that 'qs status' lists all replicas.";
}
