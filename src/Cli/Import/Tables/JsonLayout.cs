using System.Text.Json;
using Quicksilver.Core;

namespace Quicksilver.Cli.Import;

/// <summary>Where a file of JSON has its rows.</summary>
/// <param name="Path">Of the array within an object, such as <c>data.items</c>; null if the rows are at the top.</param>
/// <param name="IsArray">True if the rows at the top are in an array, and false if they follow each other.</param>
/// <param name="IsLines">True if each line is a row.</param>
internal sealed record JsonLayout(string? Path = null, bool IsArray = false, bool IsLines = false)
{
    /// <summary>The rows must start within so many bytes, unless the user names their array.</summary>
    private const int MaxLookBytes = 4 << 20;

    /// <summary>Throws <see cref="FormatException"/> if the file has no rows with the key, or has them in several places.</summary>
    public static async Task<JsonLayout> FindAsync(HeadStream file, CsvColumns columns, CancellationToken cancellation)
    {
        if (columns.Rows is { } path and not ".")
        {
            return new(path.TrimStart('.'));
        }

        while (true)
        {
            if (Look(file.Head, columns, isLast: file.IsWhole || file.Head.Length >= MaxLookBytes) is { } layout)
            {
                return layout;
            }

            await file.LookAsync(cancellation);
        }
    }

    /// <summary>The path of an array of rows within a member of a wrapper; null if it has none.</summary>
    public static string? FindRowsIn(string path, ReadOnlySpan<byte> member, string key)
    {
        var reader = new Utf8JsonReader(member, JsonValues.Lenient);
        var found = new Findings(key);
        _ = reader.Read() && found.Read(ref reader, path);
        return found.Arrays.FirstOrDefault();
    }

    public static TwoMeaningsException Several(string one, string other) => new(
        $"its rows may be in {Describe(one)} or in {Describe(other)}. "
        + $"Add --rows {Shell.Word(one)} or --rows {Shell.Word(other)} to say which.");

    private static string Describe(string path) => path == "." ? "the object itself" : CsvHeader.List([path]);

    /// <summary>Returns null if more must be read.</summary>
    private static JsonLayout? Look(ReadOnlySpan<byte> head, CsvColumns columns, bool isLast)
    {
        var reader = new Utf8JsonReader(head, isFinalBlock: false, new(JsonValues.Lenient));
        var found = new Findings(columns.Keys[0]);
        bool isComplete;
        int start;
        try
        {
            if (!reader.Read() || reader.TokenType != JsonTokenType.StartObject)
            {
                return reader.TokenType != JsonTokenType.None || isLast ? new(IsArray: true) : null;
            }

            start = (int)reader.TokenStartIndex;
            isComplete = found.Read(ref reader, "");
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // The reader of the rows reports it, as a bad line if other lines can follow.
            return new(found.Arrays.FirstOrDefault(), IsLines: found.Arrays is [] && e is JsonException { LineNumber: 0 });
        }

        var end = isComplete ? (int)reader.BytesConsumed : head.Length;
        var hasNext = !head[end..].TrimStart(" \t\r\n"u8).IsEmpty;
        var isRow = columns.Rows == "." || (found.Arrays is [] && (found.HasKey || hasNext));
        if (isRow && (isComplete || isLast))
        {
            // Rows that follow each other on one line are not lines.
            var isLine = !head[start..end].Contains((byte)'\n') && head[end..].TrimStart(" \t\r"u8) is [] or [(byte)'\n', ..];
            return new(IsLines: isLine && head[..start].TrimStart(" \t\r\n"u8).IsEmpty);
        }

        return !isLast && !hasNext ? null : found switch
        {
            { Arrays: [var one, var other, ..] } => throw Several(one, other),
            { Arrays: [var one], HasKey: true } => throw Several(one, "."),
            { Arrays: [var one] } => new(one),
            _ => throw new FormatException(
                $"it has no field '{columns.Keys[0]}', and no array whose first row has it. Its fields are {CsvHeader.List(found.Names)}. "
                + "Name the field of the keys with --key-column, and the array with --rows."),
        };
    }

    /// <summary>What the start of one value has.</summary>
    private sealed class Findings(string key)
    {
        private const int MaxNames = 30;

        /// <summary>True if the value itself has the field of the key.</summary>
        public bool HasKey { get; private set; }

        /// <summary>The paths of the arrays whose first element has that field.</summary>
        public List<string> Arrays { get; } = [];

        /// <summary>The first paths, for a message.</summary>
        public List<string> Names { get; } = [];

        /// <summary>Reads the value at which the reader is. Returns false if the text ends within it.</summary>
        public bool Read(ref Utf8JsonReader reader, string path)
        {
            if (reader.TokenType == JsonTokenType.StartArray)
            {
                return ReadArray(ref reader, path);
            }

            if (reader.TokenType != JsonTokenType.StartObject)
            {
                return true;
            }

            var depth = reader.CurrentDepth;
            while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
            {
                var name = reader.GetString()!;
                var inner = path.Length == 0 ? name : $"{path}.{name}";
                HasKey |= path.Length == 0 && IsKey(name);
                Note(inner);
                if (!reader.Read() || !Read(ref reader, inner))
                {
                    return false;
                }
            }

            return reader.TokenType == JsonTokenType.EndObject && reader.CurrentDepth == depth;
        }

        private bool ReadArray(ref Utf8JsonReader reader, string path)
        {
            var (depth, isFirst) = (reader.CurrentDepth, true);
            while (reader.Read())
            {
                if (reader.CurrentDepth == depth)
                {
                    return true;
                }

                if (isFirst && reader.CurrentDepth == depth + 2 && reader.TokenType == JsonTokenType.PropertyName)
                {
                    var name = reader.GetString()!;
                    Note($"{path}[].{name}");
                    if (IsKey(name))
                    {
                        Arrays.Add(path);
                        isFirst = false;
                    }
                }

                isFirst &= reader.CurrentDepth > depth + 1 || reader.TokenType == JsonTokenType.StartObject;
            }

            return false;
        }

        private bool IsKey(string name) => name.Equals(key.Trim(), StringComparison.OrdinalIgnoreCase);

        private void Note(string path)
        {
            if (Names.Count < MaxNames)
            {
                Names.Add(path);
            }
        }
    }
}
