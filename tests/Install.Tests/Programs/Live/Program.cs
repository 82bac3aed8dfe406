// snippet: live-configuration
var builder = WebApplication.CreateBuilder(args);
builder.AddQuicksilverConfiguration("shop", "base/", "prod/").AddQuicksilverFeatureManagement("flags");
var app = builder.Build();
app.MapGet("/", async (IConfiguration settings, Microsoft.FeatureManagement.IFeatureManager flags) => $"{settings["Title"]} {await flags.IsEnabledAsync("checkout")}");
app.Run();
// end snippet
