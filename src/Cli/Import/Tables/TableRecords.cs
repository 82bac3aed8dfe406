using System.IO.Hashing;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Quicksilver.Cli.Commands;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Core;

namespace Quicksilver.Cli.Import;

/// <summary>Makes the records of a table or list. People edit such files, so a repeated key is reported and never wins in silence.</summary>
/// <param name="unit">What the numbers of the rows count.</param>
internal sealed class TableRecords(ImportContext context, string unit = "line")
{
    public static readonly JsonWriterOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Each warning names at most so many lines.</summary>
    private const int MaxLines = 5;

    private readonly KeyDigests<Seen> _seen = new();
    private readonly Dictionary<string, int> _warned = [];
    private readonly string _repeats = $"it repeats an earlier {unit}, and is imported once";

    private string KeyAdvice => context.Columns.Keys.Length == 1
        ? ", or repeat --key-column to join several columns into the key"
        : ", or add a --key-column, or choose a --key-separator that no cell contains";

    /// <param name="ValueHash">Odd, or 0 for a bad row.</param>
    private readonly record struct Seen(uint Line, uint ValueHash);

    /// <summary>Returns a cell that can be a key or a part of one, or throws <see cref="FormatException"/>.</summary>
    /// <param name="isText">True if the file marks the cell as text, so that its spaces are meant.</param>
    public static string KeyPart(string? cell, bool isText) => cell switch
    {
        null => throw new FormatException("its key is null"),
        _ when cell.Length == 0 || (!isText && string.IsNullOrWhiteSpace(cell)) => throw new FormatException("its key is empty"),
        _ when cell.AsSpan().ContainsAny('\r', '\n') => throw new FormatException("its key has several lines. Check the quotes"),
        _ => cell,
    };

    /// <summary>It cannot be skipped if a good row has its key, because that row would then win.</summary>
    /// <param name="key">Null if it is not known.</param>
    public ReadRecord Bad(long line, string? key, string problem)
    {
        var bytes = key is null ? null : Encoding.UTF8.GetBytes(key);
        var hasGoodRow = bytes is not null && !_seen.TryAdd(bytes, new((uint)line, 0), out var first) && first.ValueHash != 0;
        return new(line, null, problem) { Key = bytes, IsUnskippable = hasGoodRow };
    }

    /// <param name="warning">About the line; null for none.</param>
    public ReadRecord Make(
        long line, string key, byte[] value, string? warning = null, DateTimeOffset? expires = null, bool lacksValue = false)
    {
        var read = RecordReader.Try(line, () => ImportRecord.Of(Encoding.UTF8.GetBytes(key), value));
        if (read.Record is not { } record)
        {
            return Bad(line, key, read.Problem!);
        }

        read = expires is null && !lacksValue ? read : read with { Record = record with { Expires = expires, LacksValue = lacksValue } };
        if (!key.StartsWith(context.Prefix, StringComparison.Ordinal))
        {
            return read;
        }

        var hash = XxHash32.HashToUInt32(value, seed: expires?.UtcTicks.GetHashCode() ?? 0) | 1;
        if (_seen.TryAdd(record.Key.Span, new((uint)line, hash), out var first))
        {
            return warning is null ? read : read with { Warnings = Warn(line, warning).Warnings };
        }

        return first.ValueHash == hash
            ? Warn(line, _repeats)
            : Bad(line, key, $"its key '{key}' has another value on {unit} {first.Line}. Remove one of the two {unit}s{KeyAdvice}")
                with { IsUnskippable = true };
    }

    /// <summary>A line that has only a warning.</summary>
    public ReadRecord Warn(long line, string text)
    {
        var count = _warned[text] = _warned.GetValueOrDefault(text) + 1;
        ImportWarning[] warnings = count switch
        {
            <= MaxLines => [new(line, text)],
            MaxLines + 1 => [new(line, $"{text}. Further such {unit}s are not named")],
            _ => [],
        };
        return new(line, null, null) { Warnings = warnings };
    }
}
