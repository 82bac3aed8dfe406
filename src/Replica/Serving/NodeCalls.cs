using System.Text;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Policies;
using Quicksilver.Replica;
using Quicksilver.Storage;

namespace Quicksilver.Grains;

/// <summary>
/// Answers what applications ask of this node. The grains come here with what came over the wire, and an application that has the node in its own
/// process without them. Holds no state.
/// </summary>
public sealed class NodeCalls(NodeContext node, ReadHandler reads, WatchHandler watches, HistoryHandler history, CommitHandler commits)
    : INodeCalls, ILocalWatches
{
    private readonly AccessGate _access = new(node);
    private readonly AuditHandler _audit = new(node, reads);

    internal SummaryHandler Summaries { get; } = new(node, reads);

    /// <summary>Null where nobody wants to know.</summary>
    internal RequestTimes? Times { get; set; }

    /// <inheritdoc/>
    public ValueTask<AnswerContext> PingAsync() => new(node.Answer(node.Store.Progress));

    /// <inheritdoc/>
    public async ValueTask<ResolveAnswer> ResolveAsync(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation) =>
        !KeyspaceName.TryParse(name.Value, out _)
            ? new(ReadStatus.Invalid, node.Answer(node.Store.Progress), null, "Invalid keyspace name.")
            : await reads.AnswerAsync(
                requirement,
                view => _access.Judge(view, requirement.OnBehalf, name) is { } refusal
                    ? new ResolveAnswer(refusal.Status, node.Answer(view.Progress), null, refusal.Problem)
                    : node.Store.Rollouts.Resolve(view, name, requirement.Region ?? node.RingRegion) is { } keyspace
                    ? new(ReadStatus.Ok, node.Rings.Answer(view, keyspace.Id, requirement), keyspace, null)
                    {
                        Corrections = view.Corrections.Text,
                    }
                    : new(ReadStatus.KeyspaceNotFound, node.Answer(view.Progress), null, null),
                (hub, stop) => ForwardedRead.AskAsync(
                    requirement with { Region = requirement.Region ?? RegionFor(name) },
                    asked => hub.GetGrain<ICatalogGrain>(0).Resolve(name, asked, stop)),
                (status, context, problem) => status == ReadStatus.Unavailable && IsHidden(requirement.OnBehalf, name)
                    ? new(ReadStatus.KeyspaceNotFound, context, null, null)
                    : new(status, context, null, problem),
                cancellation).ConfigureAwait(false);

    /// <summary>Whose ring another node is to name in place of this one. The reads come here afterwards, so it must be one that is held.</summary>
    private string RegionFor(KeyspaceName name)
    {
        var held = node.Store.Progress.Subscription;
        bool Holds(int ring) => KeyspaceName.TryParse(RolloutNames.Ring(name.Value, ring), out var keyspace) && held.Includes(keyspace);
        return held.IsAll || (held.Includes(RolloutNames.Keyspace) && Enumerable.Range(1, RolloutNames.MaxRings).All(Holds))
            ? node.RingRegion
            : RolloutPlan.NoRegions;
    }

    /// <summary>For a read that another node answers: it must name the same ring as it does for the name.</summary>
    private ReadRequirement PassOn(in ReadRequirement requirement, KeyspaceId keyspace)
    {
        if (requirement.Region is not null || node.Store.Progress.Subscription.IsAll)
        {
            return requirement with { Region = requirement.Region ?? node.RingRegion };
        }

        using var view = node.Store.AcquireView();
        var name = node.Rings.Of(view).Find(keyspace)?.Name ?? view.FindKeyspace(keyspace)?.Name;
        return name is { } held
            ? requirement with { Region = RegionFor(held) }
            : requirement with { Region = node.RingRegion, KnowsRings = false };
    }

    /// <summary>In a region that cannot ask the hub: whether a principal has no right to a keyspace, as far as is known here. He need not wait for the hub.</summary>
    private bool IsHidden(string? principal, KeyspaceName keyspace)
    {
        if (principal is null || node.Role == NodeRole.Hub || node.IsEmpty)
        {
            return false;
        }

        using var view = node.Store.AcquireView();
        return _access.Find(view, principal)?.Sees(_access.RightsOf(view, keyspace.Value)) == false;
    }

    /// <inheritdoc/>
    public async ValueTask<ListKeyspacesAnswer> ListKeyspacesAsync(ListKeyspacesRequest request, CancellationToken cancellation) =>
        request.After is { } after && !KeyspaceName.TryParse(after.Value, out _)
            ? new(ReadStatus.Invalid, node.Answer(node.Store.Progress), [], false, "The name to list after is not a valid keyspace name.")
            : request.Limit is < 1 or > Limits.MaxScanRows
            ? new(ReadStatus.Invalid, node.Answer(node.Store.Progress), [], false, $"The page limit is {request.Limit}; it must be 1 to {Limits.MaxScanRows}.")
            : await reads.AnswerAsync(
                request.Requirement,
                view => ListKeyspaces(view, request),
                (hub, stop) => ForwardedRead.AskAsync(
                    request.Requirement, asked => hub.GetGrain<ICatalogGrain>(0).List(request with { Requirement = asked }, stop),
                    lists => ForwardedRead.Merge(lists, request.Limit)),
                static (status, context, problem) => new(status, context, [], false, problem),
                cancellation).ConfigureAwait(false);

    private ListKeyspacesAnswer ListKeyspaces(View view, ListKeyspacesRequest request)
    {
        Principal? who = null;
        if (request.Requirement.OnBehalf is { } principal && _access.Admit(view, principal, out who) is { } refusal)
        {
            return new(refusal.Status, node.Answer(view.Progress), [], false, refusal.Problem);
        }

        var after = Encoding.ASCII.GetBytes(request.After?.Value ?? "");
        var keyspaces = new List<KeyspaceInfo>();
        using var rows = view.OpenRows(KeyspaceId.Catalog);
        for (var more = rows.Seek(after); more; more = rows.Next())
        {
            if (after.Length > 0 && rows.Key.SequenceEqual(after))
            {
                continue;
            }

            var name = KeyspaceName.Parse(Encoding.ASCII.GetString(rows.Key));
            if (who?.Sees(_access.RightsOf(view, name.Value) with { States = null }) == false)
            {
                continue;
            }

            if (keyspaces.Count == request.Limit)
            {
                return new(ReadStatus.Ok, node.Answer(view.Progress), [.. keyspaces], true, null);
            }

            var (id, settings, createdAt) = CatalogRow.Read(rows.Row.Value);
            keyspaces.Add(new(id, name, settings, createdAt));
        }

        return new(ReadStatus.Ok, node.Answer(view.Progress), [.. keyspaces], false, null);
    }

    /// <inheritdoc/>
    public async ValueTask<GetManyAnswer> GetManyAsync(ShardId shard, GetManyRequest request, CancellationToken cancellation)
    {
        using var timed = Times?.Begin("get") ?? default;
        try
        {
            if (request is { Stubs.Length: > 0, Requirement.OnBehalf: null } && reads.TryAdmit(request.Requirement) is { } admitted)
            {
                return await DownstreamValues.SupplyAsync(node, admitted, shard.Keyspace, request, cancellation).ConfigureAwait(false);
            }

            return await reads.AnswerValuesAsync(
                request.Requirement, new(shard.Keyspace, MayDefer: request.MayDefer, Hops: request.Hops),
                (view, stubs) => _access.Judge(view, request.Requirement.OnBehalf, shard.Keyspace, (view, shard.Keyspace, request.Keys), AccessGate.MayReadAll) is { } refusal
                    ? Refuse(refusal.Status, node.Answer(view.Progress), refusal.Problem)
                    : StateReader.GetMany(node, view, shard.Keyspace, request, stubs),
                (hub, stop) => ForwardedRead.AskAsync(
                    PassOn(request.Requirement, shard.Keyspace),
                    asked => hub.GetGrain<IShardGrain>(shard.ToGrainKey()).GetMany(request with { Requirement = asked }, stop)),
                Refuse, cancellation).ConfigureAwait(false);
        }
        catch (MalformedDataException e)
        {
            return Refuse(ReadStatus.Invalid, node.Answer(node.Store.Progress), e.Message);
        }

        static GetManyAnswer Refuse(ReadStatus status, AnswerContext context, string? problem) => new(status, context, default, problem);
    }

    /// <inheritdoc/>
    public async ValueTask<ScanAnswer> ScanAsync(KeyspaceId keyspace, ScanRequest request, CancellationToken cancellation)
    {
        using var timed = Times?.Begin("scan") ?? default;
        if (ProblemOf(request) is { } problem)
        {
            return Refuse(ReadStatus.Invalid, node.Answer(node.Store.Progress), problem);
        }

        return await reads.AnswerValuesAsync(
            request.Requirement, new(keyspace, IsScan: true),
            (view, stubs) => _access.Judge(view, request.Requirement.OnBehalf, keyspace, request, AccessGate.MayScan) is { } refusal
                ? Refuse(refusal.Status, node.Answer(view.Progress), refusal.Problem)
                : request.Cursor.Length == 0
                ? StateReader.Scan(node, view, keyspace, request, default, stubs, Shown(view))
                : ScanCursor.TryDecode(view.Progress.Cluster, keyspace, request, out var after)
                    ? StateReader.Scan(node, view, keyspace, request, after, stubs, Shown(view))
                    : Refuse(ReadStatus.Invalid, node.Answer(view.Progress), "The cursor does not belong to this scan: it was changed, or comes from another keyspace, range, direction or cluster."),
            (hub, stop) => ForwardedRead.AskAsync(
                PassOn(request.Requirement, keyspace),
                asked => hub.GetGrain<IKeyspaceGrain>(keyspace.Value).Scan(request with { Requirement = asked }, stop)),
            Refuse, cancellation).ConfigureAwait(false);

        AccessScope? Shown(View view) => _access.ShownByScan(view, request.Requirement.OnBehalf, keyspace);

        static ScanAnswer Refuse(ReadStatus status, AnswerContext context, string? problem) => new(status, context, default, default, problem);
    }

    internal static string? ProblemOf(ScanRequest request)
    {
        if (request.Limit is < 1 or > Limits.MaxScanRows)
        {
            return $"The page limit is {request.Limit}; it must be 1 to {Limits.MaxScanRows}.";
        }

        if ((request.Flags & ~(ScanFlags.KeysOnly | ScanFlags.WithMetadata | ScanFlags.Reverse)) != 0)
        {
            // Whoever asks for something that this node does not know would take the answer for it.
            return $"The scan has flags {(byte)request.Flags}, which this node does not all support.";
        }

        return request.Prefix.Length > Limits.MaxKeyBytes || request.Start.Length > Limits.MaxKeyBytes || request.End.Length > Limits.MaxKeyBytes
            ? $"Prefix, start and end have at most {Limits.MaxKeyBytes} bytes."
            : null;
    }

    /// <inheritdoc/>
    public ValueTask<WatchAnswer> WatchAsync(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation) => watches.NextAsync(
        keyspace, request,
        (hub, stop) => ForwardedRead.AskAsync(
            PassOn(request.Requirement, keyspace),
            asked => hub.GetGrain<IKeyspaceGrain>(keyspace.Value)
                .Watch(request with { MaxWait = TimeSpan.Zero, Requirement = asked }, stop)),
        cancellation);

    /// <inheritdoc/>
    ILocalWatch ILocalWatches.Open(KeyspaceId keyspace, WatchRequest request, CancellationToken lost, CancellationToken cancellation) =>
        watches.Open(keyspace, request, lost, cancellation);

    /// <inheritdoc/>
    public async ValueTask<HistoryAnswer> HistoryAsync(KeyspaceId keyspace, HistoryRequest request, CancellationToken cancellation)
    {
        using var timed = Times?.Begin("history") ?? default;
        return await history.ReadAsync(keyspace, request, (asked, hub, stop) => hub.GetGrain<IKeyspaceGrain>(keyspace.Value).History(asked, stop), cancellation).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask<AuditAnswer> AuditAsync(AuditRequest request, CancellationToken cancellation)
    {
        using var timed = Times?.Begin("history") ?? default;
        return await _audit.ReadAsync(request, cancellation).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask<CommitManyAnswer> CommitAsync(ShardId shard, CommitManyRequest request, CancellationToken cancellation)
    {
        using var timed = Times?.Begin("commit") ?? default;
        return await commits.CommitAsync(
            request,
            command => CommandView.Parse(command.Span) is { Kind: CommandKind.Transaction } view && view.Keyspace == shard.Keyspace
                ? null
                : $"The command is not a transaction of keyspace {shard.Keyspace}.",
            cancellation).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public ValueTask<CommitManyAnswer> CommitKeyspacesAsync(CommitManyRequest request, CancellationToken cancellation) => commits.CommitAsync(
        request,
        command => CommandView.Parse(command.Span).Kind == CommandKind.Transaction ? "The command is a transaction; the catalog takes keyspace commands." : null,
        cancellation);
}
