using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.FeatureManagement;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: data that a released build has written opens whole, and programs that were made for the last one keep working. Method: today's development cluster as
/// a process, on a copy of that data, shared by these tests. <see cref="UpgradeStageTests"/> runs the released programs as processes.
/// </summary>
[Collection(nameof(CompatibilityTests))] // Beside another cluster both would wait for the same processors.
public sealed class CompatibilityTests(OpenedData data) : IClassFixture<OpenedData>
{
    /// <summary>What <see cref="Application"/> sees, whichever builds it and the nodes are of.</summary>
    internal const string Seen =
        """
        create: Committed, Unchanged, found True
        watch: begins with Progress
        put and get: Committed, on, of one revision True
        absent: True
        conditions: ConditionFailed, Committed
        transactions: Committed, ConditionFailed at condition 1
        get many: two, none, one
        scans: eu/1=one, eu/2=two, us/1, eu/2, eu/1
        expires: True
        watched: checkout=on, checkout=off, eu/1=one, eu/2=two, us/1=one, -checkout, sale=on, -eu/*, -sale
        session: True, one, goes on True
        deleted: KeyspaceNotFound, NotCommitted
        """;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static TheoryData<string> Builds => [.. ReleasedBuild.Names];

    /// <summary>An export takes a process for each keyspace, so the soak has the builds between the first and the last.</summary>
    public static IEnumerable<TheoryDataRow<string>> Exported =>
        ReleasedBuild.Names.Select(name => new TheoryDataRow<string>(name) { Explicit = !IsShared(name) });

    private static bool IsShared(string build) => build == ReleasedBuild.Names[0] || build == Releases.Last;

    [Theory]
    [MemberData(nameof(Builds))]
    public async Task Data_of_a_released_build_opens_whole_and_writes_go_on_at_the_next_revision(string build)
    {
        var opened = await data.OfAsync(build, Stop);

        Assert.Equal(["eu-0", "hub-0", "us-0"], opened.Verification.Nodes.Select(node => node.Node.Value).Order());
        Assert.All(
            opened.Verification.Nodes,
            node => Assert.Equal(opened.Build.Verified, new(node.Position.Revision, node.Chain.ToString(), node.State.ToString(), node.Rows)));

        // The regions have what they had, and not a copy of the hub's.
        Assert.All(opened.Nodes, node => Assert.Equal(0, node.FullCopies));
        Assert.Equal(ReleasedBuild.HasShards(build), opened.Nodes.Single(node => node.Node.Value == "us-0").Shards is { ShardCount: > 0 });
        Assert.Equal(opened.Build.Verified.Revision.Value + 1, opened.First.Revision.Value);
        Assert.Equal(FeatureLevels.Baseline, opened.Nodes.Single(node => node.Node.Value == "hub-0").FeatureLevel);
        await (IsShared(build) ? Task.CompletedTask : data.CloseAsync(build));
    }

    [Theory]
    [MemberData(nameof(Exported))]
    public async Task Data_of_a_released_build_is_exported_as_that_build_exported_it(string build)
    {
        var opened = await data.OfAsync(build, Stop);
        Assert.NotEmpty(opened.Build.Exports);
        foreach (var expected in opened.Build.Exports)
        {
            var file = opened.Cluster.Directory.Sub(Path.GetFileName(expected));
            await using var qs = ChildProcess.Start(
                "Quicksilver.Cli", "qs", ["export", Path.GetFileNameWithoutExtension(expected), file, "--gateway", opened.Cluster.Gateway("us"), "--timeout", "60"]);

            Assert.True(await qs.WaitAsync(Stop) == 0, qs.Errors);
            Assert.Equal(await File.ReadAllLinesAsync(expected, Stop), await File.ReadAllLinesAsync(file, Stop));
        }
    }

    /// <summary><see cref="ReleasedReaderTests"/> adds the released <c>qs</c>, an abort, and a reader that started before the staging.</summary>
    [Fact]
    public async Task The_released_packages_get_a_change_when_their_ring_does()
    {
        string[] regions = ["eu", "us", "hub"];
        using var released = new ReleasedBuild(Releases.Last);
        var cluster = (await data.OfAsync(released.Name, Stop)).Cluster;
        await using var admin = cluster.Connect("hub", Eventually.Deadline);
        var (rollouts, next) = (new RolloutClient(admin), admin.Keyspace("staged.next"));
        await admin.Catalog.CreateAsync(RolloutNames.Keyspace.Value, cancellation: Stop);
        await admin.Catalog.CreateAsync("staged", cancellation: Stop);
        var plan = new RolloutPlan(regions, TimeSpan.FromHours(1)) { Quiet = TimeSpan.Zero };
        Assert.Null((await rollouts.OrderAsync("staged", new(OrderKind.Set) { Plan = plan }, Stop)).Refusal);
        foreach (var region in regions)
        {
            await using var reader = cluster.Connect(region, Eventually.Deadline);
            await reader.Catalog.FindAsync("staged", ReadOptions.AtLeast(admin.Session!.Value.Position), Stop);
        }

        var hosts = Array.ConvertAll(regions, region => PackageHost.Build(released, cluster.Http(region), "staged"));
        await next.PutAsync("is-new", "on", cancellation: Stop);
        var state = await rollouts.FollowAsync("staged", Stop).FirstAsync(one => one.Phase == RolloutPhase.Baking, Stop);
        for (var ring = 1; ring <= regions.Length; ring++)
        {
            // A reader that has the pushed key has all earlier changes of what it follows.
            var barrier = $"ring-{ring}";
            await next.PutAsync(barrier, "on", cancellation: Stop);
            var keys = await rollouts.ReadForPushAsync("staged", [barrier], Stop);
            await rollouts.OrderAsync("staged", new(OrderKind.Push) { Keys = keys }, Stop);
            foreach (var (i, host) in hosts.Index())
            {
                var settings = host.Services.GetRequiredService<IConfiguration>();
                var flags = host.Services.GetRequiredService<IFeatureManager>();
                await Eventually.TrueAsync(async () => settings[barrier] == "on" && await flags.IsEnabledAsync(barrier), barrier, Stop);
                Assert.Equal((i < ring, i < ring), (settings["is-new"] == "on", await flags.IsEnabledAsync("is-new")));
            }

            state = await rollouts.OrderAsync("staged", RolloutDecisions.Skip(state), Stop);
        }

        Array.ForEach(hosts, host => host.Dispose());
    }
}
