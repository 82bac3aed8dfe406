using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;
using Quicksilver.Testing;
using static Quicksilver.Configuration.Tests.FlagModelTests;

namespace Quicksilver.Configuration.Tests;

/// <summary>Goal: the package for flags fits an application that has feature management, filters and users. Method: hosts against a real node.</summary>
[Collection(FlagNode.Name)]
public sealed class FlagPackageTests(Node node)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static IFeatureManagementBuilder Add(HostApplicationBuilder builder, string keyspace, string? cacheFile = null) =>
        builder.AddQuicksilverFeatureManagement(keyspace, options => (options.StartTimeout, options.CacheFile) = (Eventually.Deadline, cacheFile));

    [Fact]
    public async Task Without_a_user_100_percent_is_everybody_less_is_nobody_and_the_log_says_so_once()
    {
        var limited = With(Window("""{"Start":"2001-01-01T00:00Z"}"""), Targeting("""{"DefaultRolloutPercentage":1}"""))
            .Replace("\"client_filters\"", "\"requirement_type\":\"All\",\"client_filters\"");
        await node.PutAsync("no-user", ("all", With(Targeting("""{"DefaultRolloutPercentage":100}"""))), ("few", limited));
        using var app = new App(node.Url, builder => Add(builder, "no-user"));
        var features = app.Get<IFeatureManager>();
        Assert.True(await features.IsEnabledAsync("all"));
        Assert.False(await features.IsEnabledAsync("few") || await features.IsEnabledAsync("few", "a context of another type"));
        Assert.StartsWith("The feature flag 'few' depends on the user", Assert.Single(app.Log.Split('\n'), line => line.Contains("WithTargeting")));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Keyspace_wins_and_users_are_targeted_in_any_order_of_registration(bool isOwnFirst, bool isScoped)
    {
        await node.PutAsync("order", ("payments", "off"), ("mine", With(Targeting("""{"Users":["ada"]}"""))));
        await node.PutAsync("order-2", ("second", With(Window("""{"Start":"2001-01-01T00:00Z"}"""))));
        using var app = new App(node.Url, builder =>
        {
            builder.Configuration.AddInMemoryCollection([new("Toggles:payments", "true"), new("Toggles:own", "true")]);
            var (services, toggles) = (builder.Services, builder.Configuration.GetSection("Toggles"));
            void AddOwn() => (isScoped ? services.AddScopedFeatureManagement(toggles) : services.AddFeatureManagement(toggles)).WithTargeting<SignedIn>();
            Action[] steps = [() => Add(builder, "order"), () => Add(builder, "order-2")];
            Array.ForEach<Action>(isOwnFirst ? [AddOwn, .. steps] : [.. steps, AddOwn], step => step());
        });
        using var scope = app.Get<IServiceScopeFactory>().CreateScope();
        foreach (var (name, expected) in new[] { ("payments", false), ("own", true), ("mine", true), ("second", true) })
        {
            Assert.Equal(expected, await scope.ServiceProvider.GetRequiredService<IFeatureManager>().IsEnabledAsync(name));
            Assert.Equal(expected, await scope.ServiceProvider.GetRequiredService<IFeatureManagerSnapshot>().IsEnabledAsync(name));
            Assert.Equal(expected, await scope.ServiceProvider.GetRequiredService<IVariantFeatureManager>().IsEnabledAsync(name, Stop));
        }
    }

    [Fact]
    public async Task With_the_connection_string_none_an_application_has_its_own_settings_and_flags_and_is_healthy()
    {
        using var app = new App("none", builder =>
        {
            builder.Configuration.AddInMemoryCollection([new("FeatureManagement:own", "true")]);
            builder.AddQuicksilverConfiguration("absent").AddQuicksilverFeatureManagement("absent");
        });
        await app.Get<IServiceProvider>().WaitForQuicksilverAsync(Stop);
        Assert.True(await app.Get<IFeatureManager>().IsEnabledAsync("own"));
        Assert.Equal(HealthStatus.Healthy, (await app.Get<HealthCheckService>().CheckHealthAsync(Stop)).Status);
    }

    [Fact]
    public async Task A_provider_that_replaces_the_flags_is_named_by_the_log_and_the_health_check()
    {
        await node.PutAsync("replaced", ("a", "on"));
        using var app = new App(node.Url, builder => Add(builder, "replaced").Services.AddSingleton<IFeatureDefinitionProvider, NoFlags>());
        await app.IsAsync(HealthStatus.Degraded, nameof(NoFlags));
        Assert.Contains($"Register {nameof(NoFlags)} before", app.Log);
    }

    [Fact]
    public async Task A_flag_that_would_throw_keeps_its_last_valid_version_also_after_a_restart()
    {
        const string Browser = """{"name":"Browser","parameters":{"Version":1}}""";
        string[] names = ["typo", "share", "parameters"];
        await node.PutAsync("last", [.. names.Select(name => (name, With(Browser)))]);
        App Start() => new(node.Url, builder => Add(builder, "last", node.PathOf("last.cache")).AddFeatureFilter<BrowserFilter>());
        for (var start = 0; start < 3; start++)
        {
            using var app = Start();
            if (start == 0)
            {
                await app.IsAsync(HealthStatus.Healthy);
                await node.PutAsync(
                    "last", ("typo", With("""{"name":"Browsr"}""")), ("share", With(Targeting("""{"DefaultRolloutPercentage":150}"""))),
                    ("parameters", With(Browser.Replace("1", "\"hidden\""))));
            }

            await app.IsAsync(HealthStatus.Degraded, "rejects its parameters");
            await app.UntilAsync(() => app.Log.Contains("has no filter 'Browsr'") && app.Log.Contains("not between 0 and 100"));
            Assert.DoesNotContain("hidden", app.Log);
            foreach (var name in names)
            {
                Assert.True(await app.Get<IFeatureManager>().IsEnabledAsync(name), name);
            }
        }
    }

    [Fact]
    public async Task A_prefix_without_a_slash_does_not_load_a_neighbouring_folder()
    {
        await node.PutAsync("folders", ("prod/Title", "own"), ("prod-eu/Title", "other"), ("prod_us/Port", "1"), ("prodDb/Mode", "fast"));
        using var app = new App(node.Url, "folders", options => options.Prefixes.Add("prod"));
        var values = app.Settings.AsEnumerable().Where(pair => pair.Value is not null && pair.Value != node.Url);
        Assert.DoesNotContain(values, pair => pair.Value is "other" or "1");
        Assert.Equal(("own", "fast"), (app.Settings["Title"], app.Settings["Db:Mode"]));
    }

    private sealed class SignedIn : ITargetingContextAccessor
    {
        public ValueTask<TargetingContext> GetContextAsync() => new(new TargetingContext { UserId = "ada" });
    }

    private sealed class BrowserFilter : IFeatureFilter, IFilterParametersBinder
    {
        public object BindParameters(IConfiguration parameters) => parameters.GetValue<int>("Version");

        public Task<bool> EvaluateAsync(FeatureFilterEvaluationContext context) => Task.FromResult(context.Settings is 1);
    }

    private sealed class NoFlags : IFeatureDefinitionProvider
    {
        public Task<FeatureDefinition> GetFeatureDefinitionAsync(string featureName) => Task.FromResult<FeatureDefinition>(null!);

        public IAsyncEnumerable<FeatureDefinition> GetAllFeatureDefinitionsAsync() => AsyncEnumerable.Empty<FeatureDefinition>();
    }
}

/// <summary>One node for the tests of flags.</summary>
[CollectionDefinition(Name)]
public sealed class FlagNode : ICollectionFixture<Node>
{
    public const string Name = "flags";
}
