using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// A node over a store, as a client sees it that asks for the past: looks at few records for each answer, and may have a hub to ask.
/// </summary>
internal sealed class PastNode : INodeCalls, ILink, IHubReader
{
    private readonly NodeContext _context;
    private readonly ReadHandler _reads;
    private readonly HistoryHandler _history;
    private readonly PastNode? _hub;
    private readonly Func<IReadOnlyList<ReadOnlyMemory<byte>>, CommitOutcome[]>? _apply;

    /// <param name="hub">Null for a node of the hub.</param>
    /// <param name="apply">Takes the commands of writes.</param>
    /// <param name="options">Null to look at three records for each answer.</param>
    public PastNode(
        NodeStore store, TimeProvider time, PastNode? hub = null, Func<IReadOnlyList<ReadOnlyMemory<byte>>, CommitOutcome[]>? apply = null, HistoryHandlerOptions? options = null,
        ILogClock? clock = null)
    {
        (_hub, _apply) = (hub, apply);
        _context = new(NodeId.Parse("n-0"), hub is null ? NodeRole.Hub : NodeRole.Replica, RegionName.Parse("eu"), "eu:1", [], store, clock ?? new HubLogClock(store, () => true, time));
        _reads = new(_context, this, new(), time);
        _history = new(_context, _reads, options ?? new() { MaxRecords = 3 });
    }

    public bool IsCutOff { get; set; }

    /// <summary>As a node of 0.7, which answers that it does not know the flag.</summary>
    public bool RejectsVersions { get; set; }

    /// <summary>A client of this node, in the way that applications have one.</summary>
    /// <param name="principal">Whom it is for; null for one with a certificate.</param>
    public QuicksilverClient Connect(TimeProvider time, string? principal = null) =>
        new(this, new QuicksilverClientOptions { MergeCommits = false }, time, session: new(time) { OnBehalf = principal });

    public LinkSession? Current => new(this, new("", "", _context.Node, _context.Region, _context.Role, []), "test", CancellationToken.None);

    /// <summary>How many questions about the past it got.</summary>
    public int Asked { get; private set; }

    /// <summary>Of the hub: how many questions it got from regions.</summary>
    public int Forwarded { get; private set; }

    public ValueTask<LinkSession> ConnectAsync(TimeSpan timeout, CancellationToken cancellation) => new(Current!);

    public ValueTask<HistoryAnswer> HistoryAsync(KeyspaceId keyspace, HistoryRequest request, CancellationToken cancellation)
    {
        Asked++;
        if (RejectsVersions && request.Flags.HasFlag(HistoryFlags.Versions))
        {
            request = request with { Flags = (HistoryFlags)128 };
        }

        return _history.ReadAsync(
            keyspace, request,
            (asked, _, stop) =>
            {
                _hub!.Forwarded++;
                return _hub.HistoryAsync(keyspace, asked, stop);
            },
            cancellation);
    }

    public ValueTask<ResolveAnswer> ResolveAsync(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation)
    {
        using var view = _context.Store.AcquireView();
        var found = view.FindKeyspace(name);
        return new(new ResolveAnswer(found is null ? ReadStatus.KeyspaceNotFound : ReadStatus.Ok, _context.Answer(view.Progress), found, null));
    }

    public ValueTask<CommitManyAnswer> CommitAsync(ShardId shard, CommitManyRequest request, CancellationToken cancellation) =>
        new(new CommitManyAnswer(_apply!(CommandBatch.Unpack(request.Commands)), _context.Answer(_context.Store.Progress)));

    public ValueTask<Revision?> ReadBarrierAsync(CancellationToken cancellation) => new(_hub is null ? _context.Store.Progress.Position.Revision : null);

    public async ValueTask<TAnswer?> ForwardAsync<TAnswer>(Func<IGrainFactory, CancellationToken, ValueTask<TAnswer>> call, CancellationToken cancellation)
        where TAnswer : class => _hub is null || IsCutOff ? null : await call(null!, cancellation);

    public ValueTask<AnswerContext> PingAsync() => new(_context.Answer(_context.Store.Progress));

    /// <summary>By the list, a client finds out whether a keyspace is staged.</summary>
    public ValueTask<ListKeyspacesAnswer> ListKeyspacesAsync(ListKeyspacesRequest request, CancellationToken cancellation) =>
        new NodeCalls(_context, _reads, watches: null!, _history, commits: null!).ListKeyspacesAsync(request, cancellation);

    public ValueTask<GetManyAnswer> GetManyAsync(ShardId shard, GetManyRequest request, CancellationToken cancellation)
    {
        using var view = _context.Store.AcquireView();
        return new(StateReader.GetMany(_context, view, shard.Keyspace, request));
    }

    /// <summary>All rows are in the first page.</summary>
    public ValueTask<ScanAnswer> ScanAsync(KeyspaceId keyspace, ScanRequest request, CancellationToken cancellation)
    {
        using var view = _context.Store.AcquireView();
        return new(StateReader.Scan(_context, view, keyspace, request, default));
    }

    public ValueTask<WatchAnswer> WatchAsync(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation) => throw new NotSupportedException();

    public ValueTask<AuditAnswer> AuditAsync(AuditRequest request, CancellationToken cancellation) => throw new NotSupportedException();

    public ValueTask<CommitManyAnswer> CommitKeyspacesAsync(CommitManyRequest request, CancellationToken cancellation) => throw new NotSupportedException();

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
