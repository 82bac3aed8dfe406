using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>A running or silent instance that reads a keyspace.</summary>
/// <param name="Principal">Empty without credentials.</param>
/// <param name="Keyspace">That it really reads: the one that was asked for, or one of its rings.</param>
/// <param name="IsCurrent">True if it has the latest change of that keyspace.</param>
/// <param name="Problem">Empty if it has reported none.</param>
/// <param name="Age">Of its last report.</param>
internal sealed record ReaderInstance(
    RegionName Region, string Name, string Principal, string Id, KeyspaceName Keyspace, Revision Revision, bool IsCurrent,
    ReaderHealth Health, string Problem, TimeSpan Age, string Application)
{
    /// <summary>Of the keys that it reads; null for all.</summary>
    public string[]? Prefixes { get; init; }

    /// <summary>The hashes of what is wrong with it; null unless it has named that.</summary>
    public int[]? Causes { get; init; }

    /// <inheritdoc cref="ReaderReport.Reasons"/>
    public ReaderReasons StatedReasons { get; init; }

    public bool Has(ReaderReasons reason) => KnownTexts.ReasonsOfReader(StatedReasons, Problem).HasFlag(reason);

    public bool Reads(string key) => Prefixes?.Any(prefix => key.StartsWith(prefix, StringComparison.Ordinal)) != false;
}

/// <summary>A node that serves a keyspace, also to callers that do not report.</summary>
/// <param name="Revision">Up to which it has all changes.</param>
internal sealed record ServingNode(NodeStatus Status, Revision Revision);

/// <summary>Which instance runs which revision of a keyspace or of its rings, as all nodes that can be reached know it.</summary>
/// <param name="Instances">By region and name.</param>
/// <param name="NotAsked">Nodes and regions whose readers may be missing, or may wrongly seem silent. Each is named once.</param>
internal sealed record ReaderCensus(IReadOnlyList<ReaderInstance> Instances, IReadOnlyList<Unreachable> NotAsked)
{
    /// <summary>The latest change of the keyspace, and of each of its rings.</summary>
    public IReadOnlyDictionary<KeyspaceName, LatestChange> Latest { get; init; } = new Dictionary<KeyspaceName, LatestChange>();

    /// <summary>False if the leader of the hub has not answered, so that there may be later changes than <see cref="Latest"/>.</summary>
    public bool HasLeader { get; init; }

    public IReadOnlyList<ServingNode> Nodes { get; init; } = [];

    /// <summary>
    /// Walks the cluster, so one call at a time for each connection. Throws <see cref="QuicksilverException"/> if no gateway answers, or
    /// (KeyspaceNotFound) if no node has the keyspace.
    /// </summary>
    /// <param name="timeout">As <see cref="ClusterInspector.Timeout"/>.</param>
    public static async Task<ReaderCensus> TakeAsync(
        AdminConnection connection, KeyspaceName keyspace, TimeSpan timeout, CancellationToken cancellation)
    {
        var name = RolloutNames.AsStable(keyspace.Value) is { Length: > 0 } staged ? KeyspaceName.Parse(staged) : keyspace;
        var walk = await connection.WalkAsync(timeout, null, cancellation).ConfigureAwait(false);
        var asked = await Task.WhenAll(walk.Nodes.Select(node => AskAsync(walk, node, name, cancellation))).ConfigureAwait(false);
        var answers = asked.Where(one => one.Answer is not null).ToLookup(one => one.Node.Region, one => one.Answer!);
        var latest = answers.SelectMany(region => region).SelectMany(answer => answer.Changes)
            .GroupBy(change => change.Keyspace)
            .ToDictionary(group => group.Key, group => group.MaxBy(change => (change.Revision.Value, change.Age))!);
        Unreachable[] notAsked =
        [
            .. ListUnseen(walk),
            .. asked.Where(one => one.Answer is null).Select(one => new Unreachable(one.Node.Node.Value, one.Why)),
        ];
        if (latest.Count == 0 && notAsked.Length == 0)
        {
            throw new QuicksilverException(QuicksilverErrorCode.KeyspaceNotFound, $"Keyspace '{keyspace}' does not exist.");
        }

        var instances =
            from region in answers
            from reader in Reader.Merge(region.SelectMany(answer => answer.Readers))
            where reader.Health != ReaderHealth.ShutDown
            let last = reader.Last
            let isCurrent = latest.TryGetValue(last.Keyspace, out var change) && last.Revision >= change.Revision
            select new ReaderInstance(
                region.Key, last.Name, last.Principal, last.Id, last.Keyspace, last.Revision, isCurrent,
                reader.Health, reader.Problem, last.Age, reader.Application)
            {
                Prefixes = last.Prefixes, Causes = last.NamesCauses ? reader.Causes : null, StatedReasons = reader.Reasons,
            };
        return new(
            [.. instances.OrderBy(one => one.Region.Value, StringComparer.Ordinal).ThenBy(one => one.Name, StringComparer.Ordinal)],
            notAsked)
        {
            Latest = latest,
            HasLeader = asked.Any(one => one is { Node.RaftRole: RaftRole.Leader, Answer: not null }),
            Nodes =
            [
                .. from one in asked
                   where one.Answer is { Changes.Length: > 0 }
                   let changed = one.Answer!.Changes.Max(change => change.Revision.Value)
                   select new ServingNode(one.Node, new(Math.Max(changed, one.Node.Position.Revision.Value))),
            ],
        };
    }

    /// <summary>The walk can name one node three times: by its name, by its gateway, and as a silent region.</summary>
    private static IEnumerable<Unreachable> ListUnseen(ClusterWalk walk)
    {
        var inspection = walk.ToInspection();
        var named = walk.Roster.Where(entry => inspection.Unseen.Contains(entry.Node.Value)).Select(entry => entry.Region).ToHashSet();
        return inspection.Unreachable.Where(one => inspection.Unseen.Contains(one.Address)).DistinctBy(one => one.Address).Concat(
            from problem in inspection.Silent
            where problem.Region is not { } region || !named.Contains(region)
            select new Unreachable($"region {problem.Region}", problem.Text));
    }

    private static async Task<(NodeStatus Node, ReadersAnswer? Answer, string Why)> AskAsync(
        ClusterWalk walk, NodeStatus node, KeyspaceName keyspace, CancellationToken cancellation)
    {
        try
        {
            return (node, await walk.GrainOf<IReadersGrain>(node).Of(keyspace).AsTask().WaitAsync(cancellation).ConfigureAwait(false), "");
        }
        catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
        {
            return (node, null, Diagnosis.InShort(e.Message));
        }
    }
}
