using Grpc.Core;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Core.Protocol;
using Quicksilver.Model;
using GetManyRequest = Quicksilver.Core.Protocol.GetManyRequest;
using HistoryRequest = Quicksilver.Core.Protocol.HistoryRequest;
using ScanRequest = Quicksilver.Core.Protocol.ScanRequest;
using WatchRequest = Quicksilver.Core.Protocol.WatchRequest;

namespace Quicksilver.Api;

/// <summary>Answers the .NET client that has credentials: what it asks goes to the node as it is, with the name of who asks.</summary>
internal sealed class SdkService(IApiNode node) : Node.NodeBase
{
    /// <summary>Not async, so that the trace stays set in the method that calls it.</summary>
    private ValueTask<NodeCaller> FindAsync(ServerCallContext context, int? writes = 0)
    {
        CarriedTrace.Continue(context.RequestHeaders.GetValue);
        return node.CallAsync(context.GetHttpContext(), writes);
    }

    private static ReadRequirement Require(Requirement? asked, NodeCaller caller) =>
        asked.ToRequirement(caller.Principal, caller.Credential);

    /// <summary>
    /// Throws for a refused credential, as this node does if it knows of the removal: clients of every version understand that.
    /// </summary>
    private static uint StatusOf(ReadStatus status) => status == ReadStatus.CredentialRefused
        ? throw new QuicksilverException(QuicksilverErrorCode.CredentialsNeeded, $"{CredentialId.Refusal}.")
        : (uint)status;

    /// <summary>A refusal is an answer here, and none of the errors that the node hears of.</summary>
    private void NoteRefusal(ServerCallContext context, bool isDenied, string? why)
    {
        if (isDenied)
        {
            node.OnRefused(context.GetHttpContext(), why ?? "");
        }
    }

    public override async Task<HelloResponse> Hello(HelloRequest request, ServerCallContext context)
    {
        // Not counted: a client that sends too much must not take the node for a dead one.
        var caller = await FindAsync(context, writes: null).ConfigureAwait(false);
        return new()
        {
            Node = caller.Self.Node.Value, Region = caller.Self.Region.Value, Role = (uint)caller.Self.Role, NotReady = caller.NotReady ?? "",
            Staleness = (uint)((node as IWatchedNode)?.Staleness ?? Staleness.None),
            IsOwnAddress = request.Address == (node as IWatchedNode)?.Address,
        };
    }

    public override async Task<Context> Ping(PingRequest request, ServerCallContext context) =>
        (await (await FindAsync(context, writes: null).ConfigureAwait(false)).Node.PingAsync().ConfigureAwait(false)).ToWire();

    public override async Task<ResolveResponse> Resolve(ResolveRequest request, ServerCallContext context)
    {
        var caller = await FindAsync(context).ConfigureAwait(false);
        var answer = await caller.Node.ResolveAsync(
            KeyspaceName.Parse(request.Name), Require(request.Requirement, caller), context.CancellationToken).ConfigureAwait(false);
        return new()
        {
            Status = StatusOf(answer.Status),
            Context = answer.Context.ToWire(),
            Keyspace = answer.Keyspace?.ToWire(),
            Corrections = answer.Corrections ?? "",
            Problem = answer.Problem ?? "",
        };
    }

    public override async Task<ListResponse> ListKeyspaces(ListRequest request, ServerCallContext context)
    {
        var caller = await FindAsync(context).ConfigureAwait(false);
        var answer = await caller.Node.ListKeyspacesAsync(
            new(Require(request.Requirement, caller), request.After.Length == 0 ? null : KeyspaceName.Parse(request.After), request.Limit),
            context.CancellationToken).ConfigureAwait(false);
        return new()
        {
            Status = StatusOf(answer.Status),
            Context = answer.Context.ToWire(),
            Keyspaces = { answer.Keyspaces.Select(Wire.ToWire) },
            HasMore = answer.HasMore,
            Problem = answer.Problem ?? "",
        };
    }

    public override async Task<ReadResponse> GetMany(GetManyRequest request, ServerCallContext context)
    {
        var caller = await FindAsync(context).ConfigureAwait(false);
        var answer = await caller.Node.GetManyAsync(
            ShardOf(request.Keyspace, request.Shard),
            new(Require(request.Requirement, caller), request.Keys.ToPayload()) { MayDefer = request.MayDefer },
            context.CancellationToken).ConfigureAwait(false);
        NoteRefusal(context, answer.Status == ReadStatus.Denied, answer.Problem);
        return new()
        {
            Status = StatusOf(answer.Status),
            Context = answer.Context.ToWire(),
            Block = answer.Rows.ToBytes(),
            Problem = answer.Problem ?? "",
        };
    }

    private static ShardId ShardOf(uint keyspace, uint shard) =>
        shard < Limits.SlotCount ? new(new(keyspace), (ushort)shard) : throw new BadRequestException($"There is no shard {shard}.");

    public override async Task<ReadResponse> Scan(ScanRequest request, ServerCallContext context)
    {
        var caller = await FindAsync(context).ConfigureAwait(false);
        var answer = await caller.Node.ScanAsync(
            new(request.Keyspace),
            new(
                Require(request.Requirement, caller), request.Prefix.ToPayload(), request.Start.ToPayload(), request.End.ToPayload(),
                request.Limit, request.Cursor.ToPayload())
            {
                Flags = (ScanFlags)(byte)request.Flags, AcceptsMixedPages = request.AcceptsMixedPages,
                AcceptsSharedPages = request.AcceptsSharedPages,
            },
            context.CancellationToken).ConfigureAwait(false);
        NoteRefusal(context, answer.Status == ReadStatus.Denied, answer.Problem);
        return new()
        {
            Status = StatusOf(answer.Status),
            Context = answer.Context.ToWire(),
            Block = answer.Rows.ToBytes(),
            Cursor = answer.Cursor.ToBytes(),
            RawLength = answer.RawLength,
            ReadAt = answer.ReadAt.Value,
            Problem = answer.Problem ?? "",
        };
    }

    public override async Task<ReadResponse> Watch(WatchRequest request, ServerCallContext context)
    {
        var caller = await FindAsync(context).ConfigureAwait(false);
        node.OnWatch(context.GetHttpContext());
        var answer = await new StreamedWatch(node, caller, context).AnswerAsync(
            new(request.Keyspace),
            new(
                Require(request.Requirement, caller), request.Prefix.ToPayload(), request.After is null ? null : request.After.ToPosition(), request.MaxBytes,
                TimeSpan.FromMilliseconds(Math.Clamp(request.MaxWaitMs, 0, 60_000)))
            {
                MorePrefixes = request.MorePrefixes.ToPayload(), Name = request.Name, WithAuthors = request.WithAuthors,
                Start = request.Start.ToPayload(), PassesLoads = request.PassesLoads,
            }).ConfigureAwait(false);
        NoteRefusal(context, answer.Status == ReadStatus.Denied, answer.Problem);
        if (answer.Staleness == Staleness.NotReady)
        {
            UnreadyWatch.CloseConnection(context.GetHttpContext());
        }

        return answer.ToWire(StatusOf(answer.Status));
    }

    public override async Task<HistoryResponse> History(HistoryRequest request, ServerCallContext context)
    {
        var caller = await FindAsync(context).ConfigureAwait(false);
        var answer = await caller.Node.HistoryAsync(
            new(request.Keyspace),
            new(
                Require(request.Requirement, caller), request.Key.ToPayload(), (HistoryFlags)(byte)request.Flags, request.HasUpTo ? new Revision(request.UpTo) : null,
                new(request.After), request.Limit)
            {
                Time = request.HasTime ? new LogTime(request.Time) : null, Start = request.Start.ToPayload(),
                TakesPages = request.TakesPages, Versions = request.Versions.ToPayload(),
            },
            context.CancellationToken).ConfigureAwait(false);
        NoteRefusal(context, answer.Status == ReadStatus.Denied, answer.Problem);
        var response = new HistoryResponse
        {
            Status = StatusOf(answer.Status),
            Context = answer.Context.ToWire(),
            Changes = answer.Changes.ToBytes(),
            Authors = answer.Authors.ToBytes(),
            From = answer.From.Value,
            Next = answer.Next.Value, End = (uint)answer.End, Oldest = answer.Oldest.Value, Problem = answer.Problem ?? "",
            SkewMs = (long)answer.Skew.TotalMilliseconds, NextKey = answer.NextKey.ToBytes(),
        };
        if (answer.CompleteFrom is { } completeFrom)
        {
            response.CompleteFrom = completeFrom.Value;
        }

        return response;
    }

    public override async Task<AuditResponse> Audit(AuditQuery request, ServerCallContext context)
    {
        var caller = await FindAsync(context).ConfigureAwait(false);
        var answer = await caller.Node.AuditAsync(request.ToRequest(Require(request.Requirement, caller)), context.CancellationToken)
            .ConfigureAwait(false);
        NoteRefusal(context, answer.Status == ReadStatus.Denied, answer.Problem);
        return answer.ToWire(StatusOf(answer.Status));
    }

    public override async Task<ReportResponse> Report(ReportRequest request, ServerCallContext context)
    {
        var caller = await FindAsync(context).ConfigureAwait(false);
        var reports = node as IReportNode ?? throw new BadRequestException("Only the HTTP port of a node takes reports.");
        await reports.ReportAsync(caller, KeyspaceName.Parse(request.Keyspace), request.ToReport(), context.CancellationToken)
            .ConfigureAwait(false);
        return new();
    }

    public override async Task<CommitResponse> Commit(CommitRequest request, ServerCallContext context)
    {
        var caller = await FindAsync(context, Math.Max(1, CommandBatch.ReadCount(request.Commands.ToPayload()))).ConfigureAwait(false);
        var (block, over) = Admit(request.Commands.ToPayload(), caller);
        var commands = new CommitManyRequest(block)
        {
            Cluster = request.Cluster.ToCluster(), History = request.History.ToHistory(), OnBehalf = caller.Principal, Authors = caller.Writer is { } author ? [author] : null,
            Credentials = (caller.CredentialForHub ?? caller.Credential) is { } credential ? [credential] : null,
        };
        var answer = request.IsTransactions
            ? await caller.Node.CommitAsync(ShardOf(request.Keyspace, request.Shard), commands, context.CancellationToken).ConfigureAwait(false)
            : await caller.Node.CommitKeyspacesAsync(commands, context.CancellationToken).ConfigureAwait(false);
        foreach (var outcome in answer.Outcomes)
        {
            var refusal = outcome.IsGuarded ? RefusedOverride.Find(outcome.Reasons, outcome.Problem) : outcome.Problem;
            NoteRefusal(context, outcome.Kind == CommitKind.Denied && refusal is not null, refusal);
        }

        return new() { Outcomes = { answer.Outcomes.Concat(over).Select(Wire.ToWire) }, Context = answer.Context.ToWire() };
    }

    /// <summary>
    /// The commands of a merged call that are within the caller's limit, and the outcomes of the rest. Refused as a whole, a call with more commands than
    /// the limit would never pass.
    /// </summary>
    private static (Payload Block, CommitOutcome[] Over) Admit(Payload block, NodeCaller caller)
    {
        if (caller.Limited is not { } limited)
        {
            return (block, []);
        }

        var commands = CommandBatch.Unpack(block);
        return (CommandBatch.Pack(commands[..limited.Admitted]), limited.Others.Repeat(commands.Length - limited.Admitted));
    }
}
