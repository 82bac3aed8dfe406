namespace Quicksilver.Model;

/// <summary>
/// How many answers an operation gets in a minute. Each figure is the less favourable one of the last hour and of the latest requests, so
/// that neither a burst nor a refusal that has only just begun is blamed on the next change.
/// </summary>
/// <param name="Others">The answers that were not successful: failures, client errors and redirects.</param>
/// <param name="SteadySuccesses">The successes of an operation that has had some in nearly every minute, and otherwise 0.</param>
[GenerateSerializer, Immutable, Alias("qs.OperationPace")]
internal sealed record OperationPace(
    [property: Id(0)] double Successes, [property: Id(1)] double Others, [property: Id(2)] double SteadySuccesses)
{
    private const double Max = 1e12;

    public static OperationPace None { get; } = new(0, 0, 0);

    /// <summary>Null if no pace is known, as with nodes of version 0.6.</summary>
    public static OperationPace? Sum(IEnumerable<OperationPace?> paces) => paces.OfType<OperationPace>().Aggregate(
        (OperationPace?)null,
        (sum, one) => sum is null
            ? one
            : new(sum.Successes + one.Successes, sum.Others + one.Others, sum.SteadySuccesses + one.SteadySuccesses));

    /// <summary>For figures from another process, and for the state, in which more digits would only take room.</summary>
    public OperationPace Bounded() => new(Bound(Successes), Bound(Others), Bound(SteadySuccesses));

    private static double Bound(double perMinute) => double.IsNaN(perMinute) ? 0 : Math.Round(Math.Clamp(perMinute, 0, Max), 2);
}
