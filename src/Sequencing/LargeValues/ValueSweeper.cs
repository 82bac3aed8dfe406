using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// Has the parts of large values deleted to which no key refers: those that were replaced, deleted or expired, and uploads that never ended. Every member
/// looks for them. The one that leads proposes to delete each with its head, on the condition that the key is still as it was seen; the log decides.
/// It has <see cref="AbandonedUploads"/> deleted too. Owns one loop, from <see cref="Start"/> to <see cref="DisposeAsync"/>.
/// </summary>
/// <param name="random">Part of the operation ids.</param>
internal sealed partial class ValueSweeper(
    NodeStore store, ISequencer sequencer, ILogClock clock, Func<ulong> random, TimeProvider time, ILogger<ValueSweeper> logger) : IAsyncDisposable
{
    /// <summary>How often it looks.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromMinutes(1);

    /// <summary>How long the parts stay after nothing refers to them: who reads the value has so long to end, and an upload for its next part.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromMinutes(10);

    /// <summary>Values without a key that are remembered; more wait for their turn.</summary>
    internal const int MaxUnused = 100_000;

    /// <summary>Values of one commit: puts wait while they are deleted, about 1 µs for each part.</summary>
    private const int RoundValues = 8;

    /// <summary>
    /// Parts behind the last one of which none may have come since: an upload has no more on its way, so one that goes on has one of these. Without the
    /// head nothing would find them.
    /// </summary>
    private const int NextParts = 4;

    private readonly BackgroundLoop _loop = new(LoopKind.LargeValues, Period, time, logger);
    private readonly UnreadableRows _unreadable = new(time, logger);
    private readonly ILogger _logger = logger;
    private readonly AbandonedUploads _uploads = new(time);
    private Dictionary<(KeyspaceId Keyspace, ValueId Value), Sighting> _unused = [];

    // Keyspaces that had no large value when their log was so long: not read again before it is longer.
    private Dictionary<KeyspaceId, KeyspaceSequence> _without = [];

    /// <summary>Values that this process had deleted.</summary>
    public long Swept { get; private set; }

    /// <summary>The loop; it ends only when stopped.</summary>
    public Task Loop => _loop.Completion;

    /// <summary>Called every few minutes while all sweeps fail: those of another member may work.</summary>
    internal Action OnStuck { get; init; } = static () => { };

    public void Start()
    {
        _loop.OnStuck = _ => OnStuck();
        _loop.Start(store.Loops, SweepOnceAsync);
    }

    /// <summary>One look at all large values and, where this member leads, the deletion of what is due. Throws <see cref="StorageException"/>.</summary>
    public async Task SweepOnceAsync(CancellationToken cancellation)
    {
        // Also where another member leads. With little room on all disks the leadership goes round faster than the parts become due.
        var due = Look(cancellation);
        var abandoned = FindAbandoned(cancellation);
        if (!sequencer.Leadership.IsLeader)
        {
            return;
        }

        var uploads = abandoned.Select(upload => new List<ReadOnlyMemory<byte>> { Encode(upload.Keyspace, [], upload.Deletes) });
        foreach (var commands in due.Chunk(RoundValues).Select(Prepare).Concat(uploads))
        {
            var outcomes = await sequencer.CommitAsync(commands, cancellation).ConfigureAwait(false);
            Swept += outcomes.Count(outcome => outcome.IsSuccess);
            if (Array.Find(outcomes, outcome => !outcome.IsSuccess && outcome.Kind is not (CommitKind.ConditionFailed or CommitKind.KeyspaceNotFound)) is { Kind: not CommitKind.Unspecified } failed)
            {
                // Nothing is lost: they are found again.
                LogPutOff(failed.Kind);
                return;
            }
        }
    }

    private List<(KeyspaceId Keyspace, List<Mutation> Deletes)> FindAbandoned(CancellationToken cancellation)
    {
        using var view = store.AcquireView();
        return _uploads.Find(view, cancellation);
    }

    /// <summary>Finds what no key refers to; returns what has been so for long enough.</summary>
    private List<Unused> Look(CancellationToken cancellation)
    {
        var (due, unused, without) = (new List<Unused>(), new Dictionary<(KeyspaceId, ValueId), Sighting>(), new Dictionary<KeyspaceId, KeyspaceSequence>());
        using var view = store.AcquireView();
        foreach (var keyspace in StoreChecks.States(view))
        {
            cancellation.ThrowIfCancellationRequested();
            if (_without.GetValueOrDefault(keyspace.Id) == keyspace.Sequence || !LookAt(view, keyspace.Id, unused, due, cancellation))
            {
                without.Add(keyspace.Id, keyspace.Sequence);
            }
        }

        (_unused, _without) = (unused, without);
        return due;
    }

    /// <summary>False where the keyspace has no large value.</summary>
    private bool LookAt(View view, KeyspaceId keyspace, Dictionary<(KeyspaceId, ValueId), Sighting> unused, List<Unused> due, CancellationToken cancellation)
    {
        using var heads = new RowCursor(view, keyspace, ValueKeys.Heads, default, default, fillsCache: false);
        var any = heads.Seek(ValueKeys.Heads);
        for (var more = any; more && unused.Count < MaxUnused; more = heads.Next())
        {
            // Each costs a read somewhere else on the disk.
            cancellation.ThrowIfCancellationRequested();

            // An application may have had such a key before there were large values.
            if (!ValueKeys.TryReadHead(heads.Key, out var value) || heads.Row.Value.Length is 0 or > Limits.MaxKeyBytes)
            {
                continue;
            }

            try
            {
                if (FindOther(view, keyspace, value, heads.Row.Value) is null)
                {
                    continue;
                }
            }
            catch (StorageException e)
            {
                // Nobody knows whether it is in use. The others go on.
                _unreadable.Warn(e);
                continue;
            }

            var sighting = _unused.GetValueOrDefault((keyspace, value), new(time.GetTimestamp(), view.Position.Revision));
            unused.Add((keyspace, value), sighting);
            if (time.GetElapsedTime(sighting.At) >= Grace)
            {
                due.Add(new(keyspace, value, Key.From(heads.Row.Value), sighting.Revision));
            }
        }

        return any;
    }

    /// <summary>Revision of the key that a value is for, none where it does not exist; null where it refers to the value.</summary>
    private static Revision? FindOther(View view, KeyspaceId keyspace, ValueId value, ReadOnlySpan<byte> owner)
    {
        using var row = view.GetOnce(keyspace, owner);
        return !row.Found ? Revision.None
            : row.Row.IsReference && ValueReference.Read(row.Row.Value).Id == value ? null
            : row.Row.Revision;
    }

    /// <summary>
    /// The transactions that delete values, by the newest state: the look may have taken long, and a key that changes often would never be as it was then.
    /// </summary>
    private List<ReadOnlyMemory<byte>> Prepare(Unused[] round)
    {
        var commands = new List<ReadOnlyMemory<byte>>(round.Length);
        using var view = store.AcquireView();
        foreach (var value in round)
        {
            try
            {
                if (FindOther(view, value.Keyspace, value.Value, value.Owner.Span) is not { } revision)
                {
                    continue;
                }

                var last = LastPart(view, value.Keyspace, value.Value);
                if (last.Revision > value.SeenAt)
                {
                    // A slow upload, which goes on.
                    _unused[(value.Keyspace, value.Value)] = new(time.GetTimestamp(), view.Position.Revision);
                    continue;
                }

                commands.Add(Delete(value, revision, last.Number + 1));
            }
            catch (StorageException e)
            {
                _unreadable.Warn(e);
            }
        }

        return commands;
    }

    private static (int Number, Revision Revision) LastPart(View view, KeyspaceId keyspace, ValueId value)
    {
        var prefix = ValueKeys.PartsOf(value);
        using var parts = new RowCursor(view, keyspace, prefix.Span, default, default, fillsCache: false);
        return parts.SeekLast(prefix.Span) && ValueKeys.TryReadPart(parts.Key, out _, out var number) ? ((int)number, parts.Row.Revision) : (-1, Revision.None);
    }

    /// <summary>One transaction: while a head is there, so are all parts that came after it.</summary>
    /// <param name="revision">Of the key that the value is for.</param>
    private ReadOnlyMemory<byte> Delete(in Unused value, Revision revision, int parts)
    {
        var id = value.Value;
        return Encode(
            value.Keyspace,
            [Condition.RevisionIs(value.Owner, revision), .. Enumerable.Range(parts, NextParts).Select(i => Condition.Absent(ValueKeys.PartOf(id, i)))],
            [Mutation.DeletePart(ValueKeys.HeadOf(id)), .. Enumerable.Range(0, parts).Select(i => Mutation.DeletePart(ValueKeys.PartOf(id, i)))]);
    }

    private ReadOnlyMemory<byte> Encode(KeyspaceId keyspace, Condition[] conditions, List<Mutation> deletes)
    {
        var command = new ByteWriter();
        CommandWriter.WriteTransaction(command, keyspace, new(clock.Now, random(), random()), conditions, deletes);
        return command.WrittenMemory;
    }

    /// <summary>When a value was first seen without a key that refers to it, or last with a new part, and what was the last revision then.</summary>
    private readonly record struct Sighting(long At, Revision Revision);

    /// <param name="Owner">The key that the value is for, which does not refer to it.</param>
    /// <param name="SeenAt">The last revision when that was first seen.</param>
    private readonly record struct Unused(KeyspaceId Keyspace, ValueId Value, Key Owner, Revision SeenAt);

    public Task StopAsync() => _loop.DisposeAsync().AsTask();

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    [LoggerMessage(1, LogLevel.Debug, "Could not delete the parts of replaced values, will retry: {Why}")]
    private partial void LogPutOff(CommitKind why);
}
