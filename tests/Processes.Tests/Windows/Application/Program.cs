using System.Buffers;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Hosting;
using Quicksilver.Model;

// GATEWAY DIRECTORY KEYSPACE...: embeds a replica of these keyspaces, and prints the key "key" of each from its own disk.
var options = new QuicksilverReplicaOptions { NodeId = "app-0", Region = "app", DataDirectory = args[1], StartTimeout = TimeSpan.FromMinutes(1) };
options.Upstreams.Add(args[0]);
foreach (var keyspace in args[2..])
{
    options.Keyspaces.Add(keyspace);
}

await using var replica = new QuicksilverReplica(options, TimeProvider.System, NullLoggerFactory.Instance);
await replica.StartAsync(CancellationToken.None);
using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(1));
using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
foreach (var keyspace in args[2..])
{
    var value = new ArrayBufferWriter<byte>();
    while (!Has(keyspace, value))
    {
        await timer.WaitForNextTickAsync(patience.Token);
    }

    Console.WriteLine($"{keyspace}: {Encoding.UTF8.GetString(value.WrittenSpan)}");
}

bool Has(string keyspace, ArrayBufferWriter<byte> value)
{
    try
    {
        return replica.Keyspace(keyspace).TryGet("key"u8, value);
    }
    catch (QuicksilverException) when (!patience.IsCancellationRequested)
    {
        // A keyspace that was added is still being copied.
        return false;
    }
}
