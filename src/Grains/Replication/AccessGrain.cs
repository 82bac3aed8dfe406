using Orleans.Concurrency;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Replica;

namespace Quicksilver.Grains;

/// <summary>The <see cref="Replica.AccessSource"/> of this node. Holds no state.</summary>
[StatelessWorker, Reentrant, GrainType(IAccessGrain.Type)]
internal sealed class AccessGrain(NodeAnswers answers) : Grain, IAccessGrain
{
    public ValueTask<AccessVersion> Wait(AccessVersion seen) => answers.Access.WaitAsync(seen);

    public ValueTask<AccessPage> Read(Payload start) => new(answers.Access.Read(start));
}
