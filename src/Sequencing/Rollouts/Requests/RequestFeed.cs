using Quicksilver.Core;

namespace Quicksilver.Sequencing;

/// <summary>Requests that a region has counted since its last report.</summary>
/// <param name="Operation">Empty for all requests of the application together.</param>
/// <param name="IsException">True if the operation is a kind of exception, and its requests are reports.</param>
internal readonly record struct AddedRequests(string Application, string Operation, RequestCount Requests, bool IsException);

/// <summary>Turns the growing sums that regions report for one copy of a keyspace into the requests between two reports.</summary>
/// <param name="counts">Says whether an application counts, by its name, principal and prefixes.</param>
internal sealed class RequestFeed(string copy, Func<string, string, string[], bool> counts)
{
    private readonly Dictionary<string, Sums> _last = [];

    /// <param name="HasAllOperations">True if an operation that is not listed has had no request.</param>
    private sealed record Sums(
        long AsOf, Dictionary<(string Application, string Operation, bool IsException), RequestCount> Counted, bool HasAllOperations);

    /// <summary>True if all instances that count have reported a revision.</summary>
    public bool HaveAll(RegionEvidence region, long revision) =>
        region.ReadersOf(copy).All(one => one.Revision >= revision || !counts(one.Name, one.Principal, one.Prefixes));

    /// <summary>The applications that count, and have an instance which runs.</summary>
    public IEnumerable<string> RunningIn(RegionEvidence region) =>
        region.ReadersOf(copy).Where(one => one.Running > 0 && counts(one.Name, one.Principal, one.Prefixes)).Select(one => one.Name);

    public List<AddedRequests> Take(RegionEvidence region)
    {
        // After a restart of a node, the counts of its instances come back one by one.
        if (!region.IsComplete || region.AsOf - region.NodeStartedAt < RegionEvidence.SilenceMilliseconds)
        {
            _last.Remove(region.Region);
            return [];
        }

        var last = _last.GetValueOrDefault(region.Region);
        var now = _last[region.Region] = Sum(region);
        if (last is null || last.AsOf < region.NodeStartedAt)
        {
            return [];
        }

        return
        [
            .. from pair in now.Counted
               where last.HasAllOperations || pair.Key.IsException || last.Counted.ContainsKey(pair.Key)
               let added = pair.Value - last.Counted.GetValueOrDefault(pair.Key)
               where added.Total > 0 && added == added.Bounded()
               select new AddedRequests(pair.Key.Application, pair.Key.Operation, added, pair.Key.IsException),
        ];
    }

    private Sums Sum(RegionEvidence region)
    {
        var counted = new Dictionary<(string, string, bool), RequestCount>();
        void Add(string application, string operation, RequestCount requests, bool isException = false) =>
            counted[(application, operation, isException)] = counted.GetValueOrDefault((application, operation, isException)) + requests;

        foreach (var readers in region.ReadersOf(copy).Where(one => counts(one.Name, one.Principal, one.Prefixes)))
        {
            Add(readers.Name, "", readers.Requests);
        }

        var applications = region.Operations?.Where(one => one.Keyspace == copy && counts(one.Name, one.Principal, one.Prefixes)).ToList();
        foreach (var application in applications ?? [])
        {
            Array.ForEach(application.Operations, operation => Add(application.Name, operation.Name, operation.Counted));
            Array.ForEach(application.Exceptions ?? [], kind => Add(application.Name, kind.Name, kind.Counted, isException: true));
        }

        return new(region.AsOf, counted, applications?.TrueForAll(one => one.IsComplete) == true);
    }
}
