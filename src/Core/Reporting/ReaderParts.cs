namespace Quicksilver.Core;

/// <summary>The parts of a reader that use one copy of its keyspace, with what each of them served at one moment.</summary>
internal sealed class ReaderParts(string copy, (StateReporter Part, ReaderState Served)[] parts)
{
    /// <inheritdoc cref="ReaderState.Copy"/>
    public string Copy => copy;

    public IEnumerable<StateReporter> All => parts.Select(one => one.Part);

    /// <summary>The state of the least advanced part.</summary>
    public ReaderState Served => parts.MinBy(one => one.Served.Revision).Served;

    public bool IsUneven => parts.Any(one => one.Served.Revision != parts[0].Served.Revision);

    /// <summary>A rejected revision comes first, because receipts look for it there.</summary>
    public IEnumerable<ReaderFault> Faults => parts.SelectMany(one => one.Served.Faults)
        .OrderByDescending(fault => fault.Reason == ReaderReasons.RejectedRevision);

    /// <summary>Each part has its own binding to the same host.</summary>
    public ReportingHost Host => All.Select(part => part.Host).MinBy(host => host.IsStarting)!;

    public bool IsStarting => Host.IsStarting || All.Any(part => part.IsLoading);

    public bool CountsRequests => IsStaged && All.Any(part => part.Source.ReportsRequests);

    /// <summary>Empty for all keys.</summary>
    public string[] Prefixes => All.Any(part => part.Reader.Prefixes.Length == 0)
        ? []
        : StateReport.BoundPrefixes([.. All.SelectMany(part => part.Reader.Prefixes).Distinct()]);

    private bool IsStaged => All.Any(part => part.Source.IsStaged);

    /// <summary>Usually there is one group. Revisions of different clusters, rings or histories cannot share a report.</summary>
    public static List<ReaderParts> Group(StateReporter[] parts) =>
    [
        .. from part in parts
           let served = part.Source.Served
           where served is { IsReported: true }
           group (part, served) by served.Copy into same
           select new ReaderParts(same.Key, [.. same]),
    ];

    /// <summary>A key counts as used if any part that reads it does not list it. A schedule counts in any case.</summary>
    public UnusedChange[] FindUnused()
    {
        var lists = Array.ConvertAll(parts, one => (one.Part.Reader.Prefixes, Unused: one.Served.Unused.ToLookup(change => change.Key)));
        bool IsUnread(string key) => Array.TrueForAll(lists, list => list.Unused.Contains(key)
            || (list.Prefixes.Length > 0 && !list.Prefixes.Any(prefix => key.StartsWith(prefix, StringComparison.Ordinal))));
        return
        [
            .. lists.SelectMany(list => list.Unused).SelectMany(changes => changes)
                .Where(change => StateReport.CanList(change.Key) && (change.DueAt > 0 || IsUnread(change.Key)))
                .OrderByDescending(change => change.Revision).ThenBy(change => change.Key, StringComparer.Ordinal)
                .ThenByDescending(change => change.DueAt).DistinctBy(change => change.Key).Take(StateReport.MaxUnused),
        ];
    }

    /// <summary>The state that a fault which appears now is blamed on. Only a rollout needs it to be ahead of the slowest part.</summary>
    public ReaderState FindNewest()
    {
        var states = parts.Select(one => one.Part.Source.Newest is { } newest && newest.Copy == copy ? newest : one.Served);
        return IsStaged ? states.MaxBy(state => state.Revision)! : states.MinBy(state => state.Revision)!;
    }
}
