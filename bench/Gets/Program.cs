using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Model;

// Compares the rate and the allocations of gets, puts and lookups in two builds of this program. It uses only the API of the last release, so that
// bench/client.sh can build it in another checkout too. Arguments: orleans or http, an address, the other build, and the rounds.
// With the first two arguments only, it measures each cell that its standard input names.
await (args.Length == 2 ? MeasureAsync(args[0], args[1]) : CompareAsync(args[2], int.Parse(args[3], CultureInfo.InvariantCulture)));

// The speed of a shared machine changes within seconds, so the builds take turns in short rounds, and each pair gives one ratio.
async Task CompareAsync(string otherBuild, int rounds)
{
    const int WarmUpRounds = 8;
    using Process own = Start(Environment.ProcessPath!), other = Start(otherBuild);
    List<(string Cell, double Ratio, double Bytes, double OtherBytes)> pairs = [];
    for (var round = -WarmUpRounds; round < rounds; round++)
    {
        foreach (var cell in new[] { "get-1", "get-1-cancellable", "get-64", "put-1", "put-64", "lookup" })
        {
            var first = round % 2 == 0 ? await AskAsync(other, cell) : null;
            var (ours, theirs) = (await AskAsync(own, cell), first ?? await AskAsync(other, cell));
            pairs.Add((cell, ours[0] / theirs[0], ours[1], theirs[1]));
        }
    }

    foreach (var cell in pairs.GroupBy(pair => pair.Cell))
    {
        var sorted = cell.Skip(WarmUpRounds).OrderBy(pair => pair.Ratio).ToList();
        var median = sorted[rounds / 2];
        Console.WriteLine($"{args[0]} {cell.Key}: rate {median.Ratio:0.00} of the other's (quartiles {sorted[rounds / 4].Ratio:0.00} "
            + $"and {sorted[3 * rounds / 4].Ratio:0.00}), {median.Bytes} bytes for each call against {median.OtherBytes}");
    }

    own.Kill();
    other.Kill();

    Process Start(string file) => Process.Start(new ProcessStartInfo(file, args[..2]) { RedirectStandardInput = true, RedirectStandardOutput = true })!;
}

static async Task<double[]> AskAsync(Process build, string cell)
{
    await build.StandardInput.WriteLineAsync(cell);
    var answer = await build.StandardOutput.ReadLineAsync() ?? throw new InvalidOperationException("A build has ended.");
    return Array.ConvertAll(answer.Split(' '), number => double.Parse(number, CultureInfo.InvariantCulture));
}

static async Task MeasureAsync(string transport, string address)
{
    var time = TimeProvider.System;
    using var request = new CancellationTokenSource();
    await using var client = new QuicksilverClient(new() { Gateways = { address }, UseHttp = transport == "http" }, time, NullLoggerFactory.Instance);
    await client.Catalog.CreateAsync("gets");
    var keyspace = client.Keyspace("gets");
    Key[] keys = [.. Enumerable.Range(0, 1_000).Select(i => Key.From($"tenant-{i:D9}"))];
    await keyspace.CommitAsync([], [.. keys.Select(key => Mutation.Put(key, new byte[100]))]);
    await client.Catalog.CreateAsync("puts");
    var (written, names) = (client.Keyspace("puts"), Array.ConvertAll(keys, key => key.ToString()));
    await using var table = await keyspace.OpenTableAsync<byte[]>();
    while (await Task.Factory.StartNew(Console.ReadLine, default, TaskCreationOptions.LongRunning, TaskScheduler.Default) is { } cell)
    {
        var token = cell == "get-1-cancellable" ? request.Token : default;
        var (began, allocated) = (time.GetTimestamp(), GC.GetTotalAllocatedBytes(precise: true));
        var calls = (await Task.WhenAll(Enumerable.Range(0, cell.EndsWith("64", StringComparison.Ordinal) ? 64 : 1).Select(_ => CallAsync()))).Sum();
        Console.WriteLine($"{calls / time.GetElapsedTime(began).TotalSeconds:0} {(GC.GetTotalAllocatedBytes(precise: true) - allocated) / calls}");

        async Task<int> CallAsync()
        {
            var count = 0;
            while (time.GetElapsedTime(began).TotalMilliseconds < 300)
            {
                if (cell == "lookup")
                {
                    count += names.Count(name => table.Current.ContainsKey(name));
                }
                else if (cell.StartsWith("put", StringComparison.Ordinal))
                {
                    await written.PutAsync(keys[count++ % keys.Length], $"{time.GetTimestamp(),100}");
                }
                else
                {
                    _ = await keyspace.GetAsync(keys[count++ % keys.Length], cancellation: token) ?? throw new InvalidOperationException("A key is missing.");
                }
            }

            return count;
        }
    }
}
