using Orleans;
using Orleans.Hosting;
using Quicksilver.Client;
using Shop;

var builder = WebApplication.CreateBuilder(args);
builder.Host.UseOrleans(silo => silo.UseLocalhostClustering(
    builder.Configuration.GetValue<int>("SiloPort"), builder.Configuration.GetValue<int>("GatewayPort")));
builder.AddQuicksilverClient().AddTable<Price>(builder.Configuration["Keyspace"]!);
var app = builder.Build();
app.MapGet("/", async (IGrainFactory grains) => $"{(await grains.GetGrain<IProductGrain>("tea").GetPriceAsync()).Cents}");
app.Run();
