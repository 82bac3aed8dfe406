using System.Text.Json;
using Quicksilver.Cli.Commands;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>Says what an import would change, a line for each key as a watch would print it, and changes nothing.</summary>
internal sealed class Preview(Invocation run, IKeyspace keyspace)
{
    /// <summary>Keys that are compared at once, unless their values have more bytes than this.</summary>
    private const int BatchSize = 500;
    private const int MaxBatchBytes = 1024 * 1024;

    /// <summary>Of large values it is enough to know their hashes.</summary>
    private static readonly ReadOptions s_options = ReadOptions.Linearizable with { WithLargeValues = false };

    private readonly Dictionary<Key, ImportRecord> _batch = [];
    private long _batchBytes;

    public long Put { get; private set; }

    public long Unchanged { get; private set; }

    public long Deleted { get; private set; }

    public async Task AddAsync(ImportRecord record)
    {
        // The last one of a key counts.
        _batch[record.Key] = record;
        _batchBytes += record.Value.Length;
        if (_batch.Count == BatchSize || _batchBytes > MaxBatchBytes)
        {
            await CompareAsync();
        }
    }

    public async Task CompareAsync()
    {
        if (_batch.Count == 0)
        {
            return;
        }

        var records = _batch.Values.ToList();
        var found = await keyspace.GetManyAsync([.. records.Select(record => record.Key)], s_options, run.Cancellation);
        foreach (var (record, entry) in records.Zip(found))
        {
            if (record.Event == ImportEvent.Deleted ? entry is null : IsAsIn(record, entry))
            {
                Unchanged++;
            }
            else if (record.Event == ImportEvent.Deleted)
            {
                Delete(record.Key);
            }
            else
            {
                Put++;
                Say(run, "put", record.Key);
            }
        }

        _batch.Clear();
        _batchBytes = 0;
    }

    /// <summary>As the hub decides: where either of them expires, the time to live begins anew.</summary>
    private static bool IsAsIn(ImportRecord record, Entry? entry) =>
        entry is { ExpiresAt: null } && record.Expires is null && entry.HasValue(record.Value) && entry.Metadata.Span.SequenceEqual(record.Metadata);

    public void Delete(Key key)
    {
        Deleted++;
        Say(run, "deleted", key);
    }

    /// <summary>Prints what would happen to a key.</summary>
    /// <param name="detail">Follows the key in the output for people.</param>
    /// <param name="writeDetail">Adds the same to the output for scripts.</param>
    public static void Say(Invocation run, string what, Key key, string detail = "", Action<Utf8JsonWriter>? writeDetail = null)
    {
        if (run.Json)
        {
            run.WriteJson(json =>
            {
                json.WriteString("event", what);
                RowJson.WriteBytes(json, "key", key.Span);
                writeDetail?.Invoke(json);
            });
        }
        else
        {
            run.WriteLine($"{what}\t{NamedFlag.Shown(key.ToString())}{detail}");
        }
    }
}
