using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica.Tests;

/// <summary>A hub that cannot be asked.</summary>
internal sealed class Nobody : ICommitRouter, IHubReader
{
    public ValueTask<CommitManyAnswer> CommitAsync(IReadOnlyList<ReadOnlyMemory<byte>> commands, CancellationToken cancellation) =>
        new(new CommitManyAnswer([.. commands.Select(_ => CommitOutcome.Unavailable)], default));

    public ValueTask<Revision?> ReadBarrierAsync(CancellationToken cancellation) => new((Revision?)null);

    public ValueTask<TAnswer?> ForwardAsync<TAnswer>(Func<IGrainFactory, CancellationToken, ValueTask<TAnswer>> call, CancellationToken cancellation)
        where TAnswer : class => new((TAnswer?)null);
}
