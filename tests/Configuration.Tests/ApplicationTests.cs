extern alias shop;

using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Claims;
using System.Text;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.FeatureManagement;
using Quicksilver.Cli;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

// qs has a Program too.
using Program = shop::Program;

/// <summary>
/// Goal: the packages fit into an application with users and tests. Method: the sample Shop under <c>WebApplicationFactory</c>, and
/// the application of getting started, at one test server.
/// </summary>
[Collection(nameof(ApplicationTests))]
public sealed class ApplicationTests(ApplicationTests.Hub hub) : IClassFixture<ApplicationTests.Hub>
{
    private const string Key = "ConnectionStrings:quicksilver";

    private readonly QuicksilverTestServer server = hub.Server;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public sealed class Hub : IAsyncLifetime
    {
        public QuicksilverTestServer Server { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            Server = await QuicksilverTestServer.StartAsync();
            await Server.SeedFileAsync("shop", Repository.PathOf("samples", "Shop", "settings.json"));
            using var files = new TempDirectory();
            var button = await File.ReadAllTextAsync(Repository.PathOf("samples", "Shop", "button.json"));
            await File.WriteAllTextAsync(
                files.Sub("appsettings.json"), $$"""{ "feature_management": { "feature_flags": [{{button}}] } }""");
            await Server.SeedFlagsAsync("shop-flags", files.Sub("appsettings.json"));

            // As after the import of an appsettings.json. It is not valid, so a source that takes it fails.
            await Server.SeedAsync("shop", [new("ConnectionStrings/quicksilver", "of the developer")]);

            // The sample waits only 5 s for its start, which must not include the first compilation of the node's code.
            new App(Server.ConnectionString, "shop").Dispose();
        }

        public ValueTask DisposeAsync() => Server.DisposeAsync();
    }

    [Fact]
    public async Task Test_changes_a_setting_of_its_application_as_the_manual_shows()
    {
        // snippet: application under test
        await using var factory = new WebApplicationFactory<Program>()
            .WithWebHostBuilder(host => host.UseSetting("ConnectionStrings:quicksilver", server.ConnectionString));
        using var browser = factory.CreateClient();

        await server.SeedAsync("shop", new Dictionary<string, string> { ["Shop/Banner"] = "Half price today" });
        await factory.Services.WaitForQuicksilverAsync();
        Assert.Contains("Half price today", await browser.GetStringAsync("/"));
        // end snippet
    }

    [Fact]
    public async Task Shop_uses_only_the_cluster_that_its_test_adds_late_and_keeps_its_last_valid_price()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        await using var factory = Shop(
            $"http://{other.LocalEndpoint}", settings => settings.AddInMemoryCollection([new(Key, server.ConnectionString)]));
        using var browser = factory.CreateClient();
        Assert.False(other.Pending());

        var pages = new List<string>();
        for (var i = 0; i < 8; i++)
        {
            pages.Add(await browser.GetStringAsync($"/sign-in?user=u{i}", Stop));
            Assert.Contains($"value=\"u{i}\"", pages[i]);
        }

        Assert.All(["Buy now", "Add to cart"], text => Assert.Contains(pages, page => page.Contains(text)));
        foreach (var (price, shown) in new[] { ("13,50", "12.50 EUR"), ("-1", "12.50 EUR"), ("13.50", "13.50 EUR") })
        {
            await server.SeedAsync("shop", [new("Shop/Price", price)], Stop);
            await factory.Services.WaitForQuicksilverAsync(Stop);
            Assert.Contains(shown, await browser.GetStringAsync("/", Stop));
        }
    }

    [Fact]
    public async Task Connection_string_that_cannot_be_seen_in_time_stops_the_start_if_its_addresses_differ()
    {
        var json = Encoding.UTF8.GetBytes($$"""{ "{{Key}}": "http://127.0.0.1:1" }""");
        var log = new ConcurrentQueue<string>();
        await using var factory = Shop(server.ConnectionString, settings => settings.AddJsonStream(new MemoryStream(json)))
            .WithWebHostBuilder(host => host.ConfigureLogging(logging => logging.AddProvider(new App.Lines(log))));

        // A failed start disposes of the services. If the factory reads them too late, it throws ObjectDisposedException instead.
        Assert.ThrowsAny<InvalidOperationException>(() => factory.CreateClient());
        Assert.Contains(log, line => line.Contains("Set it with UseSetting"));

        App Start(string later) => new(
            server.ConnectionString,
            builder => builder.AddQuicksilverConfiguration("shop", Patient).Configuration.AddInMemoryCollection([new(Key, later)]));
        Start($"Endpoint={server.ConnectionString}").Dispose();
        Assert.Contains("other addresses", Assert.Throws<InvalidOperationException>(() => Start("http://127.0.0.1:1")).Message);
    }

    [Fact]
    public async Task Host_builder_under_test_uses_the_connection_string_that_is_added_last()
    {
        // It is the presence of the factory that marks a test.
        await using var factory = new WebApplicationFactory<Program>();
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        using var host = new HostBuilder()
            .ConfigureAppConfiguration(settings => settings.AddInMemoryCollection([new(Key, $"http://{other.LocalEndpoint}")]))
            .AddQuicksilverConfiguration("shop", Patient)
            .ConfigureAppConfiguration(settings => settings.AddInMemoryCollection([new(Key, server.ConnectionString)]))
            .Build();
        await server.SeedAsync("shop", [new("Builder", "seen")], Stop);
        await host.Services.WaitForQuicksilverAsync(Stop);
        Assert.Equal(("seen", false), (host.Services.GetRequiredService<IConfiguration>()["Builder"], other.Pending()));
    }

    [Fact]
    public async Task Application_has_each_seeded_setting_and_flag_after_the_wait()
    {
        await server.SeedAsync("rounds", [], Stop);
        using var app = new App(server.ConnectionString, builder => builder
            .AddQuicksilverConfiguration("rounds", options => Patient(options, "settings/"))
            .AddQuicksilverFeatureManagement("rounds", options => Patient(options, "flags/")));
        var services = app.Get<IServiceProvider>();
        for (var i = 0; i < 20; i++)
        {
            await server.SeedAsync("rounds", [new("settings/Round", $"{i}"), new("flags/even", i % 2 == 0 ? "on" : "off")], Stop);
            await services.WaitForQuicksilverAsync(Stop);
            Assert.Equal(($"{i}", i % 2 == 0), (app.Settings["Round"], await app.Get<IFeatureManager>().IsEnabledAsync("even")));
        }

        // A wait alone is not a change. A revision that the node does not have yet is waited for.
        var last = await server.SeedAsync("rounds", [new("elsewhere", "")], Stop);
        await services.WaitForQuicksilverAsync(last.Value, Stop);
        Assert.Equal(20, app.Reloads);
        var next = services.WaitForQuicksilverAsync(last.Value + 1, Stop);
        await services.WaitForQuicksilverAsync(Stop);
        Assert.False(next.IsCompleted);
        await server.SeedAsync("rounds", [new("settings/Round", "next"), new("flags/even", "on")], Stop);
        await next;
        Assert.Equal("next", app.Settings["Round"]);
    }

    [Fact]
    public async Task Test_waits_for_an_optional_keyspace_only_once_it_exists()
    {
        using var app = new App(server.ConnectionString, "absent", options => (options.Optional, options.StartTimeout) = (true, TimeSpan.Zero));
        await app.Get<IServiceProvider>().WaitForQuicksilverAsync(Stop);

        await server.SeedAsync("absent", [new("k", "v")], Stop);
        await app.Get<IServiceProvider>().WaitForQuicksilverAsync(Stop);
        Assert.Equal("v", app.Settings["k"]);
    }

    [Fact]
    public async Task Wait_for_a_keyspace_that_cannot_be_loaded_ends_with_the_cause()
    {
        var address = $"http://127.0.0.1:{Ports.Free()}";
        using var app = new App(address, "shop", options => (options.Optional, options.StartTimeout) = (true, TimeSpan.Zero));
        await app.UntilAsync(() => app.Log.Contains("refused"));

        var source = HostedSource.FollowersOf(app.Get<IServiceProvider>()).Single();
        var error = await Assert.ThrowsAsync<TimeoutException>(() => source.CatchUpAsync(0, TimeSpan.FromMilliseconds(50), Stop));

        Assert.Matches($"'shop' has not caught up.*{address}.*refused", error.Message);
    }

    [Fact]
    public async Task Application_with_only_settings_follows_its_setting()
    {
        await server.SeedAsync("shop", [new("Banner", "Welcome")], Stop);
        string[] args = ["--urls", "http://127.0.0.1:0", "--Logging:LogLevel:Default=None", $"--{Key}={server.ConnectionString}"];

        var builder = WebApplication.CreateBuilder(args);
        builder.AddQuicksilverConfiguration("shop");
        var app = builder.Build();
        app.MapGet("/", (IConfiguration settings) => settings["Banner"]);
        await app.StartAsync(Stop);

        await using var running = app;
        using var browser = new HttpClient { BaseAddress = new(app.Urls.Single()) };
        Assert.Equal("Welcome", await browser.GetStringAsync("/", Stop));
        await server.SeedAsync("shop", [new("Banner", "Half price today")], Stop);
        await app.Services.WaitForQuicksilverAsync(Stop);
        Assert.Equal("Half price today", await browser.GetStringAsync("/", Stop));
    }

    [Fact]
    public async Task Guide_gives_its_discount_to_a_share_of_the_signed_in_users_and_then_to_all()
    {
        await server.SeedAsync("flags", [], Stop);
        string[] args = ["--urls", "http://127.0.0.1:0", "--Logging:LogLevel:Default=None", $"--{Key}={server.ConnectionString}"];

        // snippet: percentage of users
        var builder = WebApplication.CreateBuilder(args);
        builder.AddQuicksilverFeatureManagement("flags").WithTargeting();
        builder.Services.AddAuthentication().AddCookie();

        var app = builder.Build();
        app.MapGet("/", async (IFeatureManager flags) => await flags.IsEnabledAsync("discount") ? "10 % off for you" : "Regular prices");

        // Stands for your real sign-in: it accepts any name, without a password.
        app.MapGet("/sign-in/{name}", async (string name, HttpContext context) =>
        {
            await context.SignInAsync(new ClaimsPrincipal(new ClaimsIdentity([new Claim(ClaimTypes.Name, name)], "demo")));
            return Results.Redirect("/");
        });
        await app.StartAsync(Stop);
        // end snippet

        await using var running = app;
        using var browser = new HttpClient { BaseAddress = new(app.Urls.Single()) };
        string[] users = ["ada", "bob", "eve", "max", "kim", "joe", "sue", "tom"];
        var steps = Document.All.Single(page => page.Path == "docs/feature-flags.md").Blocks().Where(block => block.Language == "sh")
            .SelectMany(block => block.Commands()).Where(command => command.Contains(" discount")).ToList();
        var seen = new List<string>();
        foreach (var step in steps)
        {
            await using var errors = new StringWriter();
            string[] words = [.. DocumentBlock.Words(step).Skip(1), "--gateway", server.Gateway, "--timeout", "60"];
            Assert.True(await QsCommand.RunAsync(words, Stream.Null, errors) == 0, errors.ToString());
            await app.Services.WaitForQuicksilverAsync(Stop);
            var lucky = new List<string>();
            foreach (var user in users)
            {
                if (await browser.GetStringAsync($"/sign-in/{user}", Stop) == "10 % off for you")
                {
                    lucky.Add(user);
                }
            }

            seen.Add(string.Join(' ', lucky));
        }

        Assert.Equal(["bob kim sue", "ada bob kim sue", string.Join(' ', users), ""], seen);
    }

    private static void Patient(QuicksilverSourceOptions options) => options.StartTimeout = Eventually.Deadline;

    private static void Patient(QuicksilverSourceOptions options, string prefix)
    {
        Patient(options);
        options.Prefixes.Add(prefix);
    }

    /// <param name="early">Takes the place of the connection string in appsettings.json.</param>
    private static WebApplicationFactory<Program> Shop(string early, Action<IConfigurationBuilder> late) =>
        new WebApplicationFactory<Program>().WithWebHostBuilder(host => host
            .UseSetting(Key, early).ConfigureAppConfiguration(late).ConfigureLogging(logging => logging.ClearProviders()));
}

/// <summary>The sample waits only 5 s for its keyspaces, so no other test may keep the thread pool busy.</summary>
[CollectionDefinition(nameof(ApplicationTests), DisableParallelization = true)]
public sealed class ApplicationsAlone;
