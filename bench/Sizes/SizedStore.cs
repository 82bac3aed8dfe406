using System.Globalization;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Storage.Native;
using Quicksilver.Testing;

namespace Quicksilver.Sizes;

/// <summary>
/// The store of a hub member with a given number of keys, without Raft. They come in tables that are written aside, as those of a snapshot
/// do: to put them one by one would take most of the time.
/// </summary>
internal sealed class SizedStore : IDisposable
{
    public const int EntryPuts = 100;
    private const int KeyBytes = 24;
    private const int ValueBytes = 100;
    private const int ScanRows = 1_000;
    private const int FileRows = 1_000_000;
    private const int Expiring = 100_000;

    private static readonly KeyspaceId Quiet = new(2);

    private readonly HubStore _hub;
    private readonly Random _random = new(1);
    private readonly byte[] _key = new byte[KeyBytes];
    private ReadOnlyMemory<byte>[] _entry = [];
    private Revision _seen;

    public SizedStore(string directory, int keys, long blockCacheBytes)
    {
        Keys = keys;
        var options = new NodeStoreOptions { Node = NodeId.Parse("hub-0"), BlockCacheBytes = blockCacheBytes };
        _hub = new(Path.Combine(directory, "hub-0"), options: options);
        _hub.ApplyOne(_hub.Commands.Create("quiet"));
        Fill(directory, options);

        // What the database does with indexes depends on its size when it opens.
        _hub.Reopen();
    }

    public int Keys { get; }

    public long TableBytes => _hub.Store.TableBytes.Sum(family => family.Bytes);

    private void Fill(string directory, NodeStoreOptions options)
    {
        var pinsIndexes = (long)Keys * (KeyBytes + ValueBytes) <= Database.MaxPinned(options.BlockCacheBytes);
        var paths = Enumerable.Range(0, (Keys + FileRows - 1) / FileRows).Select(file => Path.Combine(directory, $"{file}.sst")).ToArray();
        Parallel.For(0, paths.Length, new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount }, file =>
        {
            using var table = new TableFile(paths[file], ColumnFamily.Data, pinsIndexes);
            var random = new Random(file);
            var (dataKey, value, row) = (new byte[StorageKeys.KeyspaceBytes + KeyBytes], new byte[ValueBytes], new ByteWriter());
            for (var number = file * FileRows; number < Math.Min(Keys, (file + 1) * FileRows); number++)
            {
                WriteKey(dataKey.AsSpan(StorageKeys.KeyspaceBytes), number);
                StorageKeys.WriteData(dataKey, HubStore.Flags, dataKey.AsSpan(StorageKeys.KeyspaceBytes).ToArray());
                random.NextBytes(value);
                row.Clear();
                DataRow.Write(row, new(1), LogTime.None, default, value);
                table.Put(dataKey, row.WrittenSpan);
            }

            table.Finish();
        });
        _hub.Store.Database.Ingest(ColumnFamily.Data, paths);
        foreach (var path in paths)
        {
            File.Delete(path);
        }
    }

    private static void WriteKey(Span<byte> key, int number)
    {
        "key-"u8.CopyTo(key);
        number.TryFormat(key[4..], out _, "D20", CultureInfo.InvariantCulture);
    }

    private ReadOnlySpan<byte> AnyKey()
    {
        WriteKey(_key, _random.Next(Keys));
        return _key;
    }

    public void Get()
    {
        using var view = _hub.Store.AcquireView();
        using var row = view.Get(HubStore.Flags, AnyKey());
        Require(row.Found);
    }

    public void ReadAll()
    {
        using var view = _hub.Store.AcquireView();
        using var rows = view.OpenRows(HubStore.Flags);
        for (var more = rows.Seek([]); more; more = rows.Next())
        {
            // Into the cache, that is all.
        }
    }

    public void Scan()
    {
        using var view = _hub.Store.AcquireView();
        using var rows = view.OpenRows(HubStore.Flags, default, AnyKey(), default);
        var left = ScanRows;
        for (var more = rows.Seek([]); more && left > 0; more = rows.Next())
        {
            left--;
        }
    }

    /// <summary>Makes the next entry of puts to keys that are there.</summary>
    public void Prepare() => Prepare(timeToLive: null);

    private void Prepare(TimeSpan? timeToLive)
    {
        _hub.Commands.IssuedAt = _hub.Now = _hub.Now.Add(TimeSpan.FromMilliseconds(10));
        _entry = [.. Enumerable.Range(0, EntryPuts).Select(_ =>
        {
            var value = new byte[ValueBytes];
            _random.NextBytes(value);
            return _hub.Commands.Transaction(HubStore.Flags, [Mutation.Put(Key.From(AnyKey()), value, timeToLive: timeToLive)]);
        })];
    }

    public void Put() => Require(_hub.Apply(_entry).All(outcome => outcome.IsSuccess));

    /// <summary>Something for a watch to look at: a change elsewhere.</summary>
    public void Write()
    {
        _seen = _hub.Store.Progress.Position.Revision;
        Prepare();
        Put();
    }

    /// <summary>A look of a watch at a keyspace that did not change.</summary>
    public void Look()
    {
        using var view = _hub.Store.AcquireView();
        using var changes = view.OpenChanges(Quiet);
        Require(!changes.Seek(_seen.Next));
    }

    /// <summary>Lets keys expire that are everywhere among the others; the time for each.</summary>
    public TimeSpan Expire(TimeProvider time)
    {
        var timeToLive = TimeSpan.FromHours(1);
        for (var done = 0; done < Expiring; done += EntryPuts)
        {
            Prepare(timeToLive);
            Put();
        }

        _hub.Commands.IssuedAt = _hub.Now = _hub.Now.Add(timeToLive);
        var start = time.GetTimestamp();
        Expiry after = default;
        while (true)
        {
            List<Expiry> due;
            using (var view = _hub.Store.AcquireView())
            {
                due = ExpiryCursor.ReadDue(view, after, _hub.Now, 1_000);
            }

            if (due.Count == 0)
            {
                return time.GetElapsedTime(start) / Expiring;
            }

            Require(_hub.ApplyOne(_hub.Commands.Expire(HubStore.Flags, due)).IsSuccess);
            after = due[^1];
        }
    }

    private static void Require(bool isSo)
    {
        if (!isSo)
        {
            throw new InvalidOperationException("The store did not answer as it should.");
        }
    }

    public void Dispose() => _hub.Dispose();
}
