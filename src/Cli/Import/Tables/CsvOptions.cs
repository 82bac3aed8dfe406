using System.CommandLine;
using System.Text;

namespace Quicksilver.Cli.Import;

/// <summary>The options of <c>qs import</c> for tables: CSV, and rows in JSON.</summary>
internal sealed class CsvOptions
{
    public Option<string[]> Key { get; } = new("--key-column")
    {
        Description = "Tables in CSV or JSON: the column of the keys, if it is not 'key'. Repeat it to join several", HelpName = "NAME",
    };

    public Option<string?> KeySeparator { get; } = new("--key-separator")
    {
        Description = "Tables: the text between the parts of a key of several columns, if it is not '/'", HelpName = "TEXT",
    };

    public Option<bool> KeepKey { get; } = new("--keep-key-column")
    {
        Description = "Tables: store each row as a JSON object that has the column of the keys too",
    };

    public Option<string[]> Values { get; } = new("--value-column")
    {
        Description = "Tables: the column of the values, if it is not 'value'. Repeat it to store several as a JSON object",
        HelpName = "NAME",
    };

    public Option<string[]> Json { get; } = new("--json-column")
    {
        Description = "Tables: a column of numbers, true and false, or other JSON, in place of text. Repeat it for more", HelpName = "NAME",
    };

    public Option<string[]> DecimalCommas { get; } = new("--decimal-comma")
    {
        Description = "Tables: a column of numbers such as 1.299,50, which is stored as 1299.50. Repeat it for more", HelpName = "NAME",
    };

    public Option<string[]> Texts { get; } = new("--text-column")
    {
        Description = "Tables: a column whose cells stay text, even if they look like null or numbers. Repeat it for more",
        HelpName = "NAME",
    };

    public Option<string[]> Nulls { get; } = new("--null")
    {
        Description = "Tables: the text that stands for null, such as NULL. Repeat it for more", HelpName = "TEXT",
    };

    public Option<string?> Expires { get; } = new("--expires-column")
    {
        Description = "Tables: the column of the times at which the keys expire. An empty cell means never", HelpName = "NAME",
    };

    public Option<string?> TimeZone { get; } = new("--time-zone")
    {
        Description = "Tables: the time zone of expiry times that have none, such as UTC or Europe/Berlin", HelpName = "NAME",
    };

    public Option<string?> Rows { get; } = new("--rows")
    {
        Description = "JSON: the array that has the rows, such as data.items, if the file does not tell it; '.' for the top level",
        HelpName = "PATH",
    };

    public Option<string?> Quotes { get; } = new Option<string?>("--quoting")
    {
        Description = "CSV: how cells are protected: by quotes as in csv, by none as in psql -A, or by a backslash as in PostgreSQL's COPY",
    }.AcceptOnlyFromAmong("csv", "none", "backslash");

    public Option<string?> Columns { get; } = new("--columns")
    {
        Description = "CSV: the names of all columns of a file without a header, such as key,value", HelpName = "NAMES",
    };

    public Option<string?> Separator { get; } = new("--separator")
    {
        Description = "CSV: the character between cells, or 'tab', if the file does not tell it", HelpName = "CHARACTER",
    };

    public Option<string?> Encoding { get; } = new("--encoding")
    {
        Description = "The encoding of a file that is not UTF-8 and has no byte-order mark, such as windows-1252", HelpName = "NAME",
    };

    /// <summary>Null if no option describes a table.</summary>
    public CsvColumns? ReadColumns(ParseResult parsed, ImportFormat? format)
    {
        Option? Given(params Option[] options) => Array.Find(options, option => parsed.GetResult(option) is { Implicit: false });
        var (ofCsv, ofJson) = (Given(Columns, Separator, Quotes), Given(Rows));
        var ofBoth = Given(Key, KeySeparator, KeepKey, Values, Json, DecimalCommas, Texts, Nulls, Expires, TimeZone);
        if ((ofBoth ?? ofCsv ?? ofJson) is not { } given)
        {
            return null;
        }

        string[] keys = parsed.GetValue(Key) is [_, ..] named ? named : ["key"];
        var (texts, commas, json) = (parsed.GetValue(Texts) ?? [], parsed.GetValue(DecimalCommas) ?? [], parsed.GetValue(Json) ?? []);
        var problem = format switch
        {
            _ when ofCsv is not null && (ofJson is not null || format is not (null or ImportFormat.Csv)) =>
                $"{ofCsv.Name} is only for --format csv.",
            not (null or ImportFormat.Json) when ofJson is not null => $"{ofJson.Name} is only for --format json.",
            not (null or ImportFormat.Csv or ImportFormat.Json or ImportFormat.Ndjson) =>
                $"{given.Name} is only for --format csv, json and ndjson.",
            _ when Given(KeySeparator) is not null && keys.Length == 1 => $"{KeySeparator.Name} needs more than one {Key.Name}.",
            _ when Given(TimeZone) is not null && Given(Expires) is null => $"{TimeZone.Name} is only for {Expires.Name}.",
            _ when texts.Intersect([.. commas, .. json], StringComparer.OrdinalIgnoreCase).FirstOrDefault() is { } both =>
                $"The column '{both}' is a {Texts.Name}, so {DecimalCommas.Name} and {Json.Name} cannot name it.",
            _ => null,
        };
        return problem is not null ? throw new ArgumentException(problem) : new()
        {
            IsGiven = true, Keys = keys, KeySeparator = parsed.GetValue(KeySeparator) ?? "/", KeepsKey = parsed.GetValue(KeepKey),
            Values = parsed.GetValue(Values) ?? [], Json = json, DecimalCommas = commas, Texts = texts,
            Nulls = parsed.GetValue(Nulls) ?? [], Expires = parsed.GetValue(Expires), Rows = parsed.GetValue(Rows),
            Quoting = parsed.GetValue(Quotes) is { } quoting ? Enum.Parse<Quoting>(quoting, ignoreCase: true) : null,
            TimeZone = parsed.GetValue(TimeZone) switch
            {
                null => null,
                var name when TimeZoneInfo.TryFindSystemTimeZoneById(name, out var zone) => zone,
                var name => throw new ArgumentException(
                    $"--time-zone is '{name}', which this machine does not know. Examples are UTC and Europe/Berlin."),
            },
            Header = parsed.GetValue(Columns)?.Split(',', StringSplitOptions.TrimEntries) ?? [],
            Separator = parsed.GetValue(Separator) switch
            {
                null => null,
                "tab" or @"\t" => "\t",
                [not ('"' or '\r' or '\n')] one => one,
                var other => throw new ArgumentException($"--separator is '{other}'; it must be one character, or 'tab'."),
            },
        };
    }

    /// <summary>Null for UTF-8.</summary>
    public Encoding? ReadEncoding(ParseResult parsed)
    {
        if (parsed.GetValue(Encoding) is not { } name || name.ToUpperInvariant() is "UTF-8" or "UTF8")
        {
            return null;
        }

        try
        {
            System.Text.Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);
            return System.Text.Encoding.GetEncoding(name, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            throw new ArgumentException($"--encoding is '{name}', which is not known. Examples are windows-1252, utf-16le and shift_jis.", e);
        }
    }
}
