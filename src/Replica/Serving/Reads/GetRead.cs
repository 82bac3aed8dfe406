using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Gets keys of one keyspace, all at one revision.</summary>
internal sealed class GetRead(NodeContext node, AccessGate access, ShardId shard, GetManyRequest request) : IRead<GetManyAnswer>
{
    public ReadRequirement Requirement => request.Requirement;

    public ValueNeed? Values => new(shard.Keyspace, MayDefer: request.MayDefer, Hops: request.Hops);

    public GetManyAnswer Read(View view, StubRead? stubs)
    {
        var keyspace = shard.Keyspace;
        if (access.Judge(view, Requirement.OnBehalf, keyspace, (view, keyspace, request.Keys), AccessGate.MayReadAll) is { } refusal)
        {
            return Refuse(refusal.Status, node.Answer(view.Progress), refusal.Problem);
        }

        return StateReader.GetMany(node, view, keyspace, request, stubs);
    }

    public ValueTask<GetManyAnswer> ForwardAsync(IGrainFactory hub, CancellationToken stop) =>
        hub.GetGrain<IShardGrain>(shard.ToGrainKey())
            .GetMany(request with { Requirement = ForwardedRegion.Add(node, Requirement, shard.Keyspace) }, stop);

    public GetManyAnswer Refuse(ReadStatus status, AnswerContext context, string? problem) => new(status, context, default, problem);
}
