using Quicksilver.Samples.OrleansSilo;

var builder = WebApplication.CreateBuilder(new WebApplicationOptions { Args = args, ContentRootPath = AppContext.BaseDirectory });

// snippet: orleans-silo
var settings = builder.Configuration;
builder.UseOrleans(silo =>
    silo.UseLocalhostClustering(settings.GetValue<int>("Silo:SiloPort"), settings.GetValue<int>("Silo:GatewayPort")));
builder.AddQuicksilverClient().AddTable<decimal>(settings["Keyspace"]!, table => table.Validate = price => price > 0);
// end snippet

var app = builder.Build();
app.MapGet("/price/{**product}", async (string product, IGrainFactory grains) =>
    await grains.GetGrain<IProductGrain>(product).GetPriceAsync() is { } price ? Results.Json(price) : Results.NotFound());
app.MapGet("/shelf/{name}", (string name, IGrainFactory grains) => grains.GetGrain<IShelfGrain>(name).GetPricesAsync());
app.Run();
