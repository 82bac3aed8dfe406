using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json.Serialization;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>The value of a key, with its metadata.</summary>
/// <param name="Revision">The revision that last changed the key: what <see cref="WriteOptions.IfRevision"/> compares with.</param>
[JsonConverter(typeof(ClientJsonConverter)), Newtonsoft.Json.JsonConverter(typeof(ClientNewtonsoftConverter))]
public sealed record Entry(ReadOnlyMemory<byte> Value, ReadOnlyMemory<byte> Metadata, Revision Revision)
{
    /// <summary>
    /// When the key expires, by the clock of the hub; null if it does not. The hub deletes it within about a second after that; a disconnected region
    /// keeps it until it receives the deletion.
    /// </summary>
    public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>The value as UTF-8 text.</summary>
    public string Text => Encoding.UTF8.GetString(Value.Span);

    /// <summary>The metadata as UTF-8 text.</summary>
    public string MetadataText => Encoding.UTF8.GetString(Metadata.Span);

    /// <summary>Length of the value in bytes, also if <see cref="Value"/> is empty because a large value was left out.</summary>
    public int Length => Large?.Length ?? Value.Length;

    /// <summary>True if the value is large and was left out: <see cref="OpenRead"/> reads it.</summary>
    public bool IsLeftOut => Large is not null && Value.IsEmpty;

    /// <summary>The history that <see cref="Revision"/> is of.</summary>
    internal HistoryId History { get; init; }

    /// <summary>Of a value that is in parts.</summary>
    internal LargeValue? Large { get; init; }

    /// <summary>Whether these are the bytes of the value, also where it was left out.</summary>
    internal bool HasValue(ReadOnlySpan<byte> value) => IsLeftOut
        ? value.Length == Length && ChainHash.DigestOf(value) == Large!.Reference.Hash
        : Value.Span.SequenceEqual(value);

    /// <summary>The entry with its value, whatever was left out.</summary>
    internal async ValueTask<Entry> LoadAsync(CancellationToken cancellation) =>
        IsLeftOut ? this with { Value = await Large!.ReadAllAsync(cancellation).ConfigureAwait(false) } : this;

    /// <summary>
    /// Reads the value, or a range of it, piece by piece: what is in memory does not grow with the value. Returns the bytes of this revision, even if the key is
    /// changed meanwhile. The stream cannot seek; dispose it. A read throws <see cref="QuicksilverException"/> if it fails: TooOld if the value was replaced so
    /// long ago that it is no longer retained.
    /// </summary>
    /// <param name="start">Bytes to skip, 0 to <see cref="Length"/>.</param>
    /// <param name="length">Maximum number of bytes to read; null for all that follow.</param>
    public Stream OpenRead(long start = 0, long? length = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(start);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(start, Length);
        ArgumentOutOfRangeException.ThrowIfNegative(length ?? 0, nameof(length));
        var end = start + Math.Min(length ?? long.MaxValue, Length - start);
        if (IsLeftOut)
        {
            return new ValueStream(Large!, start, end);
        }

        var range = Value[(int)start..(int)end];
        return MemoryMarshal.TryGetArray(range, out var bytes) ? new(bytes.Array!, bytes.Offset, bytes.Count, writable: false) : new MemoryStream(range.ToArray(), writable: false);
    }

    /// <summary>Throws <see cref="NotSupportedException"/> if the value can be read only through the client that made the entry.</summary>
    internal void ThrowIfLeftOut()
    {
        if (IsLeftOut)
        {
            throw new NotSupportedException(
                "An entry whose large value was left out cannot be serialized. Read it with WithLargeValues, or pass on its key.");
        }
    }

    /// <inheritdoc/>
    public override string ToString() =>
        $"Entry {{ Revision = {Revision}, ExpiresAt = {ExpiresAt:O}, Text = {Text}, Length = {Length}, IsLeftOut = {IsLeftOut} }}";
}

/// <summary>A key with its value.</summary>
[GenerateSerializer, Alias("qs.Row")]
public sealed record Row([property: Id(0)] Key Key, [property: Id(1)] Entry Entry);

/// <summary>A key without its value.</summary>
/// <param name="Revision">The revision that last changed the key.</param>
[GenerateSerializer, Alias("qs.RowHead")]
public sealed record RowHead([property: Id(0)] Key Key, [property: Id(1)] Revision Revision)
{
    [NonSerialized] private ReadOnlyMemory<byte>? _metadata;

    /// <summary>See <see cref="Entry.ExpiresAt"/>.</summary>
    [Id(2)] public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>The metadata; null without <see cref="ScanOptions.WithMetadata"/>, empty if the key has none.</summary>
    [Newtonsoft.Json.JsonConverter(typeof(NewtonsoftConverter))]
    public ReadOnlyMemory<byte>? Metadata { get => _metadata; init => _metadata = value; }

    /// <summary>
    /// The metadata in a grain call. Orleans writes the second of two equal memories as a reference, which it cannot read into
    /// a nullable struct. So each row sends a copy of its own.
    /// </summary>
    [Id(3)]
    internal ReadOnlyMemory<byte>? SerializedMetadata
    {
        get
        {
            if (_metadata is not { } metadata)
            {
                return null;
            }

            // ToArray would return the same empty array for each row.
            var copy = new byte[metadata.Length];
            metadata.CopyTo(copy);
            return copy;
        }

        set => _metadata = value;
    }

    /// <inheritdoc/>
    public override string ToString() => $"RowHead {{ Key = {Key}, Revision = {Revision}, ExpiresAt = {ExpiresAt:O} }}";
}

/// <summary>One page of a scan.</summary>
/// <param name="Cursor">Pass it to get the next page; empty after the last one. A page can have few rows, or none, and still not be the last.</param>
/// <param name="Position">The position that all rows are from.</param>
[GenerateSerializer, Alias("qs.ScanPage`1")]
public sealed record ScanPage<TRow>(
    [property: Id(0), Newtonsoft.Json.JsonProperty(TypeNameHandling = Newtonsoft.Json.TypeNameHandling.None)] IReadOnlyList<TRow> Rows,
    [property: Id(1), Newtonsoft.Json.JsonConverter(typeof(NewtonsoftConverter))] ReadOnlyMemory<byte> Cursor,
    [property: Id(2)] LogPosition Position)
{
    /// <inheritdoc/>
    public override string ToString() => $"ScanPage {{ Rows = {ListText.Of(Rows)}, Position = {Position} }}";
}

/// <summary>One page of keyspaces, in name order.</summary>
/// <param name="Next">Pass it to get the next page; null after the last one.</param>
[GenerateSerializer, Alias("qs.KeyspacePage")]
public sealed record KeyspacePage(
    [property: Id(0), Newtonsoft.Json.JsonProperty(TypeNameHandling = Newtonsoft.Json.TypeNameHandling.None)] IReadOnlyList<KeyspaceInfo> Keyspaces,
    [property: Id(1)] string? Next)
{
    /// <inheritdoc/>
    public override string ToString() => $"KeyspacePage {{ Keyspaces = {ListText.Of(Keyspaces)}, Next = {Next} }}";
}

/// <summary>The result of a write. A failed write, or one of unknown outcome, is an exception instead.</summary>
public enum CommitStatus
{
    /// <summary>Durable at <see cref="CommitResult.Revision"/>.</summary>
    Committed = 1,

    /// <summary>There was nothing to change; no revision was taken.</summary>
    Unchanged = 2,

    /// <summary>
    /// A condition did not hold; nothing was changed. With <see cref="WriteOptions.OperationId"/> that is true of this call only: an earlier one of the same write
    /// that got no answer may still arrive.
    /// </summary>
    ConditionFailed = 3,
}

/// <summary>The result of a write.</summary>
/// <param name="Status">Whether something was changed.</param>
/// <param name="Revision">Committed: the new revision. Unchanged: the revision it was compared with. ConditionFailed: the key's actual revision, 0 if it does not exist.</param>
/// <param name="OperationId">Identifies the write.</param>
/// <param name="FailedCondition">Index of the first condition that did not hold; -1 otherwise.</param>
[GenerateSerializer, Alias("qs.CommitResult")]
public readonly record struct CommitResult(
    [property: Id(0)] CommitStatus Status,
    [property: Id(1)] Revision Revision,
    [property: Id(2)] OperationId OperationId,
    [property: Id(3)] int FailedCondition = -1)
{
    /// <summary>What the span of the write has to say of its end.</summary>
    internal void Tell(Activity? span) => span?
        .SetTag(Traces.OutcomeTag, Status.ToString()).SetTag(Traces.RevisionTag, Revision.Value).SetTag(Traces.OperationTag, OperationId.ToString());
}

/// <summary>Options of a read.</summary>
[GenerateSerializer, Alias("qs.ReadOptions")]
public sealed record ReadOptions
{
    /// <summary>Not older than what this client has written or read. The default.</summary>
    public static readonly ReadOptions Session = new();

    /// <summary>Whatever the node has; never waits.</summary>
    public static readonly ReadOptions Eventual = new() { Consistency = ReadConsistency.Eventual };

    /// <summary>Not older than any write acknowledged before the call, answered by the hub.</summary>
    public static readonly ReadOptions Linearizable = new() { Consistency = ReadConsistency.Linearizable };

    /// <summary>How new the data must be: <c>Session</c>, <c>Eventual</c> or <c>Linearizable</c>.</summary>
    [Newtonsoft.Json.JsonProperty(DefaultValueHandling = Newtonsoft.Json.DefaultValueHandling.Include)]
    [Id(0)] public ReadConsistency Consistency { get; init; } = ReadConsistency.Session;

    /// <summary>A session read is not older than this position either; null for none.</summary>
    [Id(1)] public LogPosition? Position { get; init; }

    /// <summary>Returns older data instead of NotYet if the region lags behind the session and the hub is unreachable.</summary>
    [Id(2)] public bool AllowStaleWhenCutOff { get; init; }

    /// <summary>
    /// How long this read may take, 1 ms to 24 hours; for a scan or a list, each page. Null, the default:
    /// <see cref="QuicksilverClientOptions.Deadline"/>, which each part of a large value has in any case. A get with a deadline of its own is not batched with
    /// others.
    /// </summary>
    [Id(3)] public TimeSpan? Deadline { get; init; }

    /// <summary>
    /// Returns values over 1 MiB (<see cref="Limits.MaxValueBytes"/>), too. False: leaves them out, so that their bytes are not in memory at once;
    /// <see cref="Entry.Length"/> says how long they are, and <see cref="Entry.OpenRead"/> reads them. Default true.
    /// </summary>
    [Newtonsoft.Json.JsonProperty(DefaultValueHandling = Newtonsoft.Json.DefaultValueHandling.Include)]
    [Id(4)] public bool WithLargeValues { get; init; } = true;

    /// <summary>As <see cref="ReadRequirement.IsContinuation"/>.</summary>
    [field: NonSerialized] internal bool IsContinuation { get; init; }

    /// <summary>True for the read of a part of a large value.</summary>
    [field: NonSerialized] internal bool IsPart { get; init; }

    /// <summary>Not older than this position.</summary>
    public static ReadOptions AtLeast(LogPosition position) => new() { Position = position };

    /// <summary>Throws <see cref="ArgumentException"/> where nobody can read so; a node would take an unknown consistency for another one.</summary>
    /// <param name="parameter">Whose options they are.</param>
    internal void ThrowIfUnusable(string parameter)
    {
        if (Consistency is not (ReadConsistency.Session or ReadConsistency.Eventual or ReadConsistency.Linearizable))
        {
            throw new ArgumentException($"Consistency is {(int)Consistency}; it must be Session, Eventual or Linearizable.", parameter);
        }

        if (Position is { Revision.Value: < 0 } or { Log.Value: < 0 })
        {
            throw new ArgumentException($"Position is {Position}; it cannot be negative.", parameter);
        }

        if (Deadline is { } deadline && Core.Deadline.Problem(deadline) is { } problem)
        {
            throw new ArgumentException($"{problem}.", parameter);
        }
    }
}

/// <summary>Options of a write. One that does not apply to the call is an <see cref="ArgumentException"/>, because it may be a condition.</summary>
[GenerateSerializer, Alias("qs.WriteOptions")]
public sealed record WriteOptions
{
    /// <summary>Put and delete: only if the key was last changed at exactly this revision; 0: only if it does not exist.</summary>
    [Id(0)] public Revision? IfRevision { get; init; }

    /// <summary>The history that <see cref="IfRevision"/> is of: in a later one the condition fails. None for any.</summary>
    [field: NonSerialized] internal HistoryId IfHistory { get; init; }

    /// <summary>As <see cref="CommandOptions.KeepExpiry"/>.</summary>
    [field: NonSerialized] internal bool KeepsExpiry { get; init; }

    /// <summary>Set if the write is one of the batches of a change.</summary>
    [field: NonSerialized] internal BatchId? Batch { get; init; }

    /// <summary>Hears how many changes of a bulk transaction are uploaded. It is called from any thread.</summary>
    [field: NonSerialized] internal Action<long>? OnUploaded { get; init; }

    /// <summary>Put: only if the key does not exist.</summary>
    [Id(1)] public bool IfAbsent { get; init; }

    /// <summary>Take no revision if nothing would change.</summary>
    [Id(2)] public bool SkipUnchanged { get; init; }

    /// <summary>
    /// Do what a guard of the keyspace refuses. The change log then contains the guard and who has overridden it. Credentials need the right to manage the
    /// keyspace. Default false.
    /// </summary>
    [Id(3)] public bool OverrideGuard { get; init; }

    /// <summary>Put: bytes stored beside the value, at most 1 KiB.</summary>
    [Newtonsoft.Json.JsonConverter(typeof(NewtonsoftConverter))]
    [Id(4)] public ReadOnlyMemory<byte> Metadata { get; init; }

    /// <summary>Sets <see cref="Metadata"/> to UTF-8 text.</summary>
    public string MetadataText { init => Metadata = Encoding.UTF8.GetBytes(value ?? ""); }

    /// <summary>
    /// Put: the hub deletes the key after this time, 1 ms to 3,650 days, unless it is put again before. Null: it does not expire.
    /// </summary>
    [Id(5)] public TimeSpan? TimeToLive { get; init; }

    /// <summary>
    /// The ID of an earlier write of unknown outcome, to retry it: with the same content it takes effect only once. Null: a new write.
    /// </summary>
    [Id(6)] public OperationId? OperationId { get; init; }

    /// <summary>
    /// How long this write may take, 1 ms to 24 hours; for a write in parts, each part and then the commit. Null, the default:
    /// <see cref="QuicksilverClientOptions.Deadline"/>. A write without a certain outcome by then throws an exception that says whether it may have happened.
    /// </summary>
    [Id(7)] public TimeSpan? Deadline { get; init; }

    /// <summary>Throws <see cref="ArgumentException"/> where these options contradict each other or the write.</summary>
    /// <param name="kind">What is written.</param>
    /// <param name="parameter">Whose options they are.</param>
    internal void ThrowIfUnusable(WriteKind kind, string parameter)
    {
        var problem = this switch
        {
            { IfAbsent: true, IfRevision: { Value: not 0 } } => "IfAbsent and IfRevision cannot be combined.",
            { OperationId: { IsNone: true } or { IssuedAt.Value: < 0 } } => "OperationId is empty; leave it null for a new one.",
            { IfRevision: not null } when kind == WriteKind.Commit => "IfRevision is for put and delete; pass conditions to a commit instead.",
            { IfAbsent: true } when kind != WriteKind.Put => "IfAbsent is for put.",
            { Metadata.IsEmpty: false } when kind != WriteKind.Put => "Metadata is for put; in a commit it is part of the mutation.",
            { TimeToLive: not null } when kind != WriteKind.Put => "TimeToLive is for put; in a commit it is part of the mutation.",
            { Deadline: { } deadline } when Core.Deadline.Problem(deadline) is { } wrong => $"{wrong}.",
            _ => null,
        };
        if (problem is not null)
        {
            throw new ArgumentException(problem, parameter);
        }
    }
}

/// <summary>Options of a scan.</summary>
[GenerateSerializer, Alias("qs.ScanOptions")]
public sealed record ScanOptions
{
    /// <summary>Only keys that start with these bytes, at most 1,024; empty for all.</summary>
    [Newtonsoft.Json.JsonConverter(typeof(NewtonsoftConverter))]
    [Id(0)] public ReadOnlyMemory<byte> Prefix { get; init; }

    /// <summary>Sets <see cref="Prefix"/> to UTF-8 text.</summary>
    public string PrefixText { init => Prefix = Encoding.UTF8.GetBytes(value ?? ""); }

    /// <summary>Only keys at or after this one, of at most 1,024 bytes; empty for no lower bound.</summary>
    [Newtonsoft.Json.JsonConverter(typeof(NewtonsoftConverter))]
    [Id(1)] public ReadOnlyMemory<byte> Start { get; init; }

    /// <summary>Sets <see cref="Start"/> to UTF-8 text.</summary>
    public string StartText { init => Start = Encoding.UTF8.GetBytes(value ?? ""); }

    /// <summary>Only keys before this one, of at most 1,024 bytes; empty for no upper bound.</summary>
    [Newtonsoft.Json.JsonConverter(typeof(NewtonsoftConverter))]
    [Id(2)] public ReadOnlyMemory<byte> End { get; init; }

    /// <summary>Sets <see cref="End"/> to UTF-8 text.</summary>
    public string EndText { init => End = Encoding.UTF8.GetBytes(value ?? ""); }

    /// <summary>Descending key order. <see cref="Start"/> and <see cref="End"/> keep their meaning. Default false.</summary>
    [Id(3)] public bool Reverse { get; init; }

    /// <summary>Scans of keys return metadata. Scans of rows always do. Default false.</summary>
    [Id(4)] public bool WithMetadata { get; init; }

    /// <summary>Maximum number of rows of a page, 1 to 10,000. A page with values also ends at 1 MiB. Default 1,000.</summary>
    [Newtonsoft.Json.JsonProperty(DefaultValueHandling = Newtonsoft.Json.DefaultValueHandling.Include)]
    [Id(5)] public int PageSize { get; init; } = 1_000;

    /// <summary>How each page is read. Default <see cref="ReadOptions.Session"/>.</summary>
    [Newtonsoft.Json.JsonProperty(ObjectCreationHandling = Newtonsoft.Json.ObjectCreationHandling.Replace)] // The default is shared.
    [Id(6)] public ReadOptions Read { get; init; } = ReadOptions.Session;

    /// <summary>As <see cref="Core.ScanRequest.AcceptsMixedPages"/>: no page fails because of a bulk transaction.</summary>
    [field: NonSerialized] internal bool AcceptsMixedPages { get; init; }
}
