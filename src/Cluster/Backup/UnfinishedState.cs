using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>
/// The note in a backup by which a run resumes the state that an earlier one did not finish (docs/internals/snapshot-format.md).
/// It is only a help: a run that cannot read, write or delete it does not fail.
/// </summary>
/// <param name="Node">The node that has the session.</param>
/// <param name="Name">The name under which the session was opened.</param>
/// <param name="Next">The first block that the upload lacks.</param>
internal sealed record UnfinishedState(NodeId Node, NodeId Name, long Session, Revision Revision, BlockStart Next, UploadMark Upload)
{
    private const byte Version = 1;

    /// <summary>More than the largest part that is not sent yet, and the names of all others.</summary>
    private const int MaxBytes = 192 << 20;

    private const int MaxTextBytes = 4 << 10, MaxParts = 50_000;

    private static readonly TimeSpan DeleteLimit = TimeSpan.FromSeconds(15);

    private static readonly BackupFile File = new("unfinished-state", IsState: false, default, default);

    /// <summary>Null if there is none that can be used.</summary>
    public static UnfinishedState? Find(IBackupPlace place, CancellationToken cancellation)
    {
        try
        {
            using var file = place.Open(File, cancellation);
            var bytes = new byte[file.Length <= MaxBytes ? file.Length : 0];
            file.ReadExactly(bytes);
            return Read(bytes);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or MalformedDataException)
        {
            return null;
        }
    }

    public static void Delete(IBackupPlace place, TimeProvider time)
    {
        using var limit = new CancellationTokenSource(DeleteLimit, time);
        try
        {
            place.Delete(File, limit.Token);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or OperationCanceledException)
        {
            // The next run finds that its session is over.
        }
    }

    /// <summary>Deletes what was written of the state, and the note. In a directory, it leaves those of a run that is still writing.</summary>
    public async Task<bool> TryDiscardAsync(IBackupPlace place, TimeProvider time, CancellationToken cancellation)
    {
        try
        {
            await using var upload = await place.UploadAsync(BackupFile.StateName(Revision), Upload, cancellation).ConfigureAwait(false);
            await upload.DiscardAsync().ConfigureAwait(false);
        }
        catch (IOException e) when (LocalDisk.IsLocked(e))
        {
            return false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // It is gone, or of another user.
        }

        Delete(place, time);
        return true;
    }

    /// <summary>False if the place does not take it, as one whose files cannot be replaced.</summary>
    public async Task<bool> TrySaveAsync(IBackupPlace place, CancellationToken cancellation)
    {
        try
        {
            await place.WriteAsync(File.Name, file => file.WriteAsync(ToBytes(), cancellation).AsTask(), cancellation).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    internal ReadOnlyMemory<byte> ToBytes()
    {
        var writer = new ByteWriter();
        writer.WriteByte(Version);
        writer.WriteBytes(Encoding.UTF8.GetBytes(Node.Value));
        writer.WriteBytes(Encoding.UTF8.GetBytes(Name.Value));
        writer.WritePosition(Session);
        writer.WritePosition(Revision.Value);
        writer.WriteByte((byte)Next.Section);
        writer.WriteBytes(Next.After.Span);
        writer.WriteBytes(Encoding.UTF8.GetBytes(Upload.Id));
        writer.WritePosition(Upload.StoredBytes);
        writer.WriteVarint(Upload.Parts.Count);
        foreach (var part in Upload.Parts)
        {
            writer.WriteBytes(Encoding.UTF8.GetBytes(part));
        }

        writer.WriteBytes(Upload.Rest.Span);
        ChainHash.DigestOf(writer.WrittenSpan).Write(writer.Reserve(ChainHash.SizeBytes));
        return writer.WrittenMemory;
    }

    /// <summary>Throws <see cref="MalformedDataException"/>.</summary>
    internal static UnfinishedState Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(SnapshotBlockReader.Checked(bytes));
        if (reader.ReadByte() != Version || !NodeId.TryParse(ReadText(ref reader), out var node) || !NodeId.TryParse(ReadText(ref reader), out var name))
        {
            throw reader.Malformed("this is not the note of an unfinished state");
        }

        var (session, revision) = (reader.ReadPosition(), new Revision(reader.ReadPosition()));
        var next = new BlockStart((SnapshotSection)reader.ReadByte(), reader.ReadBytes(SnapshotBlockReader.MaxKeyBytes, "a key").ToArray());
        var (id, stored) = (ReadText(ref reader), reader.ReadPosition());
        var parts = new string[reader.ReadCount(MaxParts, "the number of parts")];
        for (var i = 0; i < parts.Length; i++)
        {
            parts[i] = ReadText(ref reader);
        }

        var rest = reader.ReadBytes(MaxBytes, "the rest").ToArray();
        reader.ExpectEnd();
        return new(node, name, session, revision, next, new(id, stored, parts, rest));
    }

    private static string ReadText(ref ByteReader reader) => Encoding.UTF8.GetString(reader.ReadBytes(MaxTextBytes, "a name"));
}
