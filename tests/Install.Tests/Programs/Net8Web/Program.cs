using System.Security.Cryptography;
using Quicksilver.Client;
using Quicksilver.Model;

var builder = WebApplication.CreateBuilder(args);
builder.AddQuicksilverClient(options => options.Deadline = TimeSpan.FromMinutes(1)).AddTable<Price>(builder.Configuration["Keyspace"]!);
var app = builder.Build();
app.MapGet("/", (ITable<Price> prices) => $"{prices.Current["tea"].Cents}");
app.MapGet("/calls", async (IQuicksilverClient client) =>
{
    List<string> lines = [$"runtime {Environment.Version.Major}"];
    await client.Catalog.CreateAsync("net8-calls");
    var keys = client.Keyspace("net8-calls");

    await keys.PutAsync("a", "1");
    await keys.PutJsonAsync("b", new Price(2));
    await keys.UpdateJsonAsync<Price>("b", price => new(price!.Cents + 1));
    lines.Add($"json {(await keys.GetJsonAsync<Price>("b"))!.Value!.Cents}");

    var text = client.Session.ToString()!;
    lines.Add($"session {SessionToken.TryParse(text, out var token) && token == client.Session} {SessionToken.TryParse($"{text[..^1]}!", out _)}");
    client.Session = token;

    var replaced = await keys.ReplaceAsync(new Dictionary<string, string> { ["a"] = "4", ["c"] = "5" });
    lines.Add($"replace {replaced.Added} {replaced.Changed} {replaced.Deleted}");
    await foreach (var row in keys.ScanAsync())
    {
        lines.Add($"scan {row.Key}={row.Entry.Text}");
    }

    var large = RandomNumberGenerator.GetBytes(3 << 20);
    await keys.PutAsync("large", large);
    var read = (await keys.GetAsync("large"))!.Value.ToArray();
    lines.Add($"large {read.SequenceEqual(large)}");
    return string.Join('\n', lines);
});
app.Run();

internal sealed record Price(int Cents);
