using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Core;

namespace Quicksilver.Cli.Tests;

/// <summary>
/// Goal: export and import need little more memory than a large value has. Method: the bytes that this thread takes for one value, which no other test changes.
/// </summary>
public sealed class LargeRowTests
{
    private const int Bytes = 10 * 1024 * 1024 + 1;

    private static readonly DateTimeOffset Expiry = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private static readonly JsonWriterOptions Format = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    [Fact]
    public void A_large_value_is_written_piece_by_piece_and_read_back_without_a_second_copy()
    {
        var value = new byte[Bytes];
        new Random(1).NextBytes(value);
        using var line = new MemoryStream(2 * Bytes);
        var written = Allocated(() =>
        {
            using var json = new Utf8JsonWriter(line, Format);
            json.WriteStartObject();
            RowJson.WriteToStream(json, "k"u8, new(value, "m"u8.ToArray(), new(7)) { ExpiresAt = Expiry });
            json.WriteEndObject();
        });
        Assert.InRange(written, 0, Bytes / 10);

        ImportRecord? record = null;
        Assert.InRange(Allocated(() => record = ImportRecord.Parse(line.GetBuffer().AsSpan(0, (int)line.Length))), Bytes, 1.1 * Bytes);
        Assert.Equal(("k", "m", Expiry), (record!.Key.ToString(), Encoding.UTF8.GetString(record.Metadata), record.Expires));
        Assert.Equal(value, record.Value);
    }

    [Fact]
    public void A_large_text_is_read_without_a_second_copy()
    {
        var line = Encoding.UTF8.GetBytes($$"""{"key":"k","value":"{{new string('x', Bytes)}}"}""");
        ImportRecord? record = null;
        Assert.InRange(Allocated(() => record = ImportRecord.Parse(line)), Bytes, 1.1 * Bytes);
        Assert.Equal(Bytes, record!.Value.Length);
    }

    private static long Allocated(Action action)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        action();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }
}
