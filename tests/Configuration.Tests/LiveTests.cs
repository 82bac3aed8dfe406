using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Microsoft.FeatureManagement;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>Goal: settings and flags follow their keys, and survive bad values and outages. Method: hosts against a real node.</summary>
public sealed class LiveTests(Node node) : IClassFixture<Node>
{
    public sealed class ShopOptions
    {
        public int Port { get; set; }
    }

    [Fact]
    public async Task Transaction_of_50_keys_is_one_reload_and_an_unchanged_value_is_none()
    {
        await node.PutAsync("fifty", ("a/0", "old"));
        using var app = new App(node.Url, "fifty", options => Array.ForEach(["a/", "b/"], options.Prefixes.Add));
        await node.PutAsync("fifty", ("a/0", "old"));
        await node.PutAsync("fifty", [.. Enumerable.Range(0, 50).Select(i => ($"{(i % 2 == 0 ? 'a' : 'b')}/{i}", "new"))]);
        await app.UntilAsync(() => app.Reloads > 0 && app.Settings.AsEnumerable().Count(pair => pair.Value == "new") == 50);
        app.Dispose();
        Assert.Equal(1, app.Reloads);
    }

    [Fact]
    public async Task An_imported_appsettings_file_gives_the_settings_that_the_file_gave()
    {
        var file = node.PathOf("appsettings.json");
        await File.WriteAllTextAsync(
            file, """{ "Shop": { "Title": "Tea", "Price": 12.5, "Hosts": ["a", { "Port": 1 }], "a/b": "x", "c__d": "y", "e.json": "z" }, "Log:Level": "None", /* end */ }""",
            TestContext.Current.CancellationToken);
        await node.QsAsync("keyspace", "create", "imported");
        await node.QsAsync("import", "imported", file, "--format", "appsettings");
        using var app = new App(node.Url, "imported");
        var expected = new ConfigurationBuilder().AddJsonFile(file).Build().AsEnumerable().Where(pair => pair.Value is not null).ToList();
        Assert.Equal(8, expected.Count);
        Assert.All(expected, pair => Assert.Equal(pair.Value, app.Settings[pair.Key]));
    }

    [Fact]
    public async Task Keys_become_settings_by_the_fixed_mapping()
    {
        await node.PutAsync(
            "map", ("base/Db/Host", "one"), ("prod/Db__Host", "two"), ("base/Text", "[1]"), ("base/CASE", "first"), ("base/case", "last"),
            ("base/Web.json", "\uFEFF{\"a/b\": 1, \"Hosts\": [\"x\", \"y\"], /* saved by an editor */ }"), ("prod/Web/Hosts.json", "[\"z\"]"));
        await node.Keyspace("map").PutAsync("base/Large", new string('x', 1_100_000));
        using var app = new App(node.Url, "map", options => Array.ForEach(["base/", "prod/"], options.Prefixes.Add));
        Assert.Equal(["two", "[1]", "last", "1", "z", null], new[] { "Db:Host", "Text", "Case", "Web:a/b", "Web:Hosts:0", "Web:Hosts:1" }.Select(name => app.Settings[name]));
        Assert.Equal(1_100_000, app.Settings["Large"]!.Length);
        Assert.Contains("'base/CASE'", app.Log);
        await node.Keyspace("map").DeletePrefixAsync("prod/");
        await app.HasAsync("Db:Host", "one");
        await node.Keyspace("map").PutAsync("prod/Large", new string('y', 1_200_000));
        await app.UntilAsync(() => app.Settings["Large"]!.Length == 1_200_000);
    }

    [Theory]
    [InlineData("port", "prod/Shop/Port", "abc-hidden", "81")]
    [InlineData("check", "prod/Shop/Port", "-4711", "81")]
    [InlineData("json", "prod/More.json", "{\"a\": nhidden", "{}")]
    public async Task Invalid_value_keeps_the_last_valid_state_and_is_reported_without_the_value(string keyspace, string key, string bad, string good)
    {
        await node.PutAsync(keyspace, ("prod/Shop/Port", "80"));
        App Start() => new(node.Url, builder =>
        {
            builder.AddQuicksilverConfiguration(keyspace, options =>
            {
                options.Prefixes.Add("prod/");
                options.Validate<ShopOptions>("Shop", shop => shop.Port > 0);
                options.CacheFile = node.PathOf($"{keyspace}.cache");
                options.StartTimeout = Eventually.Deadline;
            });
        });
        using (var first = Start())
        {
            await node.PutAsync(keyspace, (key, bad), ("prod/Other", "new"));
            await first.IsAsync(HealthStatus.Degraded, $"key '{key}' (revision");
            Assert.Equal(("80", null), (first.Settings["Shop:Port"], first.Settings["Other"]));
            Assert.Contains(key, first.Log);
            Assert.DoesNotMatch("hidden|4711", first.Log);
        }

        using var app = Start();
        Assert.Equal("80", app.Settings["Shop:Port"]);
        await node.PutAsync(keyspace, (key, good));
        await app.HasAsync("Other", "new");
        await app.IsAsync(HealthStatus.Healthy);
    }

    [Fact]
    public async Task Callback_that_throws_does_not_end_the_watch()
    {
        await node.PutAsync("throws", ("Port", "80"));
        using var app = new App(node.Url, builder => builder.AddQuicksilverConfiguration("throws", options => options.StartTimeout = Eventually.Deadline)
            .Services.Configure<ShopOptions>(builder.Configuration));
        var monitor = app.Get<IOptionsMonitor<ShopOptions>>();
        await node.PutAsync("throws", ("Port", "hidden"));
        await app.IsAsync(HealthStatus.Degraded, "key 'Port'");
        await node.PutAsync("throws", ("Port", "81"));
        await app.IsAsync(HealthStatus.Healthy);
        Assert.Equal(81, monitor.CurrentValue.Port);
        Assert.DoesNotContain("hidden", app.Log);
    }

    [Fact]
    public async Task Application_starts_from_its_cache_catches_up_and_follows_a_restore()
    {
        var cache = node.PathOf("down.cache");
        App Start() => new(node.Url, "down", options => options.CacheFile = cache);
        await node.PutAsync("down", ("k", "backed up"));
        await node.QsAsync("backup", node.PathOf("backup"));
        await node.PutAsync("down", ("k", "cached"), ("later", "yes"));
        Start().Dispose();
        Assert.True(OperatingSystem.IsWindows() || File.GetUnixFileMode(cache) == (UnixFileMode.UserRead | UnixFileMode.UserWrite));
        await node.PutAsync("down", ("k", "missed"));
        await node.StopAsync();
        using var app = Start();
        Assert.Equal("cached", app.Settings["k"]);
        await app.IsAsync(HealthStatus.Degraded, node.Url);

        var bytes = await File.ReadAllBytesAsync(cache);
        bytes[^40] ^= 1;
        await File.WriteAllBytesAsync(node.PathOf("corrupted"), bytes);
        var error = Assert.Throws<InvalidOperationException>(
            () => new App(node.Url, "down", options => (options.CacheFile, options.StartTimeout) = (node.PathOf("corrupted"), TimeSpan.FromMilliseconds(50))));
        Assert.Contains(node.Url, error.Message);

        foreach (var file in Directory.GetFiles(node.PathOf("data"), "*", SearchOption.AllDirectories))
        {
            var copy = Path.Combine(node.PathOf("lagging"), Path.GetRelativePath(node.PathOf("data"), file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }

        await node.StartAsync();
        await app.HasAsync("k", "missed");
        await app.IsAsync(HealthStatus.Healthy);

        // A node that lags does not take an application back behind its cache.
        await node.PutAsync("down", ("k", "newest"));
        await app.HasAsync("k", "newest");
        Start().Dispose();
        await node.StopAsync();
        await node.StartAsync("lagging");
        using (var ahead = new App(node.Url, "down", options => (options.CacheFile, options.StartTimeout) = (cache, TimeSpan.Zero)))
        {
            await ahead.IsAsync(HealthStatus.Degraded, "behind the one in use");
            Assert.Equal("newest", ahead.Settings["k"]);
        }

        await node.StopAsync();
        await node.QsAsync("restore", node.PathOf("backup"), node.PathOf("restored"));
        await node.StartAsync("restored");
        await app.HasAsync("k", "backed up");
        Assert.Null(app.Settings["later"]);
    }

    [Fact]
    public async Task Missing_keyspace_is_loaded_when_it_appears_and_kept_when_it_is_deleted()
    {
        using var app = new App(node.Url, "late", options => (options.Optional, options.StartTimeout) = (true, TimeSpan.Zero));
        await app.IsAsync(HealthStatus.Degraded, $"{node.Url}/: Keyspace 'late' does not exist");
        await node.PutAsync("late", ("k", "v"));
        await app.IsAsync(HealthStatus.Healthy);
        using var http = new HttpClient();
        (await http.DeleteAsync($"{node.Url}/v1/late?confirm=late")).EnsureSuccessStatusCode();
        await app.IsAsync(HealthStatus.Degraded);
        Assert.Equal("v", app.Settings["k"]);
    }

    [Fact]
    public async Task Silent_connection_is_replaced_by_one_to_the_next_endpoint()
    {
        await node.PutAsync("silent", ("k", "old"));
        await using var proxy = new TcpProxy(node.Port);
        using var app = new App($"Endpoint=http://{proxy.Address},{node.Url}", "silent", options => options.SecondNode = false);
        proxy.BlackHole();
        await node.PutAsync("silent", ("k", "new"));
        await app.HasAsync("k", "new");
    }

    [Fact]
    public async Task Start_passes_over_an_endpoint_that_accepts_connections_and_never_answers()
    {
        await node.PutAsync("stalled", ("k", "v"));
        using var stalled = new TcpListener(IPAddress.Loopback, 0);
        stalled.Start();
        using var app = new App($"Endpoint=http://{stalled.LocalEndpoint},{node.Url}", "stalled");
        Assert.Equal(("v", true), (app.Settings["k"], stalled.Pending()));
    }

    [Fact]
    public async Task Whole_flag_wins_by_name_and_a_broken_one_keeps_its_last_version()
    {
        await node.PutAsync("flags", ("remote", """{"id": "other", "enabled": true}"""), ("shared", "on"), ("never", "hidden"));
        using var app = new App(node.Url, builder =>
        {
            builder.Configuration.AddInMemoryCollection(
            [
                new("feature_management:feature_flags:0:id", "shared"), new("feature_management:feature_flags:0:enabled", "true"),
                new("feature_management:feature_flags:0:conditions:client_filters:0:name", "Unknown"), new("FeatureManagement:own", "true"),
            ]);
            builder.AddQuicksilverFeatureManagement("flags", options => options.StartTimeout = Eventually.Deadline);
        });
        var (features, definitions) = (app.Get<IFeatureManager>(), app.Get<IFeatureDefinitionProvider>());
        Assert.True(await features.IsEnabledAsync("remote") && await features.IsEnabledAsync("Shared") && await features.IsEnabledAsync("own"));
        await Assert.ThrowsAsync<FeatureManagementException>(() => features.IsEnabledAsync("never"));
        var parsed = await definitions.GetFeatureDefinitionAsync("remote");
        await node.PutAsync("flags", ("shared", "off"));
        await Eventually.TrueAsync(async () => !await features.IsEnabledAsync("shared"), "the flag off", default);
        Assert.Same(parsed, await definitions.GetFeatureDefinitionAsync("remote"));
        await node.PutAsync("flags", ("remote", """{"enabled": "hidden"}"""), ("never", "off"));
        await app.IsAsync(HealthStatus.Degraded, "key 'remote'");
        Assert.True(await features.IsEnabledAsync("remote"));
        Assert.DoesNotContain("hidden", app.Log);
    }

    [Theory]
    [InlineData("", "ConnectionStrings:quicksilver")]
    [InlineData("127.0.0.1:1", "http://")]
    [InlineData("Endpoint=http://127.0.0.1:1;Secret=hidden", "https://")]
    [InlineData("Endpoint=http://127.0.0.1:1;hidden=hidden", "unknown part")]
    public void Bad_connection_string_is_rejected_without_quoting_it(string text, string advice)
    {
        var builder = new ConfigurationBuilder().AddInMemoryCollection([new("ConnectionStrings:quicksilver", text)]);
        var message = Assert.Throws<InvalidOperationException>(() => builder.AddQuicksilverConfiguration("shop")).Message;
        Assert.Contains(advice, message);
        Assert.DoesNotContain("hidden", message);
    }
}
