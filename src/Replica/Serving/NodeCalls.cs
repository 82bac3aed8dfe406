using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>
/// Answers what applications ask of this node. The grains come here with what came over the wire, and an application that has the node in its own
/// process without them. Holds no state.
/// </summary>
internal sealed class NodeCalls(NodeContext node, ReadHandler reads, WatchHandler watches, HistoryHandler history, CommitHandler commits)
    : INodeCalls, ILocalWatches
{
    private readonly AccessGate _access = new(node);
    private readonly AuditHandler _audit = new(node, reads);

    internal SummaryHandler Summaries { get; } = new(node, reads);

    /// <summary>Null where nobody wants to know.</summary>
    internal RequestTimes? Times { get; set; }

    internal RequestOutcomes Outcomes { get; } = new();

    /// <inheritdoc/>
    public ValueTask<AnswerContext> PingAsync() => new(node.Answer(node.Store.Progress));

    /// <inheritdoc/>
    public async ValueTask<ResolveAnswer> ResolveAsync(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation)
    {
        var answer = await reads.RunAsync(new ResolveRead(node, _access, name, requirement), cancellation).ConfigureAwait(false);
        Outcomes.Count(ServedOperation.Resolve, answer.Status);
        return answer;
    }

    /// <inheritdoc/>
    public async ValueTask<ListKeyspacesAnswer> ListKeyspacesAsync(ListKeyspacesRequest request, CancellationToken cancellation) =>
        await reads.RunAsync(new ListRead(node, _access, request), cancellation).ConfigureAwait(false);

    /// <inheritdoc/>
    public async ValueTask<GetManyAnswer> GetManyAsync(ShardId shard, GetManyRequest request, CancellationToken cancellation)
    {
        using var timed = Times?.Begin("get") ?? default;
        var read = new GetRead(node, _access, shard, request);
        try
        {
            // Only another node asks for the values behind stubs.
            var answer = request is { Stubs.Length: > 0, Requirement.OnBehalf: null } && reads.TryAdmit(request.Requirement) is { } admitted
                ? await DownstreamValues.SupplyAsync(node, admitted, shard.Keyspace, request, cancellation).ConfigureAwait(false)
                : await reads.RunAsync(read, cancellation).ConfigureAwait(false);
            Outcomes.Count(ServedOperation.Get, answer.Status);
            return answer;
        }
        catch (MalformedDataException e)
        {
            Outcomes.Count(ServedOperation.Get, ReadStatus.Invalid);
            return read.Refuse(ReadStatus.Invalid, node.Answer(node.Store.Progress), e.Message);
        }
    }

    /// <inheritdoc/>
    public async ValueTask<ScanAnswer> ScanAsync(KeyspaceId keyspace, ScanRequest request, CancellationToken cancellation)
    {
        using var timed = Times?.Begin("scan") ?? default;
        var read = new ScanRead(node, _access, keyspace, request);
        var answer = await reads.RunAsync(read, cancellation).ConfigureAwait(false);
        if (answer.Status == ReadStatus.TooOld && node.Role != NodeRole.Hub
            && await reads.ForwardAsync(read.ForwardAsync, cancellation).ConfigureAwait(false) is { Status: ReadStatus.Ok } ofHub)
        {
            // The hub has the View from before a bulk transaction also if this node is sharded, or has restarted.
            answer = ofHub;
        }

        Outcomes.Count(ServedOperation.Scan, answer.Status);
        return answer;
    }

    /// <inheritdoc/>
    public ValueTask<WatchAnswer> WatchAsync(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation) => watches.NextAsync(
        keyspace, request,
        (hub, stop) => hub.GetGrain<IKeyspaceGrain>(keyspace.Value).Watch(
            request with { MaxWait = TimeSpan.Zero, Requirement = ForwardedRegion.Add(node, request.Requirement, keyspace) }, stop),
        cancellation);

    /// <inheritdoc/>
    ILocalWatch ILocalWatches.Open(KeyspaceId keyspace, WatchRequest request, CancellationToken lost, CancellationToken cancellation) =>
        watches.Open(keyspace, request, lost, cancellation);

    /// <inheritdoc/>
    ILocalWatch? ILocalWatches.OpenForRequest(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation) =>
        watches.OpenForRequest(keyspace, request, cancellation);

    /// <inheritdoc/>
    public async ValueTask<HistoryAnswer> HistoryAsync(KeyspaceId keyspace, HistoryRequest request, CancellationToken cancellation)
    {
        using var timed = Times?.Begin("history") ?? default;
        var answer = await history.ReadAsync(keyspace, request, (asked, hub, stop) => hub.GetGrain<IKeyspaceGrain>(keyspace.Value).History(asked, stop), cancellation).ConfigureAwait(false);
        Outcomes.Count(ServedOperation.History, answer.Status);
        return answer;
    }

    /// <inheritdoc/>
    public async ValueTask<AuditAnswer> AuditAsync(AuditRequest request, CancellationToken cancellation)
    {
        using var timed = Times?.Begin("history") ?? default;
        var answer = await _audit.ReadAsync(request, cancellation).ConfigureAwait(false);
        Outcomes.Count(ServedOperation.History, answer.Status);
        return answer;
    }

    /// <inheritdoc/>
    public async ValueTask<CommitManyAnswer> CommitAsync(ShardId shard, CommitManyRequest request, CancellationToken cancellation)
    {
        using var timed = Times?.Begin("commit") ?? default;
        var answer = await commits.CommitAsync(
            request,
            command => CommandView.Parse(command.Span) is { Kind: CommandKind.Transaction } view && view.Keyspace == shard.Keyspace
                ? null
                : $"The command is not a transaction of keyspace {shard.Keyspace}.",
            cancellation).ConfigureAwait(false);
        return Outcomes.Count(answer);
    }

    /// <inheritdoc/>
    public ValueTask<CommitManyAnswer> CommitKeyspacesAsync(CommitManyRequest request, CancellationToken cancellation) => commits.CommitAsync(
        request,
        command => CommandView.Parse(command.Span).Kind == CommandKind.Transaction ? "The command is a transaction; the catalog takes keyspace commands." : null,
        cancellation);
}
