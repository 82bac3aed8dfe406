using System.Globalization;
using System.Text;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>How far the audit trail is, and its file (docs/internals/log-format.md).</summary>
/// <param name="Done">All lines up to and including this revision are logged.</param>
/// <param name="Previous">The last of these revisions that had a line.</param>
internal readonly record struct AuditPosition(HistoryId History, Revision Done, Revision Previous)
{
    private const string FileName = "audit";

    /// <summary>Null if the file is missing or unreadable.</summary>
    public static AuditPosition? Read(string directory)
    {
        try
        {
            return File.ReadAllText(Path.Combine(directory, FileName)).Split(' ', '\n') is [var id, var done, var previous, ""]
                && HistoryId.TryParse(id, out var history)
                    ? new AuditPosition(history, Parse(done), Parse(previous))
                    : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or OverflowException)
        {
            return null;
        }

        static Revision Parse(string text) => new(long.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture));
    }

    /// <summary>False if the disk does not take it. The only cost is that a restart repeats more lines.</summary>
    public bool TryWrite(string directory)
    {
        try
        {
            DurableFile.Replace(Path.Combine(directory, FileName), Encoding.ASCII.GetBytes($"{History} {Done} {Previous}\n"));
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or StorageException)
        {
            return false;
        }
    }
}
