using System.Text.Json.Serialization;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Requests that instances have had, and how many of them have failed, got a client error, or were redirected.</summary>
[GenerateSerializer, Immutable, Alias("qs.RequestCount")]
internal readonly record struct RequestCount(
    [property: Id(0)] long Total,
    [property: Id(1)] long Failed,
    [property: Id(2)] long ClientErrors = 0,
    [property: Id(3), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] long Redirects = 0)
{
    /// <summary>The counts of all instances together stay far below the limit of the type.</summary>
    private const long Max = 1L << 48;

    public static RequestCount operator +(RequestCount one, RequestCount other) =>
        new(one.Total + other.Total, one.Failed + other.Failed, one.ClientErrors + other.ClientErrors, one.Redirects + other.Redirects);

    public static RequestCount operator -(RequestCount one, RequestCount other) =>
        new(one.Total - other.Total, one.Failed - other.Failed, one.ClientErrors - other.ClientErrors, one.Redirects - other.Redirects);

    public static RequestCount Sum(IEnumerable<RequestCount> counts) => counts.Aggregate(default(RequestCount), (sum, one) => sum + one);

    public double FailureRate() => Total == 0 ? 0 : (double)Failed / Total;

    public long Successes() => Math.Max(0, Total - Failed - ClientErrors - Redirects);

    /// <summary>The successes together with the redirects, with which a form says that it has succeeded.</summary>
    public long Accepted() => Math.Max(0, Total - Failed - ClientErrors);

    public long Unsuccessful() => Total - Successes();

    /// <summary>For a count from another process.</summary>
    public RequestCount Bounded()
    {
        var total = Math.Clamp(Total, 0, Max);
        return new(total, Math.Clamp(Failed, 0, total), Math.Clamp(ClientErrors, 0, total), Math.Clamp(Redirects, 0, total));
    }
}
