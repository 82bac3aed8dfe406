using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <content>Reads of one key, alone or merged.</content>
internal sealed partial class KeyspaceClient
{
    // By consistency, and whether an old state will do.
    private readonly GetBatcher?[] _batchers = new GetBatcher?[8];
    private SingleGet? _idleGet;

    /// <inheritdoc/>
    public ValueTask<Entry?> GetAsync(Key key, ReadOptions? options, CancellationToken cancellation)
    {
        ThrowIfEmpty(key);
        options ??= ReadOptions.Session;
        options.ThrowIfUnusable(nameof(options));
        cancellation.ThrowIfCancellationRequested();
        var deadline = client.Requests.Begin(options.Deadline);
        return client.Requests.Measure("get").Of(
            Traces.Source.HasListeners() ? GetTracedAsync(key, options, deadline, cancellation) : GetAsync(key, options, deadline, cancellation));
    }

    private ValueTask<Entry?> GetAsync(Key key, ReadOptions options, Deadline deadline, CancellationToken cancellation) =>
        client.MergesReads && options is { Position: null, WithLargeValues: true } && client.Requests.IsUsual(options.Deadline) && BatcherOf(options) is { } batcher
            ? batcher.GetAsync(key, deadline, cancellation)
            : GetAloneAsync(key, options, deadline, cancellation);

    private async ValueTask<Entry?> GetTracedAsync(Key key, ReadOptions options, Deadline deadline, CancellationToken cancellation)
    {
        using var span = StartSpan(Traces.Get);
        span?.SetTag(Traces.KeysTag, 1);
        try
        {
            return await GetAsync(key, options, deadline, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (span.Fails(e))
        {
            throw;
        }
    }

    /// <summary>Gets that ask for the same share one; null for a consistency that there is none of.</summary>
    private GetBatcher? BatcherOf(ReadOptions options)
    {
        var index = (2 * (int)options.Consistency) + (options.AllowStaleWhenCutOff ? 1 : 0);
        if (index >= _batchers.Length)
        {
            return null;
        }

        return Volatile.Read(ref _batchers[index]) is { } batcher
            ? batcher
            : Interlocked.CompareExchange(ref _batchers[index], Make(options), null) ?? _batchers[index]!;
    }

    private GetBatcher Make(ReadOptions options) => new(
        (key, deadline, cancellation) => ReadOneAsync(key, options, mayDefer: true, deadline, cancellation),
        async (keys, entries, deadline) =>
        {
            // What a session must see is asked when the call is made, so it covers whoever joined.
            var answer = await ReadRowsAsync(keys, options, mayDefer: true, deadline, CancellationToken.None).ConfigureAwait(false);
            return Unpack(answer, keys, AllOf(keys), entries, mayDefer: true);
        },
        (key, deadline, cancellation) => ReadOneAsync(key, options, mayDefer: false, deadline, cancellation));

    private async ValueTask<Entry?> GetAloneAsync(Key key, ReadOptions options, Deadline deadline, CancellationToken cancellation)
    {
        var entry = await ReadOneAsync(key, options, mayDefer: false, deadline, cancellation).ConfigureAwait(false);
        return entry is { IsLeftOut: true } && options.WithLargeValues ? await entry.LoadAsync(cancellation).ConfigureAwait(false) : entry;
    }

    /// <summary>Reads a key, without a large value.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<Entry?> ReadOneAsync(Key key, ReadOptions options, bool mayDefer, Deadline deadline, CancellationToken cancellation)
    {
        var get = Interlocked.Exchange(ref _idleGet, null) ?? new(client.SessionState);
        get.Read = (key, options, mayDefer);
        var answer = await client.Requests.ReadAsync(get.Call, this, client.SessionState, options, deadline, cancellation).ConfigureAwait(false);
        Volatile.Write(ref _idleGet, get);
        return UnpackOne(key, answer, mayDefer);
    }

    private Entry? UnpackOne(Key key, GetManyAnswer answer, bool mayDefer = false)
    {
        var reader = new ByteReader(answer.Rows.Span);
        if (reader.ReadCount(Limits.MaxKeysPerRead, "the number of rows") != 1)
        {
            throw reader.Malformed("the answer has another number of rows than the request has keys");
        }

        return ReadBlocks.ReadRow(ref reader, out var row) switch
        {
            RowState.Found => ToEntry(key, row, answer.Context.Position, client.IsRemote ? answer.Rows.Memory : default),
            RowState.Absent => null,
            RowState.Deferred when mayDefer => GetBatcher.Deferred,
            _ => throw reader.Malformed("the only row of an answer is to be asked for again"),
        };
    }

    private ValueTask<GetManyAnswer> ReadRowsAsync(IReadOnlyList<Key> keys, ReadOptions options, bool mayDefer, Deadline deadline, CancellationToken cancellation) => client.Requests.ReadAsync(
        (keyspace, node) => node.GetManyAsync(ShardOf(keyspace, keys[0]), new(Require(options, null), ReadBlocks.PackKeys(keys)) { MayDefer = mayDefer }),
        this, client.SessionState, options, deadline, cancellation);
}
