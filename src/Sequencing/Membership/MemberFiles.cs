using System.Globalization;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// The files beside <see cref="MemberStorage"/> from which <see cref="MemberLifecycle.StateOf"/> tells a member's state (docs/internals/log-format.md). Only the driver writes them;
/// each write is durable on return.
/// </summary>
internal sealed class MemberFiles
{
    private const string CommittedHeading = "quicksilver raft committed 1";

    private readonly string _directory;
    private readonly string _joining;

    /// <summary>Reads the files. Throws <see cref="StorageException"/> (Corrupt).</summary>
    /// <param name="directory">The Raft directory.</param>
    /// <param name="joining">As <see cref="DataDirectory.JoiningMark"/>.</param>
    public MemberFiles(string directory, string joining)
    {
        (_directory, _joining) = (directory, joining);
        IsJoining = File.Exists(joining);
        Behind = File.Exists(BehindPath) ? new(ReadNumber(BehindPath) ?? throw Corrupted(BehindPath)) : null;
        Committed = File.Exists(CommittedPath) ? ReadCommitted() : null;
    }

    /// <summary>True from the approval of a node until it is a voter: it has no data that is not elsewhere.</summary>
    public bool IsJoining { get; private set; }

    /// <summary>The Raft entry that a copy must reach. Until it has, the store may be the state of no entry.</summary>
    public LogIndex? Behind { get; private set; }

    /// <summary>The newest entry that this node learned to be committed other than through its log.</summary>
    public RaftFloor? Committed { get; private set; }

    /// <summary>The feature level that all members of a new hub can apply. They tell each other once, and may all restart before one of them leads.</summary>
    public int FirstLevel => File.Exists(LevelPath) && ReadNumber(LevelPath) is { } level ? (int)level : EntryApplier.FirstFeatureLevel;

    private string BehindPath => Path.Combine(_directory, "behind");

    private string CommittedPath => Path.Combine(_directory, "committed");

    private string LevelPath => Path.Combine(_directory, "level");

    public void SetJoining(bool isJoining)
    {
        if (isJoining)
        {
            DurableFile.Replace(_joining, "A snapshot of another hub member is being installed here.\n"u8);
        }
        else
        {
            Delete(_joining);
        }

        IsJoining = isJoining;
    }

    public void SetBehind(LogIndex? atLeast)
    {
        if (atLeast is { } index)
        {
            WriteNumber(BehindPath, index.Value);
        }
        else
        {
            Delete(BehindPath);
        }

        Behind = atLeast;
    }

    public void SetCommitted(RaftFloor? entry)
    {
        if (entry is var (index, term))
        {
            CheckedFile.Write(CommittedPath, CommittedHeading, string.Create(CultureInfo.InvariantCulture, $"index {index.Value}\nterm {term.Value}\n"));
        }
        else
        {
            Delete(CommittedPath);
        }

        Committed = entry;
    }

    public void SetFirstLevel(int level) => WriteNumber(LevelPath, level);

    private RaftFloor ReadCommitted() =>
        CheckedFile.Read(CommittedPath, CommittedHeading)?.Split(' ', '\n') is ["index", var first, "term", var second, ""]
        && long.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var index)
        && long.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out var term)
            ? new(new(index), new(term))
            : throw Corrupted(CommittedPath);

    private static long? ReadNumber(string path) =>
        long.TryParse(File.ReadAllText(path), NumberStyles.AllowTrailingWhite, CultureInfo.InvariantCulture, out var number) ? number : null;

    private void WriteNumber(string path, long number)
    {
        Directory.CreateDirectory(_directory);
        DurableFile.Replace(path, Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{number}\n")));
    }

    private static void Delete(string path)
    {
        if (File.Exists(path))
        {
            File.Delete(path);
            DirectorySync.Flush(Path.GetDirectoryName(path)!);
        }
    }

    private static StorageException Corrupted(string path) => new(StorageFault.Corrupt, $"The file '{path}' is corrupted. This member must be repaired.");
}
