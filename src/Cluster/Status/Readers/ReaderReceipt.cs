using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cluster;

/// <summary>The change of one copy that a receipt waits for.</summary>
/// <param name="WrittenAt">By the clock of the receipt's owner.</param>
internal readonly record struct ReceiptGoal(Revision Revision, DateTimeOffset WrittenAt);

/// <summary>Which nodes and instances use the latest change of a keyspace, for <c>qs</c> and the dashboard.</summary>
/// <param name="Counted">How many instances are expected to use it: those that report, and the silent ones that lack it.</param>
/// <param name="Lacking">Those that report, and have not reported the change.</param>
/// <param name="Rejecting">Those that have it, and a problem that may keep them from using it.</param>
/// <param name="Silent">Those that have stopped reporting without it. They may be cut off, and still use the old value.</param>
internal sealed record ReaderReceipt(
    ReaderCensus Census, int Counted, IReadOnlyList<ReaderInstance> Lacking, IReadOnlyList<ReaderInstance> Rejecting,
    IReadOnlyList<ReaderInstance> Silent)
{
    /// <summary>An instance that had been silent for longer when the change was written is taken for dead.</summary>
    public static readonly TimeSpan GoneAfter = TimeSpan.FromMinutes(5);

    private const int MaxNamed = 5;

    /// <summary>The nodes that still serve the state from before the change.</summary>
    public IReadOnlyList<ServingNode> Behind { get; private init; } = [];

    /// <summary>The instances that lack the change, and are taken for dead.</summary>
    public IReadOnlyList<ReaderInstance> Gone { get; private init; } = [];

    /// <summary>For the next receipt of the same change, so that it does not wait for later writes.</summary>
    public IReadOnlyDictionary<KeyspaceName, ReceiptGoal>? Goals { get; private init; }

    public bool IsComplete => Counted > 0 && Missing + Behind.Count + Census.NotAsked.Count == 0;

    private int Missing => Lacking.Count + Rejecting.Count + Silent.Count;

    /// <param name="key">If it is given, only the instances that read this key count.</param>
    /// <param name="earlier">The <see cref="Goals"/> of the last receipt; null for the first.</param>
    public static ReaderReceipt Of(
        ReaderCensus census, string? key, IReadOnlyDictionary<KeyspaceName, ReceiptGoal>? earlier, DateTimeOffset now)
    {
        var goals = earlier?.ToDictionary() ?? [];
        foreach (var (copy, latest) in census.Latest)
        {
            goals.TryAdd(copy, new(latest.Revision, now - (latest.Age ?? TimeSpan.Zero)));
        }

        bool HasIt(ReaderInstance one) => goals.TryGetValue(one.Keyspace, out var goal) && one.Revision >= goal.Revision
            && (MayReject(one, key) || !one.Has(ReaderReasons.CatchingUp));
        bool IsGone(ReaderInstance one) =>
            now - one.Age + GoneAfter < (goals.TryGetValue(one.Keyspace, out var goal) ? goal.WrittenAt : now);
        var readers = census.Instances.Where(one => one.Health != ReaderHealth.Crashed && (key is null || one.Reads(key))).ToList();
        var reporting = readers.FindAll(one => one.Health != ReaderHealth.Silent);
        var silent = readers.Where(one => one.Health == ReaderHealth.Silent && !HasIt(one)).ToLookup(IsGone);
        return new(
            census, reporting.Count + silent[false].Count(), reporting.FindAll(one => !HasIt(one)),
            reporting.FindAll(one => HasIt(one) && MayReject(one, key)), [.. silent[false]])
        {
            Behind = [.. census.Nodes.Where(node => goals.Values.Any(goal => node.Revision < goal.Revision))],
            Gone = [.. silent[true]],

            // Other nodes may lack the change, and would set the one before it as the goal.
            Goals = census.HasLeader ? goals : earlier,
        };
    }

    /// <summary>A failing health check or another invalid flag does not hold a change back. Invalid settings hold back all keys.</summary>
    private static bool MayReject(ReaderInstance one, string? key) =>
        one.Problem.Length > 0 && !one.Has(ReaderReasons.FailingChecks)
        && (key is null || one.Causes is null || one.Has(ReaderReasons.RejectedRevision)
            || KnownTexts.NamesKey(one.Problem, key)
            || one.Causes.Contains(ProblemCauses.Of(StateReport.BoundCauses([$"key {key}"]))[0]));

    public string Summary(KeyspaceName keyspace) =>
        OfInstances(keyspace) + (Behind.Count == 0 ? "" : $" It has not reached {Behind.Count} of {Census.Nodes.Count} nodes.")
        + OfNotAsked();

    private string OfInstances(KeyspaceName keyspace) => Counted == 0
        ? $"No instance reports that it reads '{keyspace}', so it is not known who has the change."
        : $"{Counted - Missing} of {Counted} instances of '{keyspace}' have the change.";

    /// <summary>An address or a region can stand for any number of nodes.</summary>
    private string OfNotAsked() => Census.NotAsked switch
    {
        [] => "",
        var all when !all.All(one => NodeId.TryParse(one.Address, out _)) => " Not all nodes could be asked.",
        [_] => " 1 node could not be asked.",
        var all => $" {all.Count} nodes could not be asked.",
    };

    /// <summary>A sentence for each of the first nodes and instances that do not use the change, and for each node that could not be asked.</summary>
    public IEnumerable<string> Details() =>
    [
        .. Behind.Take(MaxNamed).Select(node => node.Status)
            .Select(node => $"Node {node.Node} in region {node.Region} lacks the change, and still serves the old value ({node.State})."),
        .. Name(Lacking, one => $"has not confirmed the change (last report {OverviewSummary.Duration(one.Age)} ago)."),
        .. Name(Rejecting, one => $"has received the change, but may not use it: {one.Problem}"),
        .. Name(Silent, one => $"has not reported for {OverviewSummary.Duration(one.Age)}, and lacks the change if it still runs."),
        .. Name(Gone, one => $"is not counted, because it stopped reporting long before the change ({OverviewSummary.Duration(one.Age)} ago)."),
        .. Census.NotAsked.Select(node => $"{node.Address} could not be asked for its readers: {node.Why}"),
    ];

    private static IEnumerable<string> Name(IReadOnlyList<ReaderInstance> instances, Func<ReaderInstance, string> what) =>
    [
        .. instances.Take(MaxNamed).Select(one => $"{one.Name} in region {one.Region} {what(one)}"),
        .. instances.Skip(MaxNamed).Take(1).Select(_ => $"The same holds for {instances.Count - MaxNamed} more instances."),
    ];
}
