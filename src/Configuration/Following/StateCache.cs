using System.Security.Cryptography;

namespace Quicksilver.Configuration;

/// <summary>
/// The cache file: the header, the selection, cursor, revision and rows, as <see cref="BinaryWriter"/> writes them, and then the SHA-256 of all that.
/// It is written in the background, at most once a second.
/// </summary>
internal sealed class StateCache(SourcePlan plan) : IDisposable
{
    private const string Header = "Quicksilver cache 1";

    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(1);

    private readonly object _gate = new();
    private readonly object _writing = new();
    private Content? _pending;
    private ITimer? _timer;
    private bool _isScheduled;
    private bool _isDisposed;
    private bool _hasFailed;

    internal sealed record Content(string Cursor, long Revision, IEnumerable<Row> Rows);

    private string Selection => string.Join('&', plan.Prefixes.Prepend(plan.Keyspace).Select(Uri.EscapeDataString));

    /// <summary>Null if there is no file, or it cannot be used.</summary>
    public KeyspaceState? Read()
    {
        try
        {
            var bytes = File.ReadAllBytes(plan.CacheFile!);
            var length = bytes.Length - SHA256.HashSizeInBytes;
            if (length < 0 || !SHA256.HashData(bytes.AsSpan(0, length)).AsSpan().SequenceEqual(bytes.AsSpan(length)))
            {
                throw new InvalidDataException("It is corrupted.");
            }

            using var reader = new BinaryReader(new MemoryStream(bytes, 0, length));
            if (reader.ReadString() != Header || reader.ReadString() != Selection)
            {
                throw new InvalidDataException("It is for another keyspace, other prefixes or another version of the package.");
            }

            var (cursor, revision, rows) = (reader.ReadString(), reader.ReadInt64(), new RowSet());
            for (var left = reader.ReadInt32(); left > 0; left--)
            {
                rows.Put(new(reader.ReadString(), reader.ReadBoolean() ? reader.ReadString() : null, reader.ReadInt64()));
            }

            return new(cursor, revision, rows.Snapshot());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            if (e is not (FileNotFoundException or DirectoryNotFoundException))
            {
                plan.Logger.CacheNotRead(plan.CacheFile!, e.Message);
            }

            return null;
        }
    }

    public void Offer(Content state)
    {
        lock (_gate)
        {
            _pending = state;
            if (!_isScheduled && !_isDisposed)
            {
                _isScheduled = true;
                _timer?.Change(s_period, Timeout.InfiniteTimeSpan);
                _timer ??= plan.Time.CreateTimer(_ => Flush(), null, TimeSpan.Zero, Timeout.InfiniteTimeSpan);
            }
        }
    }

    private void Flush()
    {
        lock (_writing)
        {
            Content? state;
            lock (_gate)
            {
                (state, _pending, _isScheduled) = (_pending, null, false);
            }

            try
            {
                if (state is not null)
                {
                    PrivateFile.Replace(plan.CacheFile!, file => Write(file, state));
                    _hasFailed = false;
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                if (!_hasFailed)
                {
                    plan.Logger.CacheNotWritten(plan.CacheFile!, e.Message);
                }

                _hasFailed = true;
                lock (_gate)
                {
                    Offer(_pending ?? state!);
                }
            }
        }
    }

    private void Write(Stream file, Content state)
    {
        using var hash = SHA256.Create();
        using (var writer = new BinaryWriter(new BufferedStream(new CryptoStream(file, hash, CryptoStreamMode.Write, leaveOpen: true), 16 * 1024)))
        {
            writer.Write(Header);
            writer.Write(Selection);
            writer.Write(state.Cursor);
            writer.Write(state.Revision);
            writer.Write(state.Rows.Count());
            foreach (var row in state.Rows)
            {
                writer.Write(row.Key);
                writer.Write(row.Text is not null);
                if (row.Text is not null)
                {
                    writer.Write(row.Text);
                }

                writer.Write(row.Revision);
            }
        }

        file.Write(hash.Hash);
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _timer?.Dispose();
        }

        Flush();
    }
}
