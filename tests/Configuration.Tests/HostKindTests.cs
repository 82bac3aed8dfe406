using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.FeatureManagement;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: the client, tables, settings and flags work in every kind of host, from one connection string. Method: each kind of host
/// gets all packages, and follows a good and a forbidden change.
/// </summary>
public sealed class HostKindTests(Node node) : IClassFixture<Node>
{
    private static readonly Dictionary<string, Func<string[], IHost>> s_hosts = new()
    {
        ["web"] = args => WithAll(WebApplication.CreateBuilder(args)).Build(),
        ["slim"] = args => WithAll(WebApplication.CreateSlimBuilder(args)).Build(),
        ["worker"] = args => WithAll(Host.CreateApplicationBuilder(args)).Build(),
        ["silo"] = args => WithAll(Host.CreateApplicationBuilder(args))
            .UseOrleans(silo => silo.UseLocalhostClustering(Ports.Free(), Ports.Free())).Build(),
        ["classic"] = args => Classic(args).ConfigureServices((host, services) => new Startup(host.Configuration).ConfigureServices(services)).Build(),
        ["startup"] = args => Classic(args).ConfigureWebHostDefaults(web => web.UseStartup<Startup>()).Build(),
    };

    public static TheoryData<string> Hosts => [.. s_hosts.Keys];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string[] Args =>
    [
        $"--ConnectionStrings:quicksilver={node.Url}", "--Quicksilver:Client:Deadline=1m", "--urls=http://127.0.0.1:0",
        "--Logging:Console:LogLevel:Default=None", "--environment=Development", "--hostBuilder:reloadConfigOnChange=false",
    ];

    [Theory]
    [MemberData(nameof(Hosts))]
    public async Task All_packages_follow_changes_and_a_validator_protects_the_host(string kind)
    {
        await SeedAsync();
        using var host = s_hosts[kind](Args);
        await host.StartAsync(Stop);

        await AssertFollowsAsync(host.Services);
        var checks = host.Services.GetRequiredService<HealthCheckService>();
        await Eventually.TrueAsync(
            async () => await checks.CheckHealthAsync(Stop) is { Status: HealthStatus.Healthy, Entries.Count: 4 }, "four healthy checks", Stop);
        await node.PutAsync("shop", ("Job/Batch", "0"));
        await host.Services.WaitForQuicksilverAsync(Stop);

        Assert.Equal(20, host.Services.GetRequiredService<IOptionsMonitor<Job>>().CurrentValue.Batch);
        await host.StopAsync(Stop);
    }

    [Fact]
    public async Task All_packages_follow_changes_without_a_host()
    {
        await SeedAsync();
        using var settings = (ConfigurationRoot)new ConfigurationBuilder().AddCommandLine(Args).AddQuicksilverConfiguration("shop", Patient).Build();
        var registered = new ServiceCollection();
        new Startup(settings).ConfigureServices(registered);
        using var services = registered.BuildServiceProvider();

        await AssertFollowsAsync(services);
    }

    [Fact]
    public async Task Settings_that_only_the_configuration_has_get_a_warning()
    {
        await SeedAsync();
        using var log = new LogLines();

        using var host = Host.CreateDefaultBuilder(Args).ConfigureLogging(logging => logging.AddProvider(log))
            .ConfigureAppConfiguration(settings => settings.AddQuicksilverConfiguration("shop", Patient)).Build();

        Assert.True(log.Has("was added only to the configuration"));
    }

    [Fact]
    public async Task The_lines_of_the_manual_work_in_a_classic_host()
    {
        string[] args = [.. Args, "--ConnectionStrings:quicksilver=none"];

        // snippet: classic host
        var builder = Host.CreateDefaultBuilder(args)
            .AddQuicksilverConfiguration("shop")
            .ConfigureServices((context, services) =>        // or in Startup.ConfigureServices
            {
                services.AddQuicksilverFeatureManagement(context.Configuration, "flags");
                services.AddQuicksilverClient(context.Configuration).AddTable<string>("routes");
            });
        // end snippet
        using var host = builder.Build();

        Assert.Equal(4, (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Stop)).Entries.Count);
    }

    private async Task SeedAsync()
    {
        // An imported appsettings.json must not redirect the client.
        await node.PutAsync("shop", ("Job/Batch", "10"), ("ConnectionStrings/quicksilver", "none"), ("Quicksilver/Client/Gateways", "127.0.0.1:1"));
        await node.PutAsync("flags", ("sale", "off"));
    }

    private static async Task AssertFollowsAsync(IServiceProvider services)
    {
        var (client, table) = (services.GetRequiredService<IQuicksilverClient>(), services.GetRequiredService<ITable<string>>());
        Assert.Equal("10", table.Current["Job/Batch"]);

        await client.Keyspace("flags").PutAsync("sale", "on");
        var put = await client.Keyspace("shop").PutAsync("Job/Batch", "20");
        await services.WaitForQuicksilverAsync(Stop);

        Assert.Equal("20", (await table.WaitForAsync(put.Revision, Stop))["Job/Batch"]);
        Assert.Equal(20, services.GetRequiredService<IOptionsMonitor<Job>>().CurrentValue.Batch);
        Assert.True(await services.GetRequiredService<IFeatureManager>().IsEnabledAsync("sale"));
    }

    private static void Patient(QuicksilverSourceOptions options) => options.StartTimeout = Eventually.Deadline;

    private static void AddJob(IServiceCollection services) => services.AddOptions<Job>().BindConfiguration("Job").Validate(job => job.Batch > 0);

    private static IHostBuilder Classic(string[] args) => Host.CreateDefaultBuilder(args).AddQuicksilverConfiguration("shop", Patient);

    private static T WithAll<T>(T builder)
        where T : IHostApplicationBuilder
    {
        builder.AddQuicksilverConfiguration("shop", Patient);
        builder.AddQuicksilverFeatureManagement("flags", Patient);
        builder.AddQuicksilverClient().AddTable<string>("shop", table => table.StartTimeout = Eventually.Deadline);
        AddJob(builder.Services);
        return builder;
    }

    public sealed class Job
    {
        public int Batch { get; set; }
    }

    private sealed class Startup(IConfiguration configuration)
    {
        public static void Configure(ITable<string> table) => Assert.True(table.IsLoaded);

        public void ConfigureServices(IServiceCollection services)
        {
            services.AddQuicksilverFeatureManagement(configuration, "flags", Patient);
            services.AddQuicksilverClient(configuration).AddTable<string>("shop", table => table.StartTimeout = Eventually.Deadline);
            AddJob(services);
        }
    }
}
