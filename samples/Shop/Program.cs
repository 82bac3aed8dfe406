using Microsoft.Extensions.Options;
using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;
using Quicksilver.Samples.Shop;

var builder = WebApplication.CreateBuilder(new WebApplicationOptions { Args = args, ContentRootPath = AppContext.BaseDirectory });
builder.AddQuicksilverConfiguration("shop");
builder.AddQuicksilverFeatureManagement("shop-flags");

// Nothing below knows Quicksilver: options and YARP follow the configuration as they would follow a file.
builder.Services.Configure<ShopSettings>(builder.Configuration.GetSection("Shop"));
builder.Services.AddReverseProxy().LoadFromConfig(builder.Configuration.GetSection("ReverseProxy"));

var app = builder.Build();
app.MapGet("/", async (string? user, IOptionsMonitor<ShopSettings> settings, IVariantFeatureManager flags, CancellationToken cancellation) =>
{
    user ??= "guest";
    var variant = await flags.GetVariantAsync("button", new TargetingContext { UserId = user }, cancellation);
    return Results.Content(ShopPage.Render(settings.CurrentValue, user, variant?.Configuration?.Value ?? "Buy"), "text/html; charset=utf-8");
});

// Stands for the services behind the proxy.
app.MapGet("/warehouses/{name}/stock", (string name) => $"Ships from the {name} warehouse");
app.MapReverseProxy();
app.Run();
