namespace Quicksilver.Model;

/// <summary>
/// Every size limit of the system, in one place. Persisted and wire formats use lengths that reach well past them, so a limit
/// can be raised without a new format.
/// </summary>
public static class Limits
{
    /// <summary>Longest key, bytes. A key has at least 1.</summary>
    public const int MaxKeyBytes = 1024;

    /// <summary>Longest value that is in one row, bytes. A value may be empty. A longer one is in parts.</summary>
    public const int MaxValueBytes = 1024 * 1024;

    /// <summary>Longest value in parts, bytes. What a hub takes at most is a setting below this.</summary>
    public const int MaxLargeValueBytes = 100 * 1024 * 1024;

    /// <summary>Shortest part of a large value but for its last one, bytes.</summary>
    public const int MinPartBytes = 64 * 1024;

    /// <summary>Bytes of a part of a new large value.</summary>
    public const int DefaultPartBytes = 256 * 1024;

    /// <summary>Longest metadata of a key, bytes. Source: the same limit in Workers KV.</summary>
    public const int MaxMetadataBytes = 1024;

    /// <summary>Longest time to live of a key. Longer than that is for ever.</summary>
    public static readonly TimeSpan MaxTimeToLive = TimeSpan.FromDays(3_650);

    /// <summary>Most mutations of an ordinary transaction. The client sends a larger one as a bulk transaction.</summary>
    public const int MaxMutations = 10_000;

    /// <summary>Most mutations of a bulk transaction.</summary>
    public const int MaxBulkMutations = 250_000;

    /// <summary>Most bytes of the keys, values and metadata of a bulk transaction.</summary>
    public const int MaxBulkBytes = 100 * 1024 * 1024;

    /// <summary>Most bytes of all parts of a bulk transaction, with their conditions and what the format adds.</summary>
    internal const int MaxUploadBytes = 160 * 1024 * 1024;

    /// <summary>Most parts of a bulk transaction, enough for parts of <see cref="MinPartBytes"/>. Their first keys fit a record.</summary>
    internal const int MaxBulkParts = 3_072;

    /// <summary>Largest part of a bulk transaction, bytes: a part of the usual size, and one largest mutation.</summary>
    internal const int MaxBulkPartBytes = 2 * 1024 * 1024;

    /// <summary>Most conditions of one transaction.</summary>
    public const int MaxConditions = 1_000;

    /// <summary>
    /// Most conditions of one transaction that ask for changes since a revision. Each is judged by reading back through the log,
    /// at apply, on every hub member.
    /// </summary>
    public const int MaxChangeConditions = 16;

    /// <summary>Most prefix deletes of one transaction.</summary>
    public const int MaxPrefixDeletes = 16;

    /// <summary>
    /// Most rows that the prefix deletes of one transaction may remove together, where one with a large value counts as several
    /// (<see cref="PrefixRowBytes"/>). Counted at apply, on every hub member, before any of them is removed: a prefix that was meant to be longer
    /// must not empty a keyspace, and the count holds up whatever comes behind it.
    /// </summary>
    public const int MaxPrefixRows = 100_000;

    /// <summary>
    /// Rows that may be looked at for all prefix deletes of one Raft entry together, each of which counts as
    /// <see cref="PrefixDeleteCost"/> more. A transaction that would need more is refused as overloaded: apply must end in bounded time
    /// whatever is asked.
    /// </summary>
    public const int MaxPrefixWork = 250_000;

    /// <summary>A row that a prefix delete finds counts once more for each so many bytes of its value: to count it means to read it.</summary>
    public const int PrefixRowBytes = 4_096;

    /// <summary>What one prefix delete costs beside its rows: each read of the entry that comes behind it has to pass it.</summary>
    public const int PrefixDeleteCost = 1_000;

    /// <summary>Largest transaction in its binary form, bytes.</summary>
    public const int MaxTransactionBytes = 4 * 1024 * 1024;

    /// <summary>Largest record of the change log, bytes: the largest transaction and room for what the hub adds to it.</summary>
    internal const int MaxRecordBytes = MaxTransactionBytes + (64 * 1024);

    /// <summary>Slots into which keys fall; also the most shards of a keyspace. Source: Quicksilver v2's logical shards.</summary>
    public const int SlotCount = 1024;

    /// <summary>Largest message on any Orleans connection, bytes. Both ends must agree; a larger one closes the connection.</summary>
    public const int MaxMessageBytes = 8 * 1024 * 1024;

    /// <summary>
    /// Largest header of such a message, bytes: addresses, and what the caller's request context carries along. Only traces are carried on purpose;
    /// a client inside an application's own grains brings along what that has there.
    /// </summary>
    public const int MaxMessageHeaderBytes = 256 * 1024;

    /// <summary>
    /// Budget of one answer or merged request, bytes: one largest row or transaction plus headers must fit beside it, so that
    /// budget + one more item stays below <see cref="MaxMessageBytes"/>.
    /// </summary>
    public const int MaxBatchBytes = 1024 * 1024;

    /// <summary>Budget of the rows of one multi-read, bytes; with one more largest row and headers it fits <see cref="MaxMessageBytes"/>.</summary>
    public const int MaxRowsBytes = 4 * 1024 * 1024;

    /// <summary>Most prefixes of one watch.</summary>
    public const int MaxWatchPrefixes = 32;

    /// <summary>Most keys of one multi-read.</summary>
    public const int MaxKeysPerRead = 10_000;

    /// <summary>Most commands of one commit call, and most of one Raft entry.</summary>
    public const int MaxCommandsPerBatch = 4_096;

    /// <summary>Most rows of one scan page.</summary>
    public const int MaxScanRows = 10_000;

    /// <summary>
    /// What a node reads at most for one page of a scan or one answer to a watch, bytes: values that are not asked for count as well. The rest comes
    /// with the next one.
    /// </summary>
    public const int MaxReadBytes = 16 * 1024 * 1024;

    /// <summary>Default size of a page of the change log, bytes of records. A page holds at least one record, whatever its size.</summary>
    public const int DefaultPageBytes = 512 * 1024;

    /// <summary>
    /// How far back, in revisions, the condition "not changed since" may look. It is judged by reading the log from there on,
    /// at apply, so it must be bounded; further back it is refused.
    /// </summary>
    public const int MaxConditionWindow = 10_000;

    /// <summary>
    /// Mutations that all conditions of one Raft entry together may look at while reading back through the log. A condition that alone would need more is
    /// not met, others are refused as overloaded: apply must end in bounded time whatever is asked.
    /// </summary>
    public const int MaxConditionWork = 500_000;

    /// <summary>A record that a condition reads counts once more for each so many bytes of its mutations: all of it has to be read.</summary>
    public const int ConditionRecordBytes = 512;

    /// <summary>
    /// Bytes of parts that are read for all large values of one Raft entry together, to see that they are there. A transaction behind that is refused as
    /// overloaded: apply must end in bounded time whatever is asked. The last one before may read more, at most as much as its values have.
    /// </summary>
    internal const int MaxPartWorkBytes = 32 * 1024 * 1024;

    /// <summary>
    /// What the guards of keyspaces may do for all transactions of one Raft entry together, in steps of about 50 ns. A transaction that alone needs more is
    /// refused by its guard, others as overloaded: apply must end in bounded time whatever is asked.
    /// </summary>
    internal const int MaxGuardWork = 3_000_000;

    /// <summary>The same for the commit of a bulk transaction, which compares all of its keys with the stored rows.</summary>
    internal const int MaxBulkGuardWork = 8_000_000;

    /// <summary>Steps for a row that a guard looks at, once more for each <see cref="PrefixRowBytes"/> of its value.</summary>
    internal const int GuardRowCost = 10;
}
