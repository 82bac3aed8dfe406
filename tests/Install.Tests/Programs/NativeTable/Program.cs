using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Client;

await using var services = new ServiceCollection()
    .AddQuicksilverClient(options =>
    {
        options.Gateways.Add(args[0]);
        options.UseHttp = true;
    })
    .BuildServiceProvider();
await using var table = await services.GetRequiredService<IQuicksilverClient>().Keyspace(args[1])
    .OpenTableAsync<Price>(new() { JsonType = Json.Default.Price, StartTimeout = TimeSpan.FromMinutes(1) });
using var listener = table.OnChange(change => Console.WriteLine($"tea costs {change.Current["tea"].Cents}"));
Console.WriteLine($"native {!RuntimeFeature.IsDynamicCodeSupported}, tea costs {table.Current["tea"].Cents}");
Console.ReadLine();

internal sealed record Price(int Cents);

[JsonSourceGenerationOptions(PropertyNameCaseInsensitive = true)]
[JsonSerializable(typeof(Price))]
internal sealed partial class Json : JsonSerializerContext;
