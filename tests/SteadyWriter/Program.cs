using System.Globalization;
using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Processes.Tests;
using Quicksilver.Model;
using Quicksilver.Testing.Checkers;

if (args is ["--fragile", var node, var settings])
{
    await FragileApplication.RunAsync(node, settings);
    return;
}

if (args is ["--table", var address, var table, .. var prefixes])
{
    await TableApplication.RunAsync(address, table, prefixes is [] ? [""] : prefixes);
    return;
}

if (args is [("--list-job" or "--list-reader") and var role, var listGateway, var name, var keys, var valueBytes, var certificate])
{
    var list = new VersionedList(int.Parse(keys, CultureInfo.InvariantCulture), int.Parse(valueBytes, CultureInfo.InvariantCulture));
    var options = new QuicksilverClientOptions { Gateways = { listGateway }, Certificate = certificate is "" ? null : certificate };
    await using var client = new QuicksilverClient(options, TimeProvider.System, NullLoggerFactory.Instance);
    static void Print(ListRead read) => Console.WriteLine($"{read.Reader} {read.Version} {read.Revision.Value} {read.Mixture}");
    await (role == "--list-job"
        ? ListJobProgram.RunAsync(client.Keyspace(name), list)
        : new ListReading(client.Keyspace(name), list, Print, CancellationToken.None).RunAsync());
    return;
}

// KEYSPACE NAME CERTIFICATE GATEWAY...: puts a new key and gets it, up to ten times a second, as an application with the defaults of the SDK. Says of
// each call when it ended, which it was, how many milliseconds it took and whether it was right. Ends with its input.
// With --scan as NAME it prints all keys and values instead, and with --fill=N it writes N MiB of random values.
await using var services = new ServiceCollection()
    .AddQuicksilverClient(options =>
    {
        options.Certificate = args[2];
        foreach (var gateway in args[3..])
        {
            options.Gateways.Add(gateway);
        }
    })
    .BuildServiceProvider();
var keyspace = services.GetRequiredService<IQuicksilverClient>().Keyspace(args[0]);
if (args[1] == "--scan")
{
    // The scan is in the session of this read: it has all writes acknowledged before, and the region answers it.
    await keyspace.GetAsync("any", ReadOptions.Linearizable);
    await foreach (var row in keyspace.ScanAsync())
    {
        Console.WriteLine($"{row.Key} {row.Entry.Text}");
    }

    return;
}

if (args[1].Split('=') is ["--fill", var mebibytes])
{
    const int ValuesPerMebibyte = 64;
    var count = ValuesPerMebibyte * int.Parse(mebibytes, CultureInfo.InvariantCulture);
    await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = ValuesPerMebibyte }, async (index, stop) =>
    {
        var bytes = RandomNumberGenerator.GetBytes((1 << 20) / ValuesPerMebibyte);
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                await keyspace.PutAsync($"{index:000000}", bytes, cancellation: stop);
                return;
            }
            catch (QuicksilverException e) when (attempt < 5)
            {
                await Console.Error.WriteLineAsync(e.Message, CancellationToken.None);
            }
        }
    });
    return;
}

var enough = Task.Run(Console.In.ReadToEnd);
using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
for (var number = 0; !enough.IsCompleted; number++)
{
    var (key, value) = ($"{args[1]}/{number:000000}", $"{number}");
    var isWritten = await SayAsync("put", key, async () => (await keyspace.PutAsync(key, value)).Status == CommitStatus.Committed);
    if (isWritten)
    {
        await SayAsync("get", key, async () => (await keyspace.GetAsync(key))?.Text == value);
    }

    await timer.WaitForNextTickAsync();
}

static async Task<bool> SayAsync(string call, string key, Func<Task<bool>> make)
{
    var start = TimeProvider.System.GetTimestamp();
    string ended;
    try
    {
        ended = await make() ? "right" : "wrong";
    }
    catch (QuicksilverException e)
    {
        ended = $"{e.Code}, {e.Outcome}: {e.Message.ReplaceLineEndings(" ")}";
    }

    Console.WriteLine($"{TimeProvider.System.GetUtcNow():HH:mm:ss.fff} {call} {key} {TimeProvider.System.GetElapsedTime(start).TotalMilliseconds:0} {ended}");
    return ended == "right";
}
