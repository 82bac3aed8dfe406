using System.Text.Json;

namespace Quicksilver.Core;

/// <summary>Unlike other harm, it does not show again by itself. So it is remembered until an instance starts with the change.</summary>
/// <param name="At">A log time in milliseconds.</param>
internal sealed record FailedStart(int Ring, string Region, string Application, long At);

/// <summary>An operation as it was before its ring got a change.</summary>
/// <param name="Failing">Its latest requests, if they failed more than usual already.</param>
internal sealed record OperationBaseline(string Name, RequestCount Usual, RequestCount? Failing = null)
{
    public int SizeBytes() => JsonSerializer.SerializeToUtf8Bytes(this, RolloutJson.Default.OperationBaseline).Length;
}

/// <summary>An application as it was before its ring got a change. It is in the state, so it outlasts leaders and nodes.</summary>
/// <param name="Prefixes">Of the keys that it reads; empty for all.</param>
/// <param name="Running">Its instances, by region.</param>
internal sealed record ApplicationBaseline(int Ring, string Name, string[] Prefixes, Dictionary<string, int> Running)
{
    /// <summary>Stands for the number of instances if all had a problem, so that new instances may have it too.</summary>
    public const int All = 1_000_000;

    /// <summary>By region and cause: how many instances had a problem. Null if none had.</summary>
    public Dictionary<string, Dictionary<int, int>>? Problems { get; init; }

    /// <summary>True for a short job. No instance of it is expected to run, and <see cref="Problems"/> counts its failed runs.</summary>
    public bool IsJob { get; init; }

    /// <summary>Of the hour before the change, in all regions of the ring. Null if it has reported none.</summary>
    public RequestCount? Requests { get; init; }

    /// <summary>Null if its instances have named no operations.</summary>
    public IReadOnlyList<OperationBaseline>? Operations { get; init; }

    /// <summary>By operation, and under the empty name for all of them together. Null if its nodes have reported none.</summary>
    public Dictionary<string, OperationPace>? Paces { get; init; }

    /// <summary>True if an operation that <see cref="Paces"/> lacks has had no request in the hour before the change.</summary>
    public bool HasAllPaces { get; init; }

    /// <summary>Null if they are not known.</summary>
    public ExceptionBaseline? Exceptions { get; init; }

    /// <summary>True if it is from before a change that was taken back. What that change broke must not pass as an old problem.</summary>
    public bool IsKept { get; init; }

    /// <summary>The log time at which its ring first got a part of the change, if that was in an earlier attempt.</summary>
    public long? Since { get; init; }

    /// <summary>
    /// Updates a kept baseline. It may be days old, and traffic changes within hours. Failures that have ended since, as by a kill switch,
    /// excuse nothing any more.
    /// </summary>
    public ApplicationBaseline WithPresent(ApplicationBaseline present)
    {
        static double RateOf(OperationBaseline one) => (one.Failing ?? one.Usual).FailureRate();

        var operations = (present.Operations ?? []).ToLookup(one => one.Name);
        return this with
        {
            Paces = present.Paces, HasAllPaces = present.HasAllPaces, Exceptions = present.Exceptions,
            Requests = present.Requests?.FailureRate() < Requests?.FailureRate() ? present.Requests : Requests,
            Operations = Operations?.Select(kept => operations[kept.Name].FirstOrDefault(one => RateOf(one) < RateOf(kept)) ?? kept).ToList(),
        };
    }

    public int SizeBytes() => JsonSerializer.SerializeToUtf8Bytes(this, RolloutJson.Default.ApplicationBaseline).Length;
}
