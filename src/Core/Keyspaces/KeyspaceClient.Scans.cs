using System.Runtime.CompilerServices;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <content>Scans: of rows, and of what they are without their values.</content>
internal sealed partial class KeyspaceClient
{
    /// <inheritdoc/>
    public IAsyncEnumerable<Row> ScanAsync(ScanOptions? options, CancellationToken cancellation)
    {
        options ??= new();
        return options.Read is { WithLargeValues: true } ? LoadEachAsync(options, cancellation) : ScanAllAsync<Row>(options, ScanPageAsync, cancellation);
    }

    /// <summary>Reads large values when their rows are wanted, so that one is in memory at a time.</summary>
    private async IAsyncEnumerable<Row> LoadEachAsync(ScanOptions options, [EnumeratorCancellation] CancellationToken cancellation)
    {
        options = options with { Read = options.Read with { WithLargeValues = false } };
        await foreach (var row in ScanAllAsync<Row>(options, ScanPageAsync, cancellation).ConfigureAwait(false))
        {
            yield return row.Entry.IsLeftOut ? row with { Entry = await row.Entry.LoadAsync(cancellation).ConfigureAwait(false) } : row;
        }
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<RowHead> ScanKeysAsync(ScanOptions? options, CancellationToken cancellation) =>
        ScanAllAsync<RowHead>(options ?? new(), ScanKeysPageAsync, cancellation);

    private static async IAsyncEnumerable<TRow> ScanAllAsync<TRow>(
        ScanOptions options, Func<ScanOptions, ReadOnlyMemory<byte>, CancellationToken, ValueTask<ScanPage<TRow>>> next,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        ReadOnlyMemory<byte> cursor = default;
        do
        {
            var page = await next(options, cursor, cancellation).ConfigureAwait(false);
            foreach (var row in page.Rows)
            {
                yield return row;
            }

            cursor = page.Cursor;
            if (options.Read.Consistency == ReadConsistency.Eventual)
            {
                // Later pages must not be older than the first.
                var read = options.Read with { Consistency = ReadConsistency.Session, Position = page.Position, IsContinuation = true };
                options = options with { Read = read };
            }
        }
        while (!cursor.IsEmpty);
    }

    /// <inheritdoc/>
    public async ValueTask<ScanPage<Row>> ScanPageAsync(ScanOptions options, ReadOnlyMemory<byte> cursor, CancellationToken cancellation)
    {
        var page = await ReadPageAsync<Row>(options, ScanFlags.None, cursor, (key, row, at) => new Row(key, ToEntry(key, row, at)), cancellation).ConfigureAwait(false);
        for (var i = 0; options.Read.WithLargeValues && i < page.Rows.Count; i++)
        {
            if (page.Rows[i].Entry.IsLeftOut)
            {
                // The list is this method's own.
                ((List<Row>)page.Rows)[i] = page.Rows[i] with { Entry = await page.Rows[i].Entry.LoadAsync(cancellation).ConfigureAwait(false) };
            }
        }

        return page;
    }

    /// <inheritdoc/>
    public ValueTask<ScanPage<RowHead>> ScanKeysPageAsync(ScanOptions options, ReadOnlyMemory<byte> cursor, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(options);
        return options.WithMetadata
            ? ReadPageAsync<RowHead>(
                options, ScanFlags.KeysOnly | ScanFlags.WithMetadata, cursor,
                static (key, row, _) => new RowHead(key, row.Revision) { ExpiresAt = ToTime(row.ExpiresAt), Metadata = row.Metadata.ToArray() }, cancellation)
            : ReadPageAsync<RowHead>(
                options, ScanFlags.KeysOnly, cursor,
                static (key, row, _) => new RowHead(key, row.Revision) { ExpiresAt = ToTime(row.ExpiresAt) }, cancellation);
    }

    /// <inheritdoc/>
    public ValueTask<KeyspaceSize> GetSizeAsync(string prefix, ReadOptions? options, CancellationToken cancellation) =>
        SizeRead.RunAsync(this, prefix, options ?? ReadOptions.Session, cancellation);

    private delegate TRow RowParser<out TRow>(Key key, RowContent row, LogPosition at);

    private async ValueTask<ScanPage<TRow>> ReadPageAsync<TRow>(
        ScanOptions options, ScanFlags flags, ReadOnlyMemory<byte> cursor, RowParser<TRow> read, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (options.PageSize is < 1 or > Limits.MaxScanRows)
        {
            throw new ArgumentException($"PageSize is {options.PageSize}; it must be 1 to {Limits.MaxScanRows}.", nameof(options));
        }

        if (options.Prefix.Length > Limits.MaxKeyBytes || options.Start.Length > Limits.MaxKeyBytes || options.End.Length > Limits.MaxKeyBytes)
        {
            throw new ArgumentException($"Prefix, start and end have at most {Limits.MaxKeyBytes} bytes.", nameof(options));
        }

        ArgumentNullException.ThrowIfNull(options.Read, nameof(options));
        options.Read.ThrowIfUnusable(nameof(options));
        if (cursor.Length > MaxCursorBytes)
        {
            // As a node says it of any other that is none. One that is too large for a message would cost the connection instead.
            throw new QuicksilverException(QuicksilverErrorCode.InvalidRequest, $"The cursor has {cursor.Length} bytes; no cursor of a scan has more than {MaxCursorBytes}.");
        }

        using var span = StartSpan(Traces.Scan);
        try
        {
            return await AskForPageAsync(options, flags, cursor, read, cancellation).ConfigureAwait(false);
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.TooOld)
        {
            // The usual advice for this status is about watches.
            var overtaken = new QuicksilverException(e.Code, $"{ScanCursor.Overtaken}.");
            span.Fails(overtaken);
            throw overtaken;
        }
        catch (Exception e) when (span.Fails(e))
        {
            throw;
        }
    }

    private async ValueTask<ScanPage<TRow>> AskForPageAsync<TRow>(
        ScanOptions options, ScanFlags flags, ReadOnlyMemory<byte> cursor, RowParser<TRow> read, CancellationToken cancellation)
    {
        flags |= options.Reverse ? ScanFlags.Reverse : ScanFlags.None;
        var answer = await ReadAsync(
            (keyspace, node) => node.ScanAsync(
                keyspace.Id,
                Binding.ContinueIn(keyspace, new(
                    Require(options.Read, null), new(options.Prefix), new(options.Start), new(options.End), options.PageSize, new(cursor))
                {
                    Flags = flags, AcceptsMixedPages = options.AcceptsMixedPages,
                })),
            options.Read, client.Requests.Begin(options.Read.Deadline), cancellation).ConfigureAwait(false);
        return new(Unpack(answer, read), answer.Cursor.Memory, answer.Context.Position);
    }

    /// <summary>The rows of a page, as the changes that make them.</summary>
    internal List<Change> ToPuts(ScanAnswer answer) => Unpack<Change>(answer, (key, row, at) => new Change.Put(key, ToEntry(key, row, at)));

    private static List<TRow> Unpack<TRow>(ScanAnswer answer, RowParser<TRow> read)
    {
        var rows = new List<TRow>();
        var reader = new ByteReader(answer.Rows.Span);
        for (var left = reader.ReadCount(Limits.MaxScanRows, "the number of rows"); left > 0; left--)
        {
            var key = ReadBlocks.ReadScanned(ref reader, out var row);
            rows.Add(read(Key.From(key), row, answer.Context.Position));
        }

        return rows;
    }
}
