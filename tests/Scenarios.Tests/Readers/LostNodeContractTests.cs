using static Quicksilver.Scenarios.Tests.Readers.ReaderCluster;

namespace Quicksilver.Scenarios.Tests.Readers;

/// <summary>
/// Goal: tables, settings and flags keep the contract of docs/reference/live-readers.md when they lose their node, or change their ring.
/// Method: applications with all three, behind proxies. Those that wait for the same timer run side by side.
/// </summary>
public sealed class LostNodeContractTests(ReaderCluster cluster) : IClassFixture<ReaderCluster>
{
    [Fact]
    public async Task Readers_pass_by_a_hanging_node_or_keep_their_state_and_say_so()
    {
        await cluster.CreateAsync("hang");
        await using var own = new NodePath(cluster.Live, "us");
        await using var alone = await StartAppAsync("hang", own.Address);
        await using var withNeighbour = await StartAppAsync("hang", own.Address, cluster["us-1"]);
        await using var withFallback = await StartAppAsync("hang", own.Address, cluster["eu"]);

        own.Hang();
        await cluster.WriteAsync("hang", "new");

        await Task.WhenAll(withNeighbour.ServesAsync("new"), withFallback.ServesAsync("new"));
        await alone.KeepsAsync("old");
        own.Open();
        await alone.ServesAsync("new");
        Assert.Contains("/v1/:calls/Scan 200", alone.Proxy.Answered);
        Assert.Contains("/v1/:calls/Watch 200", alone.Proxy.Answered);
    }

    [Fact]
    public async Task Readers_that_fail_over_to_another_region_serve_its_ring()
    {
        await cluster.CreateAsync("hop");
        await cluster.StageAsync("hop", "--ring eu --ring us");
        await using var own = new NodePath(cluster.Live, "eu");
        await using var app = await cluster.StartWithFallbackAsync("hop", own.Address, "us");
        await cluster.WriteAsync("hop.next", "early");
        await app.ServesAsync("early");

        own.Close();

        await app.ServesAsync("old");
    }

    [Fact]
    public async Task Readers_follow_their_region_from_ring_to_ring()
    {
        await cluster.CreateAsync("move");
        await using var eu = await StartAppAsync("move", cluster["eu"]);
        await using var us = await StartAppAsync("move", cluster["us"], cluster["us-1"]);
        foreach (var (rings, early, late) in new[] { ("--ring eu --ring us", eu, us), ("--ring us --ring eu", us, eu) })
        {
            await cluster.StageAsync("move", rings);
            await cluster.WriteAsync("move.next", "early");
            await early.ServesAsync("early");
            await late.ServesAsync("old");
            await cluster.Live.RunAsync("rollout discard move");
            await early.ServesAsync("old");
        }

        await cluster.Live.RunAsync("rollout off move");
        await cluster.WriteAsync("move", "plain");
        await Task.WhenAll(eu.ServesAsync("plain"), us.ServesAsync("plain"));
    }
}
