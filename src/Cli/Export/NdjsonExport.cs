using System.Text.Encodings.Web;
using System.Text.Json;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Export;

/// <summary>Writes rows as one JSON object on each line. That holds any row.</summary>
internal static class NdjsonExport
{
    private static readonly JsonWriterOptions s_format = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The last line of an export that has failed. No import takes it for a record.</summary>
    public static ReadOnlySpan<byte> Incomplete => "{\"error\":\"this export is not complete\"}\n"u8;

    public static void Write(IEnumerable<Row> rows, Stream output)
    {
        // A writer flushes its stream, so only a large value goes directly to the output.
        using var line = new MemoryStream();
        using var json = new Utf8JsonWriter(line, s_format);
        foreach (var (key, entry) in rows)
        {
            line.SetLength(0);
            json.Reset(entry.Length > Limits.MaxValueBytes ? output : line);
            json.WriteStartObject();
            RowJson.WriteToStream(json, key.Span, entry);
            json.WriteEndObject();
            json.Flush();
            line.WriteByte((byte)'\n');
            line.WriteTo(output);
        }
    }
}
