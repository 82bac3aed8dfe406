using Quicksilver.Core;

namespace Quicksilver.Replica;

/// <summary>Where commands go from this node: into the sequencer here, to the leader, or over the link to the hub.</summary>
internal interface ICommitRouter
{
    /// <summary>
    /// Commits validated commands; outcomes in the same order. Never throws for what became of a command. The context is that
    /// of whoever answered.
    /// </summary>
    ValueTask<CommitManyAnswer> CommitAsync(IReadOnlyList<ReadOnlyMemory<byte>> commands, CancellationToken cancellation);
}
