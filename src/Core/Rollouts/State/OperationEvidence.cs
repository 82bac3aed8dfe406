using System.Globalization;
using System.Text.Json.Serialization;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Stored by name, and ordered by severity.</summary>
internal enum OperationVerdict
{
    Usual,

    /// <summary>More requests fail than before, which may still be chance.</summary>
    Suspect,

    /// <summary>Clearly more requests fail, and so they do in regions without the change.</summary>
    Shared,

    /// <summary>Clearly more requests fail, which may still be a short outage.</summary>
    Rising,

    /// <summary>The change is taken back.</summary>
    Broken,
}

/// <summary>The percentages of failed requests in one period. They are null where there was no request.</summary>
/// <param name="Seconds">The time from the change to the end of the period.</param>
internal sealed record EvidencePoint(int Seconds, double? WithChange = null, double? Elsewhere = null);

/// <summary>The counts by which the gate judges one operation in one ring.</summary>
/// <param name="Operation">Empty for all requests of the application together.</param>
/// <param name="Elsewhere">The requests of the same time in regions without the change.</param>
internal sealed record OperationEvidence(
    int Ring, string Application, string Operation, OperationVerdict Verdict, RequestCount Before, RequestCount WithChange,
    RequestCount Elsewhere, IReadOnlyList<EvidencePoint> Points)
{
    /// <summary>Null if there is no doubt about it.</summary>
    public DoubtKind? Doubt { get; init; }

    /// <summary>True if the operation is a kind of exception. Its requests are reports, and those that name the kind have failed.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsException { get; init; }

    /// <summary>The reason of a hold.</summary>
    public string Describe()
    {
        if (IsException)
        {
            return $"application {Application} keeps throwing {Operation} in ring {Ring}: {WithChange.Failed} of {WithChange.Total} "
                + $"reports had that exception with the change, and {Before.Failed} of {Before.Total} before it";
        }

        var before = Before.Total > 0 ? $"and {Percent(Before)} before the change" : "and no earlier requests are known";
        var elsewhere = Elsewhere.Total > 0 ? $" ({Percent(Elsewhere)} in regions without the change)" : "";
        var requests = Operation.Length == 0 ? "requests" : $"requests to {Operation}";
        return $"in application {Application}, {Percent(WithChange)} of {WithChange.Total} {requests} failed in ring {Ring}, {before}{elsewhere}";
    }

    /// <summary>What a ring waits for. The text has no counts, so it stays the same while they grow.</summary>
    public string DescribeDoubt()
    {
        var subject = Operation.Length == 0 ? Application : $"{Operation} of {Application}";
        return Verdict switch
        {
            _ when IsException => $"application {Application} to stop throwing {Operation}, which is new since the change",
            OperationVerdict.Shared => $"{subject} to recover, which also fails in regions without the change",
            OperationVerdict.Rising => $"{subject} to recover, which has failed clearly more often than before the change",
            _ => $"more requests of {subject}, because more of them fail than before, which may still be chance",
        };
    }

    public static string Percent(RequestCount count) => string.Create(CultureInfo.InvariantCulture, $"{100 * count.FailureRate():0.0} %");
}
