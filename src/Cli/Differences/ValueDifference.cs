using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Quicksilver.Cli.Apply;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Differences;

/// <summary>
/// Shows people how a value changes: JSON by members, text by lines, long lines by words, and other bytes by their size. The kind
/// comes from the content, so that a plan and a rollout, which knows no files, show the same.
/// </summary>
internal sealed class ValueDifference
{
    /// <summary>A longer value, or changed part of one, is shown by its size.</summary>
    private const int MaxPartLength = 256 * 1024;
    private const int MaxPartLines = 5_001;

    /// <summary>After this much output for one value, further changes are left out.</summary>
    private const int MaxOutputLength = 4 * MaxPartLength;
    private const int MaxOutputLines = 2 * MaxPartLines;

    private const int LongLine = 200;
    private const int ContextLines = 2;
    private const int ContextLength = 40;
    private const string Gap = "\n  ...";

    private readonly StringBuilder _output = new();
    private int _lines;
    private bool _isCut;

    /// <summary>Lines that each begin with a line end. Loads large values.</summary>
    /// <param name="before">Null for a new key.</param>
    /// <param name="after">Null for a deleted key.</param>
    public static async Task<string> DescribeAsync(Entry? before, Entry? after, CancellationToken cancellation)
    {
        if (before is not null && after is not null)
        {
            (before, after) = (await before.LoadAsync(cancellation), await after.LoadAsync(cancellation));
            if (before.HasValue(after.Value.Span))
            {
                return "\n  (the value is the same)";
            }
        }

        var difference = new ValueDifference();
        var (old, fresh) = (TextOf(before), TextOf(after));
        if (old is null || fresh is null)
        {
            difference.AddWhole('-', before, old);
            difference.AddWhole('+', after, fresh);
        }
        else
        {
            (old, fresh) = InOneLayout(old, fresh);
            difference.AddLines(old + '\n', fresh + '\n');
        }

        return difference._output.Append(difference._isCut ? $"{Gap} (more changes are not shown)" : "").ToString();
    }

    private static string? TextOf(Entry? entry) =>
        entry is { IsLeftOut: false } && CheckedOutText.IsText(entry.Value.Span) ? entry.Text : null;

    /// <summary>JSON in one line, as <c>qs flag</c> writes it, is indented, unless the layout is all that differs.</summary>
    private static (string, string) InOneLayout(string old, string fresh)
    {
        var (oldHasLines, freshHasLines) = (old.AsSpan().TrimEnd().Contains('\n'), fresh.AsSpan().TrimEnd().Contains('\n'));
        var isNeeded = oldHasLines != freshHasLines || (!oldHasLines && Math.Max(old.Length, fresh.Length) > LongLine);
        return isNeeded && Indent(old) is { } one && Indent(fresh) is { } other && one != other ? (one, other) : (old, fresh);
    }

    /// <summary>Null if it is not JSON, or a large value.</summary>
    private static string? Indent(string text)
    {
        if (text.Length > Limits.MaxValueBytes)
        {
            return null;
        }

        try
        {
            using var document = JsonDocument.Parse(text, TextFile.JsonOptions);
            using var bytes = new MemoryStream();
            using var json = new Utf8JsonWriter(
                bytes, new() { Indented = true, NewLine = "\n", Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
            document.WriteTo(json);
            json.Flush();
            return Encoding.UTF8.GetString(bytes.ToArray());
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    private void AddWhole(char sign, Entry? entry, string? text)
    {
        if (entry is not null)
        {
            Add(sign, text ?? SizeOf(entry.Length));
        }
    }

    /// <summary>Both end with LF. A line ends only there, so that a difference in line ends is visible.</summary>
    private void AddLines(string before, string after)
    {
        int? shown = null;
        foreach (var change in FindChanges(before, after, "\n"))
        {
            AddContext(before.AsSpan((shown ?? 0)..change.OldStart), shown is null ? 0 : ContextLines, ContextLines);
            var (old, fresh) = (before[change.OldStart..change.OldEnd], after[change.NewStart..change.NewEnd]);
            if (HasLongLine(old) && HasLongLine(fresh))
            {
                AddWords(old[..^1], fresh[..^1]);
            }
            else
            {
                foreach (var (sign, lines) in new[] { ('-', old), ('+', fresh) }.Where(side => side.Item2.Length > 0))
                {
                    Add(sign, lines[..^1]);
                }
            }

            shown = change.OldEnd;
        }

        AddContext(_isCut ? "" : before.AsSpan(shown ?? 0), ContextLines, 0);
    }

    private static bool HasLongLine(string lines) => lines.Split('\n').Any(line => line.Length > LongLine);

    private IEnumerable<TextChange> FindChanges(string before, string after, string ends) =>
        TextChanges.Find(before, after, ends).TakeWhile(_ => !(_isCut = _lines >= MaxOutputLines || _output.Length >= MaxOutputLength));

    private void AddContext(ReadOnlySpan<char> lines, int first, int last)
    {
        var count = lines.Count('\n');
        for (var i = 0; i < count; i++)
        {
            var line = lines[..lines.IndexOf('\n')];
            lines = lines[(line.Length + 1)..];
            if (i < first || i >= count - last)
            {
                Add('|', line.Length > LongLine ? Excerpt(line, 0, ContextLength) : line.ToString());
            }
            else if (i == first)
            {
                _output.Append(Gap);
            }
        }
    }

    private void AddWords(string before, string after)
    {
        // Changes that are near each other share an excerpt.
        TextChange? open = null;
        foreach (var change in FindChanges(before, after, "\n\t ,;&|/"))
        {
            if (open is { } near && change.OldStart - near.OldEnd < 2 * ContextLength && change.OldEnd - near.OldStart < 5 * LongLine)
            {
                open = near with { OldEnd = change.OldEnd, NewEnd = change.NewEnd };
                continue;
            }

            AddExcerpts(before, after, open);
            open = change;
        }

        AddExcerpts(before, after, open);
    }

    private void AddExcerpts(string before, string after, TextChange? change)
    {
        if (change is not var (oldStart, oldEnd, newStart, newEnd))
        {
            return;
        }

        // One word can be as long as the value.
        var equal = before.AsSpan(oldStart..oldEnd).CommonPrefixLength(after.AsSpan(newStart..newEnd));
        (oldStart, newStart) = (oldStart + equal, newStart + equal);
        while (oldEnd > oldStart && newEnd > newStart && before[oldEnd - 1] == after[newEnd - 1])
        {
            (oldEnd, newEnd) = (oldEnd - 1, newEnd - 1);
        }

        Add('-', Excerpt(before, oldStart, oldEnd));
        Add('+', Excerpt(after, newStart, newEnd));
    }

    private static string Excerpt(ReadOnlySpan<char> text, int start, int end)
    {
        (start, end) = (Math.Max(0, start - ContextLength), Math.Min(text.Length, end + ContextLength));
        start -= char.IsLowSurrogate(text[start]) ? 1 : 0;
        end += char.IsHighSurrogate(text[end - 1]) ? 1 : 0;
        return $"{(start > 0 ? "..." : "")}{text[start..end]}{(end < text.Length ? "..." : "")}";
    }

    /// <summary>Every line has a sign, so that no value can pass for a step, or for a command to the pipeline that reads the log.</summary>
    private void Add(char sign, string text)
    {
        var lines = text.AsSpan().Count('\n') + 1;
        _lines += lines;
        foreach (var line in text.Length > MaxPartLength || lines > MaxPartLines
            ? [SizeOf(Encoding.UTF8.GetByteCount(text))]
            : text.Split('\n'))
        {
            _output.Append("\n  ").Append(sign).Append(' ').AppendJoin('\t', line.Split('\t').Select(Terminal.Line));
        }
    }

    private static string SizeOf(int bytes) => $"({bytes} bytes, not shown)";
}
