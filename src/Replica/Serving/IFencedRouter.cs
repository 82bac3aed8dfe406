using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>A route that can lead to another hub by the time that commands are sent: that of a region.</summary>
internal interface IFencedRouter : ICommitRouter
{
    /// <summary>As <see cref="ICommitRouter.CommitAsync"/>, in one history only.</summary>
    /// <param name="history">The newest that this node knew of when it admitted the commands.</param>
    ValueTask<CommitManyAnswer> CommitAsync(IReadOnlyList<ReadOnlyMemory<byte>> commands, HistoryId history, CancellationToken cancellation);
}
