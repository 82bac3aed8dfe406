using System.Buffers.Binary;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Kind of a command. Stored in Raft entries: explicit numbers, append-only.</summary>
internal enum CommandKind : byte
{
    Unspecified = 0,
    Transaction = 1,
    CreateKeyspace = 2,
    UpdateKeyspace = 3,
    DeleteKeyspace = 4,

    /// <summary>The first command of a hub: makes its cluster uuid and first history. Never from a client.</summary>
    FormCluster = 5,

    /// <summary>Turns on a new behaviour of apply on all members at one point of the log. Never from a client.</summary>
    RaiseFeatureLevel = 6,

    /// <summary>Deletes the keys of one keyspace whose time is over. Never from a client.</summary>
    Expire = 7,

    /// <summary>
    /// A command of a client, with the principal who wants it: apply judges whether he may. Made by the node that knows who
    /// asked, never by a client.
    /// </summary>
    OnBehalf = 8,
}

/// <summary>Switches of a transaction. Stored in Raft entries.</summary>
[Flags]
internal enum CommandOptions : byte
{
    None = 0,

    /// <summary>Take no revision where every mutation would leave its key as it is.</summary>
    SkipUnchanged = 1,

    /// <summary>The writer means what the guards of the keyspace refuse.</summary>
    OverrideGuard = 2,

    /// <summary>
    /// The transaction has a part of a large value, or refers to one. Set where it is so, and only there, so that nobody has to look for them.
    /// </summary>
    LargeValues = 4,

    /// <summary>
    /// A step of a staged rollout. Its conditions are on rows of <c>quicksilver.rollouts</c>, and no guard refuses it. Never from a client.
    /// </summary>
    RolloutStep = 8,

    /// <summary>A put without a time to live leaves the expiry of its key as it is.</summary>
    KeepExpiry = 16,

    /// <summary>The transaction is stored as one part of a bulk transaction, and changes no key yet.</summary>
    BulkPart = 32,

    /// <summary>The transaction commits the parts of a bulk transaction.</summary>
    BulkCommit = 64,
}

/// <summary>
/// Writes commands in the binary form in which they travel from the client through grains and Raft to apply, unchanged:
/// format version, kind, operation id, body (docs/internals/log-format.md, "Commands"). A retry must send the same bytes.
/// </summary>
internal static class CommandWriter
{
    public const byte FormatVersion = 1;

    /// <summary>
    /// A transaction of one keyspace. Throws <see cref="ArgumentException"/> where it has no mutation, two mutations of one key,
    /// prefix deletes that overlap or do not come first, or is over a limit.
    /// </summary>
    public static void WriteTransaction(
        ByteWriter writer, KeyspaceId keyspace, OperationId operationId,
        IReadOnlyCollection<Condition> conditions, IReadOnlyCollection<Mutation> mutations, CommandOptions options = CommandOptions.None) =>
        WriteTransaction(writer, keyspace, operationId, conditions, mutations, options, bulkHead: default);

    /// <param name="bulkHead">A <see cref="BulkPart"/> or a <see cref="BulkCommit"/>, if the options say so.</param>
    internal static void WriteTransaction(
        ByteWriter writer, KeyspaceId keyspace, OperationId operationId, IReadOnlyCollection<Condition> conditions,
        IReadOnlyCollection<Mutation> mutations, CommandOptions options, ReadOnlySpan<byte> bulkHead)
    {
        ThrowIfOutsideLimits(conditions, mutations, ref options);
        var start = writer.Length;
        WriteHeader(writer, CommandKind.Transaction, operationId);
        writer.WriteUInt32(keyspace.Value);
        writer.WriteByte((byte)options);
        writer.WriteRaw(bulkHead);
        writer.WriteVarint(conditions.Count);
        foreach (var condition in conditions)
        {
            writer.WriteByte((byte)condition.Kind);
            writer.WriteBytes(condition.Key.Span);
            writer.WriteVarint(condition.Revision.Value);
        }

        writer.WriteVarint(mutations.Count);
        foreach (var mutation in mutations)
        {
            MutationFormat.Write(writer, mutation);
        }

        var size = writer.Length - start;
        if (size > Limits.MaxTransactionBytes)
        {
            writer.Truncate(start);
            throw new ArgumentException($"The transaction has {size} bytes; the limit is {Limits.MaxTransactionBytes} (Limits.MaxTransactionBytes).", nameof(mutations));
        }
    }

    public static void WriteCreateKeyspace(ByteWriter writer, OperationId operationId, KeyspaceName name, KeyspaceSettings settings) =>
        WriteKeyspaceChange(writer, CommandKind.CreateKeyspace, operationId, name, settings);

    /// <summary>Creates a keyspace with one of the <see cref="LoadMarks"/> on all its keys.</summary>
    internal static void WriteCreateForLoad(ByteWriter writer, KeyspaceName name, KeyspaceSettings settings, LoadKind load)
    {
        WriteCreateKeyspace(writer, default, name, settings);
        writer.WriteByte((byte)load);
    }

    public static void WriteUpdateKeyspace(ByteWriter writer, OperationId operationId, KeyspaceName name, KeyspaceSettings settings) =>
        WriteKeyspaceChange(writer, CommandKind.UpdateKeyspace, operationId, name, settings);

    public static void WriteDeleteKeyspace(ByteWriter writer, OperationId operationId, KeyspaceName name)
    {
        WriteHeader(writer, CommandKind.DeleteKeyspace, operationId);
        writer.WriteBytes(System.Text.Encoding.ASCII.GetBytes(name.Value));
    }

    public static void WriteFormCluster(ByteWriter writer, OperationId operationId, ClusterUuid cluster, HistoryId history)
    {
        WriteHeader(writer, CommandKind.FormCluster, operationId);
        cluster.Write(writer.Reserve(ClusterUuid.SizeBytes));
        history.Write(writer.Reserve(HistoryId.SizeBytes));
    }

    /// <summary>Forms a hub whose certificates are limited. All members must support <see cref="FeatureLevels.LimitedByDefault"/>.</summary>
    internal static void WriteFormLimitedCluster(ByteWriter writer, OperationId operationId, ClusterUuid cluster, HistoryId history)
    {
        WriteFormCluster(writer, operationId, cluster, history);
        writer.WriteByte((byte)CertificateMode.Limited);
    }

    public static void WriteRaiseFeatureLevel(ByteWriter writer, OperationId operationId, int level)
    {
        WriteHeader(writer, CommandKind.RaiseFeatureLevel, operationId);
        writer.WriteVarint(level);
    }

    /// <param name="expiries">All of one keyspace, at most <see cref="Limits.MaxMutations"/>.</param>
    public static void WriteExpire(ByteWriter writer, OperationId operationId, KeyspaceId keyspace, IReadOnlyCollection<Expiry> expiries)
    {
        WriteHeader(writer, CommandKind.Expire, operationId);
        writer.WriteUInt32(keyspace.Value);
        writer.WriteVarint(expiries.Count);
        foreach (var expiry in expiries)
        {
            writer.WritePosition(expiry.At.Value);
            writer.WritePosition(expiry.Revision.Value);
            writer.WriteBytes(expiry.Key.Span);
        }
    }

    /// <summary>Wraps a command of a client; it has the same operation id.</summary>
    public static void WriteOnBehalf(ByteWriter writer, ReadOnlySpan<byte> principal, ReadOnlySpan<byte> command)
    {
        WriteHeader(writer, CommandKind.OnBehalf, CommandView.Parse(command).OperationId);
        writer.WriteBytes(principal);
        writer.WriteRaw(command);
    }

    private static void WriteKeyspaceChange(ByteWriter writer, CommandKind kind, OperationId operationId, KeyspaceName name, KeyspaceSettings settings)
    {
        if (settings.Problem() is { } problem)
        {
            throw new ArgumentException(problem, nameof(settings));
        }

        WriteHeader(writer, kind, operationId);
        writer.WriteBytes(System.Text.Encoding.ASCII.GetBytes(name.Value));
        KeyspaceSettingsFormat.Write(writer, settings);
    }

    /// <summary>Gives a command that was written alone another operation id.</summary>
    public static void SetOperationId(ByteWriter command, OperationId operationId) => operationId.Write(command.Written(2, OperationId.SizeBytes));

    internal static void ClearOperationId(Span<byte> command) => command.Slice(2, OperationId.SizeBytes).Clear();

    /// <summary>Gives a transaction that was written alone another keyspace.</summary>
    public static void SetKeyspace(ByteWriter transaction, KeyspaceId keyspace) =>
        BinaryPrimitives.WriteUInt32BigEndian(transaction.Written(2 + OperationId.SizeBytes, sizeof(uint)), keyspace.Value);

    private static void WriteHeader(ByteWriter writer, CommandKind kind, OperationId operationId)
    {
        writer.WriteByte(FormatVersion);
        writer.WriteByte((byte)kind);
        operationId.Write(writer.Reserve(OperationId.SizeBytes));
    }

    /// <param name="options">Gets the one that says whether there are large values.</param>
    private static void ThrowIfOutsideLimits(IReadOnlyCollection<Condition> conditions, IReadOnlyCollection<Mutation> mutations, ref CommandOptions options)
    {
        if (mutations.Count == 0)
        {
            throw new ArgumentException("The transaction has no mutation; a transaction changes at least one key.", nameof(mutations));
        }

        if (mutations.Count > Limits.MaxMutations)
        {
            throw new ArgumentException($"The transaction has {mutations.Count} mutations; the limit is {Limits.MaxMutations} (Limits.MaxMutations).", nameof(mutations));
        }

        if (conditions.Count > Limits.MaxConditions)
        {
            throw new ArgumentException($"The transaction has {conditions.Count} conditions; the limit is {Limits.MaxConditions} (Limits.MaxConditions).", nameof(conditions));
        }

        // The keys of a part are sorted, so the hub finds a repeated key without a set.
        HashSet<Key>? seen = mutations.Count > 1 && (options & CommandOptions.BulkPart) == 0 ? new(mutations.Count) : null;
        var prefixes = new PrefixRules();
        long referred = 0;
        foreach (var mutation in mutations)
        {
            if (mutation.Key.Span.IsEmpty)
            {
                throw new ArgumentException("A mutation has no key.", nameof(mutations));
            }

            options |= mutation.IsOfLargeValue ? CommandOptions.LargeValues : CommandOptions.None;
            if (mutation.Value.Length > Limits.MaxValueBytes)
            {
                throw new ArgumentException($"The value has {mutation.Value.Length} bytes; the limit is {Limits.MaxValueBytes} (Limits.MaxValueBytes).", nameof(mutations));
            }

            referred += mutation.LargeBytes;
            if (referred > Limits.MaxLargeValueBytes)
            {
                throw new ArgumentException(CommandView.TooManyLargeBytes, nameof(mutations));
            }

            if (prefixes.Add(mutation.Kind, mutation.Key) is { } problem)
            {
                throw new ArgumentException(problem, nameof(mutations));
            }

            if (mutation.Kind == MutationKind.DeletePrefix)
            {
                continue;
            }

            if (seen is not null && !seen.Add(mutation.Key))
            {
                throw new ArgumentException($"The transaction has two mutations of the key '{mutation.Key}'; it may have one per key.", nameof(mutations));
            }
        }

        var changes = 0;
        foreach (var condition in conditions)
        {
            if (condition.Key.Span.IsEmpty)
            {
                throw new ArgumentException("A condition has no key.", nameof(conditions));
            }

            changes += condition.Kind is ConditionKind.KeyUnchangedSince or ConditionKind.PrefixUnchangedSince ? 1 : 0;
        }

        if (changes > Limits.MaxChangeConditions)
        {
            throw new ArgumentException($"The transaction has {changes} conditions on changes since a revision; the limit is {Limits.MaxChangeConditions} (Limits.MaxChangeConditions).", nameof(conditions));
        }
    }
}
