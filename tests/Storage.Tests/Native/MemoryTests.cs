using Quicksilver.Model;
using Quicksilver.Storage.Native;
using Quicksilver.Testing;

namespace Quicksilver.Storage.Tests;

/// <summary>
/// Goal: the cache of a database bounds what its blocks, indexes and filters take, however many rows there are. Method: small rows, of which the
/// indexes alone are larger than the cache, written and then read all over the place; and the same after a restart.
/// </summary>
public sealed class MemoryTests : IDisposable
{
    private const int Rows = 8_000_000;
    private const int BatchRows = 10_000;
    private const int Reads = 200_000;

    private readonly TempDirectory _directory = new();

    [Fact(Explicit = true)]
    public void A_database_of_many_rows_stays_within_its_cache()
    {
        var options = StoreOptions.For(NodeId.Parse("hub-0"));
        var random = new Random(1);
        for (var isFirst = true; ; isFirst = false)
        {
            using var data = DataDirectory.Take(_directory.Path);
            using var store = NodeStore.Open(data, options);
            if (isFirst)
            {
                Write(store, random);
                store.Flush();
            }

            Span<byte> key = stackalloc byte[sizeof(long)];
            var found = 0;
            for (var i = 0; i < Reads; i++)
            {
                BitConverter.TryWriteBytes(key, random.NextInt64(Rows));
                using var row = store.ReadLatest(ColumnFamily.Data, key);
                found += row.Found ? 1 : 0;
            }

            Assert.Equal(Reads, found);
            var memory = store.MemoryBytes.ToDictionary(kind => kind.Kind, kind => kind.Bytes);
            TestContext.Current.TestOutputHelper?.WriteLine(
                $"{store.TableBytes.Sum(tables => tables.Bytes) >> 20} MiB of tables; {string.Join(", ", memory.Select(kind => $"{kind.Key} {kind.Value / 1024.0 / 1024:0.0} MiB"))}");
            Assert.InRange(memory["cache"] + memory["tables"], 0, 2 * options.BlockCacheBytes);
            if (!isFirst)
            {
                return;
            }
        }
    }

    private static void Write(NodeStore store, Random random)
    {
        var value = new byte[24];
        var batch = new WriteBatchBuilder();
        for (long row = 0; row < Rows;)
        {
            batch.Clear();
            for (var i = 0; i < BatchRows; i++, row++)
            {
                random.NextBytes(value);
                batch.Put(store.Database.FamilyId(ColumnFamily.Data), BitConverter.GetBytes(row), value);
            }

            store.Commit(batch, store.Progress);
            if (row % 500_000 == 0)
            {
                // As a node does every few seconds.
                store.BoundIndexes();
            }
        }
    }

    public void Dispose() => _directory.Dispose();
}
