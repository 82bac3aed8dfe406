using System.Text;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Storage.Tests;

/// <summary>
/// Goal: the cache keeps its limit and what is read often, gives only the bytes of a stub, and no fault of it reaches a caller. Method: a real cache of 2 MiB,
/// values that cannot be compressed, and its directory changed behind it.
/// </summary>
public sealed class ValueCacheTests : IDisposable
{
    private const int Limit = 2 << 20, ValueBytes = 32 << 10, Capacity = Limit / ValueBytes;

    private static readonly KeyspaceId Flags = new(1);

    private readonly TempDirectory _temp = new();
    private readonly FakeTimeProvider _time = new();
    private readonly DataDirectory _directory;
    private NodeStore _store;

    public ValueCacheTests()
    {
        _directory = DataDirectory.Take(_temp.Path);
        _store = Open(Limit);
    }

    private ValueCache Cache => _store.Cache;

    private string CachePath => _temp.Sub("cache");

    private long BytesOnDisk => Directory.Exists(CachePath) ? new DirectoryInfo(CachePath).EnumerateFiles("*.sst", SearchOption.AllDirectories).Sum(file => file.Length) : 0;

    private NodeStore Open(long limit) => NodeStore.Open(_directory, StoreOptions.For(NodeId.Parse("eu-0")) with { CacheBytes = limit, Time = _time, MinFreeDiskBytes = 0 });

    private void Restart(long limit = Limit, Action? whileStopped = null)
    {
        _store.Dispose();
        whileStopped?.Invoke();
        _store = Open(limit);
        Cache.Reopen();
    }

    private static byte[] KeyOf(int number) => Encoding.ASCII.GetBytes($"k{number}");

    private static byte[] ValueOf(int number)
    {
        var value = new byte[ValueBytes];
        new Random(number).NextBytes(value);
        return value;
    }

    /// <summary>A cache leaves out a write while its flushes are behind.</summary>
    private void Put(int number)
    {
        var value = ValueOf(number);
        Assert.True(SpinWait.SpinUntil(
            () =>
            {
                Cache.Put(Flags, KeyOf(number), value);
                return Cache.Find(Flags, KeyOf(number), Stub.Of(value)) is not null || Cache.Problem is not null;
            },
            Eventually.Deadline));
    }

    private bool Has(int key, int? value = null)
    {
        var expected = ValueOf(value ?? key);
        var found = Cache.Find(Flags, KeyOf(key), Stub.Of(expected));
        Assert.True(found is null || found.AsSpan().SequenceEqual(expected));
        return found is not null;
    }

    [Fact]
    public void A_value_is_found_only_by_its_key_and_stub_also_after_a_restart_and_a_refresh_adds_no_key()
    {
        Cache.Reopen();
        Assert.False(Directory.Exists(CachePath));
        Put(1);
        Assert.Equal((true, false, false), (Has(1), Has(1, value: 2), Has(2, value: 1)));
        Assert.Null(Cache.Find(new(2), KeyOf(1), Stub.Of(ValueOf(1))));

        Restart();
        Assert.True(Has(1));
        Cache.Refresh(Flags, KeyOf(1), ValueOf(3));
        Cache.Refresh(Flags, KeyOf(2), ValueOf(2));
        Assert.Equal((false, true, false), (Has(1), Has(1, value: 3), Has(2)));
    }

    [Fact]
    public void A_full_cache_keeps_its_limit_and_the_value_that_is_read_and_follows_a_lower_limit()
    {
        for (var number = 0; number < Capacity * 3 / 2; number++)
        {
            Put(number);
            Assert.True(Has(0), $"The value that is read has gone after {number} others.");
        }

        Assert.False(Has(1));
        Restart(Limit / 4, () => Assert.InRange(BytesOnDisk, Limit / 4, Limit));
        Assert.True(Has((Capacity * 3 / 2) - 1));
        _store.Dispose();
        Assert.InRange(BytesOnDisk, 1, Limit / 4);
    }

    [Fact]
    public void A_limit_of_zero_stores_nothing_and_frees_the_cache_from_before()
    {
        Put(1);
        Restart(limit: 0);
        Cache.Put(Flags, KeyOf(1), ValueOf(1));
        Assert.Equal((false, false), (Has(1), Directory.Exists(CachePath)));
    }

    [Theory]
    [InlineData("CURRENT")]
    [InlineData("*.sst")]
    [InlineData(null)]
    public void A_cache_with_a_corrupted_file_or_a_deleted_directory_begins_again_after_a_minute(string? file)
    {
        Put(0);
        if (file is null)
        {
            Directory.Delete(CachePath, recursive: true);
            for (var number = 1; number < Capacity && Cache.Problem is null; number++)
            {
                Put(number);
            }
        }
        else
        {
            Restart(whileStopped: () =>
            {
                using var stream = File.OpenWrite(Directory.GetFiles(CachePath, file, SearchOption.AllDirectories).Single());
                stream.Write("corrupted"u8);
            });
        }

        Assert.False(Has(0));
        Assert.NotNull(Cache.Problem);
        Cache.Put(Flags, KeyOf(0), ValueOf(0));
        Assert.False(Has(0));

        _time.Advance(TimeSpan.FromMinutes(1));
        Put(0);
        Assert.Equal((true, null), (Has(0), Cache.Problem));
    }

    [Fact]
    public void The_newest_values_survive_a_crash()
    {
        using var crashed = new TempDirectory();
        Put(0);
        foreach (var file in Directory.GetFiles(CachePath, "*", SearchOption.AllDirectories).Where(file => Path.GetFileName(file) != "LOCK"))
        {
            var copy = crashed.Sub(Path.GetRelativePath(CachePath, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }

        Restart(whileStopped: () =>
        {
            Directory.Delete(CachePath, recursive: true);
            FileTree.Copy(crashed.Path, CachePath);
        });
        Assert.True(Has(0));
    }

    [Fact]
    public async Task Reads_and_writes_go_on_while_the_cache_is_closed_deleted_and_disposed()
    {
        var (uses, isOver) = (0, false);
        var (cache, value) = (Cache, ValueOf(0)[..1_000]);
        var users = Enumerable.Range(0, 2).Select(user => Task.Factory.StartNew(
            () =>
            {
                for (; !Volatile.Read(ref isOver); Interlocked.Increment(ref uses), Thread.Yield())
                {
                    cache.Put(Flags, KeyOf(user), value);
                    Assert.Equal(value, cache.Find(Flags, KeyOf(user), Stub.Of(value)) ?? value);
                }
            },
            TaskCreationOptions.LongRunning)).ToArray();
        try
        {
            foreach (var end in new Action[] { cache.Close, cache.Delete, cache.Close, _store.Dispose })
            {
                end();
                var before = Volatile.Read(ref uses);
                Assert.True(SpinWait.SpinUntil(() => Volatile.Read(ref uses) > before + 10, Eventually.Deadline));
            }
        }
        finally
        {
            Volatile.Write(ref isOver, true);
            await Task.WhenAll(users);
        }

        Assert.Null(cache.Problem);
        Assert.Null(cache.Find(Flags, KeyOf(0), Stub.Of(value)));
    }

    public void Dispose()
    {
        _store.Dispose();
        _directory.Dispose();
        _temp.Dispose();
    }
}
