using System.Net.Http.Json;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;
using Quicksilver.Configuration;
using Quicksilver.FeatureManagement;

namespace Quicksilver.Settings;

/// <summary>
/// Each call of settings and flags at a usual size and at ten times that, with random names. It uses only the public API of the two
/// packages. The time of a change runs from the write until the application has it, so it includes the hub's commit.
/// </summary>
internal sealed class Calls(HttpClient node)
{
    private static readonly TimeProvider s_time = TimeProvider.System;
    private static readonly string[] s_fields = ["Name", "Plan", "Limits/Rate", "Limits/Burst", "Billing/Address/Country"];

    private readonly Random _random = new(1);
    private readonly OrderedDictionary<string, List<double>> _results = [];

    public async Task MeasureAsync()
    {
        // The first size only warms up.
        foreach (var (round, tenants) in ((int[])[300, 500, 5_000]).Index())
        {
            await SettingsAsync($"settings{round}", tenants);
            await FlagsAsync($"flags{round}", tenants);
        }

        Console.WriteLine("| call | 500 tenants or flags | 5,000 | ratio |\n| --- | --- | --- | --- |");
        foreach (var (call, all) in _results)
        {
            Console.WriteLine($"| {call} | {all[1]:N2} | {all[2]:N2} | {all[2] / all[1]:F1} |");
        }
    }

    private async Task SettingsAsync(string keyspace, int count)
    {
        var tenants = Names(count);
        await FillAsync(keyspace,
            tenants.SelectMany(name => s_fields.Select(field => ($"Shop/Tenants/{name}/{field}", $"{_random.Next()}"))));
        IHost Build(bool validates)
        {
            var builder = Host.CreateEmptyApplicationBuilder(null);
            builder.AddQuicksilverConfiguration(keyspace, Connect);
            _ = validates ? builder.Services.AddOptions<Shop>().BindConfiguration("Shop").Validate(shop => shop.Tenants.Count > 0) : null;
            return builder.Build();
        }

        await TimeAsync("settings: first load, ms", _ => Task.Run(() => Build(validates: false).Dispose()));
        var before = GC.GetTotalMemory(true);
        using (var host = Build(validates: false))
        {
            Add("settings: memory, MiB", (GC.GetTotalMemory(true) - before) / 1048576.0);
            var settings = host.Services.GetRequiredService<IConfiguration>();
            var paths =
                Array.ConvertAll(tenants, name => $"Shop:Tenants:{name}:{s_fields[_random.Next(s_fields.Length)].Replace('/', ':')}");
            Time("lookup, ns", i => _ = settings[paths[i % count]]);
            Time("lookup of one key, ns", i => _ = settings[paths[0]]);
            Time("lookup of a missing key, ns", i => _ = settings["Shop:Tenants:Nobody:Name"]);
            Time("children of a tenant, ns", i => _ = settings.GetSection($"Shop:Tenants:{tenants[i % count]}").GetChildren().Count());
            await TimeAsync("children of all tenants, ms", _ => Task.FromResult(settings.GetSection("Shop:Tenants").GetChildren().Count()));
            await TimeAsync("bind all tenants, ms", _ => Task.FromResult(settings.GetSection("Shop").Get<Shop>()));
            await TimeAsync("one change, ms", i => ChangeAsync(host, keyspace, new { put = "Shop/Title", value = $"{i}" }));
            await TimeAsync("prefix delete, ms", i => ChangeAsync(host, keyspace, new { deletePrefix = $"Shop/Tenants/{tenants[i]}/" }));
            await TimeAsync("settings: WaitForQuicksilverAsync, ms", _ => host.Services.WaitForQuicksilverAsync());
        }

        using var validated = Build(validates: true);
        await validated.StartAsync();
        await TimeAsync("one change with a validator, ms", i =>
            ChangeAsync(validated, keyspace, new { put = "Shop/Title", value = $"v{i}" }));
    }

    /// <summary>There is one segment for every ten flags.</summary>
    private async Task FlagsAsync(string keyspace, int count)
    {
        var (names, segments) = (Names(count), Names(count / 10));
        const string Segment = """{"enabled":false,"constraints":[{"contextName":"country","operator":"IN","values":["US","LAND"]}]}""";
        const string Targeted = """
            {"enabled":true,"conditions":{"client_filters":[{"name":"Targeting","parameters":
            {"Audience":{"Groups":[{"Name":"segments/NAME","RolloutPercentage":30}]}}}]}}
            """;
        const string WithVariants = """
            {"enabled":true,"variants":[{"name":"a"},{"name":"b"}],
            "allocation":{"default_when_enabled":"a","group":[{"variant":"b","groups":["segments/NAME"]}]}}
            """;
        await FillAsync(keyspace, [
            .. segments.Select((name, i) =>
                ($"segments/{name}", Segment.Replace("LAND", i % 10 == 0 ? "DE" : "FR", StringComparison.Ordinal))),
            .. names.Select((name, i) => (name, i % 2 == 0 ? "on" : Targeted.Replace("NAME", segments[i / 10], StringComparison.Ordinal))),
            ("layout", WithVariants.Replace("NAME", segments[0], StringComparison.Ordinal)),
        ]);
        var attributes = new Dictionary<string, object?> { ["country"] = "DE" };
        IHost Build()
        {
            var builder = Host.CreateEmptyApplicationBuilder(null);
            builder.AddQuicksilverFeatureManagement(keyspace, Connect).WithTargeting<Caller>().WithAttributes(_ => attributes);
            return builder.Build();
        }

        await TimeAsync("flags: first load, ms", _ => Task.Run(() => Build().Dispose()));
        var before = GC.GetTotalMemory(true);
        using var host = Build();
        await host.StartAsync();
        Add("flags: memory, MiB", (GC.GetTotalMemory(true) - before) / 1048576.0);
        var (flags, contexts) =
            (host.Services.GetRequiredService<IVariantFeatureManager>(), host.Services.GetRequiredService<IFlagSegments>());
        Time("plain flag, ns", i => flags.IsEnabledAsync(names[2 * i % count]).AsTask().Wait());
        Time("flag with a segment, ns", i => flags.IsEnabledAsync(names[((2 * i) + 1) % count]).AsTask().Wait());
        Time("variant with a segment, ns", _ => flags.GetVariantAsync("layout").AsTask().Wait());
        Time("ContextOf, ns", _ => contexts.ContextOf("ada", null, attributes));
        await TimeAsync("one changed flag, ms", i => ChangeAsync(
            keyspace, new { put = names[0], value = i % 2 == 0 ? "off" : "on" }, async () =>
            await flags.IsEnabledAsync(names[0]) == (i % 2 != 0)));
        await TimeAsync("flags: WaitForQuicksilverAsync, ms", _ => host.Services.WaitForQuicksilverAsync());
    }

    private string[] Names(int count) =>
        [.. Enumerable.Range(0, count).Select(_ => _random.GetString("abcdefghijklmnopqrstuvwxyz0123456789", _random.Next(8, 24)))];

    private void Connect(QuicksilverSourceOptions options) =>
        (options.ConnectionString, options.StartTimeout) = (node.BaseAddress!.GetLeftPart(UriPartial.Authority), TimeSpan.FromMinutes(1));

    private async Task FillAsync(string keyspace, IEnumerable<(string Key, string Value)> rows)
    {
        (await node.PutAsync(keyspace, null)).EnsureSuccessStatusCode();
        foreach (var batch in rows.Chunk(1_000))
        {
            (await node.PostAsJsonAsync(keyspace, new { mutations = batch.Select(row => new { put = row.Key, value = row.Value }) }))
                .EnsureSuccessStatusCode();
        }
    }

    private Task ChangeAsync(IHost host, string keyspace, object mutation)
    {
        var reload = host.Services.GetRequiredService<IConfiguration>().GetReloadToken();
        return ChangeAsync(keyspace, mutation, () => new(reload.HasChanged));
    }

    private async Task ChangeAsync(string keyspace, object mutation, Func<ValueTask<bool>> hasArrived)
    {
        (await node.PostAsJsonAsync(keyspace, new { mutations = new[] { mutation } })).EnsureSuccessStatusCode();
        while (!await hasArrived())
        {
            Thread.Yield();
        }
    }

    /// <summary>Adds the nanoseconds of one call in the best of 20 short rounds.</summary>
    private void Time(string call, Action<int> action) => Add(call, Enumerable.Range(0, 20).Min(_ =>
    {
        var (start, calls) = (s_time.GetTimestamp(), 0);
        while (s_time.GetElapsedTime(start).TotalMilliseconds < 25)
        {
            for (var end = calls + 100; calls < end; calls++)
            {
                action(calls);
            }
        }

        return s_time.GetElapsedTime(start).TotalNanoseconds / calls;
    }));

    /// <summary>Adds the median milliseconds of the calls that begin within half a second, which are at most 51.</summary>
    private async Task TimeAsync(string call, Func<int, Task> action)
    {
        List<double> times = [];
        while (times.Count < 51 && times.Sum() < 500)
        {
            var start = s_time.GetTimestamp();
            await action(times.Count);
            times.Add(s_time.GetElapsedTime(start).TotalMilliseconds);
        }

        Add(call, times.Order().ElementAt(times.Count / 2));
    }

    private void Add(string call, double result) => _results[call] = [.. _results.GetValueOrDefault(call, []), result];

    private sealed class Shop
    {
        public string? Title { get; set; }

        public Dictionary<string, Tenant> Tenants { get; } = [];
    }

    private sealed record Tenant(string Name, string Plan, Dictionary<string, int> Limits,
        Dictionary<string, Dictionary<string, string>> Billing);

    private sealed class Caller : ITargetingContextAccessor
    {
        public ValueTask<TargetingContext> GetContextAsync() => new(new TargetingContext { UserId = "ada@example.com" });
    }
}
