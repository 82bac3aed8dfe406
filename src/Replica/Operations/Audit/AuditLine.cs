using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Quicksilver.Model;

namespace Quicksilver.Replica;

/// <summary>One line of the audit trail. docs/reference/logs-and-traces.md describes its fields.</summary>
/// <param name="Part">The end of its id: the number of a change within its revision, or a word.</param>
internal sealed record AuditLine(Revision Revision, string Part, LogTime At, string What)
{
    /// <summary>It still escapes control characters and all line breaks of Unicode.</summary>
    private static readonly JsonWriterOptions s_json = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public string? By { get; init; }

    public string? Keyspace { get; init; }

    public string? OverriddenGuards { get; init; }

    public byte[]? Key { get; init; }

    public string? Value { get; init; }

    /// <summary>A field that only some lines have, such as the length of a value that is left out.</summary>
    public (string Name, long Value)? Number { get; init; }

    /// <summary>The ID that the batches of one change share.</summary>
    public string? Batch { get; init; }

    /// <summary>A bulk transaction is one line, so that it does not delay later lines.</summary>
    public (long Puts, long Deletes, byte[] FirstKey, byte[] LastKey)? Bulk { get; init; }

    public string ToJson(HistoryId history, Revision previous, bool isLive)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(bytes, s_json);
        json.WriteStartObject();
        json.WriteString("id", $"{history}:{Revision}:{Part}");
        json.WriteNumber("previous", previous.Value);
        json.WriteString("at", DateTimeOffset.FromUnixTimeMilliseconds(At.Value).UtcDateTime);
        WriteIfSet("by", By);
        json.WriteString("what", What);
        WriteIfSet("keyspace", Keyspace);
        WriteIfSet("batch", Batch);
        WriteKey("key", Key);
        if (Bulk is { } bulk)
        {
            json.WriteNumber("puts", bulk.Puts);
            json.WriteNumber("deletes", bulk.Deletes);
            WriteKey("firstKey", bulk.FirstKey);
            WriteKey("lastKey", bulk.LastKey);
        }

        WriteIfSet("value", Value);
        if (Number is { } number)
        {
            json.WriteNumber(number.Name, number.Value);
        }

        WriteIfSet("overriddenGuards", OverriddenGuards);
        json.WriteBoolean("live", isLive);
        json.WriteEndObject();
        json.Flush();
        return Encoding.UTF8.GetString(bytes.WrittenSpan);

        void WriteKey(string name, byte[]? key)
        {
            if (key is not null && Utf8.IsValid(key))
            {
                json.WriteString(name, key);
            }
            else if (key is not null)
            {
                json.WriteBase64String($"{name}Base64", key);
            }
        }

        void WriteIfSet(string name, string? text)
        {
            if (text is not null)
            {
                json.WriteString(name, text);
            }
        }
    }
}
