using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Export;

/// <summary>
/// Reads the rows that a prefix has at one revision, while others write. It takes the initial state of a watch: the pages of a scan, and
/// the changes between the first page and the last. So it needs no earlier values and no hub, and survives a change of the node.
/// </summary>
/// <param name="patience">How long it waits for a revision whose large values it can read.</param>
internal sealed class RevisionReader(IKeyspace keyspace, ReadOnlyMemory<byte> prefix, SortedRows rows, TimeSpan patience)
{
    /// <summary>A read starts again if the change log no longer has the changes since its first page.</summary>
    private const int MaxAttempts = 3;

    /// <summary>Keys whose large value was replaced before it was read. The change that has replaced it is still to come.</summary>
    private readonly HashSet<Key> _incomplete = [];
    private volatile QuicksilverException? _trouble;

    /// <summary>Fills the rows, and returns their revision. That is at least as new as <paramref name="read"/> asks for.</summary>
    public async Task<Revision> ReadAsync(ReadOptions read, CancellationToken cancellation)
    {
        // A watch has no consistency of its own, but starts no earlier than what its session has seen.
        await keyspace.ScanKeysPageAsync(new() { Prefix = prefix, PageSize = 1, Read = read }, default, cancellation);
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            try
            {
                if (await TryReadAsync(stop) is { } revision)
                {
                    return revision;
                }
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested && _trouble is { } trouble)
            {
                throw trouble;
            }

            rows.Clear();
            _incomplete.Clear();
        }

        throw new QuicksilverException(
            QuicksilverErrorCode.TooOld,
            $"'{keyspace.Name}' changed during the export, and the change log no longer had these changes, {MaxAttempts} times. "
            + "Export it while fewer keys change, or let the nodes retain a longer change log.");
    }

    private async Task<Revision?> TryReadAsync(CancellationTokenSource stop)
    {
        var options = new WatchOptions
        {
            Prefix = prefix, WithInitialState = true, WithLargeValues = false,

            // A request has failed for as long as --timeout permits. The watch would retry for ever.
            Trouble = trouble =>
            {
                _trouble = trouble;
                stop.Cancel();
            },
        };
        await foreach (var told in keyspace.WatchAsync(options, stop.Token))
        {
            foreach (var change in told.ChangesOf())
            {
                await ApplyAsync(change, stop.Token);
            }

            switch (told)
            {
                case WatchEvent.TooOld:
                    return null;
                case WatchEvent.Loaded or WatchEvent.Changed when _incomplete.Count == 0:
                    return told.Cursor.Position.Revision;
                case WatchEvent.Loaded:
                    stop.CancelAfter(patience);
                    break;
            }
        }

        throw new QuicksilverException(QuicksilverErrorCode.KeyspaceNotFound, $"Keyspace '{keyspace.Name}' was deleted during the export.");
    }

    private async ValueTask ApplyAsync(Change change, CancellationToken cancellation)
    {
        if (_incomplete.Count > 0)
        {
            _incomplete.RemoveWhere(key => change switch
            {
                Change.PrefixDeleted deleted => key.Span.StartsWith(deleted.Prefix.Span),
                Change.Deleted deleted => key == deleted.Key,
                _ => key == ((Change.Put)change).Key,
            });
        }

        if (change is not Change.Put { Entry.IsLeftOut: true } put)
        {
            rows.Apply(change);
            return;
        }

        try
        {
            rows.Apply(put with { Entry = await put.Entry.LoadAsync(cancellation) });
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.TooOld)
        {
            _incomplete.Add(put.Key);
            _trouble = new(e.Code, $"The large value of '{put.Key}' is replaced faster than it can be read. Pause its writer, and retry.");
        }
    }
}
