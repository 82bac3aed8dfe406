using System.Globalization;
using Quicksilver.Model;
using Quicksilver.Storage.Native;

namespace Quicksilver.Storage;

/// <summary>
/// Values that a node has fetched, on disk in the directory <c>cache</c>, within <see cref="MaxBytes"/>. New values go into the newest of eight generations;
/// when that is full, the oldest is deleted. So the cache needs no memory for each key, and survives a restart. Safe for concurrent use.
///
/// Nothing is ever invalidated: a value counts only if it matches the stub of the View that is read. No member throws for a disk that fails; the cache is
/// deleted then, and begins again later. It is opened by its first use, so a node without stubs has none.
/// </summary>
internal sealed class ValueCache(NodeStore store) : IDisposable
{
    public const int Generations = 8;

    /// <summary>A hit in this many of the oldest generations of a full cache is copied to the newest.</summary>
    private const int OldGenerations = 2;

    /// <summary>Sizes are measured whenever this part of <see cref="MaxBytes"/> has been written.</summary>
    private const int MeasuresPerFill = 256;

    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMinutes(1);

    // Whoever uses a generation holds the read lock. Whoever changes the list holds _changing, and the write lock only to exchange it.
    private readonly ReaderWriterLockSlim _using = new();
    private readonly Lock _changing = new();

    // The newest first; null while closed.
    private volatile CacheGeneration[]? _open;
    private volatile string? _problem;
    private long _failedAt;
    private long _lastNumber;
    private long _unmeasured;
    private long _bytes;
    private volatile bool _isFull;
    private bool _isDisposed;

    public long MaxBytes => store.Options.CacheBytes;

    /// <summary>As it was last measured.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Why the cache is not used now; null if it is.</summary>
    public string? Problem => _problem;

    public string Path => System.IO.Path.Combine(store.Path, "cache");

    /// <summary>The value of a key, if it is here and is the one that the stub stands for.</summary>
    public byte[]? Find(KeyspaceId keyspace, ReadOnlySpan<byte> key, Stub stub)
    {
        if (!EnsureOpen(creates: true))
        {
            return null;
        }

        Span<byte> dataKey = stackalloc byte[StorageKeys.KeyspaceBytes + key.Length];
        StorageKeys.WriteData(dataKey, keyspace, key);
        var (value, isOld) = Read(dataKey, stub);
        if (value is not null && isOld)
        {
            Write(dataKey, value, onlyReplaces: false);
        }

        return value;
    }

    public void Put(KeyspaceId keyspace, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Put(keyspace, key, value, onlyReplaces: false);

    /// <summary>Replaces the value of a key if that key is here. It stays in its generation, so a key that is only written still leaves the cache.</summary>
    public void Refresh(KeyspaceId keyspace, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Put(keyspace, key, value, onlyReplaces: true);

    private void Put(KeyspaceId keyspace, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool onlyReplaces)
    {
        if (value.Length <= MaxBytes / Generations && (onlyReplaces ? _open is not null : EnsureOpen(creates: true)))
        {
            Span<byte> dataKey = stackalloc byte[StorageKeys.KeyspaceBytes + key.Length];
            StorageKeys.WriteData(dataKey, keyspace, key);
            Write(dataKey, value, onlyReplaces);
        }
    }

    private (byte[]? Value, bool IsOld) Read(ReadOnlySpan<byte> dataKey, Stub stub)
    {
        StorageException failure;
        _using.EnterReadLock();
        try
        {
            var generations = _open ?? [];
            for (var i = 0; i < generations.Length; i++)
            {
                using var pinned = generations[i].Get(dataKey);
                if (pinned.Found)
                {
                    var isOld = i > 0 && i >= (_isFull ? generations.Length : Generations) - OldGenerations;
                    return (stub.Matches(pinned.Bytes) ? pinned.Bytes.ToArray() : null, isOld);
                }
            }

            return default;
        }
        catch (StorageException e)
        {
            failure = e;
        }
        finally
        {
            _using.ExitReadLock();
        }

        Fail(failure);
        return default;
    }

    private void Write(ReadOnlySpan<byte> dataKey, ReadOnlySpan<byte> value, bool onlyReplaces)
    {
        try
        {
            // Rows come first on a disk that is nearly full.
            if (store.Disk.Room == DiskRoom.Enough && TryWrite(dataKey, value, onlyReplaces)
                && Interlocked.Add(ref _unmeasured, dataKey.Length + value.Length) >= MaxBytes / MeasuresPerFill)
            {
                KeepWithinLimit();
            }
        }
        catch (Exception e) when (IsOfDisk(e))
        {
            Fail(e);
        }
    }

    private bool TryWrite(ReadOnlySpan<byte> dataKey, ReadOnlySpan<byte> value, bool onlyReplaces)
    {
        _using.EnterReadLock();
        try
        {
            foreach (var generation in _open ?? [])
            {
                if (!onlyReplaces || Has(generation, dataKey))
                {
                    generation.Put(dataKey, value);
                    return true;
                }
            }

            return false;
        }
        finally
        {
            _using.ExitReadLock();
        }
    }

    private static bool Has(CacheGeneration generation, ReadOnlySpan<byte> dataKey)
    {
        using var pinned = generation.Get(dataKey);
        return pinned.Found;
    }

    private void KeepWithinLimit()
    {
        if (!_changing.TryEnter())
        {
            return;
        }

        try
        {
            Volatile.Write(ref _unmeasured, 0);
            if (_open is not { } open)
            {
                return;
            }

            var limit = MaxBytes - (MaxBytes / MeasuresPerFill);
            if (open[0].Bytes >= limit / Generations)
            {
                open[0].BeginFlush();
                Exchange(open = [OpenGeneration(++_lastNumber), .. open]);
            }

            while (open.Length > 1 && (open.Length > Generations || open.Sum(generation => generation.Bytes) > limit))
            {
                var oldest = open[^1];
                Exchange(open = open[..^1]);
                oldest.Dispose();
                Directory.Delete(oldest.Path, recursive: true);
                _isFull = true;
            }

            Volatile.Write(ref _bytes, open.Sum(generation => generation.Bytes));
        }
        finally
        {
            _changing.Exit();
        }
    }

    /// <summary>Opens the cache if the node has one from before, so that it is measured, and refreshed by apply. Deletes it if the limit is 0.</summary>
    public void Reopen()
    {
        if (MaxBytes == 0)
        {
            Delete();
        }
        else
        {
            EnsureOpen(creates: false);
        }
    }

    private bool EnsureOpen(bool creates)
    {
        if (_open is not null)
        {
            return true;
        }

        if (MaxBytes == 0 || (_problem is not null && store.Options.Time.GetElapsedTime(Volatile.Read(ref _failedAt)) < PauseAfterFailure))
        {
            return false;
        }

        lock (_changing)
        {
            try
            {
                if (_open is null && !_isDisposed && (creates || Directory.Exists(Path)))
                {
                    Open();
                }
            }
            catch (Exception e) when (IsOfDisk(e))
            {
                Fail(e);
            }

            return _open is not null;
        }
    }

    private void Open()
    {
        var numbers = Directory.CreateDirectory(Path).EnumerateDirectories()
            .Select(directory => long.TryParse(directory.Name, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0)
            .Where(number => number > 0).Order().DefaultIfEmpty(1).ToList();
        _lastNumber = numbers[^1];
        foreach (var number in numbers)
        {
            Exchange([OpenGeneration(number), .. _open ?? []]);
        }

        _problem = null;
        KeepWithinLimit();
    }

    private CacheGeneration OpenGeneration(long number)
    {
        using var view = store.AcquireView();
        return CacheGeneration.Open(
            System.IO.Path.Combine(Path, number.ToString(CultureInfo.InvariantCulture)), view.Database.BlockCache, Math.Clamp(MaxBytes / 64, 64L << 10, 4L << 20));
    }

    /// <summary>On return nobody uses a generation that is not in the new list.</summary>
    private void Exchange(CacheGeneration[]? generations)
    {
        _using.EnterWriteLock();
        _open = generations;
        _using.ExitWriteLock();
    }

    private static bool IsOfDisk(Exception e) => e is StorageException or IOException or UnauthorizedAccessException;

    private void Fail(Exception failure)
    {
        lock (_changing)
        {
            Volatile.Write(ref _failedAt, store.Options.Time.GetTimestamp());
            if (!_isDisposed)
            {
                Delete();
            }

            _problem = failure.Message;
        }
    }

    /// <summary>Frees its disk space, as far as the disk allows.</summary>
    public void Delete()
    {
        lock (_changing)
        {
            Close();
            Volatile.Write(ref _bytes, 0);
            _isFull = false;
            try
            {
                if (Directory.Exists(Path))
                {
                    Directory.Delete(Path, recursive: true);
                }

                _problem = null;
            }
            catch (Exception e) when (IsOfDisk(e))
            {
                _problem = e.Message;
            }
        }
    }

    /// <summary>The next use opens it again.</summary>
    public void Close()
    {
        lock (_changing)
        {
            var open = _open ?? [];
            Exchange(null);
            Array.ForEach(open, generation => generation.Dispose());
        }
    }

    /// <summary>Later calls find nothing and store nothing. The lock is left to the garbage collector, because reads may still come.</summary>
    [System.Diagnostics.CodeAnalysis.SuppressMessage("Usage", "CA2213", Justification = "See the summary.")]
    public void Dispose()
    {
        lock (_changing)
        {
            _isDisposed = true;
            Close();
        }
    }
}
