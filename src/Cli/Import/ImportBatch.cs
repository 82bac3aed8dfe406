using Quicksilver.Cli.Ndjson;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>The records of one transaction of an import.</summary>
/// <param name="number">Counts the batches of the import, from 1.</param>
internal sealed class ImportBatch(long number)
{
    public long Number => number;

    public List<ImportRecord> Records { get; } = [];

    /// <summary>Of keys, values and metadata.</summary>
    public int Bytes { get; private set; }

    /// <summary>The line or record of the file with which it starts.</summary>
    public long First { get; private set; }

    /// <summary>The batches up to this number must be written before it is sent.</summary>
    public long After { get; set; }

    public static int SizeOf(ImportRecord record) => record.Key.Span.Length + record.Value.Length + record.Metadata.Length;

    public void Add(ImportRecord record, long line)
    {
        First = Records.Count == 0 ? line : First;
        Records.Add(record);
        Bytes += SizeOf(record);
    }

    public List<Mutation> ToMutations() => Records.ConvertAll(record => record.Event switch
    {
        ImportEvent.Put => Mutation.Put(record.Key, record.Value, record.Metadata, TimeLeft(record)),
        ImportEvent.PrefixDeleted => Mutation.DeletePrefix(record.Key),
        _ => Mutation.Delete(record.Key),
    });

    /// <summary>At least the shortest there is: it may have been over a moment ago. One that is beyond all limits goes as late as it may.</summary>
    private static TimeSpan? TimeLeft(ImportRecord record) => record.Expires is { } expires
        ? TimeSpan.FromMilliseconds(Math.Clamp((expires - TimeProvider.System.GetUtcNow()).TotalMilliseconds, 1, Limits.MaxTimeToLive.TotalMilliseconds))
        : null;
}
