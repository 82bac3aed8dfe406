using System.IO.Hashing;
using System.Text;
using Quicksilver.Cli.Commands;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Client;

namespace Quicksilver.Cli.Import;

/// <summary>Makes the records of a table or list. People edit such files, so a repeated key is reported and never wins in silence.</summary>
internal sealed class TableRecords(ImportContext context)
{
    /// <summary>Each warning names at most so many lines.</summary>
    private const int MaxLines = 5;

    private readonly KeyDigests<Seen> _seen = new();
    private readonly Dictionary<string, int> _warned = [];

    private readonly record struct Seen(uint Line, uint ValueHash);

    /// <param name="warning">About the line; null for none.</param>
    public ReadRecord Make(long line, string key, byte[] value, string? warning = null)
    {
        var read = RecordReader.Try(line, () => ImportRecord.Of(Encoding.UTF8.GetBytes(key), value));
        if (read.Record is not { } record || !key.StartsWith(context.Prefix, StringComparison.Ordinal))
        {
            return read;
        }

        var hash = XxHash32.HashToUInt32(value);
        if (_seen.TryAdd(record.Key.Span, new((uint)line, hash), out var first))
        {
            return warning is null ? read : read with { Warnings = Warn(line, warning).Warnings };
        }

        return first.ValueHash == hash
            ? Warn(line, "it repeats an earlier line, and is imported once")
            : new(line, null, $"its key '{key}' has another value on line {first.Line}. Remove one of the two lines");
    }

    /// <summary>A line that has only a warning.</summary>
    public ReadRecord Warn(long line, string text)
    {
        var count = _warned[text] = _warned.GetValueOrDefault(text) + 1;
        ImportWarning[] warnings = count switch
        {
            <= MaxLines => [new(line, text)],
            MaxLines + 1 => [new(line, $"{text}. Further such lines are not named")],
            _ => [],
        };
        return new(line, null, null) { Warnings = warnings };
    }
}
