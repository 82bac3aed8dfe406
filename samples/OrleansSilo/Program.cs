using Quicksilver.Client;
using Quicksilver.Samples.OrleansSilo;

var builder = WebApplication.CreateBuilder(new WebApplicationOptions { Args = args, ContentRootPath = AppContext.BaseDirectory });

// snippet: orleans-silo
var settings = builder.Configuration;
builder.UseOrleans(silo =>
    silo.UseLocalhostClustering(settings.GetValue<int>("Silo:SiloPort"), settings.GetValue<int>("Silo:GatewayPort")));
builder.Services.AddQuicksilverClient(options => settings.Bind("Quicksilver", options));
builder.Services.AddSingleton(services => services.GetRequiredService<IQuicksilverClient>().Keyspace(settings["Keyspace"]!));
// end snippet

var app = builder.Build();
app.MapGet("/price/{**product}", async (string product, IGrainFactory grains) =>
    await grains.GetGrain<IProductGrain>(product).GetPriceAsync() is { } price ? Results.Text(price) : Results.NotFound());
app.MapGet("/shelf/{name}", async (string name, IGrainFactory grains) =>
    await grains.GetGrain<IShelfGrain>(name).GetPricesAsync() is { } prices
        ? Results.Json(prices)
        : Results.Text("The prices are not loaded. The log says why.", statusCode: StatusCodes.Status503ServiceUnavailable));
app.Run();
