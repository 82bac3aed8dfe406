using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using System.Text.Unicode;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Cli.Export;

/// <summary>
/// Writes rows as a table. Invariant: <c>qs import</c> with the same options reads the same rows from it. <see cref="Plan"/> refuses all
/// other rows before anything is written.
/// </summary>
/// <param name="jsonColumns">The members whose cells are JSON.</param>
/// <param name="expiresColumn">Null for none.</param>
internal sealed partial class CsvExport(char separator, string[] jsonColumns, string? expiresColumn, bool allowsFormulas)
{
    private const string KeyColumn = "key", ValueColumn = "value";
    private const string UseNdjson = "Use --format ndjson, which holds any row";

    /// <summary>Null if the values are in one column.</summary>
    private string[]? _members;
    private bool _isAscii = true;

    /// <summary>True if a row quotes all its cells and has a text like 1.299. Quotes around the second name tell an import so.</summary>
    private bool _marksText;

    /// <summary>The last line of an export that has failed. No import accepts its open quote.</summary>
    public static ReadOnlySpan<byte> Incomplete => "\"this export is not complete\r\n"u8;

    private IEnumerable<string> Header =>
        [KeyColumn, .. _members ?? [ValueColumn], .. expiresColumn is null ? [] : new[] { expiresColumn }];

    /// <summary>False for characters that an import takes for a damaged file.</summary>
    public static bool IsText(string cell) => !cell.AsSpan().ContainsAny('\0', '\uFFFF');

    public static bool IsFreeName(string column) => CsvShape.IsName(column) && column.ToLowerInvariant() is not (KeyColumn or ValueColumn);

    /// <summary>Chooses the columns, and returns advice or null. Throws <see cref="InvalidDataException"/> if a row does not fit.</summary>
    public string? Plan(IEnumerable<Row> rows)
    {
        var shape = CsvShape.Find(rows, [KeyColumn, ValueColumn, expiresColumn ?? KeyColumn], out var misfit);
        if (jsonColumns.Length > 0 && misfit is not null)
        {
            throw Refusal(misfit, "its value is not a compact JSON object with the members of the first row", "Leave out --json-column");
        }

        if (shape is not null && jsonColumns.Except(shape.Members, StringComparer.OrdinalIgnoreCase).FirstOrDefault() is { } unknown)
        {
            throw new ArgumentException($"--json-column is '{unknown}', but the values have no such member.");
        }

        var lacking = string.Join(' ', shape?.Members.Where(name => shape.Typed.Contains(name) && !IsJson(name)).Select(OptionFor) ?? []);
        if (lacking.Length > 0 && jsonColumns.Length > 0)
        {
            throw new ArgumentException($"More members are not text, and an import would make them text. Add {lacking}.");
        }

        _members = lacking.Length == 0 ? shape?.Members : null;
        _isAscii = Header.All(name => Ascii.IsValid(name));
        foreach (var row in rows)
        {
            Check(row);
        }

        return lacking.Length == 0 ? null : $"For a column for each member of the values, add {lacking} to the export and to the import.";

        static string OptionFor(string name) => name.All(char.IsLetterOrDigit) ? $"--json-column {name}" : $"--json-column '{name}'";
    }

    public void Write(IEnumerable<Row> rows, Stream output)
    {
        // Excel takes a file for UTF-8 only with the mark, which other programs may take for text.
        output.Write(_isAscii ? [] : Encoding.UTF8.Preamble);
        WriteLine(Header.Select((name, at) => at == 1 && _marksText ? Quote(name) : name), output);
        foreach (var row in rows)
        {
            WriteLine(CellsOf(row).Select(cell => NeedsQuotes(cell.Text, cell.IsJson) ? Quote(cell.Text) : cell.Text), output);
        }
    }

    private static InvalidDataException Refusal(Row row, string cause, string advice) =>
        new($"Nothing was exported, because CSV cannot hold the key '{row.Key}': {cause}. {advice}.");

    private static string Quote(string text) => $"\"{text.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    private static bool NeedsQuotes(string text, bool isJson) =>
        text.AsSpan().ContainsAny("\",;\r\n") || (!isJson && text.Length > 0 && (!Plain().IsMatch(text) || Ambiguous().IsMatch(text)));

    private void WriteLine(IEnumerable<string> cells, Stream output) =>
        output.Write(Encoding.UTF8.GetBytes($"{string.Join(separator, cells)}\r\n"));

    private bool IsJson(string member) => jsonColumns.Contains(member, StringComparer.OrdinalIgnoreCase);

    private void Check(Row row)
    {
        var (key, entry) = row;
        var cause = entry switch
        {
            { Metadata.IsEmpty: false } => "it has metadata",
            { Length: > Limits.MaxValueBytes } => "its value has more than 1 MiB",
            _ when !Utf8.IsValid(key.Span) || !IsText(Encoding.UTF8.GetString(key.Span)) => "it is not text",
            _ when !Utf8.IsValid(entry.Value.Span) || !IsText(entry.Text) => "its value is not text",
            _ when key.Span.ContainsAny("\r\n"u8) => "it has several lines",
            _ when string.IsNullOrWhiteSpace(Encoding.UTF8.GetString(key.Span)) => "it has only spaces",
            _ => null,
        };
        if (cause is not null)
        {
            throw Refusal(row, cause, UseNdjson);
        }

        if (entry.ExpiresAt is not null && expiresColumn is null)
        {
            throw Refusal(row, "it expires", "Add --expires-column expires to the export and to the import");
        }

        var cells = CellsOf(row);
        if (!allowsFormulas && cells.Exists(cell => Formula().IsMatch(cell.Text.Replace(separator, '_')) && !Number().IsMatch(cell.Text)))
        {
            throw Refusal(
                row, "a spreadsheet would run one of its cells as a formula, because of a leading =, +, - or @",
                "If no spreadsheet will open the file, add --allow-formulas");
        }

        _marksText |= cells.TrueForAll(cell => cell.Text.Length == 0 || NeedsQuotes(cell.Text, cell.IsJson))
            && cells.Skip(1).Any(cell => Import.DecimalMarks.IsDoubtful(cell.Text.AsSpan().Trim()));
        _isAscii = _isAscii && cells.TrueForAll(cell => Ascii.IsValid(cell.Text));
    }

    private List<(string Text, bool IsJson)> CellsOf(Row row)
    {
        List<(string Text, bool IsJson)> cells = [(Encoding.UTF8.GetString(row.Key.Span), false)];
        if (_members is null)
        {
            cells.Add((row.Entry.Text, false));
        }
        else
        {
            using var value = JsonDocument.Parse(row.Entry.Value);
            cells.AddRange(value.RootElement.EnumerateObject().Select(member => IsJson(member.Name)
                ? (member.Value.ValueKind == JsonValueKind.Null ? "" : member.Value.GetRawText(), true)
                : (member.Value.GetString()!, false)));
        }

        if (expiresColumn is not null)
        {
            // Like a cell of JSON, a time needs no quotes to be read as it is.
            var time = row.Entry.ExpiresAt?.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.FFF'Z'", CultureInfo.InvariantCulture);
            cells.Add((time ?? "", true));
        }

        return cells;
    }

    [GeneratedRegex(@"^[\p{L}\p{N}/_]([\p{L}\p{N}/_.:@+ -]*[\p{L}\p{N}/_])?\z")]
    private static partial Regex Plain();

    /// <summary>Without quotes, an import may take these for a header, for null, or for a number with a separator of thousands.</summary>
    [GeneratedRegex(@"^(key|null|[0-9]+(\.[0-9]{3})+)\z", RegexOptions.IgnoreCase)]
    private static partial Regex Ambiguous();

    /// <summary>
    /// A spreadsheet that expects another separator ignores the quotes, and starts a cell at each of its own and at each line. Lists
    /// such as [1,-2] are common there, so only what can call a function, a program or another sheet counts.
    /// </summary>
    [GeneratedRegex(@"^\s*[=+@-]|[,;\t\r\n][ ""]*(=|[+@-][^,;\t\r\n]*[(|!])")]
    private static partial Regex Formula();

    /// <summary>Numbers, telephone numbers and dashes can call nothing.</summary>
    [GeneratedRegex(@"^[+-][0-9 .,()/+-]*([eE][+-]?[0-9]+)?\z")]
    private static partial Regex Number();
}
