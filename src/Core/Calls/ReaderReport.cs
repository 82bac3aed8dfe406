using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>What a reader sends to <c>POST /v1/KEYSPACE:report</c>, or by the calls of the .NET client.</summary>
/// <param name="Id">Random, and the same for the life of the reader.</param>
/// <param name="Cursor">Of the state that it was given last.</param>
/// <param name="IsShutdown">True for its last report, whose health is ignored.</param>
[GenerateSerializer, Immutable, Alias("qs.ReaderReport")]
internal sealed record ReaderReport(
    [property: Id(0)] string Id,
    [property: Id(1)] string Name,
    [property: Id(2)] WatchCursor Cursor,
    [property: Id(3)] bool IsHealthy,
    [property: Id(4)] string Problem = "",
    [property: Id(5)] bool IsShutdown = false)
{
    /// <summary>Follows the name of the keyspace in the path.</summary>
    public const string Route = ":report";

    public const int MaxIdLength = 64;

    /// <summary>Longer names and problems are truncated.</summary>
    public const int MaxNameLength = StateReport.MaxNameLength;

    public const int MaxProblemLength = StateReport.MaxProblemLength;

    /// <summary>A reader with more prefixes counts as one that reads all keys.</summary>
    public const int MaxPrefixes = StateReport.MaxPrefixes;

    public const int MaxCauses = StateReport.MaxCauses;

    /// <summary>The same for all instances that are compared with each other. If it is empty, it is derived from the name.</summary>
    [Id(6)] public string Application { get; init; } = "";

    /// <summary>Of the keys that it reads; empty for all keys.</summary>
    [Id(7)] public string[] Prefixes { get; init; } = [];

    /// <summary>
    /// A name for each thing that is wrong, such as a key or a health check. It is the same in all instances and at all revisions, so that
    /// a new problem can be told from an old one. Empty if the reader is healthy, or could not notice a second problem.
    /// </summary>
    [Id(8)] public string[] Causes { get; init; } = [];

    /// <summary>True from its first load until its application has started. Such a report does not say that the state is good.</summary>
    [Id(9)] public bool IsStarting { get; init; }

    /// <summary>True for the last report of a reader that ends because of a failure.</summary>
    [Id(10)] public bool IsCrashed { get; init; }

    /// <summary>All that its application has answered since the reader began to count.</summary>
    [Id(11)] public RequestCount Requests { get; init; }

    /// <summary>Those of the last hour.</summary>
    [Id(12)] public RequestCount RecentRequests { get; init; }

    /// <summary>The requests that no earlier report has carried, by operation. Null for none.</summary>
    [Id(13)] public OperationCount[]? Operations { get; init; }

    /// <summary>The keys whose latest change it has applied but has not put to use, the newest first. Null for none.</summary>
    [Id(14)] public UnusedKey[]? Unused { get; init; }

    /// <summary>What its problem means. Other programs may send none.</summary>
    [Id(15)] public ReaderReasons Reasons { get; init; }

    /// <summary>Null if the reader does not count exceptions.</summary>
    [Id(16)] public string[]? Exceptions { get; init; }
}
