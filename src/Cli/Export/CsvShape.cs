using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Quicksilver.Client;

namespace Quicksilver.Cli.Export;

/// <summary>The members that all values have, if an import of one column for each member gives the same bytes again.</summary>
/// <param name="Typed">The members that are not text in some row.</param>
internal sealed record CsvShape(string[] Members, HashSet<string> Typed)
{
    /// <summary>Of the names of all members. An import searches its header in the start of a file.</summary>
    private const int MaxHeaderChars = 8 * 1024;

    private static readonly JsonWriterOptions s_asImported = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Null if there are no rows, or if one does not fit.</summary>
    /// <param name="taken">Names of other columns.</param>
    /// <param name="misfit">The first row that does not fit.</param>
    public static CsvShape? Find(IEnumerable<Row> rows, string[] taken, out Row? misfit)
    {
        CsvShape? shape = null;
        var rebuilt = new ArrayBufferWriter<byte>();
        foreach (var row in rows)
        {
            misfit = row;
            try
            {
                using var value = row.Entry.Value.Span is [(byte)'{', ..] ? JsonDocument.Parse(row.Entry.Value) : null;
                if (value is null || (shape ??= Of(value.RootElement, taken))?.TryRebuild(value.RootElement, rebuilt) != true
                    || !rebuilt.WrittenSpan.SequenceEqual(row.Entry.Value.Span))
                {
                    return null;
                }
            }
            catch (Exception e) when (e is JsonException or InvalidOperationException)
            {
                // The second is for a string that is not valid Unicode.
                return null;
            }
        }

        misfit = null;
        return shape;
    }

    private static CsvShape? Of(JsonElement value, string[] taken)
    {
        string[] names = [.. value.EnumerateObject().Select(member => member.Name)];
        var distinct = new HashSet<string>(taken, StringComparer.OrdinalIgnoreCase);
        return names.Length > 0 && names.Sum(name => name.Length + 1) <= MaxHeaderChars
            && names.All(name => IsName(name) && distinct.Add(name))
            ? new(names, [])
            : null;
    }

    /// <summary>True if an import reads the name of a column as it is, and a spreadsheet takes it for text.</summary>
    public static bool IsName(string name) => name.Length > 0 && (char.IsLetterOrDigit(name[0]) || name[0] is '_' or '$')
        && !char.IsWhiteSpace(name[^1]) && !name.Any(letter => char.IsControl(letter) || letter is '"' or ';' or ',' or '\uFFFF');

    private bool TryRebuild(JsonElement value, ArrayBufferWriter<byte> rebuilt)
    {
        rebuilt.ResetWrittenCount();
        using var json = new Utf8JsonWriter(rebuilt, s_asImported);
        json.WriteStartObject();
        foreach (var name in Members)
        {
            if (!value.TryGetProperty(name, out var member))
            {
                return false;
            }

            json.WritePropertyName(name);
            if (member.ValueKind != JsonValueKind.String)
            {
                Typed.Add(name);
                json.WriteRawValue(member.GetRawText(), skipInputValidation: true);
            }
            else if (member.GetString() is { } text && CsvExport.IsText(text))
            {
                json.WriteStringValue(text);
            }
            else
            {
                return false;
            }
        }

        json.WriteEndObject();
        return true;
    }
}
