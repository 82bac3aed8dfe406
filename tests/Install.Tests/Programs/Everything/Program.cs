using Microsoft.FeatureManagement;
using Quicksilver.Client;
using Quicksilver.Dashboard;
using Quicksilver.Hosting;

// The machine may be busy with others.
var patience = TimeSpan.FromMinutes(1);
var builder = WebApplication.CreateBuilder(args);
var settings = builder.Configuration;
using var http = new HttpClient();

#if HAS_HUB
await using var server = await Quicksilver.Testing.QuicksilverTestServer.StartAsync();
await server.SeedAsync("everything", new Dictionary<string, string> { ["sale"] = "on" });
(settings["Gateway"], settings["ConnectionStrings:quicksilver"]) = (server.Gateway, server.ConnectionString);
using var channel = Grpc.Net.Client.GrpcChannel.ForAddress(server.Endpoint);
Console.WriteLine(string.Join(
    ' ',
    $"grpc={(await new Grpc.Health.V1.Health.HealthClient(channel).CheckAsync(new())).Status}",
    $"explorer={(await http.GetAsync($"{server.Endpoint}docs/index.html")).StatusCode}",
    $"metrics={(await http.GetAsync($"{server.Endpoint}metrics")).StatusCode}"));
#endif

builder.UseOrleans(silo => silo.UseLocalhostClustering(settings.GetValue<int>("SiloPort"), settings.GetValue<int>("GatewayPort")));
builder.AddQuicksilverFeatureManagement("everything", options => options.StartTimeout = patience);
builder.Services.AddQuicksilverClient(options =>
{
    options.Gateways.Add(settings["Gateway"]!);
    options.Deadline = patience;
});
builder.Services.AddQuicksilverReplica(options =>
{
    (options.NodeId, options.Region, options.DataDirectory) = ("silo-0", "silo", Path.GetFullPath("data"));
    options.Upstreams.Add(settings["Gateway"]!);
    options.Deadline = options.StartTimeout = patience;
});
builder.Services.AddQuicksilverDashboard(options =>
{
    options.Gateways.Add(settings["Gateway"]!);
    options.Users.Add(new("operator", Guid.NewGuid().ToString("N")));
});
await using var app = builder.Build();
app.MapQuicksilverDashboard("/quicksilver");
await app.StartAsync();

Console.WriteLine(string.Join(
    ' ',
    $"grain={await app.Services.GetRequiredService<IGrainFactory>().GetGrain<IReaderGrain>(0).ReadAsync()}",
    $"replica={(await app.Services.GetRequiredService<IQuicksilverReplica>().Keyspace("everything").GetAsync("sale"))?.Text}",
    $"flag={await app.Services.GetRequiredService<IFeatureManager>().IsEnabledAsync("sale")}",
    $"dashboard={(await http.GetAsync($"{app.Urls.Single()}/quicksilver/")).StatusCode}"));
await app.StopAsync();

public interface IReaderGrain : IGrainWithIntegerKey
{
    Task<string?> ReadAsync();
}

public sealed class ReaderGrain(IQuicksilverClient client) : Grain, IReaderGrain
{
    public async Task<string?> ReadAsync() => (await client.Keyspace("everything").GetAsync("sale"))?.Text;
}
