using Google.Protobuf;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Core.Protocol;

/// <summary>The messages of <c>sdk.proto</c>, to and from those of <see cref="INodeCalls"/>. What comes from the other side may be anything.</summary>
internal static class Wire
{
    private const int HistoryBytes = HistoryId.SizeBytes;

    public static ByteString ToBytes(this Payload payload) => UnsafeByteOperations.UnsafeWrap(payload.Memory);

    public static Payload ToPayload(this ByteString bytes) => new(bytes.Memory);

    public static string? ToProblem(this string text) => text.Length == 0 ? null : text;

    public static ByteString ToWire(this ClusterUuid cluster)
    {
        var bytes = new byte[ClusterUuid.SizeBytes];
        cluster.Write(bytes);
        return UnsafeByteOperations.UnsafeWrap(bytes);
    }

    public static ClusterUuid ToCluster(this ByteString bytes) => bytes.Length == 0 ? default : ClusterUuid.Read(Exactly(bytes, ClusterUuid.SizeBytes));

    private static ReadOnlySpan<byte> Exactly(ByteString bytes, int length) =>
        bytes.Length == length ? bytes.Span : throw new MalformedDataException($"An id has {bytes.Length} bytes; it must have {length}.");

    public static ByteString ToWire(this HistoryId history)
    {
        var bytes = new byte[HistoryBytes];
        history.Write(bytes);
        return UnsafeByteOperations.UnsafeWrap(bytes);
    }

    public static HistoryId ToHistory(this ByteString bytes) => bytes.Length == 0 ? default : HistoryId.Read(Exactly(bytes, HistoryBytes));

    public static Position ToWire(this LogPosition position) =>
        new() { Log = (uint)position.Log.Value, History = position.History.ToWire(), Revision = position.Revision.Value };

    public static LogPosition ToPosition(this Position? position) => position is null
        ? default
        : position.Revision < 0 || position.Log > int.MaxValue
            ? throw new MalformedDataException("A position is negative.")
            : new(new((int)position.Log), position.History.ToHistory(), new(position.Revision));

    public static Context ToWire(this AnswerContext context) => new()
    {
        Cluster = context.Cluster.ToWire(), Position = context.Position.ToWire(), LogTime = context.LogTime.Value,
        Dismissed = context.Dismissed?.ToWire() ?? ByteString.Empty, Ring = context.Ring?.ToWire(), IsOwnRing = context.IsOwnRing,
    };

    public static AnswerContext ToContext(this Context? context) =>
        context is null ? default : new(context.Cluster.ToCluster(), context.Position.ToPosition(), new(context.LogTime), null)
        {
            Dismissed = context.Dismissed.IsEmpty ? null : context.Dismissed.ToHistory(), Ring = context.Ring?.ToKeyspace(),
            IsOwnRing = context.IsOwnRing,
        };

    public static Requirement ToWire(this ReadRequirement requirement) => new()
    {
        Consistency = (uint)requirement.Consistency, Cluster = requirement.Cluster.ToWire(), AtLeast = requirement.AtLeast.ToWire(), AllowStale = requirement.AllowStaleWhenCutOff,
        IsContinuation = requirement.IsContinuation, KnowsRings = requirement.KnowsRings,
    };

    /// <param name="principal">Who reads, as the node knows it.</param>
    /// <param name="credential">With which it was authenticated.</param>
    public static ReadRequirement ToRequirement(this Requirement? requirement, string? principal, string? credential) =>
        new((ReadConsistency)(byte)(requirement?.Consistency ?? 0), requirement?.Cluster.ToCluster() ?? default, requirement?.AtLeast.ToPosition() ?? default, requirement?.AllowStale == true)
        {
            OnBehalf = principal, Credential = credential, IsContinuation = requirement?.IsContinuation == true,
            KnowsRings = requirement?.KnowsRings == true,
        };

    public static Keyspace ToWire(this KeyspaceInfo keyspace) => new()
    {
        Id = keyspace.Id.Value, Name = keyspace.Name.Value, Shards = keyspace.Settings.ShardCount, SkipUnchanged = keyspace.Settings.SkipUnchanged, CreatedAt = keyspace.CreatedAt.Value,
    };

    public static KeyspaceInfo ToKeyspace(this Keyspace keyspace) =>
        new(new(keyspace.Id), KeyspaceName.Parse(keyspace.Name), new() { ShardCount = keyspace.Shards, SkipUnchanged = keyspace.SkipUnchanged }, new(keyspace.CreatedAt));

    public static ReportRequest ToWire(this StateReport report, KeyspaceName keyspace) => new()
    {
        Keyspace = keyspace.Value, Id = report.Id, Name = report.Name, Cursor = report.Cursor, Healthy = report.Problem is null,
        Problem = report.Problem ?? "", Shutdown = report.IsShutdown, Application = report.Application, Prefixes = { report.Prefixes },
        Causes = { report.Causes }, Starting = report.IsStarting, Crashed = report.IsCrashed, Requests = report.Requests.Total,
        FailedRequests = report.Requests.Failed, RecentRequests = report.Requests.Recent, RecentFailedRequests = report.Requests.RecentFailed,
        Operations = { report.Operations.Select(ToWire) }, Reasons = (uint)report.Reasons,
        Unused = { report.Unused.Select(one => new ReportedUnusedKey { Key = one.Key, DueAt = one.DueAt }) },
        Exceptions = report.Exceptions is { } thrown ? new() { Kinds = { thrown } } : null,
    };

    private static ReportedOperation ToWire(OperationFigures one) =>
        new() { Name = one.Name, Requests = one.Total, Failed = one.Failed, ClientErrors = one.ClientErrors, Redirects = one.Redirects };

    private static OperationCount ToCount(ReportedOperation one) =>
        new(one.Name, new(one.Requests, one.Failed, one.ClientErrors, one.Redirects));

    public static ReaderReport ToReport(this ReportRequest report) => WatchCursor.TryParse(report.Cursor, out var cursor)
        ? new(report.Id, report.Name, cursor, report.Healthy, report.Problem, report.Shutdown)
        {
            Application = report.Application, Prefixes = [.. report.Prefixes], Causes = [.. report.Causes], IsStarting = report.Starting,
            IsCrashed = report.Crashed, Requests = new(report.Requests, report.FailedRequests),
            RecentRequests = new(report.RecentRequests, report.RecentFailedRequests), Reasons = (ReaderReasons)report.Reasons,
            Operations = [.. report.Operations.Take(RequestCounter.MaxReported).Select(ToCount)],
            Unused = report.Unused.Count == 0 ? null : [.. report.Unused.Select(one => new UnusedKey(one.Key, one.DueAt))],
            Exceptions = report.Exceptions is { } thrown ? [.. thrown.Kinds] : null,
        }
        : throw new MalformedDataException("The report has no valid cursor.");

    public static Outcome ToWire(this CommitOutcome outcome) => new()
    {
        Kind = (uint)outcome.Kind, Revision = outcome.Revision.Value, Index = outcome.Index, Problem = outcome.Problem ?? "",
        Reasons = (uint)outcome.Reasons,
    };

    public static CommitOutcome ToOutcome(this Outcome outcome) =>
        CommitOutcome.Of((CommitKind)(byte)outcome.Kind, new(outcome.Revision), outcome.Index, outcome.Problem.ToProblem()) with
        {
            Reasons = (ErrorReasons)(ushort)outcome.Reasons,
        };
}
