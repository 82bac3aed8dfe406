using System.Collections.Concurrent;
using System.Text.Json;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Tables;
using StackExchange.Redis;

// Compares a live table with a ConcurrentDictionary, a scan and Redis. Arguments: a connection string, and the address of Redis.
// In place of that address, --lookups measures only lookups and memory, and --calls DIRECTORY times each call of a table.
if (args is [var node, "--calls", var directory])
{
    await new Calls(node, directory).MeasureAsync();
    return;
}

var isShort = args[1] == "--lookups";
var time = TimeProvider.System;
await using var client = new QuicksilverClient(args[0]);
foreach (var count in new[] { 10_000, 1_000_000 })
{
    await client.Catalog.CreateAsync($"tenants-{count}");
    var keyspace = client.Keyspace($"tenants-{count}");
    foreach (var part in Enumerable.Range(0, count).Chunk(5_000))
    {
        await keyspace.CommitAsync([], [.. part.Select(i => Mutation.Put(KeyOf(i), JsonOf(i)))], new() { Deadline = TimeSpan.FromMinutes(1) });
    }

    Console.WriteLine($"{count} keys");
    await MeasureLoadAsync(keyspace, rounds: isShort ? 1 : count > 100_000 ? 3 : 61);

    // The last table is still on the stack of the thread that has disposed it.
    await Task.Delay(TimeSpan.FromSeconds(5));
    var before = GC.GetTotalMemory(forceFullCollection: true);
    await using var table = await keyspace.OpenTableAsync<Tenant>();
    var tableBytes = GC.GetTotalMemory(forceFullCollection: true) - before;
    var map = new ConcurrentDictionary<string, Tenant>(
        Enumerable.Range(0, count).Select(i => KeyValuePair.Create(KeyOf(i), JsonSerializer.Deserialize<Tenant>(JsonOf(i), JsonSerializerOptions.Web)!)));
    Print("memory, KiB", tableBytes / 1024.0, "map", (GC.GetTotalMemory(forceFullCollection: true) - before - tableBytes) / 1024.0);
    MeasureLookups(table, map);
    if (!isShort)
    {
        await MeasureFollowingAsync(keyspace, table);
    }
}

if (isShort)
{
    return;
}

await using var redis = await ConnectionMultiplexer.ConnectAsync(args[1]);
await redis.GetDatabase().StringSetAsync(KeyOf(0), JsonOf(0));
List<double> gets = [];
while (gets.Count < 30_000)
{
    gets.Add(await TimeAsync(() => redis.GetDatabase().StringGetAsync(KeyOf(0))));
}

Console.WriteLine($"A get of Redis, which crosses the network (loopback): {1e6 * Percentile(gets, 50):0} ns");

async Task MeasureLoadAsync(IKeyspace keyspace, int rounds)
{
    List<double> loads = [], scans = [], typedScans = [];
    for (var round = 0; round < rounds; round++)
    {
        scans.Add(await TimeAsync(async () => await keyspace.ScanAsync().CountAsync()));
        typedScans.Add(await TimeAsync(async () => await keyspace.ScanJsonAsync<Tenant>().CountAsync()));
        loads.Add(await TimeAsync(async () => await (await keyspace.OpenTableAsync<Tenant>()).DisposeAsync()));
    }

    Print("load, ms", Percentile(loads, 50), "scan", Percentile(scans, 50));
    Print("load, ms", Percentile(loads, 50), "scan that parses", Percentile(typedScans, 50));
}

void MeasureLookups(ITable<Tenant> table, ConcurrentDictionary<string, Tenant> map)
{
    var (random, count) = (new Random(1), map.Count);
    string[] keys = [.. Enumerable.Range(0, Math.Min(count, 500_000)).Select(_ => KeyOf(random.Next(count)))];
    string[] wanted = [.. Enumerable.Range(0, 500_000).Select(i => keys[i % keys.Length])];
    List<double> inTable = [], inMap = [];
    long allocated = 0;
    for (var round = 0; round < 21; round++)
    {
        inMap.Add(NanosecondsOf(key => map.TryGetValue(key, out _)));
        inTable.Add(NanosecondsOf(key => table.Current.TryGetValue(key, out _)));
    }

    Print("lookup, ns", Percentile(inTable, 50), "map", Percentile(inMap, 50));
    Console.WriteLine($"  {wanted.Length} lookups in the table allocate {allocated} bytes");

    double NanosecondsOf(Predicate<string> find)
    {
        var (began, before) = (time.GetTimestamp(), GC.GetAllocatedBytesForCurrentThread());
        var hasAll = Array.TrueForAll(wanted, find);
        allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        return hasAll ? time.GetElapsedTime(began).TotalNanoseconds / wanted.Length : throw new InvalidOperationException("A key is missing.");
    }
}

// 1,000 single writes a second for 20 s. The first half lets the runtime compile the code of both processes.
async Task MeasureFollowingAsync(IKeyspace keyspace, ITable<Tenant> table)
{
    var (random, began) = (new Random(2), time.GetTimestamp());
    var (paused, collections, allocated) = (GC.GetTotalPauseDuration(), GC.CollectionCount(0), GC.GetTotalAllocatedBytes());
    List<Task<(double Put, double Visible)>> writes = [];
    while (writes.Count < 20_000)
    {
        await Task.Delay(1);
        while (writes.Count < time.GetElapsedTime(began).TotalMilliseconds)
        {
            writes.Add(WriteAsync(due: writes.Count));
        }
    }

    var delays = (await Task.WhenAll(writes))[10_000..];
    Console.WriteLine($"  a write allocates {(GC.GetTotalAllocatedBytes() - allocated) / writes.Count} bytes; "
        + $"{GC.CollectionCount(0) - collections} collections paused for {(GC.GetTotalPauseDuration() - paused).TotalMilliseconds:0} ms");
    foreach (var percent in new[] { 50, 99 })
    {
        var visible = Percentile(delays.Select(delay => delay.Visible), percent);
        Print($"from the start of a put, p{percent}, ms", visible, "its answer", Percentile(delays.Select(delay => delay.Put), percent));
    }

    async Task<(double, double)> WriteAsync(int due)
    {
        var put = await keyspace.PutAsync(KeyOf(random.Next(table.Current.Count)), JsonOf(due));
        var answered = time.GetElapsedTime(began).TotalMilliseconds - due;
        await table.WaitForAsync(put.Revision);
        return (answered, time.GetElapsedTime(began).TotalMilliseconds - due);
    }
}

async Task<double> TimeAsync(Func<Task> run)
{
    var began = time.GetTimestamp();
    await run();
    return time.GetElapsedTime(began).TotalMilliseconds;
}

static void Print(string what, double table, string peer, double other) =>
    Console.WriteLine($"  {what}: table {table:0.#}, {peer} {other:0.#}, ratio {table / other:0.00}");

static double Percentile(IEnumerable<double> values, int percent)
{
    double[] sorted = [.. values.Order()];
    return sorted[sorted.Length * percent / 100];
}

static string KeyOf(int number) => $"tenant-{number}.example";

static string JsonOf(int number) => $$"""{"origin":"https://origin-{{number}}.example","weight":{{number % 100}}}""";

internal sealed record Tenant(string Origin, int Weight);
