using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.Extensions.Options;
using Microsoft.FeatureManagement;
using Quicksilver.Samples.Shop;
using Yarp.ReverseProxy.Configuration;

var builder = WebApplication.CreateBuilder(args);

// A price such as "13,50" or "-1" is logged and not applied: the shop keeps its last valid settings.
builder.AddQuicksilverConfiguration("shop", options => options
    .Validate<ShopSettings>("Shop", shop => shop.Price > 0)
    .ValidateWith("ReverseProxy", ProxyCheck.Read));

// Percentages and variants need a user. WithTargeting takes the one who is signed in.
builder.AddQuicksilverFeatureManagement("shop-flags").WithTargeting();

// A staged rollout takes a change back if a health check with this tag fails after it, or if YARP rejects it.
// snippet: rollout-tag
builder.Services.AddHealthChecks().AddCheck<PriceCheck>("price", tags: ["rollout"]);
// end snippet
builder.Services.AddSingleton<IConfigChangeListener, ProxyCheck>();

// Nothing below knows Quicksilver: options and YARP follow the configuration as they would follow a file.
builder.Services.Configure<ShopSettings>(builder.Configuration.GetSection("Shop"));
builder.Services.AddReverseProxy().LoadFromConfig(builder.Configuration.GetSection("ReverseProxy"));
builder.Services.AddAuthentication(CookieAuthenticationDefaults.AuthenticationScheme).AddCookie();

var app = builder.Build();
app.MapGet("/", async (HttpContext context, IOptionsMonitor<ShopSettings> settings, IVariantFeatureManager flags) =>
{
    var variant = await flags.GetVariantAsync("button", context.RequestAborted);
    var page = ShopPage.Render(settings.CurrentValue, context.User.Identity?.Name ?? "", variant?.Configuration?.Value ?? "Buy");
    return Results.Content(page, "text/html; charset=utf-8");
});
app.MapDemoSignIn();

// Stands for the services behind the proxy.
app.MapGet("/warehouses/{name}/stock", (string name) => $"Ships from the {name} warehouse");
app.MapReverseProxy();
app.Run();
