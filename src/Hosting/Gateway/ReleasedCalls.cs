using Orleans.Runtime;
using Quicksilver.Contracts;
using Quicksilver.Grains;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>Shows grain calls to <see cref="ReleasedClients"/>. Only a call filter knows which client has sent one.</summary>
internal static class ReleasedCalls
{
    public static void Observe(IIncomingGrainCallContext call, GrainId client, ReleasedClients released)
    {
        var isForReads = call.Grain is ShardGrain or KeyspaceGrain or CatalogGrain && call.Request.GetArgumentCount() > 1;
        switch (isForReads ? call.Request.GetArgument(0) : null)
        {
            // With hops or stubs, a downstream node fetches values.
            case GetManyRequest { Hops: 0, Stubs.Length: 0 } get
                when ReleasedClients.HasSent(get.Requirement) && ShardId.TryFromGrainKey(call.TargetId.GetIntegerKey(), out var shard):
                released.OnRead(client, shard.Keyspace);
                break;
            case ScanRequest scan when ReleasedClients.HasSent(scan.Requirement):
            case WatchRequest watch when ReleasedClients.HasSent(watch.Requirement):
                released.OnRead(client, new((uint)call.TargetId.GetIntegerKey()));
                break;
            case KeyspaceName name when call.Request.GetArgument(1) is ReadRequirement { KnowsRings: false } && Names.IsValid(name.Value):
                released.OnResolve(client, name.Value);
                break;
        }
    }
}
