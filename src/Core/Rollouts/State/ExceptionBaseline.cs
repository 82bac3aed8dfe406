namespace Quicksilver.Core;

/// <summary>The exceptions of an application before its ring got a change.</summary>
/// <param name="Reports">How many reports could have named an exception.</param>
/// <param name="Kinds">By a hash of its name, which takes less room in the state: how many of these reports have named a kind.</param>
internal sealed record ExceptionBaseline(long Reports, Dictionary<string, long> Kinds)
{
    /// <summary>About how many bytes a kind takes.</summary>
    public const int BytesOfKind = 16;

    /// <param name="totals">As <see cref="ApplicationOperations.Exceptions"/>.</param>
    public static ExceptionBaseline From(IReadOnlyList<OperationTotals> totals) => new(
        totals.Where(one => one.Name.Length == 0).Sum(one => one.Usual.Total),
        totals.Where(one => one.Usual.Failed > 0).GroupBy(one => KeyOf(one.Name))
            .ToDictionary(all => all.Key, all => all.Sum(one => one.Usual.Failed)));

    public RequestCount Of(string kind) => new RequestCount(Reports, Kinds.GetValueOrDefault(KeyOf(kind))).Bounded();

    private static string KeyOf(string kind) => StateReport.HashOf(kind)[..8];
}
