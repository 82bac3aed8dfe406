using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Shards;

/// <summary>A request that has passed its checks.</summary>
/// <param name="Row">As it was read for the checks.</param>
/// <param name="Target">The layout that is to be current in the end.</param>
internal sealed record ShardPlan(ShardRow Row, ShardLayout Target, IReadOnlyList<string> Warnings)
{
    public ShardChange Change => new(Row.Table.Current, Target);

    /// <summary>True if no node has values yet, so that nothing moves.</summary>
    public bool IsNewRegion { get; init; }

    /// <summary>The nodes that the region should have, whether they answered or not.</summary>
    public IReadOnlyList<NodeId> Expected { get; init; } = [];
}

/// <summary>A move that is finished.</summary>
/// <param name="LeftOut">The nodes that do not have the new table, or have not finished with it, and were not waited for.</param>
internal sealed record ShardOutcome(ShardRow Row, IReadOnlyList<ShardWait> LeftOut);

/// <summary>A node that a move waits for, or has left out.</summary>
/// <param name="What">For people, to follow the name of the node.</param>
internal sealed record ShardWait(NodeId Node, string What);

/// <summary>
/// Moves a region to another layout: it writes the next layout beside the current one, waits until the nodes have fetched what they gain, and makes it current.
/// All state is in the row, so any run can continue another. Invariant: every write is conditional on the revision of the row that the decision was made for.
/// </summary>
internal sealed class ShardMove(RegionName region, IShardCluster cluster, TimeProvider time)
{
    /// <summary>Between two looks at the nodes.</summary>
    public TimeSpan Period { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>How long the end of a move waits for a node that is low on disk to get the table.</summary>
    public TimeSpan DiskPatience { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Changes nothing. Throws <see cref="ShardRefusalException"/>.</summary>
    public async Task<ShardPlan> PlanAsync(ShardRequest request, bool checksDisk, CancellationToken cancellation)
    {
        var survey = await cluster.SurveyAsync(cancellation).ConfigureAwait(false);
        var row = await cluster.ReadAsync(cancellation).ConfigureAwait(false);
        request = request is ShardRequest.Update update ? update.Complete(row.Table) : request;
        if (request is ShardRequest.Set { IsNewRegion: true })
        {
            return PlanNew(new(row, request.Target(row.Table, survey), []), survey);
        }

        if (survey.ProblemOfRegion(hasTable: row.Revision != Revision.None) is { } problem)
        {
            throw new ShardRefusalException(problem);
        }

        if (row.Problem is not null && request is not (ShardRequest.Set or ShardRequest.Off))
        {
            throw new ShardRefusalException($"The shard table of region {region} cannot be read: {row.Problem}. "
                + $"Replace it with 'qs region shard set {region} --owners NODES', or remove it with 'qs region shard off {region}'.");
        }

        var plan = new ShardPlan(row, request.Target(row.Table, survey), []) { Expected = survey.Expected };
        if (row.Table.Next is { } next)
        {
            return request is ShardRequest.Cancel || new ShardChange(next, plan.Target).IsNone ? plan : throw ShardRefusalException.Moving(region, next);
        }

        if (plan.Change.IsNone && row.Problem is null)
        {
            return plan;
        }

        if (survey.Refusals(plan.Change).Concat(checksDisk ? survey.DiskRefusals(plan.Change) : []).ToList() is [_, ..] refusals)
        {
            throw new ShardRefusalException(string.Join('\n', refusals));
        }

        string[] replaced = row.Problem is null ? [] : [$"The table cannot be read ({row.Problem}) and is replaced in one step. Until nodes have their values, the upstream supplies them."];
        return plan with { Warnings = [.. replaced, .. survey.Warnings(plan.Change)] };
    }

    private ShardPlan PlanNew(ShardPlan plan, ShardSurvey survey)
    {
        if (plan is { Change.IsNone: true, Row.Table.Next: null })
        {
            return plan;
        }

        if (plan.Row.Revision != Revision.None && survey.Roster.Count > 0)
        {
            throw new ShardRefusalException($"Region {region} has a shard table, and has had nodes. Leave out --new.");
        }

        return survey.ProblemOfNewRegion(plan.Target) is { } problem
            ? throw new ShardRefusalException(problem)
            : plan with { IsNewRegion = true, Warnings = [.. survey.Warnings(plan.Change, isNewRegion: true)] };
    }

    /// <summary>
    /// Returns when the target is current and the nodes that replicate have dropped what they do not own. It has no deadline. Throws
    /// <see cref="ShardRefusalException"/> if another operator sends the region elsewhere meanwhile.
    /// </summary>
    /// <param name="report">Called after each look that finds nodes to wait for.</param>
    public async Task<ShardOutcome> RunAsync(ShardPlan plan, Action<IReadOnlyList<ShardWait>> report, CancellationToken cancellation)
    {
        var (row, target) = (plan.Row, plan.Target);
        var done = target.ShardCount == 0 ? null : new ShardTable(target);
        if (plan.IsNewRegion || row.Problem is not null || (row.Table.Next is not null && !Is(row.Table.Next, target)))
        {
            // A new region, a cancel, or a row without a known layout. To take that for unsharded would make every node fetch every value.
            row = await WriteAsync(row, done, cancellation).ConfigureAwait(false);
        }
        else if (row.Table.Next is null && !Is(row.Table.Current, target))
        {
            row = await WriteAsync(row, new(row.Table.Current, target), cancellation).ConfigureAwait(false);
        }

        var written = time.GetTimestamp();
        while (true)
        {
            if (row.Problem is not null || !Is(row.Table.Next ?? row.Table.Current, target))
            {
                throw new ShardRefusalException($"Another operator has changed the shard table of region {region}. See 'qs region shard status {region}'.") { IsConflict = true };
            }

            var nodes = await cluster.NodesAsync(cancellation).ConfigureAwait(false);
            var waits = row.Table.Next is null ? Unsettled(row, nodes) : Gaining(row, nodes);
            if (row.Table.Next is null && time.GetElapsedTime(written) < DiskPatience)
            {
                waits.AddRange(Unsettled(row, nodes.Where(node => IsLowOnDisk(node) && !Follows(node, row)), isAll: true));
            }

            if (waits.Count > 0)
            {
                report(waits);
                await Task.Delay(Period, time, cancellation).ConfigureAwait(false);
                row = await cluster.ReadAsync(cancellation).ConfigureAwait(false);
            }
            else if (row.Table.Next is not null)
            {
                row = await WriteAsync(row, done, cancellation).ConfigureAwait(false);
                written = time.GetTimestamp();
            }
            else
            {
                return new(row, LeftOut(plan, row, nodes));
            }
        }
    }

    private static bool IsLowOnDisk(NodeStatus node) => ShardCensus.GetsTable(node) && node.Condition == NodeCondition.DiskFull;

    private static List<ShardWait> LeftOut(ShardPlan plan, ShardRow row, IReadOnlyList<NodeStatus> nodes) =>
    [
        .. Unsettled(row, nodes.Where(ShardCensus.GetsTable), isAll: true),
        .. plan.Expected.Except(nodes.Select(node => node.Node)).Select(node => new ShardWait(node, "does not respond")),
    ];

    private static bool Is(ShardLayout one, ShardLayout other) => new ShardChange(one, other).IsNone;

    /// <summary>Returns the row as it is afterwards. A write that lost to another run with the same target is as good as one that won.</summary>
    private async Task<ShardRow> WriteAsync(ShardRow row, ShardTable? table, CancellationToken cancellation)
    {
        await cluster.WriteAsync(row, table, cancellation).ConfigureAwait(false);
        return await cluster.ReadAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>The nodes that lack something which they keep under the next layout. A dead node counts only if the layout needs it.</summary>
    private List<ShardWait> Gaining(ShardRow row, IReadOnlyList<NodeStatus> nodes)
    {
        var change = new ShardChange(row.Table.Current, row.Table.Next!);
        var needed = change.Needed.ToList();
        bool Gains(NodeStatus node) => needed.Contains(node.Node) || (Follows(node, row)
            && (change.Unshards || (node.Shards!.Complete.Length < node.Shards.Owned.Length && change.To.Nodes.Contains(node.Node))));
        return
        [
            .. needed.Except(nodes.Select(node => node.Node)).Select(node => new ShardWait(node, $"does not respond. Start it, or run 'qs region shard cancel {region}'")),
            .. Unsettled(row, nodes.Where(Gains), isAll: true),
        ];
    }

    private static List<ShardWait> Unsettled(ShardRow row, IEnumerable<NodeStatus> nodes, bool isAll = false) =>
        [.. nodes.Where(node => (isAll || Follows(node, row)) && !(Has(node, row) && node.Shards!.IsSettled)).Select(node => new ShardWait(node.Node, StateOf(node, row)))];

    /// <summary>A restore uses revisions again, so the history has to be the same too.</summary>
    private static bool Has(NodeStatus node, ShardRow row) =>
        node.Shards?.Table == row.Revision && (row.Revision == Revision.None || node.Position.History == row.History);

    /// <summary>True if the node has the row, or will get it without an operator.</summary>
    private static bool Follows(NodeStatus node, ShardRow row) => ShardCensus.GetsTable(node)
        && node.Condition is not (NodeCondition.StorageFailed or NodeCondition.Corrupted)
        && (Has(node, row) || node.Condition is not (NodeCondition.Paused or NodeCondition.Stopped or NodeCondition.Disconnected or NodeCondition.DiskFull));

    private static string StateOf(NodeStatus node, ShardRow row) =>
        !Has(node, row) ? $"does not have the table yet ({node.State})"
        : node.Shards!.Problem is { } problem ? $"is blocked: {problem}"
        : $"has checked {(int)(100 * node.Shards.Progress)} % of its rows, and fetched {node.Shards.MovedBytes >> 20} MiB since its start"
            + (node.Shards.Left is { } left ? $"; about {Forecast.Rounded(left)} left" : "");
}
