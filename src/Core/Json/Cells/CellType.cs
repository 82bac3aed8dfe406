using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Quicksilver.Core;

/// <summary>
/// Turns the text that a database or spreadsheet exports for one type into the JSON that the serializer reads
/// (docs/reference/typed-values.md).
/// </summary>
/// <param name="example">Completes "such as" in a message.</param>
internal abstract class CellType(string example)
{
    public string Example => example;

    /// <summary>Returns null for a type that takes any text, such as a string.</summary>
    public static CellType? Of(JsonTypeInfo contract) => contract.Type switch
    {
        { IsEnum: true } => new EnumCell(contract),
        var type when type == typeof(bool) => new BooleanCell(),
        var type when type == typeof(char) => new CharCell(),
        var type when type == typeof(Guid) => new GuidCell(),
        var type when type == typeof(Uri) => new UriCell(),
        var type when type == typeof(Version) => new VersionCell(),
        var type when type == typeof(byte[]) || type == typeof(ReadOnlyMemory<byte>) || type == typeof(Memory<byte>) => new BytesCell(),
        var type when type == typeof(DateTime) => new DateCell(type, "2026-07-04 08:30:00"),
        var type when type == typeof(DateTimeOffset) => new DateCell(type, "2026-07-04 08:30:00+02, with a time zone"),
        var type when type == typeof(DateOnly) => new DateCell(type, "2026-07-04"),
        var type when type == typeof(TimeOnly) => new TimeCell(),
        var type when type == typeof(TimeSpan) => new DurationCell(),
        var type => NumberCell.Of(type, contract.NumberHandling ?? contract.Options.NumberHandling),
    };

    /// <summary>True if the string or number at a reader is left to the serializer. This runs for each cell.</summary>
    public virtual bool Keeps(ref Utf8JsonReader reader) => reader.TokenType == JsonTokenType.Number;

    /// <summary>True if the type has values for which <see cref="Respell"/> returns JSON, or throws.</summary>
    public virtual bool MayRespell => false;

    /// <summary>True if the serializer must not get a text that <see cref="ToJson"/> has not read, because it would guess.</summary>
    public virtual bool Rejects(string text) => false;

    /// <summary>Returns other JSON for a string that the serializer has written, if that would not read back. Otherwise null.</summary>
    public virtual string? Respell(ref Utf8JsonReader reader) => null;

    /// <summary>Returns null if the text has no meaning for the type, or more than one.</summary>
    /// <param name="text">Has no spaces around it.</param>
    public abstract string? ToJson(string text);
}
