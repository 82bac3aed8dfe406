// A hub and an application in one process. Memory is the growth of the managed heap since before the load, so it includes that of the hub.
using System.Globalization;
using System.Net;
using System.Net.Http.Json;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;

const int Port = 24_700;
if (args is ["--serve", var node, var served])
{
    await Quicksilver.Settings.Requests.ServeAsync(node, served);
    return;
}

var ofRequests = args is ["--requests", ..];
var hasMode = args is ["--requests" or "--segments" or "--reads" or "--calls", ..];
if (!int.TryParse(args.Skip(hasMode ? 1 : 0).FirstOrDefault("120"), CultureInfo.InvariantCulture, out var seconds) || seconds < 1)
{
    Console.WriteLine("usage: bench/settings.sh [--requests|--segments|--reads|--calls] [SECONDS]");
    return;
}

var (time, directory) = (TimeProvider.System, Directory.CreateTempSubdirectory("quicksilver-bench-"));
try
{
    await using var hub = await NodeHost.StartAsync(
        new()
        {
            Role = NodeRole.Hub, NodeId = NodeId.Parse("hub"), Region = RegionName.Parse("hub"), DataDirectory = directory.FullName,
            Ports = new(Port, Port + 1, Port + 2), HubMembers = [new(NodeId.Parse("hub"), new(IPAddress.Loopback, Port + 3))],
        },
        time, logging => logging.SetMinimumLevel(LogLevel.None), default);
    using var http = new HttpClient { BaseAddress = new($"http://127.0.0.1:{hub.Settings.Ports.Http}/v1/") };
    if (ofRequests)
    {
        await Quicksilver.Settings.Requests.MeasureAsync(http, $"127.0.0.1:{hub.Settings.Ports.Gateway}", pairs: Math.Max(1, seconds / 4));
        return;
    }

    if (args is ["--calls", ..])
    {
        await new Quicksilver.Settings.Calls(http).MeasureAsync();
        return;
    }

    if (args is ["--reads", ..])
    {
        await Quicksilver.Settings.Reads.MeasureAsync(http, $"127.0.0.1:{hub.Settings.Ports.Gateway}", rounds: seconds);
        return;
    }

    if (args is ["--segments", ..])
    {
        await Quicksilver.Settings.Segments.MeasureAsync(http, pairs: Math.Max(1, seconds / 4));
        return;
    }

    await MeasureAsync(http, 10_000);
    await MeasureAsync(http, 100_000);
}
finally
{
    directory.Delete(recursive: true);
}

async Task MeasureAsync(HttpClient http, int count)
{
    var keyspace = $"s{count}";
    (await http.PutAsync(keyspace, null)).EnsureSuccessStatusCode();
    foreach (var batch in Enumerable.Range(0, count).Chunk(1_000))
    {
        (await http.PostAsJsonAsync(keyspace, new { mutations = batch.Select(i => new { put = $"Section{i / 100}/Key{i}", value = $"{i:D32}" }) })).EnsureSuccessStatusCode();
    }

    var before = GC.GetTotalMemory(true);
    string Memory() => $"{(GC.GetTotalMemory(true) - before) / 1048576.0:F1}";
    var start = time.GetTimestamp();
    using var settings = new ConfigurationManager();
    settings.AddQuicksilverConfiguration(keyspace, options =>
        (options.ConnectionString, options.StartTimeout) = (http.BaseAddress!.GetLeftPart(UriPartial.Authority), TimeSpan.FromMinutes(1)));
    Console.WriteLine($"{count} settings: loaded in {time.GetElapsedTime(start).TotalMilliseconds:F0} ms, {Memory()} MiB");

    var (acknowledged, seen, next) = (new long[seconds * 10], new long[seconds * 10], 0);
    var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
    using var subscription = ChangeToken.OnChange(((IConfiguration)settings).GetReloadToken, () =>
    {
        for (var last = settings.GetValue<int>("Counter"); next <= last; next++)
        {
            seen[next] = time.GetTimestamp();
        }

        _ = next == seen.Length && done.TrySetResult();
    });
    var memory = new List<string>();
    using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100), time);
    for (var i = 0; i < seen.Length && await timer.WaitForNextTickAsync(); i++)
    {
        if (i % (seconds * 2) == seconds)
        {
            memory.Add(Memory());
        }

        (await http.PutAsync($"{keyspace}/Counter", new StringContent($"{i}"))).EnsureSuccessStatusCode();
        acknowledged[i] = time.GetTimestamp();
    }

    await done.Task.WaitAsync(TimeSpan.FromMinutes(1), time);
    var delays = acknowledged.Zip(seen, (from, to) => Math.Max(0, time.GetElapsedTime(from, to).TotalMilliseconds)).Order().ToArray();
    Console.WriteLine($"  acknowledgement to application, ms: p50 {delays[delays.Length / 2]:F1}, p99 {delays[delays.Length * 99 / 100]:F1}, max {delays[^1]:F1}");
    Console.WriteLine($"  MiB over time: {string.Join(", ", memory)}");
}
