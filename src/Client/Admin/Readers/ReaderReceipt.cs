using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Which nodes and instances use the latest change of a keyspace, for <c>qs</c> and the dashboard.</summary>
/// <param name="Reporting">How many instances report.</param>
/// <param name="Lacking">Those of them that have not reported the change.</param>
/// <param name="Rejecting">Those that have it, and a problem that may keep them from using it.</param>
/// <param name="Silent">Instances that have stopped reporting, and lack it if they still run.</param>
internal sealed record ReaderReceipt(
    ReaderCensus Census, int Reporting, IReadOnlyList<ReaderInstance> Lacking, IReadOnlyList<ReaderInstance> Rejecting,
    IReadOnlyList<ReaderInstance> Silent)
{
    private const int MaxNamed = 5;

    /// <summary>The nodes that still serve the state from before the change.</summary>
    public IReadOnlyList<ServingNode> Behind { get; private init; } = [];

    public bool IsComplete => Reporting > 0 && Behind.Count + Lacking.Count + Rejecting.Count + Census.NotAsked.Count == 0;

    /// <param name="key">If it is given, only the instances that read this key count.</param>
    /// <param name="goals">The revision to expect of each copy. Those that it lacks are added, so later writes are not waited for.</param>
    public static ReaderReceipt Of(ReaderCensus census, string? key, Dictionary<KeyspaceName, Revision> goals)
    {
        foreach (var (copy, latest) in census.Latest)
        {
            goals.TryAdd(copy, latest);
        }

        bool HasIt(ReaderInstance one) => goals.TryGetValue(one.Keyspace, out var goal) && one.Revision >= goal
            && (MayReject(one, key) || !one.Has(ReaderReasons.CatchingUp));
        var readers = census.Instances.Where(one => one.Health != ReaderHealth.Crashed && (key is null || one.Reads(key))).ToList();
        var reporting = readers.FindAll(one => one.Health != ReaderHealth.Silent);
        return new(
            census, reporting.Count, reporting.FindAll(one => !HasIt(one)), reporting.FindAll(one => HasIt(one) && MayReject(one, key)),
            readers.FindAll(one => one.Health == ReaderHealth.Silent && !HasIt(one)))
        {
            Behind = [.. census.Nodes.Where(node => goals.Values.Any(goal => node.Revision < goal))],
        };
    }

    /// <summary>A failing health check or another invalid flag does not hold a change back. Invalid settings hold back all keys.</summary>
    private static bool MayReject(ReaderInstance one, string? key) =>
        one.Problem.Length > 0 && !one.Has(ReaderReasons.FailingChecks)
        && (key is null || one.Causes is null || one.Has(ReaderReasons.RejectedRevision)
            || KnownTexts.NamesKey(one.Problem, key)
            || one.Causes.Contains(ProblemCauses.Of(StateReport.BoundCauses([$"key {key}"]))[0]));

    public string Summary(KeyspaceName keyspace) =>
        OfInstances(keyspace) + (Behind.Count == 0 ? "" : $" It has not reached {Behind.Count} of {Census.Nodes.Count} nodes.");

    private string OfInstances(KeyspaceName keyspace) => Reporting == 0
        ? $"No instance reports that it reads '{keyspace}', so it is not known who has the change."
        : $"{Reporting - Lacking.Count - Rejecting.Count} of {Reporting} reporting instances of '{keyspace}' have the change.";

    /// <summary>A sentence for each of the first nodes and instances that do not use the change, and for each node that could not be asked.</summary>
    public IEnumerable<string> Details() =>
    [
        .. Behind.Take(MaxNamed).Select(node => node.Status)
            .Select(node => $"Node {node.Node} in region {node.Region} lacks the change, and still serves the old value ({node.State})."),
        .. Name(Lacking, one => $"has not confirmed the change (last report {OverviewSummary.Duration(one.Age)} ago)."),
        .. Name(Rejecting, one => $"has received the change, but may not use it: {one.Problem}"),
        .. Name(Silent, one => $"has not reported for {OverviewSummary.Duration(one.Age)}, and lacks the change if it still runs."),
        .. Census.NotAsked.Select(node => $"{node.Address} could not be asked for its readers: {node.Why}"),
    ];

    private static IEnumerable<string> Name(IReadOnlyList<ReaderInstance> instances, Func<ReaderInstance, string> what) =>
    [
        .. instances.Take(MaxNamed).Select(one => $"{one.Name} in region {one.Region} {what(one)}"),
        .. instances.Skip(MaxNamed).Take(1).Select(_ => $"The same holds for {instances.Count - MaxNamed} more instances."),
    ];
}
