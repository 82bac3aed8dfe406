var builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions { Args = args, DisableDashboard = true, AllowUnsecuredTransport = true });

// The application reads one setting through its connection string.
var web = builder.AddExecutable(
    "web", "sh", ".", "-c", "curl -sS --noproxy 127.0.0.1 \"$ConnectionStrings__quicksilver/v1/shop/base/Shop/Title\" >seen.txt 2>&1");

// snippet: aspire
var quicksilver = builder.AddQuicksilver("qs")
    .WithKeyspace("shop", "shop.json", prefix: "base/")
    .WithKeyspace("flags");

web.WithReference(quicksilver).WaitFor(quicksilver);
// end snippet

using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(3));
await using var app = builder.Build();
await app.StartAsync(limit.Token);
await app.ResourceNotifications.WaitForResourceHealthyAsync("qs", WaitBehavior.StopOnResourceUnavailable, limit.Token);
await app.ResourceNotifications.WaitForResourceAsync("web", KnownResourceStates.TerminalStates, limit.Token);

var connection = await quicksilver.Resource.ConnectionStringExpression.GetValueAsync(limit.Token);
using var http = new HttpClient();
Console.WriteLine($"connection: {connection}");
Console.WriteLine($"flags: {(await http.GetAsync($"{connection}/v1/flags", limit.Token)).StatusCode}");
Console.WriteLine($"web saw: {await File.ReadAllTextAsync("seen.txt", limit.Token)}");
await app.StopAsync(limit.Token);
