using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Tables;

/// <summary>
/// Each call of a live table at a usual size and at ten times that, with products of mixed size under random keys. It uses only the
/// public API. The time of a change runs from the write until a listener has it, so it includes the hub's commit.
/// </summary>
internal sealed class Calls(string node, string directory)
{
    private const int Categories = 20;

    private static readonly TimeProvider s_time = TimeProvider.System;
    private static readonly TableIndex<Product, string> s_byCategory = new(product => product.Category);
    private static readonly TableIndex<Product, string> s_byBarcode = new(product => product.Barcode);
    private static readonly string[] s_words = ["Käse", "crème", "緑茶", "молоко", "jalapeño", "oak", "steel", "قهوة", "żurek", "🍋"];

    private readonly Random _random = new(1);
    private readonly OrderedDictionary<string, List<double>> _results = [];

    public async Task MeasureAsync()
    {
        // The first rounds only warm up.
        foreach (var (round, count) in ((int[])[5_000, 5_000, 5_000, 20_000, 200_000]).Index())
        {
            await MeasureAsync(round, count);
        }

        Console.WriteLine("| call | 20,000 rows | 200,000 rows | ratio |\n| --- | --- | --- | --- |");
        foreach (var (call, all) in _results)
        {
            Console.WriteLine($"| {call} | {all[^2]:N2} | {all[^1]:N2} | {all[^1] / all[^2]:F1} |");
        }
    }

    private async Task MeasureAsync(int round, int count)
    {
        // The writer has its own client, so that the tables learn nothing from its answers.
        await using var writer = new QuicksilverClient(node);
        await using var reader = new QuicksilverClient(node);
        var (name, file) = ($"products-{round}", Path.Combine(directory, $"products-{round}"));
        await writer.Catalog.CreateAsync(name);
        await writer.Catalog.CreateAsync($"other-{round}");
        var (written, other, read) = (writer.Keyspace(name), writer.Keyspace($"other-{round}"), reader.Keyspace(name));
        var keys = Enumerable.Range(0, count).Select(_ => NewKey()).ToArray();
        foreach (var part in keys.Chunk(2_000))
        {
            await written.CommitAsync([], Array.ConvertAll(part, Put), new() { Deadline = TimeSpan.FromMinutes(1) });
        }

        Add("stored value, bytes", Enumerable.Range(0, 10_000).Average(_ => NewValue().Length));
        await LoadAsync("first load", read, () => new());
        await LoadAsync("load, index of 20 keys", read, () => new() { Indexes = { s_byCategory } });
        await LoadAsync("load, index of unique keys", read, () => new() { Indexes = { s_byBarcode } });
        await StartFromFileAsync(name, file);
        Add("CacheFile, bytes per row", new FileInfo(file).Length / (double)count);

        await FollowAsync("plain", new(), async table =>
        {
            Time("lookup, ns", i => table.Current.ContainsKey(keys[i % count]));
            Time("lookup of a missing key, ns", _ => table.Current.ContainsKey("nobody/none"));
            Add("enumeration, ns per row", 1e6 / count * await MedianAsync(() =>
                TimeAsync(() => Task.FromResult(table.Current.Sum(row => row.Value.Price)))));
            Add("WaitForAsync of an unrelated revision, ms", await MedianAsync(async () =>
            {
                var put = await other.PutAsync("key", "value");
                return await TimeAsync(() => table.WaitForAsync(put.Revision).AsTask());
            }));
        });
        await FollowAsync("indexes", new() { Indexes = { s_byCategory, s_byBarcode } }, table =>
        {
            var barcodes = Array.ConvertAll(keys, key => new string(table.Current[key].Barcode));
            var categories = table.Current.Values.Select(product => product.Category).Distinct().ToArray();
            Time("Find of a unique key, ns", i => table.Current.Find(s_byBarcode, barcodes[i % count]).Count == 1);
            Time("Find of one of 20 keys, ns", i => table.Current.Find(s_byCategory, categories[i % Categories]).Count > 0);
            return Task.CompletedTask;
        });
        await FollowAsync("file", new() { CacheFile = $"{file}.followed" }, _ => Task.CompletedTask);

        async Task FollowAsync(string kind, TableOptions<Product> options, Func<ITable<Product>, Task> readAsync)
        {
            var before = await SettledMemoryAsync();
            await using var table = await read.OpenTableAsync(options);
            Add($"{kind}: memory, bytes per row", (await SettledMemoryAsync() - before) / (double)count);
            await readAsync(table);

            string Any() => keys[_random.Next(count)];
            async Task<Mutation[]> AfterPutsAsync(Func<string, Mutation> deletion)
            {
                var key = NewKey();
                await ChangeAsync(written, table, [Put($"{key}/a"), Put($"{key}/b")]);
                return [deletion(key)];
            }

            await ChangesAsync($"{kind}: put", written, table, () => Task.FromResult<Mutation[]>([Put(Any())]));
            await ChangesAsync($"{kind}: delete", written, table, () => AfterPutsAsync(key => Mutation.Delete($"{key}/a")));
            await ChangesAsync($"{kind}: prefix delete", written, table, () => AfterPutsAsync(key => Mutation.DeletePrefix($"{key}/")));
            await ChangesAsync($"{kind}: 1,000 puts", written, table, () =>
                Task.FromResult<Mutation[]>([.. Enumerable.Range(0, count).Select(_ => Any()).Distinct().Take(1_000).Select(Put)]));
            Add($"{kind}: disposal after the changes, ms", await TimeAsync(() => table.DisposeAsync().AsTask()));
        }
    }

    private async Task StartFromFileAsync(string keyspace, string file)
    {
        // A socket that does not listen refuses connections, like a node that is down. A file must name an address of its reader.
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using (var both = new QuicksilverClient($"{node},http://{socket.LocalEndPoint}"))
        {
            await (await both.Keyspace(keyspace).OpenTableAsync<Product>(new() { CacheFile = file })).DisposeAsync();
        }

        foreach (var (state, address) in new[] { ("no node", $"http://{socket.LocalEndPoint}"), ("node up", node) })
        {
            await using var client = new QuicksilverClient(address);
            await LoadAsync($"start from CacheFile, {state}", client.Keyspace(keyspace), () => new() { CacheFile = file });
        }
    }

    private async Task LoadAsync(string call, IKeyspace keyspace, Func<TableOptions<Product>> options) =>
        Add($"{call}, ms", await MedianAsync(async () =>
        {
            GC.Collect();
            var start = s_time.GetTimestamp();
            await using var table = await keyspace.OpenTableAsync(options());
            return s_time.GetElapsedTime(start).TotalMilliseconds;
        }));

    /// <summary>The allocations are those of the whole process, so they include the write.</summary>
    private async Task ChangesAsync(string call, IKeyspace keyspace, ITable<Product> table, Func<Task<Mutation[]>> prepare)
    {
        List<(double Milliseconds, double Bytes, double KeysMicroseconds)> all = [];
        Add($"{call}, ms", await MedianAsync(async () =>
        {
            all.Add(await ChangeAsync(keyspace, table, await prepare()));
            return all[^1].Milliseconds;
        }));
        Add($"{call}, KiB allocated", Median(all.Select(change => change.Bytes)) / 1024);
        if (call.StartsWith("plain", StringComparison.Ordinal))
        {
            Add($"{call}, Keys of a listener, µs", Median(all.Select(change => change.KeysMicroseconds)));
        }
    }

    private static async Task<(double, double, double)> ChangeAsync(IKeyspace keyspace, ITable<Product> table, Mutation[] mutations)
    {
        var arrived = new TaskCompletionSource<TableChange<Product>>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var subscription = table.OnChange(change => { arrived.TrySetResult(change); });
        var (before, start) = (GC.GetTotalAllocatedBytes(precise: true), s_time.GetTimestamp());
        var commit = keyspace.CommitAsync([], mutations);
        var change = await arrived.Task.WaitAsync(TimeSpan.FromSeconds(30), s_time);
        var (elapsed, bytes) = (s_time.GetElapsedTime(start), GC.GetTotalAllocatedBytes(precise: true) - before);
        await commit;
        start = s_time.GetTimestamp();
        return change.Keys.Count >= mutations.Length
            ? (elapsed.TotalMilliseconds, bytes, s_time.GetElapsedTime(start).TotalMicroseconds)
            : throw new InvalidOperationException("A change lacks keys.");
    }

    private string NewKey() => $"{_random.GetHexString(_random.Next(10, 24), lowercase: true)}-{Words(1)}";

    private string Words(int count) => string.Join(' ', _random.GetItems(s_words, count));

    private Mutation Put(string key) => Mutation.Put(key, NewValue());

    /// <summary>One product in 50 has a description of some kilobytes.</summary>
    private byte[] NewValue() => JsonSerializer.SerializeToUtf8Bytes(
        new Product(Words(3), $"category {_random.Next(Categories)}", _random.GetHexString(14), _random.Next(100_000) / 100m,
            _random.GetItems(s_words, _random.Next(6)), Words(_random.Next(50) == 0 ? 400 : _random.Next(12))),
        Product.Json);

    /// <summary>A table that was just disposed may still be on the stack of a thread.</summary>
    private static async Task<long> SettledMemoryAsync()
    {
        await Task.Delay(300);
        return GC.GetTotalMemory(forceFullCollection: true);
    }

    /// <summary>Adds the nanoseconds of one call in the best of 10 short rounds.</summary>
    private void Time(string call, Predicate<int> action)
    {
        var calls = 0;
        Add(call, Enumerable.Range(0, 10).Min(_ =>
        {
            var (start, first) = (s_time.GetTimestamp(), calls);
            while (s_time.GetElapsedTime(start).TotalMilliseconds < 25)
            {
                for (var end = calls + 100; calls < end; calls++)
                {
                    action(calls);
                }
            }

            return s_time.GetElapsedTime(start).TotalNanoseconds / (calls - first);
        }));
    }

    private static async Task<double> TimeAsync(Func<Task> action)
    {
        var start = s_time.GetTimestamp();
        await action();
        return s_time.GetElapsedTime(start).TotalMilliseconds;
    }

    /// <summary>Returns the median milliseconds of the calls that begin within 300 ms of measured time, which are at most 31.</summary>
    private static async Task<double> MedianAsync(Func<Task<double>> measure)
    {
        List<double> times = [];
        while (times.Count < 31 && times.Sum() < 300)
        {
            times.Add(await measure());
        }

        return Median(times);
    }

    private static double Median(IEnumerable<double> values) => values.Order().ElementAt((values.Count() - 1) / 2);

    private void Add(string call, double result) => _results[call] = [.. _results.GetValueOrDefault(call, []), result];

    private sealed record Product(string Name, string Category, string Barcode, decimal Price, string[] Tags, string Description)
    {
        public static JsonSerializerOptions Json { get; } =
            new(JsonSerializerOptions.Web) { Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    }
}
