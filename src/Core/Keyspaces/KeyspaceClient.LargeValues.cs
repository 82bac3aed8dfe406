using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <content>Values that are too long for a row: they are written and read in parts.</content>
internal sealed partial class KeyspaceClient
{
    /// <summary>What a command takes beside the part in it, at most.</summary>
    private const int MaxPartOverhead = 4 * 1024;

    private static readonly ReadOptions s_partRead = new() { IsContinuation = true, IsPart = true };

    private static bool IsLarge(Mutation mutation) => mutation.Value.Length > Limits.MaxValueBytes;

    /// <inheritdoc/>
    public ValueTask<CommitResult> PutAsync(Key key, Stream value, WriteOptions? options, CancellationToken cancellation)
    {
        ThrowIfEmpty(key);
        ArgumentNullException.ThrowIfNull(value);
        options?.ThrowIfUnusable(WriteKind.Put, nameof(options));
        return StreamParts.LengthOf(value) is > Limits.MaxLargeValueBytes and var length
            ? throw new ValueTooLongException($"{length}")
            : PutStreamAsync(key, value, options, cancellation);
    }

    private async ValueTask<CommitResult> PutStreamAsync(Key key, Stream value, WriteOptions? options, CancellationToken cancellation)
    {
        var parts = new StreamParts(value, Limits.DefaultPartBytes);
        if (!(parts.Length > Limits.MaxValueBytes) && await parts.ReadWholeAsync(Limits.MaxValueBytes, cancellation).ConfigureAwait(false) is { } whole)
        {
            return await PutAsync(key, whole, options, cancellation).ConfigureAwait(false);
        }

        using var span = StartSpan(Traces.Put);
        try
        {
            var id = NewValueId(options);
            var reference = await FindOrUploadAsync(key, id, parts, options, cancellation).ConfigureAwait(false);
            var put = Mutation.PutReference(key, reference, options?.Metadata ?? default, options?.TimeToLive);
            return await client.Commits.CommitAsync(Traces.Put, Encode(Conditions(key, options), [put], options, id), options, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (span.Fails(e))
        {
            throw;
        }
    }

    /// <summary>A transaction with values that are too long for it: they are uploaded before, and it refers to them.</summary>
    private async ValueTask<CommitResult> CommitLargeAsync(
        string operation, IReadOnlyCollection<Condition> conditions, Mutation[] mutations, WriteOptions? options,
        CancellationToken cancellation, string? ifUnknown = null)
    {
        using var span = StartSpan(operation);
        try
        {
            // What is wrong with the transaction is found out before any value is sent.
            var id = NewValueId(options);
            Encode(conditions, [.. mutations.Select(mutation => IsLarge(mutation) ? Refer(mutation, new(id, mutation.Value.Length, Limits.DefaultPartBytes, default)) : mutation)], options, id);
            await UploadLargeValuesAsync(mutations, id, options, cancellation).ConfigureAwait(false);
            var command = Encode(conditions, mutations, options, id, ifUnknown);
            return await client.Commits.CommitAsync(operation, command, options, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (span.Fails(e))
        {
            throw;
        }
    }

    /// <summary>Uploads the large values, and replaces their puts by references.</summary>
    /// <param name="id">The values have this ID and those after it.</param>
    internal async ValueTask UploadLargeValuesAsync(Mutation[] mutations, ValueId id, WriteOptions? options, CancellationToken cancellation)
    {
        for (var i = 0; i < mutations.Length; i++)
        {
            if (IsLarge(mutations[i]))
            {
                var (valueId, parts) = (id with { Low = id.Low + (ulong)i }, new MemoryParts(mutations[i].Value, Limits.DefaultPartBytes));
                var reference = await FindOrUploadAsync(mutations[i].Key, valueId, parts, options, cancellation).ConfigureAwait(false);
                mutations[i] = Refer(mutations[i], reference);
            }
        }
    }

    /// <summary>Reads the large values of many keys, one after the other.</summary>
    /// <param name="bytes">Of the others.</param>
    private async ValueTask LoadAsync(Entry?[] entries, long bytes, CancellationToken cancellation)
    {
        if (!Array.Exists(entries, static entry => entry is { IsLeftOut: true }))
        {
            return;
        }

        ThrowIfTooMany(bytes + entries.Sum(static entry => entry is { IsLeftOut: true } ? (long)entry.Length : 0), entries.Length);
        for (var i = 0; i < entries.Length; i++)
        {
            entries[i] = entries[i] is { IsLeftOut: true } entry ? await entry.LoadAsync(cancellation).ConfigureAwait(false) : entries[i];
        }
    }

    internal static Mutation Refer(Mutation put, ValueReference reference) => Mutation.PutReference(put.Key, reference, put.Metadata, put.TimeToLive);

    /// <summary>
    /// The random bytes of the operation id, which so is known before its time is. A write that is tried again with its operation id, also by another process that
    /// has the value from a stream, then uploads the same parts and commits the same bytes.
    /// </summary>
    internal static ValueId NewValueId(WriteOptions? options) =>
        options?.OperationId is { } known ? new(known.RandomHigh, known.RandomLow) : ValueId.New();

    /// <summary>Sends a value, unless the key has the same one and writes that change nothing are to be skipped.</summary>
    private async ValueTask<ValueReference> FindOrUploadAsync(Key key, ValueId id, IPartSource source, WriteOptions? options, CancellationToken cancellation) =>
        source.HasHash && await FindAsync(key, options, cancellation).ConfigureAwait(false) is { } known && known.LengthBytes == source.Length && known.Hash == await source.HashAsync(cancellation).ConfigureAwait(false)
            ? known
            : await UploadAsync(key, id, source, options, cancellation).ConfigureAwait(false);

    /// <summary>What a key refers to already, where writes that change nothing are to be skipped; null where that is nothing, or cannot be read.</summary>
    private async ValueTask<ValueReference?> FindAsync(Key key, WriteOptions? options, CancellationToken cancellation)
    {
        try
        {
            if (options?.SkipUnchanged != true && !(await Binding.ResolveForWriteAsync(client.Requests.Begin(options?.Deadline), cancellation).ConfigureAwait(false)).Settings.SkipUnchanged)
            {
                return null;
            }

            // The hub may have removed the parts of a value that a region still has.
            var entry = await GetAsync(key, ReadOptions.Linearizable with { WithLargeValues = false, Deadline = options?.Deadline }, cancellation).ConfigureAwait(false);
            return entry?.Large?.Reference;
        }
        catch (QuicksilverException e) when (e.IsTransient)
        {
            // The upload would wait as long again for the same hub.
            throw NotSent(e.Code, $"The value was not sent, and nothing was changed by this call. {e.Message}", options, e);
        }
        catch (QuicksilverException)
        {
            // Who may write need not have the right to read. The upload says what else is wrong.
            return null;
        }
    }

    /// <summary>Sends a value. Nothing is changed by that, so what it throws says so.</summary>
    internal async ValueTask<ValueReference> UploadAsync(Key key, ValueId id, IPartSource source, WriteOptions? options, CancellationToken cancellation)
    {
        try
        {
            var uploader = new ValueUploader((part, bytes, stop) => PutPartAsync(key, id, source.Length, part, bytes, options?.Deadline, stop));
            var (length, hash) = await uploader.RunAsync(source, cancellation).ConfigureAwait(false);
            return new(id, length, Limits.DefaultPartBytes, hash);
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            throw new OperationCanceledException("The write was cancelled before the value was uploaded. Nothing was changed by this call.", cancellation);
        }
        catch (QuicksilverException e)
        {
            // That a part may have arrived means nothing to the caller.
            var (code, why) = e.Code == QuicksilverErrorCode.OutcomeUnknown ? (QuicksilverErrorCode.Unavailable, "The value could not be uploaded in time. Nothing was changed by this call; retry.") : (e.Code, e.Message);
            throw NotSent(code, why, options, e);
        }
    }

    /// <summary>The write was not sent by this call. One that the caller names may have been sent by an earlier one.</summary>
    private static QuicksilverException NotSent(QuicksilverErrorCode code, string message, WriteOptions? options, QuicksilverException e) =>
        new(code, message, options?.OperationId is null ? WriteOutcome.NotCommitted : WriteOutcome.Unknown, e) { OperationId = options?.OperationId, RetryAfter = e.RetryAfter };

    /// <param name="limit">The time that the part may take; null for the client's.</param>
    /// <returns>The history of the hub that took it.</returns>
    private ValueTask<HistoryId> PutPartAsync(
        Key key, ValueId id, long? length, int part, ReadOnlyMemory<byte> bytes, TimeSpan? limit, CancellationToken cancellation) => client.PartsUp.RunAsync(
        client.Requests, limit,
        async deadline =>
        {
            var put = Mutation.PutPart(id, part, key, bytes);
            var encoded = new ByteWriter(bytes.Length + MaxPartOverhead);
            CommandWriter.WriteTransaction(encoded, default, default, [], part == 0 ? [Mutation.PutHead(id, key, length), put] : [put]);
            var command = new WriteCommand(name.Value, encoded, this, key) { IsPart = true, Deadline = deadline };
            await client.Commits.CommitAsync(Traces.Commit, command, null, cancellation).ConfigureAwait(false);
            return command.History;
        },
        cancellation);

    /// <summary>Reads a part of a value that a key has, or had at a revision. Throws <see cref="QuicksilverException"/>: TooOld where it is gone.</summary>
    /// <param name="past">Where they are once they were removed.</param>
    /// <param name="seenAt">A position at which it was there.</param>
    internal ValueTask<ReadOnlyMemory<byte>> ReadPartAsync(
        Key key, ValueReference reference, int part, PastParts past, LogPosition seenAt, CancellationToken cancellation) => client.PartsDown.RunAsync(
        client.Requests, null,
        async deadline =>
        {
            var partKey = ValueKeys.PartOf(reference.Id, part);
            var bytes = await FindPartAsync(partKey, seenAt, deadline, cancellation).ConfigureAwait(false) ?? await past.ReadAsync(part, cancellation).ConfigureAwait(false);
            return bytes.Length == reference.LengthOf(part)
                ? bytes
                : throw new QuicksilverException(QuicksilverErrorCode.Damaged, $"Part {part} of the value of '{key}' has {bytes.Length} bytes instead of {reference.LengthOf(part)}. Write the value again, and tell the operator of the cluster.");
        },
        cancellation);

    private async ValueTask<ReadOnlyMemory<byte>?> FindPartAsync(Key partKey, LogPosition seenAt, Deadline deadline, CancellationToken cancellation)
    {
        var answer = await ReadAsync(
            (keyspace, node) =>
            {
                // As old as the row that refers to it may be: so no region has to wait for more.
                var requirement = client.SessionState.Require(s_partRead) with { AtLeast = seenAt, AllowStaleWhenCutOff = true };
                return node.GetManyAsync(ShardOf(keyspace, partKey), new(requirement, ReadBlocks.PackKeys([partKey])));
            },
            s_partRead, deadline, cancellation).ConfigureAwait(false);
        return UnpackOne(partKey, answer)?.Value;
    }
}
