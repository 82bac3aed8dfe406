using System.Security.Cryptography;
using System.Text.Json.Serialization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Quicksilver.Client;
using Quicksilver.Configuration;
using Quicksilver.Model;

var (node, name, gateway, patience) = (args[0], args[1], args[2], TimeSpan.FromMinutes(1));

// Our copier of this context is only made if there is one.
Orleans.Runtime.RequestContext.Set("tenant", "a");
await using var services = new ServiceCollection()
    .AddQuicksilverClient(options =>
    {
        options.Gateways.Add(gateway);
        (options.UseHttp, options.Deadline) = (gateway == node, patience);
    })
    .BuildServiceProvider();
IQuicksilverClient client;
try
{
    client = services.GetRequiredService<IQuicksilverClient>();
}
catch (NotSupportedException e)
{
    Console.WriteLine(e.Message);
    return;
}

await client.Catalog.CreateAsync(name);
var keys = client.Keyspace(name);

await keys.PutAsync("a", "1");
var entry = await keys.GetAsync("a");
Console.WriteLine($"get {entry!.Text}");

var result = await keys.CommitAsync([Condition.RevisionIs("a", entry.Revision)], [Mutation.Put("b", "2"u8.ToArray())]);
Console.WriteLine($"transaction {result.Status}");
Console.WriteLine($"scan {string.Join(' ', await keys.ScanAsync(new()).Select(row => $"{row.Key}={row.Entry.Text}").ToListAsync())}");

await foreach (var update in keys.WatchAsync(new() { Prefix = "c"u8.ToArray() }))
{
    if (update is WatchEvent.Changed { Changes: [Change.Put(var key, var changed)] })
    {
        Console.WriteLine($"watch {key}={changed.Text}");
        break;
    }

    await keys.PutAsync("c", "3");
}

await keys.PutJsonAsync("json", new Shop { Port = 1 }, Json.Default.Shop);
await keys.UpdateJsonAsync("json", shop => new Shop { Port = shop!.Port + 1 }, Json.Default.Shop);
Console.WriteLine($"json {(await keys.GetJsonAsync("json", Json.Default.Shop))!.Value!.Port}");

await keys.PutAsync("row", """{"unit_price":"4.50","is_sold":"t","day":"friday","sizes":"{1,2}","stock":"NULL"}""");
var edit = await keys.EditJsonAsync("row", old => old! with { UnitPrice = old.UnitPrice + 1 }, Json.Default.Product);
await using var table = await keys.OpenTableAsync<Product>(new() { Prefix = "row", JsonType = Json.Default.Product, StartTimeout = patience });
var product = (await table.WaitForAsync(edit.Revision))["row"];
Console.WriteLine($"table {product is { UnitPrice: 5.5m, IsSold: true, Day: DayOfWeek.Friday, Sizes: [1, 2], Stock: null }}");

var large = RandomNumberGenerator.GetBytes(3 << 20);
await keys.PutAsync("large", large);
Console.WriteLine($"large {(await keys.GetAsync("large"))!.Value.Span.SequenceEqual(large)}");

// The read waits until the region has the write.
await keys.PutAsync("base/Shop/Port", "80");
await keys.GetAsync("base/Shop/Port");
var builder = Host.CreateEmptyApplicationBuilder(null);
builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:quicksilver", $"Endpoint=http://{node}")]);
builder.AddQuicksilverConfiguration(name, options =>
{
    options.Prefixes.Add("base/");
    (options.StartTimeout, options.CacheFile) = (patience, $"{name}.cache");
    options.ValidateWith("Shop", section => section.Get<Shop>());
});
using var host = builder.Build();
await host.StartAsync();
using var limit = new CancellationTokenSource(patience);
using var poll = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
foreach (var (port, status) in new[] { ("abc", HealthStatus.Degraded), ("81", HealthStatus.Healthy) })
{
    await keys.PutAsync("base/Shop/Port", port);
    while ((await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status != status)
    {
        await poll.WaitForNextTickAsync(limit.Token);
    }

    Console.WriteLine($"setting {builder.Configuration["Shop:Port"]} after {port}");
}

await host.StopAsync();

internal sealed class Shop
{
    public int Port { get; set; }
}

internal sealed record Product(
    decimal UnitPrice, bool IsSold, int[] Sizes, int? Stock,
    [property: JsonConverter(typeof(JsonStringEnumConverter<DayOfWeek>))] DayOfWeek Day);

[JsonSerializable(typeof(Product))]
[JsonSerializable(typeof(Shop))]
internal sealed partial class Json : JsonSerializerContext;
