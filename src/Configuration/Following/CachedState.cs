using Quicksilver.Model;

namespace Quicksilver.Configuration;

/// <summary>The content of the cache file of settings or flags: the rows that the application has used, which may be older than the cursor.</summary>
internal sealed record CachedState(WatchCursor Cursor, IEnumerable<Row> Rows)
{
    public static CachedState Read(BinaryReader file)
    {
        var cursor = WatchCursor.TryParse(file.ReadString(), out var parsed) ? parsed : throw new InvalidDataException("It is corrupted.");

        // The revision is that of the cursor.
        file.ReadInt64();
        var rows = new Row[file.ReadInt32()];
        for (var i = 0; i < rows.Length; i++)
        {
            rows[i] = new(file.ReadString(), file.ReadBoolean() ? file.ReadString() : null, file.ReadInt64());
        }

        return new(cursor, rows);
    }

    public void Write(BinaryWriter file)
    {
        Row[] rows = [.. Rows];
        file.Write(Cursor.ToString());
        file.Write(Cursor.Position.Revision.Value);
        file.Write(rows.Length);
        foreach (var row in rows)
        {
            file.Write(row.Key);
            file.Write(row.Text is not null);
            if (row.Text is not null)
            {
                file.Write(row.Text);
            }

            file.Write(row.Revision);
        }
    }
}
