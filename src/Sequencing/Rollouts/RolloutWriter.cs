using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>A step of a rollout did not end. It is repeated from its beginning.</summary>
/// <param name="isExpected">True if an order, another leader or the load came between.</param>
internal sealed class RolloutStalledException(string why, bool isExpected = false) : Exception(why)
{
    public bool IsExpected => isExpected;
}

/// <summary>Proposes the commands of rollouts. Each call throws <see cref="RolloutStalledException"/> unless its command is applied.</summary>
/// <param name="random">Part of the operation ids.</param>
internal sealed class RolloutWriter(ISequencer sequencer, ILogClock clock, Func<ulong> random)
{
    public ILogClock Clock => clock;

    /// <param name="conditions">On rows of <see cref="RolloutNames.Keyspace"/>, whatever keyspace is changed.</param>
    public Task<Revision> CommitAsync(KeyspaceId keyspace, Condition[] conditions, List<Mutation> mutations, CancellationToken cancellation) =>
        SendAsync(
            (command, id) => CommandWriter.WriteTransaction(command, keyspace, id, conditions, mutations, CommandOptions.RolloutStep),
            cancellation);

    public ValueId NewSecret() => new(random(), random());

    public Task UploadAsync(KeyspaceId keyspace, BulkPart part, List<Mutation> mutations, CancellationToken cancellation) =>
        SendAsync((command, id) => part.Write(command, keyspace, id, [], mutations, CommandOptions.RolloutStep), cancellation);

    public Task CommitAsync(KeyspaceId keyspace, Condition fence, BulkCommit commit, Key first, Key last, CancellationToken cancellation) =>
        SendAsync((command, id) => commit.Write(command, keyspace, id, [fence], first, last, CommandOptions.RolloutStep), cancellation);

    public Task CreateAsync(string name, KeyspaceSettings settings, CancellationToken cancellation) =>
        SendAsync((command, id) => CommandWriter.WriteCreateKeyspace(command, id, KeyspaceName.Parse(name), settings), cancellation);

    public Task DeleteAsync(string name, CancellationToken cancellation) =>
        SendAsync((command, id) => CommandWriter.WriteDeleteKeyspace(command, id, KeyspaceName.Parse(name)), cancellation);

    private async Task<Revision> SendAsync(Action<ByteWriter, OperationId> write, CancellationToken cancellation)
    {
        var command = new ByteWriter();
        write(command, new(clock.Now, random(), random()));
        var outcome = (await sequencer.CommitAsync([command.WrittenMemory], cancellation).ConfigureAwait(false))[0];
        var isExpected = outcome.Problem is null
            && outcome.Kind is CommitKind.ConditionFailed or CommitKind.Overloaded or CommitKind.Unavailable or CommitKind.Unknown;
        return outcome.IsSuccess ? outcome.Revision : throw new RolloutStalledException(outcome.Problem ?? $"{outcome.Kind}", isExpected);
    }
}
