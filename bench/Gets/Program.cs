using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Model;

// Prints the rate of gets, and the bytes that this process allocates for each. It uses only the API of version 0.5, so that
// bench/client.sh can build it in another checkout too. Arguments: a gateway, and the HTTP port of the same node.
var time = TimeProvider.System;
using var request = new CancellationTokenSource();
foreach (var (transport, address) in new[] { ("orleans", args[0]), ("http", args[1]) })
{
    await using var client = new QuicksilverClient(new() { Gateways = { address }, UseHttp = transport == "http" }, time, NullLoggerFactory.Instance);
    await client.Catalog.CreateAsync("gets");
    var keyspace = client.Keyspace("gets");
    Key[] keys = [.. Enumerable.Range(0, 1_000).Select(i => Key.From($"tenant-{i:D9}"))];
    await keyspace.CommitAsync([], [.. keys.Select(key => Mutation.Put(key, new byte[100]))]);

    // The first two cells let the runtime compile the code.
    (string? Name, int Callers, CancellationToken Token)[] cells =
        [(null, 64, default), (null, 1, default), ("get-1", 1, default), ("get-1-cancellable", 1, request.Token), ("get-64", 64, default)];
    foreach (var (name, callers, token) in cells)
    {
        var (began, allocated) = (time.GetTimestamp(), GC.GetTotalAllocatedBytes(precise: true));
        var gets = (await Task.WhenAll(Enumerable.Range(0, callers).Select(_ => CallAsync()))).Sum();
        if (name is not null)
        {
            var bytes = (GC.GetTotalAllocatedBytes(precise: true) - allocated) / gets;
            Console.WriteLine($"{transport} {name} {gets / time.GetElapsedTime(began).TotalSeconds:0}/s {bytes} bytes");
        }

        async Task<int> CallAsync()
        {
            var count = 0;
            while (time.GetElapsedTime(began).TotalSeconds < 3)
            {
                _ = await keyspace.GetAsync(keys[count++ % keys.Length], cancellation: token) ?? throw new InvalidOperationException("A key is missing.");
            }

            return count;
        }
    }
}
