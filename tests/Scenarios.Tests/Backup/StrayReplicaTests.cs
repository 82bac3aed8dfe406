using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Quicksilver.Contracts;
using Quicksilver.Hosting;
using Quicksilver.Replica;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a test of a restore does no harm to the running cluster if it is a copy, and no lasting harm if it is not. Method: a live cluster
/// whose replica us follows a second hub that was restored from its backup, and then returns.
/// </summary>
public sealed class StrayReplicaTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly HttpClient _http = new() { Timeout = Eventually.Deadline };
    private LiveCluster _cluster = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string Backup => _directory.Sub("backup");

    [Fact]
    public Task A_copy_is_harmless_and_a_mistaken_restore_stops_only_writes_until_it_is_dismissed() => RunAsync(hubs: 1);

    [Fact(Explicit = true)]
    public Task A_hub_of_three_dismisses_a_restore_while_a_member_is_down() => RunAsync(hubs: 3);

    private async Task RunAsync(int hubs)
    {
        await using var cluster = _cluster = await LiveCluster.StartAsync(Stop, hubs);
        await using var client = cluster.Connect("eu");
        await client.Catalog.CreateAsync("shop", cancellation: Stop);
        var shop = client.Keyspace("shop");
        await shop.PutAsync("price", "old", cancellation: Stop);
        await cluster.LevelAsync("eu", Stop);
        Assert.Equal(0, (await cluster.QsAsync("eu", "backup", Backup)).ExitCode);
        await shop.PutAsync("price", "real", cancellation: Stop);
        await Task.WhenAll(cluster.Hubs.Append("eu").Select(node => cluster.LevelAsync(node, Stop)));
        var upstreams = cluster["us"].Settings.Upstreams;
        await CheckCopyAsync(upstreams);

        await FollowRestoreAsync("test");
        await using var misled = cluster.Connect("us");
        await misled.Keyspace("shop").PutAsync("price", "test", cancellation: Stop);
        await Eventually.TrueAsync(() => cluster["us"].Status.Position == cluster["test"].Status.Position, "the write at us", Stop);
        var (token, history) = (misled.Session, cluster["test"].Status.Position.History.ToString());

        await RestartAsync("us", settings => settings with { Upstreams = upstreams });
        string[] fenced = [.. cluster.Hubs, "eu"];
        await Eventually.TrueAsync(() => fenced.All(node => cluster[node].Status.Condition == NodeCondition.Fenced), "fenced nodes", Stop);
        await RestartAsync(cluster.Hubs[^1], settings => settings);
        await CheckFencedAsync(fenced, history);

        var running = await QsRun.StartAsync(
            "hub", "dismiss-restore", history, "--timeout", "60",
            "--gateway", cluster.Gateway(cluster.Hubs[0]), "--gateway", cluster.Gateway("test"));
        Assert.Contains("The restored hub runs", running.Errors, StringComparison.Ordinal);
        await cluster.StopAsync("test");

        // A member that is down learns of the dismissal from the others.
        var down = cluster.Hubs.Skip(2).ToList();
        await Task.WhenAll(down.Select(cluster.StopAsync));
        var dismissed = await cluster.QsAsync(cluster.Hubs[0], "hub", "dismiss-restore", history);
        Assert.True(dismissed.ExitCode == 0, dismissed.Errors);
        Assert.Contains("two hubs take writes", dismissed.Errors, StringComparison.Ordinal);
        await Task.WhenAll(down.Select(node => cluster.StartAsync(node, Stop)));
        await shop.PutAsync("price", "again", cancellation: Stop);
        await Task.WhenAll(cluster.Hubs.Append("us").Select(node => cluster.LevelAsync(node, Stop)));

        // The old database is moved aside when its last reader has left, which can be after the new one serves.
        var data = cluster["us"].Settings.DataDirectory;
        await Eventually.TrueAsync(() => Directory.GetDirectories(data, "quarantined-*").Length == 1, "the old database of us", Stop);

        // Sessions of the dismissed history return, by a read or by a write.
        Assert.Equal("again", (await misled.Keyspace("shop").GetAsync("price", cancellation: Stop))!.Text);
        misled.Session = token;
        await misled.Keyspace("shop").PutAsync("price", "last", cancellation: Stop);
        Assert.All(cluster.Hubs, node => Assert.False(cluster[node].Fault.IsCompleted));
    }

    [Fact]
    public async Task A_relay_that_follows_a_mistaken_restore_does_not_take_its_neighbours_along()
    {
        await using var cluster = await StartBehindRelayAsync();
        await StartRestoredAsync("test");
        await RestartAsync("eu", settings => settings with { Upstreams = [cluster.Gateway("test")] });
        await Eventually.TrueAsync(
            () => cluster["eu"].Status.Position == cluster["test"].Status.Position, "eu in sync with the test", Stop);
        var history = cluster["test"].Status.Position.History;

        // The hub can learn of the restore only from the neighbour, after that has turned its relay down.
        await Eventually.TrueAsync(
            () => cluster["hub"].Status.Condition == NodeCondition.Fenced || cluster["eu-1"].Status.Position.History == history,
            "a neighbour that has met the relay", Stop);
        Assert.Equal((HttpStatusCode.OK, "real"), await SendAsync("eu-1", HttpMethod.Get));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await SendAsync("eu-1", HttpMethod.Put)).Status);
        Assert.Equal((HttpStatusCode.OK, "old"), await SendAsync("test", HttpMethod.Get));

        // A new node prefers the copy of a neighbour, and the relay is the first one.
        cluster.Add("eu-2", like: "eu-1");
        await cluster.StartAsync("eu-2", Stop);
        await Eventually.TrueAsync(
            () => cluster["eu-2"].Status is var status
                && (status.State.Contains("eu reports", StringComparison.Ordinal) || !status.Cluster.IsNone),
            "a new node that has met the relay", Stop, found: () => cluster["eu-2"].Status.State);
        Assert.NotEqual(history, cluster["eu-2"].Status.Position.History);

        await cluster.StopAsync("test");
        var dismissed = await cluster.QsAsync("hub", "hub", "dismiss-restore", history.ToString());
        Assert.True(dismissed.ExitCode == 0, dismissed.Errors);
        await Eventually.TrueAsync(async () => (await SendAsync("eu-1", HttpMethod.Put)).Status == HttpStatusCode.OK, "a write", Stop);
        await Task.WhenAll(cluster.LevelAsync("eu-1", Stop), cluster.LevelAsync("eu-2", Stop));
        Assert.Equal(0, cluster["eu-1"].Status.FullCopies);
    }

    [Fact]
    public async Task A_paused_node_that_can_use_only_its_relay_writes_to_a_real_restore_and_then_follows_it()
    {
        await using var cluster = await StartBehindRelayAsync();
        var steering = cluster["eu-1"].Services.GetRequiredService<NodeContext>().Steering!;
        Assert.Null(steering.Pin(cluster.Gateway("eu"), TimeSpan.FromHours(1), "test"));
        steering.Pause(TimeSpan.FromHours(1), "test");

        Assert.Equal(0, (await QsRun.StartAsync("restore", "--accept-loss", Backup, _directory.Sub("new"))).ExitCode);
        await RestartAsync("hub", settings => settings with { DataDirectory = _directory.Sub("new") });

        await cluster.LevelAsync("eu", Stop);
        await Eventually.TrueAsync(async () => (await SendAsync("eu-1", HttpMethod.Put)).Status == HttpStatusCode.OK, "a write", Stop);

        steering.Resume("test");
        await cluster.LevelAsync("eu-1", Stop);
        Assert.Equal((HttpStatusCode.OK, "astray"), await SendAsync("eu-1", HttpMethod.Get));
    }

    [Fact(Explicit = true)]
    public async Task A_paused_node_leaves_a_relay_that_follows_a_mistaken_restore()
    {
        await using var cluster = await StartBehindRelayAsync();
        cluster["eu-1"].Services.GetRequiredService<NodeContext>().Steering!.Pause(TimeSpan.FromHours(1), "test");
        await StartRestoredAsync("test");
        await cluster.StopAsync("hub");
        await RestartAsync("eu", settings => settings with { Upstreams = [cluster.Gateway("test")] });
        await Eventually.TrueAsync(() => cluster["eu"].Status.Position == cluster["test"].Status.Position, "eu at the test", Stop);
        Assert.NotEqual(HttpStatusCode.OK, (await SendAsync("eu-1", HttpMethod.Put, "?timeout=3")).Status);

        await cluster.StartAsync("hub", Stop);

        await Eventually.TrueAsync(() => cluster["eu-1"].Status.Steering!.Source == cluster.Gateway("hub"), "eu-1 at the hub", Stop);
        Assert.Equal((HttpStatusCode.OK, "old"), await SendAsync("test", HttpMethod.Get));
    }

    /// <summary>A hub, the relay eu and eu-1 behind it. The price is "old" in the backup, and "real" on the nodes.</summary>
    private async Task<LiveCluster> StartBehindRelayAsync()
    {
        var soon = TimeSpan.FromMilliseconds(500);
        _cluster = LiveCluster.Create(hubs: 1, proxied: false, settings => settings with
        {
            Sources = new() { AvoidFor = soon, LookPeriod = soon, FirstReturnAfter = soon, ReturnAfter = soon },
        });
        _cluster.Add("eu-1", like: "eu");
        await _cluster.StartAsync("hub", Stop);
        await using var client = _cluster.Connect("hub");
        await client.Catalog.CreateAsync("shop", cancellation: Stop);
        await client.Keyspace("shop").PutAsync("price", "old", cancellation: Stop);
        Assert.Equal(0, (await _cluster.QsAsync("hub", "backup", Backup)).ExitCode);
        await client.Keyspace("shop").PutAsync("price", "real", cancellation: Stop);
        foreach (var node in new[] { "eu", "eu-1" })
        {
            await _cluster.StartAsync(node, Stop);
            await _cluster.LevelAsync(node, Stop);
        }

        await Eventually.TrueAsync(() => _cluster["eu-1"].Status.Path is [{ Value: "eu" }, ..], "eu-1 behind its relay", Stop);
        return _cluster;
    }

    [Fact(Explicit = true)]
    public async Task A_fenced_member_joins_the_restored_hub_when_it_reaches_it()
    {
        await using var cluster = _cluster = await LiveCluster.StartAsync(Stop, hubs: 3);
        await using var client = cluster.Connect("eu");
        await client.Catalog.CreateAsync("shop", cancellation: Stop);
        await cluster.LevelAsync("eu", Stop);
        Assert.Equal(0, (await cluster.QsAsync("eu", "backup", Backup)).ExitCode);
        Assert.Equal(0, (await QsRun.StartAsync("restore", "--accept-loss", Backup, _directory.Sub("new"))).ExitCode);
        await cluster.StopAsync("hub-2");
        await cluster.StopAsync("hub-1");
        await RestartAsync("hub-0", settings => settings with { DataDirectory = _directory.Sub("new") });
        await cluster.LevelAsync("eu", Stop);
        var history = cluster["eu"].Status.Position.History;

        await cluster.StopAsync("hub-0");
        await cluster.StartAsync("hub-2", Stop);
        await Eventually.TrueAsync(() => cluster["hub-2"].Status.Condition == NodeCondition.Fenced, "a fenced member", Stop);
        await cluster.StartAsync("hub-0", Stop);
        Assert.IsType<Sequencing.MemberRemovedException>(await cluster["hub-2"].Fault.WaitAsync(Eventually.Deadline, Stop));
        await RestartAsync("hub-2", settings => settings);
        await cluster.StartAsync("hub-1", Stop);
        if (cluster["hub-1"].Status.Position.History != history)
        {
            // A start waits only 2 s for the other members. If they were slower, this one takes the same way.
            Assert.IsType<Sequencing.MemberRemovedException>(await cluster["hub-1"].Fault.WaitAsync(Eventually.Deadline, Stop));
            await RestartAsync("hub-1", settings => settings);
        }

        Assert.All(cluster.Hubs, node => Assert.Equal(history, cluster[node].Status.Position.History));
        var refused = await cluster.QsAsync("hub-1", "hub", "dismiss-restore", history.ToString());
        Assert.Contains("is not a restore after the data of 'hub-1'", refused.Errors, StringComparison.Ordinal);
    }

    private async Task CheckCopyAsync(IReadOnlyList<string> upstreams)
    {
        await FollowRestoreAsync("copy", "--copy");
        Assert.NotEqual(_cluster["eu"].Status.Cluster, _cluster["copy"].Status.Cluster);
        Assert.Equal((HttpStatusCode.OK, "old"), await SendAsync("us", HttpMethod.Get));
        foreach (var option in new[] { "--follow-restore", "--full" })
        {
            Assert.Contains("another cluster", (await _cluster.QsAsync("copy", "backup", Backup, option)).Errors, StringComparison.Ordinal);
        }

        var compared = await _cluster.QsAsync("copy", "verify", "--gateway", _cluster.Gateway("eu"));
        Assert.Matches("copy +unverified .* belongs to another cluster", compared.Output);
        Assert.DoesNotContain("different", compared.Output, StringComparison.Ordinal);

        await _cluster.StopAsync("copy");
        await RestartAsync("us", settings => settings with { Upstreams = [upstreams[0]] });
        await Eventually.TrueAsync(() => _cluster["us"].Status.Condition == NodeCondition.Stopped, "a replica that stops", Stop);
        Assert.Contains("empty its data directory", _cluster["us"].Status.State, StringComparison.Ordinal);
        Assert.All(_cluster.Hubs, node => Assert.Null(_cluster[node].Status.Restore));
    }

    private async Task CheckFencedAsync(string[] nodes, string history)
    {
        await Task.WhenAll(nodes.Select(async node =>
        {
            // Without a timeout of its own: the node must not hold it until its deadline.
            var write = await SendAsync(node, HttpMethod.Put).WaitAsync(Eventually.Deadline / 2, Stop);
            Assert.Equal(HttpStatusCode.ServiceUnavailable, write.Status);
            Assert.Contains($"qs hub dismiss-restore {history}", write.Body, StringComparison.Ordinal);
            Assert.Equal((HttpStatusCode.OK, "real"), await SendAsync(node, HttpMethod.Get));
            Assert.Equal(HttpStatusCode.ServiceUnavailable,
                (await SendAsync(node, HttpMethod.Get, "?consistency=linearizable&timeout=0.3")).Status);
            using var ready = await _http.GetAsync(new Uri($"http://127.0.0.1:{_cluster.HttpPort(node)}/healthz/ready"), Stop);
            Assert.Equal(HttpStatusCode.OK, ready.StatusCode);
        }));
        var status = await _cluster.QsAsync(_cluster.Hubs[0], "status");
        Assert.Equal(6, status.ExitCode);
        Assert.Contains($"node us at {_cluster.Gateway("us")} reported", status.Errors, StringComparison.Ordinal);
        Assert.Contains($"qs hub dismiss-restore {history}", status.Errors, StringComparison.Ordinal);
        Assert.DoesNotContain("empty its data directory", status.Errors, StringComparison.Ordinal);
    }

    /// <summary>Restores the backup on a hub of one, and lets us follow that hub with an empty directory.</summary>
    private async Task FollowRestoreAsync(string hub, params string[] options)
    {
        await StartRestoredAsync(hub, options);
        await RestartAsync(
            "us", settings => settings with { DataDirectory = _directory.Sub($"us-{hub}"), Upstreams = [_cluster.Gateway(hub)] });
        await Eventually.TrueAsync(() => _cluster["us"].Status.Position == _cluster[hub].Status.Position, $"us in sync with {hub}", Stop);
    }

    private async Task StartRestoredAsync(string hub, params string[] options)
    {
        Assert.Equal(0, (await QsRun.StartAsync(["restore", "--accept-loss", Backup, _directory.Sub(hub), .. options])).ExitCode);
        _cluster.Add(hub, like: _cluster.Hubs[0]);
        _cluster.Change(hub, settings => settings with
        {
            DataDirectory = _directory.Sub(hub), HubMembers = [new(settings.NodeId, new(IPAddress.Loopback, Ports.Free()))],
        });
        await _cluster.StartAsync(hub, Stop);
    }

    private async Task RestartAsync(string node, Func<NodeSettings, NodeSettings> change)
    {
        await _cluster.StopAsync(node);
        _cluster.Change(node, change);
        await _cluster.StartAsync(node, Stop);
    }

    private async Task<(HttpStatusCode Status, string Body)> SendAsync(string node, HttpMethod method, string query = "")
    {
        using var request = new HttpRequestMessage(method, $"http://127.0.0.1:{_cluster.HttpPort(node)}/v1/shop/price{query}");
        request.Content = method == HttpMethod.Put ? new StringContent("astray") : null;
        using var response = await _http.SendAsync(request, Stop);
        return (response.StatusCode, await response.Content.ReadAsStringAsync(Stop));
    }

    public void Dispose()
    {
        _http.Dispose();
        _directory.Dispose();
    }
}
