using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// A command that is encoded once. Its operation id, and the number of its keyspace, are filled in when they are known; every try sends the same bytes.
/// </summary>
/// <param name="keyspace">Name of its keyspace, for messages.</param>
/// <param name="bytes">As <see cref="CommandWriter"/> wrote it.</param>
/// <param name="target">The keyspace that it changes rows of; null for a command that names its keyspace itself.</param>
/// <param name="key">One of those rows.</param>
internal sealed class WriteCommand(string keyspace, ByteWriter bytes, KeyspaceClient? target = null, Key key = default)
{
    public string Keyspace => keyspace;

    public ReadOnlyMemory<byte> Bytes => bytes.WrittenMemory;

    /// <summary>The random bytes that its operation id must have; null for any.</summary>
    public ValueId? Random { get; init; }

    /// <summary>True for a part of a large value: so long that commands of other callers would wait for it in one call, and read by nobody before the value is there.</summary>
    public bool IsPart { get; init; }

    /// <summary>Began before the commit, with something that belongs to it; null: begins with it.</summary>
    public Deadline? Deadline { get; init; }

    /// <summary>What its caller can do where the outcome is not known; null: send it again with its operation id.</summary>
    public string? IfUnknown { get; init; }

    /// <summary>True for a command that creates its keyspace.</summary>
    public bool IsCreation { get; init; }

    /// <summary>True if it changes only one key or prefix.</summary>
    public bool HasOneKey { get; init; }

    /// <summary>The history that its first condition is of, and fails after; none for any.</summary>
    public HistoryId OnlyIn { get; init; }

    /// <summary>The history of the hub that judged it; none before that.</summary>
    public HistoryId History { get; private set; }

    /// <summary>Where it goes; null for the catalog.</summary>
    public ShardId? Shard { get; private set; }

    /// <summary>Fills in what is known now. Throws <see cref="QuicksilverException"/> where there is no such keyspace.</summary>
    public async ValueTask PrepareAsync(OperationId id, Deadline deadline, CancellationToken cancellation)
    {
        CommandWriter.SetOperationId(bytes, id);
        if (target is not null)
        {
            var found = await target.Binding.ResolveForWriteAsync(deadline, cancellation).ConfigureAwait(false);
            CommandWriter.SetKeyspace(bytes, found.Id);
            Shard = KeyspaceClient.ShardOf(found, key);
        }
    }

    /// <summary>The hub answered at a position.</summary>
    public void OnAnswer(LogPosition position) => History = position.History;

    /// <summary>The keys were as written already. In a staged keyspace, tables may still lack them.</summary>
    public void OnUnchanged(LogPosition position)
    {
        if (target is not null && !IsPart && !LoadMarks.Include(key.Span))
        {
            KeyspaceStaging.Imply(target, position, HasOneKey ? key.Memory : default);
        }
    }

    /// <summary>
    /// The keyspace is gone. True where the command may be prepared again, for the one that has its name now: numbers of keyspaces are never used
    /// again, so what was sent for the old one can never take effect.
    /// </summary>
    public bool ForgetKeyspace()
    {
        target?.Binding.Forget();
        return target is not null;
    }
}
