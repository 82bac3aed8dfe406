using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Hosting;

/// <summary>Passes the calls of one certificate on unchanged, and has the refusals of the gateway's rules logged for them.</summary>
internal sealed class LoggedCalls(NodeCalls calls, PeerName certificate, CertificateRights rights, ReadRules reads, CommandRights commands)
    : INodeCalls, ILocalWatches
{
    public ValueTask<AnswerContext> PingAsync() => calls.PingAsync();

    public ValueTask<ResolveAnswer> ResolveAsync(KeyspaceName name, ReadRequirement requirement, CancellationToken cancellation)
    {
        Logged((name, requirement), who => reads.Resolve(who, (name, requirement)));
        return calls.ResolveAsync(name, requirement, cancellation);
    }

    public ValueTask<ListKeyspacesAnswer> ListKeyspacesAsync(ListKeyspacesRequest request, CancellationToken cancellation) =>
        calls.ListKeyspacesAsync(Logged(request, who => ReadRules.List(who, request)), cancellation);

    public ValueTask<GetManyAnswer> GetManyAsync(ShardId shard, GetManyRequest request, CancellationToken cancellation) =>
        calls.GetManyAsync(shard, Logged(request, who => reads.Get(who, shard.Keyspace, request)), cancellation);

    public ValueTask<ScanAnswer> ScanAsync(KeyspaceId keyspace, ScanRequest request, CancellationToken cancellation) =>
        calls.ScanAsync(keyspace, Logged(request, who => reads.Scan(who, keyspace, request)), cancellation);

    public ValueTask<WatchAnswer> WatchAsync(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation) =>
        calls.WatchAsync(keyspace, Logged(request, who => reads.Watch(who, keyspace, request)), cancellation);

    public ILocalWatch Open(KeyspaceId keyspace, WatchRequest request, CancellationToken lost, CancellationToken cancellation) =>
        ((ILocalWatches)calls).Open(keyspace, Logged(request, who => reads.Watch(who, keyspace, request)), lost, cancellation);

    public ILocalWatch? OpenForRequest(KeyspaceId keyspace, WatchRequest request, CancellationToken cancellation) =>
        ((ILocalWatches)calls).OpenForRequest(keyspace, Logged(request, who => reads.Watch(who, keyspace, request)), cancellation);

    public ValueTask<HistoryAnswer> HistoryAsync(KeyspaceId keyspace, HistoryRequest request, CancellationToken cancellation) =>
        calls.HistoryAsync(keyspace, Logged(request, who => reads.History(who, keyspace, request)), cancellation);

    public ValueTask<AuditAnswer> AuditAsync(AuditRequest request, CancellationToken cancellation) =>
        calls.AuditAsync(Logged(request, who => reads.Audit(who, request)), cancellation);

    public ValueTask<CommitManyAnswer> CommitAsync(ShardId shard, CommitManyRequest request, CancellationToken cancellation) =>
        calls.CommitAsync(shard, request with { Screen = LogEachAsync }, cancellation);

    public ValueTask<CommitManyAnswer> CommitKeyspacesAsync(CommitManyRequest request, CancellationToken cancellation) =>
        calls.CommitKeyspacesAsync(request with { Screen = LogEachAsync }, cancellation);

    /// <summary>A reader's report does not pass through <see cref="INodeCalls"/>.</summary>
    public void OnReport(KeyspaceName keyspace) => Logged(keyspace, who => reads.MayReadSome(who, keyspace).For(keyspace));

    private ValueTask<CommitManyAnswer> LogEachAsync(
        IReadOnlyList<ReadOnlyMemory<byte>> all, Func<IReadOnlyList<ReadOnlyMemory<byte>>, ValueTask<CommitManyAnswer>> send)
    {
        foreach (var command in all)
        {
            Logged(command, who => commands.MayMake(who, command.Span).For(command));
        }

        return send(all);
    }

    private T Logged<T>(T request, Func<LimitedCaller, Decision<T>> rule)
    {
        if (rights.IdentifyByKnownRights(certificate) is LimitedCaller who)
        {
            rights.ApplyMode(who, rule(who), request);
        }

        return request;
    }
}
