using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>What a <see cref="HistoryFence"/> knows of one cluster, and its two files (docs/internals/log-format.md).</summary>
/// <param name="Heard">The newest history that another node has reported; null for none.</param>
/// <param name="IsConfirmed">True if an upstream has the data of that history, or is connected to a node that has.</param>
/// <param name="Dismissed">Histories of restores that an operator has declared mistakes.</param>
internal sealed record KnownRestores(ClusterUuid Cluster, HeardRestore? Heard, bool IsConfirmed, HistoryId[] Dismissed)
{
    public const string HeardFile = "restored";

    /// <summary>A second file, because <see cref="HeardFile"/> has a fixed length.</summary>
    public const string NotesFile = "restore-notes";

    private const int HeardBytes = ClusterUuid.SizeBytes + HistoryId.SizeBytes;

    public static KnownRestores Nothing(ClusterUuid cluster) => new(cluster, null, false, []);

    /// <summary>
    /// Leaves out what is of another cluster. Throws <see cref="IOException"/> and <see cref="UnauthorizedAccessException"/>.
    /// </summary>
    public static KnownRestores Read(string directory, ClusterUuid cluster)
    {
        var known = Nothing(cluster);
        var (heard, notes) = (new FileInfo(Path.Combine(directory, HeardFile)), Path.Combine(directory, NotesFile));
        if (heard is { Exists: true, Length: HeardBytes } && File.ReadAllBytes(heard.FullName) is var bytes
            && ClusterUuid.Read(bytes) == cluster)
        {
            known = known with { Heard = new(HistoryId.Read(bytes.AsSpan(ClusterUuid.SizeBytes)), "another node", null) };
        }

        foreach (var words in (File.Exists(notes) ? File.ReadLines(notes) : []).Select(line => line.Split(' ', 5)))
        {
            if (words.Length < 3 || words[1] != cluster.ToString() || !HistoryId.TryParse(words[2], out var history))
            {
                continue;
            }

            if (words[0] == "dismissed")
            {
                known = known with { Dismissed = [.. known.Dismissed, history] };
            }
            else if (words is [var kind and ("heard" or "confirmed"), _, _, var gateway, var source] && history == known.Heard?.History)
            {
                known = known with { Heard = new(history, source, gateway == "-" ? null : gateway), IsConfirmed = kind == "confirmed" };
            }
        }

        // A crash between the two files.
        return known.Heard is { } last && known.Dismissed.Contains(last.History) ? known with { Heard = null, IsConfirmed = false } : known;
    }

    /// <summary>Durable on return. Throws as <see cref="Read"/>.</summary>
    public void Write(string directory)
    {
        var notes = string.Concat(Dismissed.Select(history => $"dismissed {Cluster} {history}\n"));
        if (Heard is not null)
        {
            Span<byte> bytes = stackalloc byte[HeardBytes];
            Cluster.Write(bytes);
            Heard.History.Write(bytes[ClusterUuid.SizeBytes..]);
            DurableFile.Replace(Path.Combine(directory, HeardFile), bytes);
            notes += $"{(IsConfirmed ? "confirmed" : "heard")} {Cluster} {Heard.History} {Word(Heard.Gateway)} {Line(Heard.Source)}\n";
        }

        DurableFile.Replace(Path.Combine(directory, NotesFile), Encoding.UTF8.GetBytes(notes));
        if (Heard is null)
        {
            File.Delete(Path.Combine(directory, HeardFile));
        }
    }

    private static string Word(string? text) => string.IsNullOrEmpty(text) ? "-" : Line(text).Replace(' ', '_');

    private static string Line(string text) => text.ReplaceLineEndings(" ");
}
