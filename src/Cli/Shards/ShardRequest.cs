using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Shards;

/// <summary>What an operator asks of the shards of a region.</summary>
internal abstract record ShardRequest
{
    /// <summary>
    /// The layout that is to be current in the end. Asked again with its own result, it returns the same, so that a command can be repeated. Throws
    /// <see cref="ShardRefusalException"/>.
    /// </summary>
    public abstract ShardLayout Target(ShardTable table, ShardSurvey survey);

    public sealed record Set(IReadOnlyList<NodeId> Owners, int Copies, int Shards, Subscription Keyspaces, bool IsCacheOnly) : ShardRequest
    {
        /// <summary>True for a region whose nodes have not started yet: they then never need the disk for all values.</summary>
        public bool IsNewRegion { get; init; }

        public override ShardLayout Target(ShardTable table, ShardSurvey survey)
        {
            if (Owners.CountBy(owner => owner).FirstOrDefault(owner => owner.Value > 1) is { Value: > 1, Key: var twice })
            {
                throw new ShardRefusalException($"{twice} is named twice. Name each owner once.");
            }

            var count = Owners.Count;
            if (count < Copies)
            {
                var fewer = count == 0 ? "." : $", or keep fewer copies: {(this with { Copies = count }).Command(survey.Region)}";
                throw new ShardRefusalException($"{Copies} copies need at least {Copies} owners, and the region would have {count}. Name more owners{fewer}");
            }

            if (count > Shards * Copies)
            {
                var more = this with { Shards = (count + Copies - 1) / Copies };
                throw new ShardRefusalException($"{count} owners cannot share {Shards * Copies} copies of shards. Use more shards: {more.Command(survey.Region)}");
            }

            return ShardPlanner.Plan(table.Current, Owners, Copies, Shards, Keyspaces, IsCacheOnly);
        }

        /// <summary>This request as it is typed. It names every setting, because the region may have other ones.</summary>
        private string Command(RegionName region)
        {
            var keyspaces = $" --keyspaces {Shell.Word(string.Join(',', Keyspaces.Patterns ?? ["*"]))}";
            return $"qs region shard set {region} --owners {string.Join(',', Owners)} --copies {Copies} --shards {Shards}{keyspaces}"
                + (IsCacheOnly ? " --cache-only" : " --cache-only false") + (IsNewRegion ? " --new" : "");
        }
    }

    /// <summary>A <see cref="Set"/> as it is typed: a setting that is null keeps the value that the region has, or is moving to.</summary>
    public sealed record Update(IReadOnlyList<NodeId> Owners, int? Copies, int? Shards, Subscription? Keyspaces, bool? IsCacheOnly) : ShardRequest
    {
        /// <inheritdoc cref="Set.IsNewRegion"/>
        public bool IsNewRegion { get; init; }

        public override ShardLayout Target(ShardTable table, ShardSurvey survey) => Complete(table).Target(table, survey);

        public Set Complete(ShardTable table)
        {
            var had = (table.Next ?? table.Current) is { ShardCount: > 0 } layout ? layout : null;
            return new(
                Owners, Copies ?? (had is null ? 2 : ShardChange.CopiesOf(had)), Shards ?? had?.ShardCount ?? 32,
                Keyspaces ?? had?.Keyspaces ?? Subscription.All, IsCacheOnly ?? had?.IsCacheOnly ?? false) { IsNewRegion = IsNewRegion };
        }
    }

    public sealed record Join(IReadOnlyList<NodeId> Nodes) : ShardRequest
    {
        public override ShardLayout Target(ShardTable table, ShardSurvey survey) => WithOwners(table, survey, [.. Sharded(table, survey).Nodes.Union(Nodes)]);
    }

    public sealed record Leave(IReadOnlyList<NodeId> Nodes) : ShardRequest
    {
        public override ShardLayout Target(ShardTable table, ShardSurvey survey) => WithOwners(table, survey, [.. OwnersWithout(Nodes, table, survey)]);
    }

    public sealed record Replace(NodeId Old, NodeId New) : ShardRequest
    {
        public override ShardLayout Target(ShardTable table, ShardSurvey survey)
        {
            var (others, current) = (OwnersWithout([Old], table, survey), table.Current);
            return (current.Nodes.Contains(Old), others.Contains(New)) switch
            {
                _ when Old == New => throw new ShardRefusalException($"{Old} cannot replace itself. An owner that lost its disk fetches its values again when it is started."),
                (true, true) => throw new ShardRefusalException($"{New} is an owner already. Use 'qs region shard leave {survey.Region} {Old}'."),
                (false, false) => throw new ShardRefusalException($"{Old} is not an owner. Use 'qs region shard join {survey.Region} {New}'."),

                // Not by the planner, which might give a shard to a third node.
                _ => new(current.Keyspaces, [.. current.Owners.Select(owners => owners.Select(owner => owner == Old ? New : owner).ToList())], current.IsCacheOnly),
            };
        }
    }

    public sealed record Off : ShardRequest
    {
        public override ShardLayout Target(ShardTable table, ShardSurvey survey) => ShardLayout.Unsharded;
    }

    public sealed record Resume : ShardRequest
    {
        public override ShardLayout Target(ShardTable table, ShardSurvey survey) => table.Next ?? table.Current;
    }

    /// <summary>Only the current layout is safe to go to in one step: its owners have dropped nothing.</summary>
    public sealed record Cancel : ShardRequest
    {
        public override ShardLayout Target(ShardTable table, ShardSurvey survey) => table.Current;
    }

    private static ShardLayout Sharded(ShardTable table, ShardSurvey survey) => table.Current.ShardCount > 0
        ? table.Current
        : throw (table.Next is null
            ? new ShardRefusalException($"Region {survey.Region} is not sharded. Begin with 'qs region shard set {survey.Region} --owners NODES'.")
            : ShardRefusalException.Moving(survey.Region, table.Next));

    /// <summary>A known node may have left already. An unknown name is a mistake, and a script must not believe that its node can be stopped.</summary>
    private static List<NodeId> OwnersWithout(IReadOnlyList<NodeId> nodes, ShardTable table, ShardSurvey survey)
    {
        var owners = Sharded(table, survey).Nodes.ToList();
        return nodes.Except(owners).Where(node => !survey.Knows(node)).ToList() is [var unknown, ..]
            ? throw new ShardRefusalException($"{unknown} is not a node of region {survey.Region}. Its owners are {string.Join(", ", owners)}.")
            : [.. owners.Except(nodes)];
    }

    private static ShardLayout WithOwners(ShardTable table, ShardSurvey survey, IReadOnlyList<NodeId> owners) =>
        new Set(owners, ShardChange.CopiesOf(table.Current), table.Current.ShardCount, table.Current.Keyspaces, table.Current.IsCacheOnly).Target(table, survey);
}
