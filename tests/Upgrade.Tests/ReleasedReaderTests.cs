using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;
using Quicksilver.Cluster.Tests;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: readers of version 0.2, which knows no rings, get the ring of their region and never a change before its turn. Method: its SDK
/// (in its <c>qs</c>) and its packages for settings and flags read from today's development cluster. A pushed key is the barrier: a reader
/// that has it has received all earlier changes of what it follows.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class ReleasedReaderTests : IAsyncDisposable
{
    private const string Keyspace = "routes";

    private readonly ReleasedBuild _build = ReleasedBuild.ClientsOf("03-16e40e04");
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
        await using var earlierWatch = await WatchAsync("eu");
        await QsAsync($"rollout set {Keyspace} --ring eu --ring us --bake 1h --quiet 0");
        await Eventually.TrueAsync(async () => await IsStagedAsync("eu") && await IsStagedAsync("us"), "regions that know the rings", Stop);
        await using var firstWatch = await WatchAsync("eu");
        await using var secondWatch = await WatchAsync("us");
        using var first = PackageHost.Build(_build, _cluster.Http("eu"), Keyspace);
        using var second = PackageHost.Build(_build, _cluster.Http("us"), Keyspace);
        using var stable = PackageHost.Build(_build, _cluster.Http("hub"), Keyspace);
        (IHost Host, ChildProcess Watch)[] readers = [(first, firstWatch), (second, secondWatch), (stable, earlierWatch)];

        await WriteAsync($"{Keyspace}.next", "new");
        await SeeAsync(firstWatch, "Title\tnew");
        await ExpectAsync("ring-1", "new", "old", "old");
        await Eventually.TrueAsync(() => TitleOf(earlier) == "new", "the ring at the earlier application", Stop);
        Assert.Equal("new", await ReleasedAsync("eu", $"get {Keyspace} Title --consistency linearizable"));
        Assert.Equal("old", await ReleasedAsync("us", $"get {Keyspace} Title"));
        var refusal = await ReleasedAsync("eu", $"put {Keyspace} Title mine", code: 7);
        Assert.Contains($"write to '{Keyspace}.next'", refusal, StringComparison.Ordinal);

        await QsAsync($"rollout next {Keyspace}");
        await ExpectAsync("ring-2", "new", "new", "old");
        await QsAsync($"rollout next {Keyspace}");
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

    [Theory(Explicit = true)]
    [InlineData("04-afb51be3")]
    [InlineData("05-a72a8c43")]
    [InlineData("06-13910176")]
    [InlineData("07-626ad589")]
    public async Task Released_packages_pass_a_rollout_and_confirm_a_kill_switch_beside_todays(string release)
    {
        await _cluster.StartAsync(Stop);
        await QsAsync($"keyspace create {Keyspace}");
        await QsAsync($"flag on {Keyspace} sale");
        await QsAsync($"rollout set {Keyspace} --ring eu --bake 1s --quiet 0");
        await Eventually.TrueAsync(() => IsStagedAsync("eu"), "a region that knows the rings", Stop);
        using var build = ReleasedBuild.ClientsOf(release);
        using var released = PackageHost.Build(build, _cluster.Http("eu"), Keyspace);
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
    public async Task Released_packages_start_beside_a_segment_stay_healthy_and_turn_nothing_on()
    {
        await _cluster.StartAsync(Stop);
        await QsAsync($"keyspace create {Keyspace}");
        await QsAsync($"flag segment {Keyspace} testers --where targetingKey=ada");
        await QsAsync($"flag target {Keyspace} sale --segment testers");
        foreach (var release in new[] { "04-afb51be3", "05-a72a8c43" })
        {
            using var build = ReleasedBuild.ClientsOf(release);
            using var host = PackageHost.Build(build, _cluster.Http("hub"), Keyspace);
            await host.StartAsync(Stop);

            var flags = host.Services.GetRequiredService<IFeatureManager>();
            Assert.Contains("sale", await flags.GetFeatureNamesAsync().ToListAsync(Stop));
            Assert.False(await flags.IsEnabledAsync("sale", new TargetingContext { UserId = "ada" }) || await flags.IsEnabledAsync("segments/testers"));
            Assert.Equal(HealthStatus.Healthy, (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Stop)).Status);
        }
    }

    [Fact]
    public async Task Packages_before_0_6_turn_a_flag_off_when_it_draws_by_an_attribute_or_excludes_a_segment()
    {
        string[] changes =
            ["percent KS sale 99 --by org", "target KS sale --segment large --exclude", "variant KS sale a --range 0-50 --by org"];
        await _cluster.StartAsync(Stop);
        await QsAsync($"keyspace create {Keyspace}");
        foreach (var release in ReleasedBuild.Names.Where(name => ReleasedBuild.HasFlags(name) && !ReleasedBuild.HasSegmentExclusion(name)))
        {
            using var build = ReleasedBuild.ClientsOf(release);
            using var host = PackageHost.Build(build, _cluster.Http("hub"), Keyspace);
            await host.StartAsync(Stop);
            var flags = host.Services.GetRequiredService<IFeatureManager>();
            async Task<bool> IsOnAsync() =>
                await flags.IsEnabledAsync("sale") || await flags.IsEnabledAsync("sale", new TargetingContext { UserId = "ada" });
            foreach (var change in changes)
            {
                await QsAsync($"put {Keyspace} sale on");
                await Eventually.TrueAsync(IsOnAsync, $"a flag that is on in {release}", Stop);
                await QsAsync($"flag {change.Replace("KS", Keyspace)}");
                await Eventually.TrueAsync(async () => !await IsOnAsync(), $"a flag that is off in {release} after '{change}'", Stop);
            }

            Assert.Equal(
                HealthStatus.Healthy, (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Stop)).Status);
        }
    }

    [Fact]
    public async Task Packages_from_0_6_on_turn_a_flag_off_only_for_the_excluded_segment()
    {
        await _cluster.StartAsync(Stop);
        await QsAsync($"keyspace create {Keyspace}");
        await QsAsync($"flag segment {Keyspace} large --where targetingKey=ada");
        await QsAsync($"flag on {Keyspace} sale");
        await QsAsync($"flag target {Keyspace} sale --segment large --exclude");
        foreach (var release in ReleasedBuild.Names.Where(ReleasedBuild.HasSegmentExclusion))
        {
            using var build = ReleasedBuild.ClientsOf(release);
            var builder = Host.CreateEmptyApplicationBuilder(null);
            PackageHost.AddPackages(builder, build, _cluster.Http("hub"), Keyspace);
            using var host = builder.Build();
            await host.StartAsync(Stop);

            // The interface of the released package is a different type from today's.
            var segments = builder.Services.Select(service => service.ServiceType).Single(type => type.Name == "IFlagSegments");
            TargetingContext ContextOf(string user) => (TargetingContext)segments.GetMethod("ContextOf")!.Invoke(
                host.Services.GetRequiredService(segments), [user, null, new Dictionary<string, object?>()])!;
            var flags = host.Services.GetRequiredService<IFeatureManager>();
            Assert.False(await flags.IsEnabledAsync("sale", ContextOf("ada")), release);
            Assert.True(await flags.IsEnabledAsync("sale", ContextOf("other")), release);
        }
    }

    [Fact(Explicit = true)]
    public async Task Todays_packages_follow_a_released_node_that_rejects_their_reports()
    {
        using var whole = new ReleasedBuild(_build.Name);
        await using var old = await ProcessCluster.StartAsync(Stop, hubs: 1, regions: [], under: _ => whole.InPlaceOfNode);
        using var http = new HttpClient { BaseAddress = new($"http://{old.Nodes["hub-0"].Http}") };
        async Task PutAsync(string path, string value) =>
            (await http.PutAsync($"/v1/{path}", new StringContent(value), Stop)).EnsureSuccessStatusCode();
        await PutAsync(Keyspace, "");
        await PutAsync($"{Keyspace}/Title", "old");

        var log = new LogLines();
        using var host = PackageHost.Build(null, http.BaseAddress, Keyspace, log);
        await host.StartAsync(Stop);
        int Rejections() => log.Lines.Count(line => line.Contains("Cannot report", StringComparison.Ordinal));
        await Eventually.TrueAsync(() => Rejections() == 1, "the rejected report of the host", Stop);
        await PutAsync($"{Keyspace}/Title", "new");
        await Eventually.TrueAsync(() => TitleOf(host) == "new", "the change", Stop);
        await host.StopAsync(Stop);
        Assert.Equal(1, Rejections());
    }

    [Fact(Explicit = true)]
    public async Task Credentials_work_at_a_released_region_beside_issuers_and_trust_rules()
    {
        using var whole = new ReleasedBuild(_build.Name);
        await using var mixed = await ProcessCluster.StartAsync(
            Stop, hubs: 1, regions: ["eu"], under: node => node == "eu-0" ? whole.InPlaceOfNode : [], prepare: nodes =>
            {
                nodes.Secure("hub-0");
                nodes.Secure("eu-0");
                return Task.CompletedTask;
            });
        using var directory = new TempDirectory();
        string[] admin = ["--gateway", mixed.Nodes["hub-0"].Gateway, "--certificate", mixed.Nodes.Administrator, "--timeout", "60"];
        string[] user = ["--gateway", mixed.Nodes["eu-0"].Http, "--credentials", directory.Sub("web.key"), "--timeout", "60"];
        async Task<(int Code, string Text)> RunAsync(string line, string[] options)
        {
            await using var qs = ChildProcess.Start("Quicksilver.Cli", "qs", [.. line.Split(' '), .. options]);
            return await qs.WaitAsync(Stop) is var code and not 0 ? (code, qs.Errors) : (0, qs.Output.Trim());
        }

        await File.WriteAllTextAsync(user[3], (await RunAsync("access add web --read shop --write shop", admin)).Text, Stop);
        string[] lines =
        [
            "access issuer add idp https://127.0.0.1:1 --audience quicksilver", "access trust web --issuer idp --claim sub=web",
            "keyspace create shop", "put shop a 1",
        ];
        foreach (var line in lines)
        {
            Assert.True(await RunAsync(line, admin) is (0, _), line);
        }

        await Eventually.AnswerAsync(() => RunAsync("get shop a", user), "the key at the region", Stop, answer => answer == (0, "1"));
        Assert.Equal(0, (await RunAsync("put shop b 2", user)).Code);
        Assert.Equal(0, (await RunAsync("verify", admin)).Code);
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
