using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;
using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.AspNetCore;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Core.Protocol;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: the hub learns which changes an application has not put to use, and never of one that it uses. Method: hosts in a ring that read
/// in each way, the records of their node, and the overview of the hub.
/// </summary>
[Collection(RingCluster.Name)]
public sealed class UnusedKeyTests(SharedCluster shared)
{
    private static readonly DateTimeOffset Launch = new(2999, 1, 4, 9, 0, 0, TimeSpan.Zero);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private sealed class Shop
    {
        public int Size { get; set; }

        public string[] Hosts { get; set; } = [];
    }

    private sealed class Fixed
    {
        public int Size { get; set; }
    }

    private static async Task<string> UnusedAsync(StagedKeyspace ring, int readers = 1)
    {
        var application = Assert.Single(Replica.ApplicationTally.Of(Quicksilver.Cluster.Reader.Merge(await ring.NextReportsAsync(readers))));
        return string.Join(' ', application.Unused?.Select(one => one.DueAt == 0 ? one.Key : $"{one.Key}@") ?? []);
    }

    [Fact]
    public async Task Hub_learns_of_a_new_schedule_however_often_the_flag_is_evaluated_and_qs_warns()
    {
        var ring = new StagedKeyspace(shared.Cluster, "launch");
        await ring.CreateAsync(("other", "on"));
        using var app = new App("", builder => builder.AddQuicksilverFeatureManagement("launch", ReaderApp.Source(ring.Url, "")));
        await ring.NextReportsAsync();

        var said = await ring.QsAsync("flag", "schedule", "launch.next", "sale", "--from", $"{Launch:O}");
        await ring.QsAsync("rollout", "push", "launch", "sale");
        await ring.NextReportsAsync();
        Assert.False(await app.Get<IFeatureManager>().IsEnabledAsync("sale"));
        Assert.Equal("sale@", await UnusedAsync(ring));
        var hub = shared.Cluster[await shared.Cluster.LeaderAsync(Stop)].Services.GetRequiredService<IGrainFactory>();
        await Eventually.TrueAsync(
            async () => (await hub.GetGrain<IOverviewGrain>(0).Look()).Regions.SelectMany(region => region.Readers?.Rings ?? [])
                .Where(one => one.Keyspace.Value == "launch.ring1").SelectMany(one => one.Applications)
                .Any(one => one.Unused?.Single() == new UnusedKey("sale", Launch.ToUnixTimeMilliseconds())),
            "the schedule at the hub", Stop);
        Assert.Matches("warning: 'sale'.*no ring.*same moment.*qs flag on launch.next sale", said);

        // This change keeps the schedule.
        Assert.DoesNotContain("no ring", await ring.QsAsync("flag", "percent", "launch.next", "sale", "50"));
        await ring.QsAsync("rollout", "push", "launch", "sale");
        await shared.Cluster.LevelAsync("eu", Stop);
        Assert.Equal("sale", await UnusedAsync(ring));
    }

    [Fact]
    public async Task Flag_is_unused_until_any_instance_evaluates_it_or_starts_with_it()
    {
        var ring = new StagedKeyspace(shared.Cluster, "evaluated");
        string[] flags = ["gate", "idle", "plain", "snapshot", "variant"];
        await ring.CreateAsync([("deleted", "on"), .. flags.Select(flag => (flag, "off"))]);
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRouting();
        builder.AddQuicksilverFeatureManagement("evaluated", ReaderApp.Source(ring.Url, ""));
        await using var web = builder.Build();
        web.MapGet("/", () => Results.Ok()).WithFeatureGate("gate");
        await web.StartAsync(Stop);
        App Start() => new("", other => other.AddQuicksilverFeatureManagement("evaluated", ReaderApp.Source(ring.Url, "")));
        using var app = Start();
        Assert.Equal("", await UnusedAsync(ring, 2));

        const string Segment = """{"enabled":false,"constraints":[{"contextName":"country","operator":"IN","values":["DE"]}]}""";
        await ring.PushAsync([("deleted", null), ("segments/eu", Segment), .. flags.Select(flag => (flag, "on"))]);
        await ring.NextReportsAsync(2);
        await app.Get<IFeatureManager>().GetFeatureNamesAsync().ToListAsync(Stop);
        Assert.Equal(string.Join(' ', flags), await UnusedAsync(ring, 2));

        using var http = new HttpClient();
        await http.GetStringAsync(web.Urls.Single(), Stop);
        await app.Get<IFeatureManager>().IsEnabledAsync("PLAIN");
        await app.Get<IVariantFeatureManager>().GetVariantAsync("variant", Stop);
        using var scope = app.Get<IServiceScopeFactory>().CreateScope();
        await scope.ServiceProvider.GetRequiredService<IFeatureManagerSnapshot>().IsEnabledAsync("snapshot");
        Assert.Equal("idle", await UnusedAsync(ring, 2));

        using var late = Start();
        Assert.Equal("", await UnusedAsync(ring, 3));
    }

    [Fact]
    public async Task Setting_is_used_however_it_is_read_but_not_by_validation_or_by_options_of_the_start()
    {
        var ring = new StagedKeyspace(shared.Cluster, "ways");
        (string, string?)[] Rows(int n) =>
        [
            .. ((string[])["Index", "Value", "Section/Size", "Bind/Size", "Monitor/Size", "Snapshot/Size", "Once/Size", "Layer"])
                .Select(key => ($"all/{key}", $"{n}")),
            ("all/Logging/LogLevel/Default", n == 1 ? "Warning" : "Error"),
            ("all/Proxy.json", $$"""{"Clusters":{"c":{"Destinations":{"d":{"Address":"http://127.0.0.1:{{n}}"} } } } }"""),
            ("all/Leaf.json", $$"""{"Read":{{n}},"Other":{{n}}}"""), ("all/Same.json", $$"""{"Read":1,"Other":{{n}}}"""),
            ("all/Shorter.json", n == 1 ? """{"Hosts":["a","b"],"X":1}""" : """{"Hosts":["a"],"X":2}"""),
            ("eu/Revealed.json", n == 1 ? """{"Size":5,"X":1}""" : """{"X":2}"""),
            ("eu/List.json", n == 1 ? """{"X":1}""" : """{"Hosts":["a"],"X":2}"""),
        ];
        (string, string?)[] hidden = [("all/Revealed/Size", "1"), ("all/List.json", """{"Hosts":["a","b"]}""")];
        await ring.CreateAsync([.. Rows(1), .. hidden, ("all/Deleted", "1"), ("all/Base", "1"), ("eu/Base", "2")]);
        using var app = new App("", builder =>
        {
            builder.AddQuicksilverConfiguration("ways", options =>
            {
                ReaderApp.Source(ring.Url, "all/")(options);
                options.Prefixes.Add("eu/");
                options.Validate<Fixed>("Once");
            });
            builder.Logging.AddConfiguration(builder.Configuration.GetSection("Logging"));
            builder.Services.AddOptions<Fixed>().BindConfiguration("Once").Validate(once => once.Size > 0);
            builder.Services.AddOptions<Shop>("monitor").BindConfiguration("Monitor");
            builder.Services.Configure<Shop>(shop => builder.Configuration.Bind("Snapshot", shop));
            builder.Services.AddReverseProxy().LoadFromConfig(builder.Configuration.GetSection("Proxy"));
        });
        Assert.Equal(1, app.Get<IOptions<Fixed>>().Value.Size);
        Assert.Equal(1, app.Get<IOptionsMonitor<Shop>>().Get("monitor").Size);
        Assert.Single(app.Get<Yarp.ReverseProxy.Configuration.IProxyConfigProvider>().GetConfig().Clusters);
        await ring.NextReportsAsync();

        await ring.PushAsync([.. Rows(2), ("eu/Layer", "3"), ("all/Names/new", "x"), ("all/Deleted", null), ("eu/Base", null)]);
        Assert.Equal(
            "all/Bind/Size all/Index all/Layer all/Leaf.json all/Monitor/Size all/Names/new all/Once/Size all/Same.json",
            await UnusedAsync(ring));

        using var scope = app.Get<IServiceScopeFactory>().CreateScope();
        var settings = app.Settings;
        object?[] read =
        [
            settings["INDEX"], settings.GetValue<int>("Value"), settings.GetSection("Section")["Size"],
            settings.GetSection("Bind").Get<Shop>()!.Size, app.Get<IOptionsMonitor<Shop>>().Get("monitor").Size,
            scope.ServiceProvider.GetRequiredService<IOptionsSnapshot<Shop>>().Value.Size, settings["Layer"], settings["Leaf:Read"],
            settings["Same:Read"], settings.GetSection("Shorter:Hosts").Get<string[]>()!.Length, settings["Revealed:Size"],
            settings.GetSection("Names").GetChildren().Single().Key, settings.GetSection("List:Hosts").GetChildren().Count(),
        ];
        Assert.Equal("2 2 2 2 2 2 3 2 1 1 1 new 1", string.Join(' ', read));
        Assert.Equal("all/Once/Size all/Same.json", await UnusedAsync(ring));

        await ring.PushAsync(("all/Value", "3"), ("all/Same.json", null));
        Assert.Equal("all/Value all/Once/Size", await UnusedAsync(ring));

        // The key eu/Layer hides this one.
        await ring.PushAsync(("all/Layer", "9"));
        Assert.Contains("all/Layer", await UnusedAsync(ring), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Options_that_a_monitor_binds_again_are_used_only_if_the_application_gets_them()
    {
        var ring = new StagedKeyspace(shared.Cluster, "monitored");
        (string, string?)[] Rows(int n) => [.. ((string[])["Asked", "Callback", "Heard", "Kept", "Start", "Twice"]).Select(key => ($"{key}/Size", $"{n}"))];
        await ring.CreateAsync([.. Rows(1)]);
        using var app = new App("", builder =>
        {
            builder.AddQuicksilverConfiguration("monitored", ReaderApp.Source(ring.Url, ""));
            builder.Services.AddOptions<Fixed>().BindConfiguration("Start").Validate(start => start.Size > 0).ValidateOnStart();
            builder.Services.AddOptions<Fixed>("twice").BindConfiguration("Twice").BindConfiguration("Twice").ValidateOnStart();
            builder.Services.AddOptions<Fixed>("callback").BindConfiguration("Callback").ValidateOnStart();
            builder.Services.AddOptions<Fixed>("asked").BindConfiguration("Asked").ValidateOnStart();
            builder.Services.AddOptions<Fixed>("kept").BindConfiguration("Kept");
            builder.Services.AddOptions<Shop>().BindConfiguration("Heard").ValidateOnStart();
        });
        var (monitor, heard) = (app.Get<IOptionsMonitor<Fixed>>(), 0);
        var (start, kept) = (app.Get<IOptions<Fixed>>(), monitor.Get("kept"));
        Assert.Equal(1, start.Value.Size);
        using var listener = app.Get<IOptionsMonitor<Shop>>().OnChange(shop => heard = shop.Size);
        using var callback = ChangeToken.OnChange(app.Settings.GetReloadToken, () => _ = app.Settings["Callback:Size"]);
        await ring.NextReportsAsync();

        for (var size = 2; size <= 3; size++)
        {
            await ring.PushAsync(Rows(size));
            Assert.Equal("Asked/Size Kept/Size Start/Size Twice/Size", await UnusedAsync(ring));
            Assert.Equal((size, size, 1, 1), (monitor.Get("asked").Size, heard, start.Value.Size, kept.Size));
            Assert.Equal("Kept/Size Start/Size Twice/Size", await UnusedAsync(ring));
        }
    }

    [Fact]
    public async Task Flag_that_is_also_a_setting_of_the_host_is_used_if_either_is()
    {
        var ring = new StagedKeyspace(shared.Cluster, "shared");
        await ring.CreateAsync(("rows/a", "1"));
        using var app = new App("", builder =>
        {
            builder.AddQuicksilverConfiguration("shared", ReaderApp.Source(ring.Url, ""));
            builder.AddQuicksilverFeatureManagement("shared", ReaderApp.Source(ring.Url, "flags/"));
        });
        await ring.NextReportsAsync();
        await ring.PushAsync(("flags/idle", "on"), ("flags/used", "on"), ("rows/a", "2"), (new string('k', 201), "1"));
        await ring.NextReportsAsync();
        await app.Get<IFeatureManager>().IsEnabledAsync("used");
        Assert.Equal("flags/idle rows/a", await UnusedAsync(ring));
    }

    [Fact]
    public async Task Host_with_a_table_lists_a_schedule_but_not_the_keys_of_the_table()
    {
        var ring = new StagedKeyspace(shared.Cluster, "carried");
        await ring.CreateAsync(("rows/a", "1"));
        using var app = new App("", builder =>
        {
            builder.AddQuicksilverFeatureManagement("carried", ReaderApp.Source(ring.Url, ""));
            builder.AddClient("tables", ring.Url).AddTable<string>("carried", table => table.Prefix = "rows/");
        });
        await ring.NextReportsAsync();
        await ring.PushAsync(("rows/a", "on"), ("sale", Scheduled));
        Assert.Equal("sale@", await UnusedAsync(ring));
    }

    [Fact]
    public void Client_carries_the_list_for_the_settings_and_flags_of_its_host()
    {
        var cursor = new WatchCursor(ClusterUuid.Read("0123456789abcdef"u8), new(7), new(LogId.Main, new(1, 2), new(3)));
        var report = StateReport.Of("shop", []) with { Cursor = $"{cursor}", Unused = [new("sale", 3, 5)] };
        Assert.Equal([new("sale", 5)], report.ToWire(KeyspaceName.Parse("shop")).ToReport().Unused!);
    }

    private static string Scheduled =>
        $$"""{"enabled":true,"conditions":{"client_filters":[{"name":"TimeWindow","parameters":{"End":"{{Launch:O}}"} }] } }""";

    [Fact]
    public async Task Node_asks_for_the_list_and_keeps_only_what_is_valid()
    {
        var ring = new StagedKeyspace(shared.Cluster, "posted");
        await ring.CreateAsync(("a", "1"));
        using var http = new HttpClient(new SocketsHttpHandler { MaxResponseDrainSize = 0 });
        using var lines = new StreamReader(await http.GetStreamAsync($"{ring.Url}/v1/posted?watch", Stop));
        var cursor = (string)JsonNode.Parse((await lines.ReadLineAsync(Stop))!)!["cursor"]!;
        Task<HttpResponseMessage> PostAsync(object unused) =>
            http.PostAsJsonAsync($"{ring.Url}/v1/posted:report", new { id = "a", cursor, healthy = true, unused }, Stop);

        using var answer = await PostAsync(
            new Dictionary<string, long> { ["a"] = 0, ["b\n"] = 0, [new('k', 201)] = 0, [""] = 0, ["c"] = long.MaxValue, ["d"] = 5 });
        Assert.Contains("listUnused", await answer.Content.ReadAsStringAsync(Stop));
        Assert.Equal([new("a"), new("d", 5)], Replica.ApplicationTally.Of(Quicksilver.Cluster.Reader.Merge(ring.Records))[0].Unused!);

        foreach (var wrong in (object[])["a", new { a = -1 }, new { a = "1" }, Enumerable.Range(0, 9).ToDictionary(i => $"{i}", _ => 0)])
        {
            using var rejected = await PostAsync(wrong);
            Assert.Equal(HttpStatusCode.BadRequest, rejected.StatusCode);
        }
    }
}
