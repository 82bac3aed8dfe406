using System.Text.Json;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Finds the columns that an import would drop: members of JSON objects that most stored rows have, and that none of the rows has
/// which replace them. A sample shows the columns, so a usual import parses no row after it.
/// </summary>
internal sealed class VanishedColumns(ImportSettings settings)
{
    /// <summary>Fewer objects may be documents, whose members come and go.</summary>
    public const int ManyRows = 10;

    /// <summary>A single plain value may be a key that somebody has put by hand.</summary>
    private const int MinPlainRows = 2;

    private const int SampleRows = 1_000, MaxNames = 10_000, MaxShown = 5;

    /// <summary>Stands for the column of a value that is no JSON object. Users call it <c>value</c>.</summary>
    private const string Plain = "\0";

    /// <summary>How many stored rows of the sample have a name; -1 once a new row has had it.</summary>
    private readonly Dictionary<string, int> _rowsWith = [];
    private int _rows;

    /// <summary>For a row that has been compared.</summary>
    public void Add(ImportRow row)
    {
        if ((_rows == SampleRows && _rowsWith.Count == 0) || settings.MinColumnRows is null || !row.IsPut || row.IsOrdered
            || row.Outcome is not (RowOutcome.Unchanged or RowOutcome.Changed))
        {
            return;
        }

        var isSampled = _rows < SampleRows;
        foreach (var name in NamesOf(row.Mutation.Value.Span).Union(row.LacksValue ? [] : [Plain]))
        {
            if (isSampled)
            {
                Note(name, -1);
            }
            else
            {
                _rowsWith.Remove(name);
            }
        }

        if (!isSampled)
        {
            return;
        }

        foreach (var name in row is { Outcome: RowOutcome.Changed, Stored: { IsLeftOut: false } stored } ? NamesOf(stored.Value.Span) : [])
        {
            Note(name, _rowsWith.GetValueOrDefault(name) is >= 0 and var rows ? rows + 1 : -1);
        }

        if (++_rows == SampleRows)
        {
            _rowsWith.Keys.Except(Find()).ToList().ForEach(name => _rowsWith.Remove(name));
        }
    }

    /// <summary>Null if no column has vanished from the rows so far.</summary>
    public QuicksilverException? FindRefusal()
    {
        if (Find() is not [_, ..] names)
        {
            return null;
        }

        if (names.Contains(Plain))
        {
            return new(
                QuicksilverErrorCode.GuardRefused,
                $"The {settings.InputName} lacks the column 'value', so JSON objects or empty values would replace the plain stored ones. "
                + "Nothing was changed. If another column has the values, name it with --value-column. "
                + $"If no reader needs plain values, repeat it with {settings.DropOption(["value"])}",
                WriteOutcome.NotCommitted);
        }

        var shown = string.Join(", ", names.Take(MaxShown).Select(name => $"'{Names.Shown(name)}'"));
        var more = names.Count > MaxShown ? $" and {names.Count - MaxShown} more" : "";
        var (input, later) = settings.IsLive
            ? ("So far, the pipe", "If later rows have it, import from a file, which is judged as a whole. ")
            : ($"The {settings.InputName}", "");
        return new(
            QuicksilverErrorCode.GuardRefused,
            $"{input} lacks the {(names.Count > 1 ? "columns" : "column")} {shown}{more}, which the stored rows have and "
            + $"applications may read. Nothing was changed. If a column was renamed, give it its old name. {later}"
            + $"If no reader needs it, repeat it with {settings.DropOption(names.Take(MaxShown))}",
            WriteOutcome.NotCommitted);
    }

    private List<string> Find() =>
        [.. _rowsWith.Where(one => one.Value >= (one.Key is Plain ? MinPlainRows : settings.MinColumnRows) && one.Value * 2 > _rows)
            .Select(one => one.Key).Where(name => !settings.DropColumns.Contains(name is Plain ? "value" : name))];

    private void Note(string name, int rows)
    {
        if (_rowsWith.Count < MaxNames || _rowsWith.ContainsKey(name))
        {
            _rowsWith[name] = rows;
        }
    }

    /// <summary>None for an empty value, and <see cref="Plain"/> for any other that is not a JSON object.</summary>
    private static HashSet<string> NamesOf(ReadOnlySpan<byte> value)
    {
        HashSet<string> names = [];
        try
        {
            var json = new Utf8JsonReader(value);
            if (!value.TrimStart(" \t\r\n"u8).StartsWith("{"u8))
            {
                return value.IsEmpty ? [] : [Plain];
            }

            if (json.Read())
            {
                for (; json.Read() && json.TokenType == JsonTokenType.PropertyName; json.Skip())
                {
                    names.Add(json.GetString()!);
                }
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return [Plain];
        }

        return names;
    }
}
