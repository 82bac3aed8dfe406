using System.Security.Cryptography;
using Microsoft.Extensions.Logging;

namespace Quicksilver.Core;

/// <summary>Prepares the content of a cache file, even if the file then cannot be opened. Returns the function that writes it.</summary>
internal delegate Action<BinaryWriter> CacheContent();

/// <summary>
/// The cache file of a reader: a header, its selection and addresses, the reader's content, and then the SHA-256 of all that. Texts and
/// numbers are as <see cref="BinaryWriter"/> writes them. The file is replaced in the background. Safe for concurrent use.
/// </summary>
/// <param name="path">A full path.</param>
/// <param name="selection">Names the kind of reader, its keyspace and its prefixes.</param>
/// <param name="addresses">While no node answers, only they can tell that a file is of the reader's cluster.</param>
internal sealed partial class CacheFile(string path, string selection, string[] addresses, TimeProvider time, ILogger logger) : IDisposable
{
    private const string Header = "Quicksilver cache 2";

    /// <summary>A file of this format has no addresses.</summary>
    private const string FirstHeader = "Quicksilver cache 1";

    /// <summary>The pause after a write is this many times as long as the write, so that a large file does not keep the disk busy.</summary>
    private const int PauseFactor = 20;

    private static readonly TimeSpan s_shortestPause = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Lock _writing = new();
    private CacheContent? _pending;
    private ITimer? _timer;
    private TimeSpan _pause = s_shortestPause;
    private bool _isScheduled;
    private bool _isDisposed;
    private bool _hasFailed;
    private bool _hasWritten;

    public static string SelectionOf(string keyspace, IEnumerable<string> prefixes) =>
        string.Join('&', prefixes.Prepend(keyspace).Select(Uri.EscapeDataString));

    /// <summary>Returns what a function has made of the content. Null if there is no file, or if it cannot be used, which is logged.</summary>
    public T? Read<T>(Func<BinaryReader, T> read)
        where T : class
    {
        try
        {
            using var reader = new BinaryReader(new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete, 1 << 16));
            var start = new byte[Header.Length + 1];
            reader.BaseStream.ReadAtLeast(start, start.Length, throwOnEndOfStream: false);
            var header = System.Text.Encoding.ASCII.GetString(start.AsSpan(1));
            if (header is not (Header or FirstHeader))
            {
                throw new InvalidDataException("It is corrupted, or it is not a cache file of this version of the package.");
            }

            ThrowIfCorrupted(reader.BaseStream);
            reader.BaseStream.Position = start.Length;
            if (reader.ReadString() != selection)
            {
                throw new InvalidDataException("It is for another keyspace, other prefixes or another kind of reader.");
            }

            return header == FirstHeader || reader.ReadString().Split(' ').Intersect(addresses.DefaultIfEmpty("")).Any()
                ? read(reader)
                : throw new InvalidDataException("It was written for other addresses, which may belong to another cluster.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException or MalformedDataException)
        {
            if (e is not (FileNotFoundException or DirectoryNotFoundException))
            {
                OnUnusable(e.Message);
            }

            return null;
        }
    }

    public void OnUnusable(string cause) => LogNotRead(logger, path, cause);

    private static void ThrowIfCorrupted(Stream file)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var buffer = new byte[1 << 16];
        file.Position = 0;
        for (var left = file.Length - SHA256.HashSizeInBytes; left > 0; left -= buffer.Length)
        {
            var part = buffer.AsSpan(0, (int)Math.Min(left, buffer.Length));
            file.ReadExactly(part);
            hash.AppendData(part);
        }

        if (!buffer.AsSpan(0, file.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false)).SequenceEqual(hash.GetHashAndReset()))
        {
            throw new InvalidDataException("It is corrupted.");
        }
    }

    /// <summary>Has the file written soon. A later offer replaces this one.</summary>
    /// <param name="content">Runs on another thread, one call at a time.</param>
    public void Offer(CacheContent content)
    {
        lock (_gate)
        {
            _pending = content;
            if (!_isScheduled && !_isDisposed)
            {
                // The timer is stored before it is set, because a fake clock runs it at once, and a failed write offers again.
                _isScheduled = true;
                var pause = _timer is null ? TimeSpan.Zero : _pause;
                _timer ??= time.CreateTimer(_ => Flush(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
                _timer.Change(pause, Timeout.InfiniteTimeSpan);
            }
        }
    }

    private void Flush()
    {
        lock (_writing)
        {
            CacheContent? content;
            lock (_gate)
            {
                (content, _pending) = (_pending, null);
            }

            var began = time.GetTimestamp();
            var isWritten = content is null || TryWrite(content);
            var pause = PauseFactor * time.GetElapsedTime(began);
            lock (_gate)
            {
                (_isScheduled, _pause) = (false, pause > s_shortestPause ? pause : s_shortestPause);
                if ((_pending ?? (isWritten ? null : content)) is { } next)
                {
                    Offer(next);
                }
            }
        }
    }

    private bool TryWrite(CacheContent content)
    {
        try
        {
            var write = content();
            PrivateFile.Replace(path, file =>
            {
                using var hash = SHA256.Create();
                using (var writer = new BinaryWriter(new BufferedStream(new CryptoStream(file, hash, CryptoStreamMode.Write, leaveOpen: true), 16 * 1024)))
                {
                    writer.Write(Header);
                    writer.Write(selection);
                    writer.Write(string.Join(' ', addresses));
                    write(writer);
                }

                file.Write(hash.Hash);
            });
            _hasFailed = false;
            if (!Interlocked.Exchange(ref _hasWritten, true))
            {
                PrivateFile.DeleteAbandoned(path);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or OutOfMemoryException)
        {
            if (!_hasFailed)
            {
                LogNotWritten(logger, path, e.Message);
            }

            _hasFailed = true;
        }

        return !_hasFailed;
    }

    /// <summary>Writes the last offer.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _timer?.Dispose();
        }

        Flush();
    }

    [LoggerMessage(40, LogLevel.Warning, "Ignoring the cache file {File}: {Cause} It is replaced after the next load; give each selection of keys its own file")]
    private static partial void LogNotRead(ILogger logger, string file, string cause);

    [LoggerMessage(41, LogLevel.Warning, "Cannot write the cache file {File}: {Cause} Let the application write in its directory")]
    private static partial void LogNotWritten(ILogger logger, string file, string cause);
}
