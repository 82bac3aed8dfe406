using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;
using Quicksilver.Processes.Tests;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: readers of the last release get the ring of their region and never a change before its turn. Method: its SDK (in its <c>qs</c>)
/// and its packages for settings and flags read from today's development cluster. A pushed key is the barrier: a reader that has it has
/// received all earlier changes of what it follows.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class ReleasedReaderTests : IAsyncDisposable
{
    private const string Keyspace = "routes";

    private readonly ReleasedBuild _build = new(Releases.Last);
    private readonly DevelopmentProcess _cluster = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Released_readers_get_the_ring_of_their_region_and_no_change_early()
    {
        await _cluster.StartAsync(Stop);
        await using var admin = _cluster.Connect("hub", Eventually.Deadline);
        await admin.Catalog.CreateAsync(Keyspace, cancellation: Stop);
        await WriteAsync(Keyspace, "old");

        using var earlier = PackageHost.Build(_build, _cluster.Http("eu"), Keyspace);
        await QsAsync($"rollout set {Keyspace} --ring eu --ring us --bake 1h --quiet 0");
        await Eventually.TrueAsync(async () => await IsStagedAsync("eu") && await IsStagedAsync("us"), "regions that know the rings", Stop);
        await using var firstWatch = await WatchAsync("eu");
        await using var secondWatch = await WatchAsync("us");
        await using var stableWatch = await WatchAsync("hub");
        using var first = PackageHost.Build(_build, _cluster.Http("eu"), Keyspace);
        using var second = PackageHost.Build(_build, _cluster.Http("us"), Keyspace);
        using var stable = PackageHost.Build(_build, _cluster.Http("hub"), Keyspace);
        (IHost Host, ChildProcess Watch)[] readers = [(first, firstWatch), (second, secondWatch), (stable, stableWatch)];

        await WriteAsync($"{Keyspace}.next", "new");
        await SeeAsync(firstWatch, "Title\tnew");
        await ExpectAsync("ring-1", "new", "old", "old");
        await Eventually.TrueAsync(() => TitleOf(earlier) == "new", "the ring at the earlier application", Stop);
        Assert.Equal("new", await ReleasedAsync("eu", $"get {Keyspace} Title --consistency linearizable"));
        Assert.Equal("old", await ReleasedAsync("us", $"get {Keyspace} Title"));
        var refusal = await ReleasedAsync("eu", $"put {Keyspace} Title mine", code: 7);
        Assert.Contains($"write to '{Keyspace}.next'", refusal, StringComparison.Ordinal);

        await QsAsync($"rollout next {Keyspace} --skip-bake");
        await ExpectAsync("ring-2", "new", "new", "old");
        await QsAsync($"rollout next {Keyspace} --skip-bake");
        await Eventually.TrueAsync(() => TitleOf(stable) == "new", "the change in the stable copy", Stop);

        // An application that started before the keyspace was staged stays in its ring with its next connection.
        await WriteAsync($"{Keyspace}.next", "bad");
        await SeeAsync(firstWatch, "Title\tbad");
        await _cluster.Process.SignalAsync(15, Stop);
        await _cluster.StartAsync(Stop);
        await Eventually.TrueAsync(() => TitleOf(earlier) == "bad", "the ring at the earlier application", Stop);
        await QsAsync($"rollout abort {Keyspace}");
        await ExpectAsync("aborted", "new", "new", "new");
        Assert.Equal([["new", "bad", "new"], ["new"], ["new"]], readers.Select(reader => TitlesOf(reader.Watch)));

        async Task WriteAsync(string keyspace, string title) => await admin.Keyspace(keyspace).CommitAsync(
            [],
            [
                Mutation.Put("Title", Encoding.UTF8.GetBytes(title)),
                Mutation.Put("is-new", title == "new" ? "on"u8.ToArray() : "off"u8.ToArray()),
            ],
            cancellation: Stop);

        async Task ExpectAsync(string barrier, params string[] titles)
        {
            await admin.Keyspace($"{Keyspace}.next").PutAsync(barrier, "on", cancellation: Stop);
            await QsAsync($"rollout push {Keyspace} {barrier}");
            foreach (var ((host, watch), title) in readers.Zip(titles))
            {
                var flags = host.Services.GetRequiredService<IFeatureManager>();
                await SeeAsync(watch, barrier);
                var settings = host.Services.GetRequiredService<IConfiguration>();
                await Eventually.TrueAsync(async () => settings[barrier] == "on" && await flags.IsEnabledAsync(barrier), barrier, Stop);
                Assert.Equal(
                    (barrier, title, title, title == "new"),
                    (barrier, TitleOf(host), TitlesOf(watch).LastOrDefault("old"), await flags.IsEnabledAsync("is-new")));
            }
        }
    }

    [Fact(Explicit = true)]
    public async Task Released_packages_pass_a_rollout_and_confirm_a_kill_switch_beside_todays()
    {
        await _cluster.StartAsync(Stop);
        await QsAsync($"keyspace create {Keyspace}");
        await QsAsync($"flag on {Keyspace} sale");
        await QsAsync($"rollout set {Keyspace} --ring eu --bake 1s --quiet 0");
        await Eventually.TrueAsync(() => IsStagedAsync("eu"), "a region that knows the rings", Stop);
        using var released = PackageHost.Build(_build, _cluster.Http("eu"), Keyspace);
        using var todays = PackageHost.Build(null, _cluster.Http("eu"), Keyspace);
        await Task.WhenAll(released.StartAsync(Stop), todays.StartAsync(Stop));

        await QsAsync($"put {Keyspace}.next is-new on");
        await QsAsync($"rollout wait {Keyspace}");
        await QsAsync($"flag off {Keyspace} sale --now --wait 60s");

        foreach (var flags in new[] { released, todays }.Select(host => host.Services.GetRequiredService<IFeatureManager>()))
        {
            Assert.Equal((true, false), (await flags.IsEnabledAsync("is-new"), await flags.IsEnabledAsync("sale")));
        }
    }

    [Fact]
    public async Task Released_packages_turn_a_flag_off_only_for_the_excluded_segment()
    {
        await _cluster.StartAsync(Stop);
        await QsAsync($"keyspace create {Keyspace}");
        await QsAsync($"flag segment {Keyspace} large --where targetingKey=ada");
        await QsAsync($"flag on {Keyspace} sale");
        await QsAsync($"flag target {Keyspace} sale --segment large --exclude");
        var builder = Host.CreateEmptyApplicationBuilder(null);
        PackageHost.AddPackages(builder, _build, _cluster.Http("hub"), Keyspace);
        using var host = builder.Build();
        await host.StartAsync(Stop);

        // The interface of the released package is a different type from today's.
        var segments = builder.Services.Select(service => service.ServiceType).Single(type => type.Name == "IFlagSegments");
        TargetingContext ContextOf(string user) => (TargetingContext)segments.GetMethod("ContextOf")!.Invoke(
            host.Services.GetRequiredService(segments), [user, null, new Dictionary<string, object?>()])!;
        var flags = host.Services.GetRequiredService<IFeatureManager>();
        Assert.False(await flags.IsEnabledAsync("sale", ContextOf("ada")));
        Assert.True(await flags.IsEnabledAsync("sale", ContextOf("other")));
    }

    private static Task SeeAsync(ChildProcess watch, string text) => Eventually.TrueAsync(
        () => watch.Output.Contains(text, StringComparison.Ordinal), text, Stop, found: () => watch.Output + watch.Errors);

    private static string? TitleOf(IHost host) => host.Services.GetRequiredService<IConfiguration>()["Title"];

    private static string[] TitlesOf(ChildProcess watch) =>
    [
        .. watch.Output.Split('\n').Where(line => line.Contains("\tTitle\t", StringComparison.Ordinal))
            .Select(line => line.Split('\t')[^1]),
    ];

    private async Task<bool> IsStagedAsync(string region)
    {
        using var http = new HttpClient { BaseAddress = _cluster.Http(region) };
        using var response = await http.GetAsync($"/v1/quicksilver.rollouts/{Keyspace}/state", Stop);
        return (await response.Content.ReadAsStringAsync(Stop)).Contains("\"Idle\"", StringComparison.Ordinal);
    }

    private async Task<ChildProcess> WatchAsync(string region)
    {
        var watch = _build.Start("qs", "watch", Keyspace, "--progress", "--gateway", _cluster.Gateway(region), "--timeout", "60");
        await SeeAsync(watch, "progress");
        return watch;
    }

    /// <returns>Its output, or its errors if it is to fail.</returns>
    private async Task<string> ReleasedAsync(string region, string line, int code = 0)
    {
        await using var qs = _build.Start("qs", [.. line.Split(' '), "--gateway", _cluster.Gateway(region), "--timeout", "60"]);
        Assert.True(await qs.WaitAsync(Stop) == code, $"{line}: {qs.Errors}");
        return (code == 0 ? qs.Output : qs.Errors).Trim();
    }

    private async Task QsAsync(string line)
    {
        string[] args = [.. line.Split(' '), "--gateway", _cluster.Gateway("hub"), "--timeout", "60"];
        await using var qs = ChildProcess.Start("Quicksilver.Cli", "qs", args);
        Assert.True(await qs.WaitAsync(Stop) == 0, $"{line}: {qs.Errors}");
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _build.Dispose();
    }
}
