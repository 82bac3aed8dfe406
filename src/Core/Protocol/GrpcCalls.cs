using System.Globalization;
using System.Runtime.CompilerServices;
using Google.Protobuf;
using Grpc.Core;
using Quicksilver.Model;

namespace Quicksilver.Core.Protocol;

/// <summary>The calls of a node at its HTTP port.</summary>
internal sealed class GrpcCalls(Node.NodeClient node, TimeSpan responseTimeout, TimeProvider time) : INodeCalls
{
    private static readonly Method<GetManyRequest, ReadResponse> s_getMany = MethodOf(nameof(Node.NodeClient.GetMany), GetManyRequest.Parser);
    private static readonly Method<WatchRequest, ReadResponse> s_watch = MethodOf(nameof(Node.NodeClient.Watch), WatchRequest.Parser);

    /// <summary>Gets require the same until the session sees a new revision, so their requests share this part.</summary>
    private volatile Tuple<ReadRequirement, Requirement>? _lastRequirement;

    /// <summary>Null if all calls are gRPC requests.</summary>
    public FrameCarrier? Frames { get; init; }

    /// <summary>The generated client keeps its methods private. A frame writes its request without a marshaller.</summary>
    private static Method<T, ReadResponse> MethodOf<T>(string name, MessageParser<T> parser)
        where T : IMessage<T> => new(
        MethodType.Unary, "quicksilver.sdk.v1.Node", name, Marshallers.Create(request => request.ToByteArray(), parser.ParseFrom),
        Marshallers.Create(
            (response, context) => context.Complete(response.ToByteArray()),
            context => ReadResponse.Parser.ParseFrom(context.PayloadAsReadOnlySequence())));

    /// <summary>An answer may take this much longer than what was asked to wait.</summary>
    private CallOptions Options(CancellationToken cancellation) =>
        new(TraceHeaders(), (time.GetUtcNow() + responseTimeout).UtcDateTime, cancellation);

    private static Metadata? TraceHeaders() =>
        CarriedTrace.Headers is { } trace ? [.. trace.Select(header => new Metadata.Entry(header.Name, header.Value))] : null;

    /// <summary>
    /// Says what the node said where trying again does not help: nothing was done. All else says nothing of the fate of a write, as with Orleans, and is
    /// tried again.
    /// </summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public static async ValueTask<T> CallAsync<T>(AsyncUnaryCall<T> call)
    {
        using (call)
        {
            try
            {
                return await call.ResponseAsync.ConfigureAwait(false);
            }
            catch (RpcException e) when (RefusalOf(e) is { } refusal)
            {
                throw refusal;
            }
        }
    }

    private static QuicksilverException? RefusalOf(RpcException e) => e.StatusCode switch
    {
        StatusCode.Unauthenticated => new(QuicksilverErrorCode.CredentialsNeeded, e.Status.Detail, WriteOutcome.NotCommitted, e),
        StatusCode.PermissionDenied => new(QuicksilverErrorCode.AccessDenied, e.Status.Detail, WriteOutcome.NotCommitted, e),
        StatusCode.InvalidArgument => new(QuicksilverErrorCode.InvalidRequest, e.Status.Detail, WriteOutcome.NotCommitted, e),
        _ when e.Status.DebugException?.GetBaseException() is NoTokenException none =>
            new(QuicksilverErrorCode.CredentialsNeeded, none.Message, WriteOutcome.NotCommitted, e),
        _ => null,
    };

    public async Task<NodeHealth> HealthAsync()
    {
        var hello = await CallAsync(node.HelloAsync(new(), Options(default))).ConfigureAwait(false);
        return new(await PingAsync().ConfigureAwait(false), hello.NotReady.ToProblem()) { Node = hello.Node, Staleness = (Staleness)hello.Staleness };
    }

    public async ValueTask<AnswerContext> PingAsync() => (await CallAsync(node.PingAsync(new(), Options(default))).ConfigureAwait(false)).ToContext();

    public async ValueTask<ResolveAnswer> ResolveAsync(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation)
    {
        var answer = await CallAsync(node.ResolveAsync(new() { Name = name.Value, Requirement = requirement.ToWire() }, Options(cancellation))).ConfigureAwait(false);
        return new((ReadStatus)(byte)answer.Status, answer.Context.ToContext(), answer.Keyspace?.ToKeyspace(), answer.Problem.ToProblem())
        {
            Corrections = answer.Corrections,
        };
    }

    public async ValueTask<ListKeyspacesAnswer> ListKeyspacesAsync(Core.ListKeyspacesRequest request, CancellationToken cancellation)
    {
        var answer = await CallAsync(node.ListKeyspacesAsync(
            new() { Requirement = request.Requirement.ToWire(), After = request.After?.Value ?? "", Limit = request.Limit }, Options(cancellation))).ConfigureAwait(false);
        return new((ReadStatus)(byte)answer.Status, answer.Context.ToContext(), [.. answer.Keyspaces.Select(Wire.ToKeyspace)], answer.HasMore, answer.Problem.ToProblem());
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<GetManyAnswer> GetManyAsync(ShardId shard, Core.GetManyRequest request, CancellationToken cancellation)
    {
        if (_lastRequirement is not { } required || required.Item1 != request.Requirement)
        {
            _lastRequirement = required = new(request.Requirement, request.Requirement.ToWire());
        }

        var message = new GetManyRequest
        {
            Requirement = required.Item2, Keyspace = shard.Keyspace.Value, Shard = shard.Number, Keys = request.Keys.ToBytes(), MayDefer = request.MayDefer,
        };
        ReadResponse? answer = null;
        try
        {
            answer = Frames?.TryCall(s_getMany, message, Options(cancellation)) is { } framed ? await framed.ConfigureAwait(false) : null;
        }
        catch (ResponseTooLargeException)
        {
            // A get changes nothing, so it is repeated as a gRPC request.
            Frames!.OnLargeResponse(s_getMany);
        }
        catch (RpcException e) when (RefusalOf(e) is { } refusal)
        {
            throw refusal;
        }

        answer ??= await CallAsync(node.GetManyAsync(message, Options(cancellation))).ConfigureAwait(false);
        return new((ReadStatus)(byte)answer.Status, answer.Context.ToContext(), answer.Block.ToPayload(), answer.Problem.ToProblem());
    }

    public async ValueTask<ScanAnswer> ScanAsync(KeyspaceId keyspace, Core.ScanRequest request, CancellationToken cancellation)
    {
        var answer = await CallAsync(node.ScanAsync(
            new()
            {
                Requirement = request.Requirement.ToWire(), Keyspace = keyspace.Value, Prefix = request.Prefix.ToBytes(), Start = request.Start.ToBytes(), End = request.End.ToBytes(),
                Limit = request.Limit, Cursor = request.Cursor.ToBytes(), Flags = (uint)request.Flags,
                AcceptsMixedPages = request.AcceptsMixedPages, AcceptsSharedPages = request.AcceptsSharedPages,
            },
            Options(cancellation))).ConfigureAwait(false);
        return new((ReadStatus)(byte)answer.Status, answer.Context.ToContext(), answer.Block.ToPayload(), answer.Cursor.ToPayload(), answer.Problem.ToProblem())
        {
            RawLength = answer.RawLength, ReadAt = new(answer.ReadAt),
        };
    }

    public async ValueTask<WatchAnswer> WatchAsync(KeyspaceId keyspace, Core.WatchRequest request, CancellationToken cancellation) =>
        (await CallAsync(node.WatchAsync(request.ToWire(keyspace), Options(cancellation))).ConfigureAwait(false)).ToWatchAnswer();

    /// <summary>
    /// Sends the request of a watch that the node may answer in parts. Returns null if it cannot go as a frame. The task has the last
    /// answer, or null if that is too large for a frame.
    /// </summary>
    public Task<WatchAnswer?>? TryStream(KeyspaceId keyspace, Core.WatchRequest request, IPartReceiver parts, CancellationToken cancellation) =>
        Frames?.TryCall(s_watch, request.ToWire(keyspace), Options(cancellation), parts) is { } framed ? AwaitLastAsync(framed) : null;

    private async Task<WatchAnswer?> AwaitLastAsync(Task<ReadResponse> framed)
    {
        try
        {
            return (await framed.ConfigureAwait(false)).ToWatchAnswer();
        }
        catch (ResponseTooLargeException)
        {
            Frames!.OnLargeResponse(s_watch);
            return null;
        }
        catch (RpcException e) when (RefusalOf(e) is { } refusal)
        {
            throw refusal;
        }
    }

    public async ValueTask<HistoryAnswer> HistoryAsync(KeyspaceId keyspace, Core.HistoryRequest request, CancellationToken cancellation)
    {
        var message = new HistoryRequest
        {
            Requirement = request.Requirement.ToWire(), Keyspace = keyspace.Value, Key = request.Key.ToBytes(), Flags = (uint)request.Flags, After = request.After.Value, Limit = request.Limit,
            Start = request.Start.ToBytes(), TakesPages = request.TakesPages, Versions = request.Versions.ToBytes(),
        };
        if (request.UpTo is { } upTo)
        {
            message.UpTo = upTo.Value;
        }

        if (request.Time is { } time)
        {
            message.Time = time.Value;
        }

        var answer = await CallAsync(node.HistoryAsync(message, Options(cancellation))).ConfigureAwait(false);
        return new(
            (ReadStatus)(byte)answer.Status, answer.Context.ToContext(), answer.Changes.ToPayload(), answer.Authors.ToPayload(), new(answer.From), new(answer.Next),
            (HistoryEnd)(byte)answer.End, new(answer.Oldest), answer.Problem.ToProblem())
        {
            CompleteFrom = answer.HasCompleteFrom ? new Revision(answer.CompleteFrom) : null,
            NextKey = answer.NextKey.ToPayload(),
            Skew = TimeSpan.FromMilliseconds(answer.SkewMs),
        };
    }

    public async Task ReportAsync(ReportRequest report, CancellationToken cancellation) =>
        await CallAsync(node.ReportAsync(report, Options(cancellation))).ConfigureAwait(false);

    public async ValueTask<AuditAnswer> AuditAsync(AuditRequest request, CancellationToken cancellation) =>
        (await CallAsync(node.AuditAsync(request.ToWire(), Options(cancellation))).ConfigureAwait(false)).ToAnswer();

    public ValueTask<CommitManyAnswer> CommitAsync(ShardId shard, CommitManyRequest request, CancellationToken cancellation) =>
        SendAsync(new() { IsTransactions = true, Keyspace = shard.Keyspace.Value, Shard = shard.Number }, request, cancellation);

    public ValueTask<CommitManyAnswer> CommitKeyspacesAsync(CommitManyRequest request, CancellationToken cancellation) => SendAsync(new(), request, cancellation);

    private async ValueTask<CommitManyAnswer> SendAsync(CommitRequest message, CommitManyRequest request, CancellationToken cancellation)
    {
        (message.Commands, message.Cluster, message.History) = (request.Commands.ToBytes(), request.Cluster.ToWire(), request.History.ToWire());
        try
        {
            var answer = await CallAsync(node.CommitAsync(message, Options(cancellation))).ConfigureAwait(false);
            return new([.. answer.Outcomes.Select(Wire.ToOutcome)], answer.Context.ToContext());
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.ResourceExhausted && e.Trailers.GetValue("quicksilver-error") == nameof(QuicksilverErrorCode.Overloaded))
        {
            // Refused before anything was done: the same write may be sent again.
            throw new QuicksilverException(QuicksilverErrorCode.Overloaded, e.Status.Detail, WriteOutcome.NotCommitted, e)
            {
                RetryAfter = double.TryParse(e.Trailers.GetValue("quicksilver-retry-after-ms"), NumberStyles.None, CultureInfo.InvariantCulture, out var pause) ? TimeSpan.FromMilliseconds(pause) : null,
            };
        }
    }
}
