using Quicksilver.Core;

namespace Quicksilver.Replica;

/// <summary>Makes the list of operations that a region sends to the hub.</summary>
internal static class OperationTally
{
    /// <summary>The limit is for all applications of a region together.</summary>
    private const int MaxOperations = 1_000;

    private const int MaxPrincipalLength = 400;

    /// <summary>Adds up what the nodes of a region have counted.</summary>
    public static ApplicationOperations[] Sum(IEnumerable<ApplicationOperations> ofNodes) => Bound(
        ofNodes.GroupBy(one => (one.Keyspace, one.Name, one.Principal, string.Join('\n', one.Prefixes)))
            .Select(all => all.First() with
            {
                Operations = [.. OperationTotals.Merge(all.SelectMany(one => one.Operations))],
                Pace = OperationPace.Sum(all.Select(one => one.Pace)), Exceptions = ApplicationOperations.MergeExceptions(all),
            }));

    /// <summary>Bounds the list of another region.</summary>
    public static ApplicationOperations[] Clean(ApplicationOperations[] applications) => Bound(
        applications.Where(one => one is { Operations: not null }).Select(one => new ApplicationOperations(
            Clean(one.Keyspace), Clean(one.Name), ReportCheck.Clean(one.Principal, MaxPrincipalLength),
            ApplicationTally.Bound(one.Prefixes) ?? [],
            [.. one.Operations.Where(totals => totals is { Name.Length: > 0 }).Take(MaxOperations).Select(Clean)], one.IsComplete)
        {
            Pace = one.Pace?.Bounded(),
            Exceptions = one.Exceptions?.Where(totals => totals is { Name: not null }).Take(MaxOperations).Select(Clean).ToArray(),
        }));

    private static OperationTotals Clean(OperationTotals one) =>
        new(Clean(one.Name), one.Counted.Bounded(), one.Usual.Bounded(), one.Latest.Bounded()) { Pace = one.Pace?.Bounded() };

    private static string Clean(string name) => ReportCheck.Clean(name, ReaderReport.MaxNameLength);

    /// <summary>Each application gets an equal share of the room, and the large ones get what the small ones leave.</summary>
    private static ApplicationOperations[] Bound(IEnumerable<ApplicationOperations> applications)
    {
        ApplicationOperations[] all = [.. applications.Take(MaxOperations).OrderBy(one => one.Operations.Length)];
        var room = MaxOperations;
        for (var i = 0; i < all.Length; i++)
        {
            var share = room / (all.Length - i);
            if (all[i].Operations.Length > share)
            {
                var worst = all[i].Operations.OrderByDescending(one => one.Rank()).Take(share);
                all[i] = all[i] with { Operations = [.. worst], IsComplete = false };
            }

            room -= all[i].Operations.Length;
        }

        // Kinds of exceptions have as much room again.
        room = MaxOperations;
        var throwing = Enumerable.Range(0, all.Length).Where(i => all[i].Exceptions is not null).OrderBy(i => all[i].Exceptions!.Length).ToList();
        foreach (var (done, i) in throwing.Index())
        {
            all[i] = all[i] with { Exceptions = ApplicationOperations.MergeExceptions([all[i]], room / (throwing.Count - done)) };
            room -= all[i].Exceptions?.Length ?? 0;
        }

        return all;
    }
}
