using System.Buffers;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;

// GATEWAY DIRECTORY KEYSPACE...: embeds a replica of these keyspaces, and prints the key "key" of each from its own disk.
var builder = Host.CreateEmptyApplicationBuilder(settings: null);
builder.Services.AddQuicksilverReplica(options =>
{
    (options.NodeId, options.Region, options.DataDirectory, options.StartTimeout) = ("app-0", "app", args[1], TimeSpan.FromMinutes(1));
    options.Upstreams.Add(args[0]);
    foreach (var keyspace in args[2..])
    {
        options.Keyspaces.Add(keyspace);
    }
});

using var host = builder.Build();
await host.StartAsync();
var replica = host.Services.GetRequiredService<IQuicksilverReplica>();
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

await host.StopAsync();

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
