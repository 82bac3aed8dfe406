namespace Quicksilver.Core;

/// <summary>The rows of one comparison.</summary>
internal sealed class ImportBatch
{
    public List<ImportRow> Rows { get; } = [];

    /// <summary>Of keys, values and metadata.</summary>
    public int Bytes { get; private set; }

    /// <summary>The line of its first row; null if it has none.</summary>
    public long? FirstLine => Rows.Count > 0 ? Rows[0].Line : null;

    /// <summary>The timestamp of its first row.</summary>
    public long StartedAt { get; private set; }

    /// <summary>The comparison includes the import's own batches up to this number.</summary>
    public long After { get; set; }

    public void Add(ImportRow row, TimeProvider time)
    {
        StartedAt = Rows.Count == 0 ? time.GetTimestamp() : StartedAt;
        Rows.Add(row);
        Bytes += row.Bytes;
    }

    /// <summary>True if the rows of a live input have waited long enough.</summary>
    public bool IsDue(ImportSettings settings) =>
        settings.IsLive && Rows.Count > 0 && settings.Time.GetElapsedTime(StartedAt) > ImportSettings.MaxAge;
}
