using Quicksilver.Cli.Shards;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Tests;

/// <summary>A hub and the nodes eu-0 to eu-4 in memory. They follow the table at once, unless a test changes what they report.</summary>
internal sealed class FakeRegion : IShardCluster
{
    public static readonly RegionName Eu = RegionName.Parse("eu");
    private static readonly HistoryId History = new(1, 1);
    private static readonly NodeId[] Roster = Ids("eu-0,eu-1,eu-2,eu-3,eu-4");
    private long _revision = 10;

    public ShardRow Row { get; set; } = ShardRow.Of(null);

    /// <summary>What was written, in order; null for a delete.</summary>
    public List<ShardTable?> Written { get; } = [];

    /// <summary>By name, what a node reports instead; null for one that is dead.</summary>
    public Dictionary<string, Func<NodeStatus, NodeStatus?>> Changes { get; } = [];

    /// <summary>Runs once, before the next write.</summary>
    public Action? BeforeWrite { get; set; }

    public static NodeId[] Ids(string names) => [.. names.Split(',').Select(NodeId.Parse)];

    public static ShardRequest.Set Set(string owners, int copies = 2) => new(Ids(owners), copies, 8, Subscription.All, IsCacheOnly: false);

    public List<NodeStatus> All => [.. Enumerable.Range(0, 5).Select(i => Replica($"eu-{i}")).Prepend(Hub).Select(Changed).OfType<NodeStatus>()];

    private NodeStatus? Changed(NodeStatus node) => Changes.TryGetValue(node.Node.Value, out var change) ? change(node) : node;

    private NodeStatus Hub => new(
        NodeId.Parse("hub-0"), NodeRole.Hub, RegionName.Parse("hub"), "hub-0:1", new(1, 1), new(LogId.Main, History, new(_revision)), default, RaftRole.Leader, new(1), 0,
        TimeSpan.Zero, "leading", [], [], 0, "0.2.0", TimeSpan.FromHours(1), 100L << 30, 0, 0, ["hub-0"], [], new(1))
    {
        Condition = NodeCondition.Leading, Disk = new(40L << 30, 0, 0, 0, 0, 0, 0, null),
    };

    private NodeStatus Replica(string name)
    {
        var layout = Row.Table.Current;
        ushort[] owned = [.. layout.ShardsOf(NodeId.Parse(name)).Select(shard => (ushort)shard)];
        return Hub with
        {
            Node = NodeId.Parse(name), Role = NodeRole.Replica, Region = Eu, Gateway = $"{name}:1", RaftRole = RaftRole.None, State = "pulling", Members = [],
            Condition = NodeCondition.Pulling, Upstreams = ["hub-0:1"], Disk = null,
            Shards = new(Row.Revision, layout.ShardCount, layout.ShardCount == 0 ? 0 : layout.Owners[0].Count, owned, owned, true)
            {
                IsMoving = Row.Table.Next is not null, Owners = [.. layout.Nodes], NextOwners = Row.Table.Next?.Nodes.ToArray(),
            },
        };
    }

    public void Write(ShardTable? table) => Row = table is null ? ShardRow.Of(null) : new(table, new(++_revision), History);

    public Task<ShardSurvey> SurveyAsync(CancellationToken cancellation) => Task.FromResult(
        new ShardSurvey(Eu, All, Roster) { Expected = Roster, Elsewhere = Ids("us-0").ToLookup(node => node, _ => RegionName.Parse("us")) });

    public Task<IReadOnlyList<NodeStatus>> NodesAsync(CancellationToken cancellation) => Task.FromResult<IReadOnlyList<NodeStatus>>(All.FindAll(node => node.Region == Eu));

    public Task<ShardRow> ReadAsync(CancellationToken cancellation) => Task.FromResult(Row);

    public Task WriteAsync(ShardRow expected, ShardTable? table, CancellationToken cancellation)
    {
        BeforeWrite?.Invoke();
        BeforeWrite = null;
        if (expected.Revision == Row.Revision)
        {
            Written.Add(table);
            Write(table);
        }

        return Task.CompletedTask;
    }
}
