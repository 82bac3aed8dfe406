using System.Globalization;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Primitives;
using Quicksilver.Cli;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: a change reaches an application while one of its nodes is in trouble, and one command proves it. Method: real nodes behind
/// proxies.
/// </summary>
public sealed class SecondNodeTests(SharedCluster shared) : IClassFixture<SharedCluster>
{
    private static int s_keyspaces;

    private const string Neighbour = "eu-1";

    private readonly LiveCluster _cluster = shared.Cluster;
    private readonly string _keyspace = $"flags{Interlocked.Increment(ref s_keyspaces)}";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("silent")]
    [InlineData("stopped")]
    [InlineData("paused")]
    public async Task A_change_arrives_without_an_outage_while_the_first_node_is(string trouble)
    {
        await CreateAsync();
        await using var first = new TcpProxy(_cluster.HttpPort("eu"));
        using var app = Start($"http://{first.Address},{UrlOf(Neighbour)}");
        await app.UntilAsync(() => FollowerOf(app).HasSecondNode);
        if (trouble == "paused")
        {
            await QsAsync("replication pause --node eu");
        }
        else
        {
            first.BlackHole();
            if (trouble == "stopped")
            {
                first.Cut();
            }
        }

        try
        {
            await QsAsync($"put {_keyspace} checkout off");
            await app.HasAsync("checkout", "off");

            await using var client = _cluster.Connect("hub");
            await client.Keyspace(_keyspace).PutAsync("large", new string('x', 1_100_000), cancellation: Stop);
            await app.UntilAsync(() => app.Settings["large"]?.Length == 1_100_000);
            Assert.DoesNotContain("not connected", app.Log, StringComparison.Ordinal);
        }
        finally
        {
            await QsAsync("replication resume --node eu");
        }
    }

    [Fact]
    public async Task Behind_one_address_the_application_looks_for_another_node()
    {
        await CreateAsync();
        await using var first = new TcpProxy(_cluster.HttpPort("eu"));
        int[] ports = [_cluster.HttpPort(Neighbour), int.Parse(first.Address.Split(':')[1], CultureInfo.InvariantCulture)];
        await using var balancer = new TcpProxy(0) { Route = connection => ports[connection % 2] };
        using var app = Start($"http://{balancer.Address}");

        await app.UntilAsync(() => FollowerOf(app).HasSecondNode);
        first.BlackHole();
        await QsAsync($"put {_keyspace} checkout off");

        await app.HasAsync("checkout", "off");
    }

    [Fact]
    public async Task Reports_follow_the_node_that_has_the_changes()
    {
        await CreateAsync();
        await using var first = new TcpProxy(_cluster.HttpPort("eu"));
        using var app = Start($"http://{first.Address},{UrlOf("us")}");
        await app.UntilAsync(() => FollowerOf(app).HasSecondNode);
        first.BlackHole();
        await QsAsync($"put {_keyspace} checkout off");

        await Eventually.TrueAsync(
            async () => (await QsAsync($"readers {_keyspace} --json")).Contains("\"region\":\"us\"", StringComparison.Ordinal),
            "a report at the second node", Stop, found: () => app.Log);
    }

    [Fact]
    public async Task A_node_of_the_first_ring_does_not_deliver_its_change_to_a_later_ring()
    {
        await CreateAsync();
        await QsAsync($"rollout set {_keyspace} --ring us --ring eu --quiet 0 --bake 1h");
        await _cluster.LevelAsync("eu", Stop);
        await using var canary = new TcpProxy(_cluster.HttpPort("us"));
        using var late = Start($"{UrlOf("eu")},http://{canary.Address}");
        using var early = Start(UrlOf("us"));

        await QsAsync($"put {_keyspace}.next checkout off");
        await early.HasAsync("checkout", "off");
        await late.UntilAsync(() => FollowerOf(late).HasSecondNode);
        for (var answers = 0; answers < 2; answers++)
        {
            var received = canary.BytesToClients;
            await late.UntilAsync(() => canary.BytesToClients > received);
        }

        Assert.Equal("on", late.Settings["checkout"]);
        await QsAsync($"put {_keyspace} pushed yes --now");
        await late.HasAsync("pushed", "yes");

        Assert.Equal("on", late.Settings["checkout"]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Each_state_is_one_of_the_hub_and_none_goes_back_however_the_two_nodes_interleave(int seed)
    {
        const int Revisions = 200;
        await CreateAsync();
        await using TcpProxy one = new(_cluster.HttpPort("eu")), other = new(_cluster.HttpPort(Neighbour));
        using var app = Start($"http://{one.Address},http://{other.Address}");
        await app.UntilAsync(() => FollowerOf(app).HasSecondNode);
        List<(int Count, int Keys)> seen = [];
        using var watching = ChangeToken.OnChange(app.Settings.GetReloadToken, () => seen.Add((
            int.Parse(app.Settings["count"]!, CultureInfo.InvariantCulture), app.Settings.GetSection("added").GetChildren().Count())));

        var random = new Random(seed);
        await using var client = _cluster.Connect("hub");
        for (var count = 1; count <= Revisions; count++)
        {
            var proxy = random.Next(2) == 0 ? one : other;
            proxy.Set(ProxyMode.Open, ProxyMode.Open, TimeSpan.FromMilliseconds(random.Next(30)));
            if (random.Next(25) == 0)
            {
                proxy.Cut();
            }

            var value = System.Text.Encoding.UTF8.GetBytes($"{count}");
            await client.Keyspace(_keyspace).CommitAsync([], [Mutation.Put("count", value), Mutation.Put($"added/{count}", value)], cancellation: Stop);
        }

        await app.HasAsync("count", $"{Revisions}");
        app.Dispose();
        Assert.All(seen, state => Assert.Equal(state.Count, state.Keys));
        Assert.Equal(seen.Distinct().Order(), seen);
    }

    [Fact]
    public async Task An_application_whose_only_node_gets_no_changes_says_so()
    {
        await CreateAsync();
        using var app = Start(UrlOf("eu"));
        await QsAsync("replication pause --node eu");
        try
        {
            await app.IsAsync(HealthStatus.Degraded, "may lack changes");
        }
        finally
        {
            await QsAsync("replication resume --node eu");
        }

        await QsAsync($"put {_keyspace} checkout off");
        await app.IsAsync(HealthStatus.Healthy);
    }

    [Fact]
    public async Task The_receipt_fails_while_a_node_without_readers_serves_the_old_value()
    {
        await CreateAsync();
        using var app = Start(UrlOf("us"));
        await QsAsync($"readers {_keyspace} --wait 60s");
        await QsAsync("replication pause --node eu");
        try
        {
            // A page that was asked for before the pause can still bring one change.
            await Eventually.TrueAsync(
                async () => await QsAsync($"put {_keyspace} checkout on") is not null && _cluster["eu"].Status.LagRevisions > 0, "a lag", Stop);
            var paused = await _cluster.QsAsync("hub", "flag", "off", _keyspace, "checkout", "--wait", "3s");
            Assert.Equal(ExitCodes.Differs, paused.ExitCode);
            Assert.Contains("Node eu in region eu lacks the change", paused.Errors, StringComparison.Ordinal);
        }
        finally
        {
            await QsAsync("replication resume --node eu");
        }

        await QsAsync($"readers {_keyspace} --wait 60s");
    }

    [Fact]
    public async Task The_receipt_succeeds_when_all_instances_have_the_change_and_names_one_that_is_cut_off()
    {
        await CreateAsync();
        var nobody = await _cluster.QsAsync("hub", "readers", _keyspace, "--wait", "0.1");
        Assert.Equal(ExitCodes.Differs, nobody.ExitCode);
        Assert.Contains("No instance reports", nobody.Errors, StringComparison.Ordinal);

        await using var proxy = new TcpProxy(_cluster.HttpPort("eu"));
        using var near = Start(UrlOf("us"), options => options.InstanceName = "shop@near");
        using var far = Start($"http://{proxy.Address}", options => options.InstanceName = "shop@far");
        await Eventually.TrueAsync(async () => (await QsAsync($"readers {_keyspace}")).Split("shop@").Length == 3, "both reports", Stop);
        var done = await _cluster.QsAsync("hub", "flag", "off", _keyspace, "checkout", "--wait", "60s");
        Assert.True(done.ExitCode == ExitCodes.Ok, done.Errors);
        Assert.Contains("2 of 2 instances", done.Errors, StringComparison.Ordinal);
        Assert.DoesNotContain("on", new[] { near.Settings["checkout"], far.Settings["checkout"] }, StringComparer.Ordinal);

        proxy.BlackHole();
        var cut = await _cluster.QsAsync("hub", "flag", "on", _keyspace, "checkout", "--wait", "1s");
        Assert.Equal(ExitCodes.Differs, cut.ExitCode);
        Assert.Contains("shop@far in region eu has not confirmed the change", cut.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_receipt_fails_for_an_instance_that_has_rejected_the_change()
    {
        await CreateAsync();
        using var app = Start(UrlOf("us"), options =>
        {
            options.InstanceName = "shop@strict";
            options.Validate<Dictionary<string, int>>("Limits", limits => limits.Values.All(limit => limit > 0));
        });
        await QsAsync($"put {_keyspace} Limits/Rate 0");
        await QsAsync($"put {_keyspace} Limits/Size 5");
        await app.IsAsync(HealthStatus.Degraded, "because of key 'Limits/Rate'");

        var receipt = "";
        await Eventually.TrueAsync(
            async () => await _cluster.QsAsync("hub", "flag", "off", _keyspace, "checkout", "--wait", "0.1") is var run
                && (receipt = $"{run.ExitCode} {run.Errors}").Contains("shop@strict in region us has received", StringComparison.Ordinal),
            "a receipt that names the instance", Stop, found: () => receipt);
        Assert.StartsWith($"{ExitCodes.Differs} ", receipt, StringComparison.Ordinal);
        Assert.Equal("on", app.Settings["checkout"]);
    }

    [Fact]
    public async Task An_instance_that_reads_a_ring_by_name_keeps_working_when_staging_ends()
    {
        await CreateAsync();
        await QsAsync($"rollout set {_keyspace} --ring - --ring eu");
        await _cluster.LevelAsync("eu", Stop);
        App StartCanary() => new(UrlOf("eu"), $"{_keyspace}.ring1", options => options.InstanceName = "shop@canary");
        using var canary = StartCanary();

        var off = await _cluster.QsAsync("hub", "rollout", "off", _keyspace);
        await QsAsync($"put {_keyspace} checkout off");

        Assert.Contains("shop@canary", off.Errors, StringComparison.Ordinal);
        await canary.HasAsync("checkout", "off");
        await canary.UntilAsync(() => canary.Log.Contains($"Cannot find the ring '{_keyspace}.ring1'", StringComparison.Ordinal));
        using var restarted = StartCanary();
        Assert.Equal("off", restarted.Settings["checkout"]);
        await QsAsync($"readers {_keyspace} --wait 60s");
    }

    private static KeyspaceSource FollowerOf(App app) => HostedSource.FollowersOf(app.Get<IServiceProvider>()).Single();

    private string UrlOf(string node) => $"http://127.0.0.1:{_cluster.HttpPort(node)}";

    private App Start(string endpoints, Action<QuicksilverConfigurationOptions>? configure = null) => new($"Endpoint={endpoints}", _keyspace, configure);

    private async Task CreateAsync()
    {
        if (!_cluster.IsRunning(Neighbour))
        {
            _cluster.Add(Neighbour, like: "eu");
            await _cluster.StartAsync(Neighbour, Stop);
        }

        await QsAsync($"keyspace create {_keyspace}");
        await QsAsync($"put {_keyspace} checkout on");
        await Task.WhenAll(_cluster.LevelAsync("eu", Stop), _cluster.LevelAsync(Neighbour, Stop), _cluster.LevelAsync("us", Stop));
    }

    private async Task<string> QsAsync(string line)
    {
        var run = await _cluster.QsAsync("hub", line.Split(' '));
        Assert.True(run.ExitCode == ExitCodes.Ok, $"{line}: {run.Errors}");
        return run.Output;
    }
}
