using System.CommandLine;
using System.Text;

namespace Quicksilver.Cli.Import;

/// <summary>Which columns of a table are imported.</summary>
internal sealed record CsvColumns
{
    public string Key { get; init; } = "key";

    /// <summary>True if each value is a JSON object that has the key's column too.</summary>
    public bool KeepsKey { get; init; }

    /// <summary>Empty for the column <c>value</c>, or else all other columns.</summary>
    public string[] Values { get; init; } = [];

    /// <summary>The columns whose cells are JSON.</summary>
    public string[] Json { get; init; } = [];

    /// <summary>The names of all columns of a file without a header; empty if it has one.</summary>
    public string[] Header { get; init; } = [];

    /// <summary>Null if the file tells it.</summary>
    public string? Separator { get; init; }
}

/// <summary>The options of <c>qs import</c> for files of spreadsheets.</summary>
internal sealed class CsvOptions
{
    public Option<string?> Key { get; } = new("--key-column") { Description = "CSV: the column of the keys, if it is not 'key'", HelpName = "NAME" };

    public Option<bool> KeepKey { get; } = new("--keep-key-column")
    {
        Description = "CSV: store each row as a JSON object that has the column of the keys too",
    };

    public Option<string[]> Values { get; } = new("--value-column")
    {
        Description = "CSV: the column of the values, if it is not 'value'. Repeat it to store several as a JSON object", HelpName = "NAME",
    };

    public Option<string[]> Json { get; } = new("--json-column")
    {
        Description = "CSV: a column of numbers, true and false, or other JSON, in place of text. Repeat it for more", HelpName = "NAME",
    };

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

    /// <summary>Null if no option names a column.</summary>
    public CsvColumns? ReadColumns(ParseResult parsed, ImportFormat? format)
    {
        Option[] options = [Key, KeepKey, Values, Json, Columns, Separator];
        if (Array.Find(options, option => parsed.GetResult(option) is { Implicit: false }) is not { } given)
        {
            return null;
        }

        if (format is not (null or ImportFormat.Csv))
        {
            throw new ArgumentException($"{given.Name} is only for --format csv.");
        }

        return new()
        {
            Key = parsed.GetValue(Key) ?? "key", Values = parsed.GetValue(Values) ?? [], Json = parsed.GetValue(Json) ?? [],
            KeepsKey = parsed.GetValue(KeepKey),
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
