namespace Quicksilver.Cluster;

/// <summary>How far an upload is, so that another process can resume it.</summary>
/// <param name="Id">The name that the place has given the upload.</param>
/// <param name="Parts">The names that the place has given the stored parts, if it has parts.</param>
/// <param name="Rest">What was written after the stored bytes.</param>
internal sealed record UploadMark(string Id, long StoredBytes, IReadOnlyList<string> Parts, ReadOnlyMemory<byte> Rest);

/// <summary>
/// A file of a backup that is being written. Nobody sees it before it is complete. If it is disposed before that, what is stored
/// stays for an upload that resumes it. For one caller at a time.
/// </summary>
internal interface IUpload : IAsyncDisposable
{
    /// <summary>What is written may stay in memory until it is flushed.</summary>
    Stream Content { get; }

    /// <summary>How much of the content is durable. Valid after a flush.</summary>
    long StoredBytes { get; }

    /// <summary>Valid after a flush.</summary>
    UploadMark Mark();

    /// <summary>Gives the file its name, when all of it is durable. If this fails there is no such file, or the one of before.</summary>
    Task CompleteAsync();

    /// <summary>Deletes what is stored, if the place allows it.</summary>
    Task DiscardAsync();
}

internal static class Uploads
{
    /// <summary>Writes a whole file, or nothing.</summary>
    public static async Task WriteAsync(this IBackupPlace place, string file, Func<Stream, Task> write, CancellationToken cancellation)
    {
        await using var upload = await place.UploadAsync(file, null, cancellation).ConfigureAwait(false);
        try
        {
            await write(upload.Content).ConfigureAwait(false);
            await upload.CompleteAsync().ConfigureAwait(false);
        }
        catch
        {
            await upload.DiscardAsync().ConfigureAwait(false);
            throw;
        }
    }
}
