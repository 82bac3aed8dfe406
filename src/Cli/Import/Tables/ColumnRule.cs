using System.Text;
using System.Text.Json;
using Quicksilver.Core;

namespace Quicksilver.Cli.Import;

/// <summary>
/// Reads the cells of one column. Its methods throw <see cref="FormatException"/> for a bad cell, and
/// <see cref="TwoMeaningsException"/> if the user must say what the column means.
/// </summary>
/// <param name="unit">What the numbers of the rows count.</param>
internal sealed class ColumnRule(string name, CsvColumns columns, string unit)
{
    private readonly bool _isText = Has(columns.Texts, name);
    private readonly bool _hasDecimalCommas = Has(columns.DecimalCommas, name);

    public string Name => name;

    public bool IsJson { get; } = Has(columns.Json, name);

    public DecimalMarks Marks { get; } = new();

    public static bool Has(string[] names, string name) =>
        Array.Exists(names, one => one.AsSpan().Trim().Equals(name, StringComparison.OrdinalIgnoreCase));

    /// <summary>True if a cell is the source's text for null.</summary>
    public bool IsNull(string cell, long row)
    {
        if (_isText || columns.Nulls is not [])
        {
            return !_isText && Array.IndexOf(columns.Nulls, cell) >= 0;
        }

        if (cell is not ("NULL" or "null" or @"\N"))
        {
            return false;
        }

        // These words are neither numbers nor JSON with another meaning.
        return IsJson || _hasDecimalCommas ? true : throw new TwoMeaningsException(
            $"{unit} {row} has {cell} in the column {CsvHeader.List([name])}, which may be null or text. "
            + $"For null, add --null {Shell.Word(cell)}. For text, add --text-column {Shell.Word(name)}.");
    }

    /// <summary>The text that is stored for a cell that is not null.</summary>
    /// <param name="isText">True if the file marks the cell as text.</param>
    public string Read(string cell, long row, bool isText)
    {
        if (_hasDecimalCommas)
        {
            Marks.AddKnownComma();
            return DecimalMarks.WithPoint(cell)
                ?? throw new FormatException($"its column '{name}' is not a number with a decimal comma, such as 1.299,50");
        }

        if (!_isText)
        {
            Marks.Add(cell, row, isText);
            if (Marks is { FirstComma: > 0, FirstDoubtful: > 0 })
            {
                throw Doubt($"{unit} {Marks.FirstComma} of that column has a decimal comma");
            }
        }

        return cell;
    }

    /// <summary>The refusal of a number such as <c>1.299</c> in this column.</summary>
    public TwoMeaningsException Doubt(string cause) => new(
        $"{unit} {Marks.FirstDoubtful} has a number like 1.299 in the column {CsvHeader.List([name])}, and {cause}. "
        + $"If the point separates thousands, add --decimal-comma {Shell.Word(name)}. "
        + (IsJson ? "Otherwise, write all numbers with a decimal point." : $"To keep the text, add --text-column {Shell.Word(name)}."));

    /// <summary>The value of a key that has only this column. A value cannot be null, so it is empty then.</summary>
    public byte[] ToValue(string? cell) => Encoding.UTF8.GetBytes(IsJson ? JsonOf(cell) : cell ?? "");

    public void Write(Utf8JsonWriter json, string? cell)
    {
        if (IsJson)
        {
            json.WriteRawValue(JsonOf(cell), skipInputValidation: true);
        }
        else
        {
            json.WriteStringValue(cell);
        }
    }

    /// <summary>Spreadsheets write TRUE and FALSE, and PostgreSQL writes t and f.</summary>
    private string JsonOf(string? cell)
    {
        var trimmed = cell?.Trim() ?? "";
        var text = trimmed.ToUpperInvariant() switch
        {
            "" => "null",
            "TRUE" or "T" => "true",
            "FALSE" or "F" => "false",
            _ => trimmed,
        };
        try
        {
            JsonDocument.Parse(text).Dispose();
            return text;
        }
        catch (JsonException)
        {
            throw new FormatException($"its column '{name}' is not JSON, such as 1234.5, true or [\"a\"]"
                + (DecimalMarks.WithPoint(text) is null ? "" : $". For numbers such as 4,50, add --decimal-comma {Shell.Word(name)}"));
        }
    }

    /// <summary>After the last row: a file that has decimal commas in one column may separate thousands with points in another.</summary>
    public static void ThrowIfMarksDiffer(IEnumerable<ColumnRule> rules)
    {
        if (rules.FirstOrDefault(rule => rule.Marks.HasDecimalCommas) is { } comma
            && rules.FirstOrDefault(rule => rule.Marks.MayHaveThousands && !rule.IsJson) is { } point)
        {
            throw point.Doubt($"the column {CsvHeader.List([comma.Name])} has decimal commas");
        }
    }
}
