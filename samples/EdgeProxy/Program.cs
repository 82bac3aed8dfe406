using Quicksilver.Client;
using Quicksilver.Samples.EdgeProxy;

var builder = WebApplication.CreateBuilder(new WebApplicationOptions { Args = args, ContentRootPath = AppContext.BaseDirectory });
builder.AddQuicksilverClient()
    .AddTable<Tenant>("edge-tenants", table => table.Validate = tenant => tenant.HasValidOrigin())
    .AddTable<Uri>("edge-redirects", table =>
    {
        table.Parse = entry => new Uri(entry.Text.Trim(), UriKind.RelativeOrAbsolute);
        table.Validate = target => target.OriginalString.Length > 0;
    })
    .AddTable<string>("edge-blocked");
builder.Services.AddHttpForwarder().AddSingleton<BlockList>().AddSingleton<Edge>().AddSingleton<MatcherPolicy, TenantRouting>();

var app = builder.Build();
await using var demo = await Demo.StartAsync(app.Services.GetRequiredService<IQuicksilverClient>(), app.Configuration["DemoOrigin"]);
app.Map("{**path}", app.Services.GetRequiredService<Edge>().HandleAsync);
await app.RunAsync();
