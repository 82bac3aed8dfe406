namespace Quicksilver.Core;

/// <summary>Requests of one route, gRPC method or grain method.</summary>
[GenerateSerializer, Immutable, Alias("qs.OperationCount")]
internal readonly record struct OperationCount([property: Id(0)] string Name, [property: Id(1)] RequestCount Requests);

/// <summary>What nodes have been told of one operation.</summary>
/// <param name="Counted">All its requests. Only the difference between two of these counts has a meaning.</param>
/// <param name="Usual">Its requests of the last hour, without the worst outage and without changes that were taken back.</param>
/// <param name="Latest">Its last three minutes without a burst, which tell whether the operation is failing already.</param>
[GenerateSerializer, Immutable, Alias("qs.OperationTotals")]
internal sealed record OperationTotals(
    [property: Id(0)] string Name,
    [property: Id(1)] RequestCount Counted,
    [property: Id(2)] RequestCount Usual,
    [property: Id(3)] RequestCount Latest)
{
    /// <summary>Null if it is not known.</summary>
    [Id(4)]
    public OperationPace? Pace { get; init; }

    /// <summary>Adds up the totals that have the same name.</summary>
    public static IEnumerable<OperationTotals> Merge(IEnumerable<OperationTotals> totals) => totals.GroupBy(one => one.Name).Select(
        all => all.Aggregate((sum, one) => new(all.Key, sum.Counted + one.Counted, sum.Usual + one.Usual, sum.Latest + one.Latest)
        {
            Pace = OperationPace.Sum([sum.Pace, one.Pace]),
        }));

    /// <summary>Where there is no room for all operations, those that fail most are kept, and then the busiest.</summary>
    public (double FailureRate, long Requests) Rank() => (Math.Max(Usual.FailureRate(), Latest.FailureRate()), Usual.Total);
}

/// <summary>The operations of the instances of one application that read the same keys, at one node or in one region.</summary>
/// <param name="Keyspace">The ring or the stable copy that they read.</param>
/// <param name="Principal">Empty without credentials.</param>
/// <param name="Prefixes">Empty for all keys.</param>
/// <param name="IsComplete">False if operations were left out for lack of room.</param>
[GenerateSerializer, Immutable, Alias("qs.ApplicationOperations")]
internal sealed record ApplicationOperations(
    [property: Id(0)] string Keyspace,
    [property: Id(1)] string Name,
    [property: Id(2)] string Principal,
    [property: Id(3)] string[] Prefixes,
    [property: Id(4)] OperationTotals[] Operations,
    [property: Id(5)] bool IsComplete)
{
    /// <summary>Of all operations together. Null if it is not known.</summary>
    [Id(6)]
    public OperationPace? Pace { get; init; }

    /// <summary>
    /// The kinds of exceptions, with reports in the place of requests: a report that names a kind has failed. The empty name has all
    /// reports. Null if the exceptions are not known.
    /// </summary>
    [Id(7)]
    public OperationTotals[]? Exceptions { get; init; }

    /// <summary>Adds up the kinds of several lists. Returns null if none is known, or if a kind that is not rare finds no room.</summary>
    public static OperationTotals[]? MergeExceptions(IEnumerable<ApplicationOperations> lists, int room = int.MaxValue)
    {
        OperationTotals[] all =
        [
            .. OperationTotals.Merge(lists.SelectMany(one => one.Exceptions ?? []))
                .OrderByDescending(one => one.Name.Length == 0 ? long.MaxValue : one.Usual.Failed),
        ];
        return all.Length == 0 || (all.Length > room && (room == 0 || all[room].Usual.FailureRate() > 0.01)) ? null : [.. all.Take(room)];
    }
}
