using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: a host is one reader of a keyspace, as advanced and as healthy as its worst part. Method: hosts with each combination of parts,
/// and the records of real nodes.
/// </summary>
public sealed class OneReaderTests(SharedCluster shared) : IClassFixture<SharedCluster>
{
    private static readonly string[] Regions = ["eu", "us"];
    private static readonly ReaderPart[] Kinds = Enum.GetValues<ReaderPart>();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>Each set of kinds, and each kind twice.</summary>
    private static IEnumerable<ReaderPart[]> Combinations => Enumerable.Range(1, (1 << Kinds.Length) - 1)
        .Select(set => Array.FindAll(Kinds, kind => (set & (1 << (int)kind)) != 0)).Concat(Kinds.Select(kind => new[] { kind, kind }));

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Host_counts_once_in_each_combination_and_has_the_faults_of_all_parts(int nodes)
    {
        var name = $"parts{nodes}";
        await QsAsync(
            $"keyspace create {name}", $"put {name} 0/a bad", $"put {name} 1/a bad", $"put {name} 2/a bad", $"put {name} 3/a bad",
            $"put {name} 4/a bad", $"put {name} 5/a bad", $"rollout set {name} --ring eu,us");
        foreach (var parts in Combinations)
        {
            var earlier = RecordsOf(name).Select(record => record.Id).ToHashSet();
            string ClientOf(int i) => nodes == 1 ? "shared" : $"client{i}";
            using var app = new App("", builder =>
            {
                foreach (var (i, part) in parts.Index())
                {
                    Add(builder, part, name, $"{i}/", ClientOf(i), UrlOf(Regions[i % nodes]));
                }
            });
            foreach (var (i, part) in parts.Index())
            {
                await RejectAsync(app, part, name, $"{i}/a", ClientOf(i));
            }

            // Two sources of settings have the same setting.
            var causes = parts is [ReaderPart.Settings, ReaderPart.Settings] ? 1 : parts.Length;
            var what = string.Join(", ", parts);
            await UntilAsync(name, all => all is [var only] && only.Causes?.Length >= causes, what);
            await app.Get<IHost>().StopAsync(Stop);
            await UntilAsync(name, all => all is [], what);
            Assert.True(RecordsOf(name).Select(record => record.Id).Except(earlier).Count() == 1, what);
        }
    }

    private void Add(HostApplicationBuilder builder, ReaderPart part, string keyspace, string prefix, string client, string url) => _ = part switch
    {
        ReaderPart.Settings => builder.AddQuicksilverConfiguration(keyspace, ReaderApp.Source(url, prefix)),
        ReaderPart.Flags => builder.AddQuicksilverFeatureManagement(keyspace, ReaderApp.Source(url, prefix)),
        ReaderPart.Table => builder.AddClient(client, url).AddNumbers(keyspace, table => table.Prefix = prefix),
        ReaderPart.TableOfTwoNodes => builder.AddClient(client, $"{url},{UrlOf("hub")}").AddNumbers(keyspace, table => table.Prefix = prefix),
        _ => (object)builder.AddClient(client, url),
    };

    /// <summary>Tables and flags reject their values by themselves.</summary>
    private static async Task RejectAsync(App app, ReaderPart part, string name, string key, string client)
    {
        if (part == ReaderPart.Settings)
        {
            app.Settings.RejectQuicksilverSetting("a", "It is bad.");
        }
        else if (part == ReaderPart.Get)
        {
            app.Keyspace(client, name).Reject(key, await app.Keyspace(client, name).GetAsync(key, cancellation: Stop), "It is bad.");
        }
        else if (part == ReaderPart.Watch)
        {
            var page = await app.Keyspace(client, name).WatchAsync(new() { PrefixText = key, WithInitialState = true }, Stop).FirstAsync(Stop);
            app.Keyspace(client, name).Reject(key, ((Change.Put)page.ChangesOf()[0]).Entry, "It is bad.");
        }
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task Part_without_a_node_holds_the_revision_back_but_the_host_stays_healthy(bool isTableCut, bool isStaged)
    {
        var name = $"cut-{isTableCut}-{isStaged}".ToLowerInvariant();
        await QsAsync([$"keyspace create {name}", $"put {name} a 1", .. isStaged ? [$"rollout set {name} --ring eu"] : (string[])[]]);
        await using var proxy = new TcpProxy(shared.Cluster.HttpPort("eu"));
        using var app = new App("", builder =>
        {
            builder.AddQuicksilverConfiguration(name, ReaderApp.Source(isTableCut ? UrlOf("eu") : $"http://{proxy.Address}", ""));
            builder.AddClient("tables", isTableCut ? $"http://{proxy.Address}" : UrlOf("eu")).AddNumbers(name);
        });
        await QsAsync($"readers {name} --wait 60");

        proxy.Target = Ports.Free();
        proxy.Cut();
        var before = shared.Cluster["eu"].Status.Position.Revision;
        await QsAsync(isStaged ? $"put {name}.next a 2 --now" : $"put {name} a 2");
        await app.UntilAsync(() => app.Settings["a"] == "2" || app.Get<ITable<int>>().Current["a"] == 2);
        var changed = TimeProvider.System.GetTimestamp();
        await UntilAsync(name, all => all is [var only] && only.HealthyAge + ReaderApp.Period < TimeProvider.System.GetElapsedTime(changed));
        Assert.All(RecordsOf(name), record => Assert.True(record.Revision <= before));

        proxy.Target = shared.Cluster.HttpPort("eu");
        await QsAsync($"readers {name} --wait 60");
        Assert.Equal(("2", 2), (app.Settings["a"], app.Get<ITable<int>>().Current["a"]));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Client_that_reads_only_through_a_table_reports_earlier_and_later_rejections(int nodes)
    {
        var name = $"rejects{nodes}";
        await QsAsync($"keyspace create {name}", $"rollout set {name} --ring eu,us");
        using var app = new App("", builder => builder.AddClient("tables", string.Join(',', Regions.Take(nodes).Select(UrlOf))));
        var keyspace = app.Keyspace("tables", name);
        keyspace.Reject("earlier", null, "It is required.");
        await using var table = await keyspace.OpenTableAsync<int>(new() { StartTimeout = Eventually.Deadline }, Stop);
        keyspace.Reject("later", null, "It is required.");
        await UntilAsync(name, all => all is [{ Causes.Length: 2 }]);

        await QsAsync($"put {name}.next earlier 1 --now", $"put {name}.next later 1 --now");
        await UntilAsync(name, all => all is [var only] && only.HealthyAge <= only.Age);
    }

    [Fact]
    public async Task Failing_check_does_not_bring_a_receipt_ahead_of_a_table()
    {
        await QsAsync("keyspace create ahead", "put ahead a 1", "rollout set ahead --ring eu");
        using ManualResetEventSlim gate = new(), sick = new();
        using var app = new App("", builder =>
        {
            builder.AddQuicksilverConfiguration("ahead", ReaderApp.Source(UrlOf("eu"), ""));
            builder.Services.AddHealthChecks().AddCheck("db", () => new(sick.IsSet ? HealthStatus.Unhealthy : HealthStatus.Healthy), ["rollout"]);
            builder.AddClient("tables", UrlOf("eu"))
                .AddNumbers("ahead", table => table.Validate = value => value != 2 || gate.Wait(Eventually.Deadline));
        });
        await QsAsync("put ahead.next a 2 --now");
        await app.UntilAsync(() => app.Settings["a"] == "2");
        sick.Set();
        await UntilAsync("ahead", all => all is [{ Problem.Length: > 0 }]);

        var early = await shared.Cluster.QsAsync("hub", "readers ahead --wait 0.5".Split(' '));
        gate.Set();

        Assert.Contains("0 of 1 instances", early.Errors);
        await QsAsync("readers ahead --wait 60");
    }

    [Fact]
    public async Task Test_waits_for_an_optional_table_only_once_its_keyspace_exists()
    {
        await QsAsync("keyspace create present");
        using var app = new App("", builder => builder.AddClient("tables", UrlOf("eu")).AddNumbers("absent", table => table.Optional = true));
        var services = app.Get<IServiceProvider>();
        await services.WaitForQuicksilverAsync(Stop);
        await services.WaitForQuicksilverAsync((await app.Keyspace("tables", "present").PutAsync("a", "1")).Revision.Value, Stop);

        await QsAsync("keyspace create absent", "put absent a 1");
        await services.WaitForQuicksilverAsync(Stop);
        Assert.Equal(1, app.Get<ITable<int>>().Current["a"]);
    }

    [Fact]
    public async Task Host_whose_parts_move_to_two_rings_counts_once_in_each()
    {
        await QsAsync("keyspace create split", "put split a 1");
        using var app = new App("", builder =>
        {
            builder.AddQuicksilverConfiguration("split", ReaderApp.Source(UrlOf("eu"), ""));
            builder.AddClient("tables", UrlOf("us")).AddNumbers("split");
        });
        await QsAsync("rollout set split --ring eu --ring us");
        await UntilAsync("split", all => all is [{ Keyspace.Value: "split.ring1" }, { Keyspace.Value: "split.ring2" }]);
        await QsAsync("rollout off split");
        await UntilAsync("split", all => all is [{ Keyspace.Value: "split" }]);
    }

    [Fact]
    public async Task Host_of_a_host_builder_counts_once()
    {
        await QsAsync("keyspace create classic");
        using var host = await new HostBuilder()
            .ConfigureServices((context, services) =>
                services.AddQuicksilverFeatureManagement(context.Configuration, "classic", ReaderApp.Source(UrlOf("eu"), "flags/")))
            .AddQuicksilverConfiguration("classic", ReaderApp.Source(UrlOf("us"), "settings/")).StartAsync(Stop);
        await UntilAsync("classic", all => all is [{ Prefixes: ["settings/", "flags/"], IsStarting: false }]);
    }

    [Fact]
    public async Task Clients_without_a_host_count_once_each()
    {
        await QsAsync("keyspace create bare", "rollout set bare --ring eu,us");
        var options = new QuicksilverClientOptions { Gateways = { UrlOf("eu"), UrlOf("us") }, Deadline = Eventually.Deadline };
        await using QuicksilverClient one = new(options, TimeProvider.System, NullLoggerFactory.Instance),
            other = new(options, TimeProvider.System, NullLoggerFactory.Instance);
        foreach (var keyspace in new[] { one.Keyspace("bare"), other.Keyspace("bare") })
        {
            await keyspace.GetAsync("a", cancellation: Stop);
            await keyspace.OpenTableAsync<int>(new() { StartTimeout = Eventually.Deadline }, Stop);
        }

        await UntilAsync("bare", all => all is [{ IsStarting: false }, { IsStarting: false }]);
        await one.DisposeAsync();
        await UntilAsync("bare", all => all.Length == 1);
    }

    [Fact]
    public void Cursors_have_the_same_copy_only_if_their_revisions_can_be_compared()
    {
        static string CopyOf(WatchCursor cursor) => new ReaderState(cursor.ToString(), 0, []).Copy;
        var position = new LogPosition(LogId.Main, new(1, 2), new(3));
        var cursor = new WatchCursor(ClusterUuid.Read("0123456789abcdef"u8), new(7), position);
        Assert.Equal(CopyOf(cursor), CopyOf(cursor with { Position = position with { Revision = new(long.MaxValue) } }));
        Assert.All(
            [cursor with { Cluster = default }, cursor with { Keyspace = new(8) }, cursor with { Position = position with { History = default } }],
            other => Assert.NotEqual(CopyOf(cursor), CopyOf(other)));
    }

    private string UrlOf(string node) => $"http://127.0.0.1:{shared.Cluster.HttpPort(node)}";

    private IEnumerable<ReaderRecord> RecordsOf(string keyspace) => Regions.SelectMany(node =>
        shared.Cluster[node].Services.GetRequiredService<NodeContext>().Readers.List(real => real.Value.Split('.')[0] == keyspace));

    private Task UntilAsync(string keyspace, Func<ReaderRecord[], bool> holds, string what = "the host") => Eventually.TrueAsync(
        () => holds([.. RecordsOf(keyspace).Where(record => !record.IsShutDown)]), $"the reports of {what}", Stop,
        found: () => string.Join('\n', RecordsOf(keyspace).Where(record => !record.IsShutDown)));

    private async Task QsAsync(params string[] lines)
    {
        foreach (var line in lines)
        {
            var run = await shared.Cluster.QsAsync("hub", line.Split(' '));
            Assert.True(run.ExitCode == 0, $"{line}: {run.Errors}");
        }

        await Task.WhenAll(Regions.Select(node => shared.Cluster.LevelAsync(node, Stop)));
    }
}
