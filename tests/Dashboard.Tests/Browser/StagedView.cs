using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard.Tests;

/// <summary>A cluster of any size as a test says that it is.</summary>
internal sealed class StagedView : IClusterView
{
    private static readonly RegionName Hub = RegionName.Parse("hub");

    /// <summary>The hub's gateways are those of the dashboard already.</summary>
    /// <param name="gateways">Of a region; null for none.</param>
    public StagedView(IEnumerable<string> regions, int nodes = 1, Func<string, string[]>? gateways = null)
    {
        Nodes = nodes;
        Overview = new(
            default, new(HealthLevel.Ok, new(1_204_331), 12.5, NodeId.Parse("hub-0"), new(3), 0, ["hub-0", "hub-1", "hub-2"], [], [], Hub, []), default,
            [.. regions.Select(region => new RegionOverview(
                RegionName.Parse(region), HealthLevel.Ok, "in sync", Hub, nodes, 0, new(1_204_331), 0, TimeSpan.FromSeconds(0.4), 1_200, gateways?.Invoke(region) ?? [], [], default))], []);
    }

    public Overview Overview { get; set; }

    /// <summary>Why it cannot be seen; null while it can.</summary>
    public string? Problem { get; set; }

    private int Nodes { get; }

    /// <summary>Lets a region fall behind.</summary>
    public void Delay(string region, TimeSpan lag, Problem problem) => Overview = Overview with
    {
        Regions = [.. Overview.Regions.Select(one => one.Region.Value == region ? one with { Level = problem.Level, State = $"{lag.TotalSeconds} s behind", Lag = lag, LagRevisions = 512 } : one)],
        Problems = [problem],
    };

    public Task<Overview> LookAsync(CancellationToken cancellation) =>
        Problem is { } problem ? Task.FromException<Overview>(new QuicksilverException(QuicksilverErrorCode.Unavailable, problem)) : Task.FromResult(Overview);

    public Task<ClusterStatus> NodesAsync(RegionName region, CancellationToken cancellation) => Task.FromResult(new ClusterStatus(
        default,
        [.. Enumerable.Range(0, Nodes).Select(i => new NodeStatus(
            NodeId.Parse($"{region}-{i}"), region == Hub ? NodeRole.Hub : NodeRole.Replica, region, $"10.0.{i}.1:30000", default, new(default, default, new(1_204_331)), default,
            region == Hub ? i == 0 ? RaftRole.Leader : RaftRole.Follower : RaftRole.None, new(3), 0, TimeSpan.FromSeconds(0.4), region == Hub ? "following" : "pulling", [], [], 1, "0.1.0",
            TimeSpan.FromDays(4), 200L << 30, 0, 0, [], [NodeId.Parse("hub-0")], new(804_112))
        {
            Condition = region == Hub ? NodeCondition.Following : NodeCondition.Pulling,
        })],
        []));

    public Task<NodeTrend> TrendAsync(RegionName region, NodeId node, CancellationToken cancellation) => Task.FromResult<NodeTrend>(new(
        TimeSpan.FromSeconds(5), TimeSpan.Zero, [.. Enumerable.Range(0, 180).Select(i => new NodeSample(new(1_204_331 + (10 * i)), TimeSpan.FromSeconds(0.4), 6_000 * i))]));

    public QuicksilverClient Connect(RegionName region, TimeSpan deadline) => throw new QuicksilverException(QuicksilverErrorCode.Unavailable, "This region is only staged.");

    public ValueTask DisposeAsync() => default;
}
