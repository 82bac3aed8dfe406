namespace Quicksilver.Cli.Import;

/// <summary>How a table protects the separators and line ends within its cells.</summary>
internal enum Quoting
{
    /// <summary>With quotes, as in RFC 4180. A backslash is text.</summary>
    Csv,

    /// <summary>Not at all, as in the output of a query. Quotes and backslashes are text.</summary>
    None,

    /// <summary>With escapes, as in the text format of PostgreSQL and MySQL. A quote is text.</summary>
    Backslash,
}

/// <summary>Which columns of a table, or fields of rows in JSON, are imported, and how they are read.</summary>
internal sealed record CsvColumns
{
    /// <summary>True if the user has described the table with an option.</summary>
    public bool IsGiven { get; init; }

    public string[] Keys { get; init; } = ["key"];

    /// <summary>Stands between the cells of a key of several columns.</summary>
    public string KeySeparator { get; init; } = "/";

    /// <summary>True if each value is a JSON object that has the key's columns too.</summary>
    public bool KeepsKey { get; init; }

    /// <summary>Empty for the column <c>value</c>, or else all other columns.</summary>
    public string[] Values { get; init; } = [];

    /// <summary>The columns whose cells are JSON.</summary>
    public string[] Json { get; init; } = [];

    /// <summary>The columns whose cells are numbers such as <c>1.299,50</c>.</summary>
    public string[] DecimalCommas { get; init; } = [];

    /// <summary>The columns whose cells are never null or numbers.</summary>
    public string[] Texts { get; init; } = [];

    /// <summary>What the source writes for null; empty if the user has not said it.</summary>
    public string[] Nulls { get; init; } = [];

    /// <summary>The column of the times at which the keys expire; null if they stay.</summary>
    public string? Expires { get; init; }

    /// <summary>Of the expiry times that have none; null if the user has not said it.</summary>
    public TimeZoneInfo? TimeZone { get; init; }

    /// <summary>The names of all columns of a file without a header; empty if it has one.</summary>
    public string[] Header { get; init; } = [];

    /// <summary>Null if the file tells it.</summary>
    public string? Separator { get; init; }

    /// <summary>Null if the user has not said it. The file is then read as CSV, and is refused if it may be something else.</summary>
    public Quoting? Quoting { get; init; }

    /// <summary>Where a JSON document has its rows, such as <c>data.items</c>; null if the document tells it.</summary>
    public string? Rows { get; init; }

    public bool IsOnlyForCsv => Header is not [] || Separator is not null || Quoting is not null;

    /// <summary>All columns that an option names.</summary>
    public string[] Named => [.. Keys, .. Values, .. Json, .. DecimalCommas, .. Texts, .. Expires is null ? [] : new[] { Expires }];
}
