using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace Quicksilver.Core;

/// <summary>A property of an <see cref="ObjectShape"/>.</summary>
/// <param name="offset">Its place among the properties of its object.</param>
/// <param name="isRead">False if the serializer skips its stored value.</param>
internal sealed class PropertyShape(JsonPropertyInfo property, int offset, bool isRead, JsonShape shape)
{
    /// <summary>The name that the serializer writes.</summary>
    public string JsonName => property.Name;

    public string QuotedName { get; } = CellText.Quote(property.Name);

    public string LooseName { get; } = StoredName.Loosen(property.Name);

    /// <summary>The name in the application's code.</summary>
    public string MemberName => (property.AttributeProvider as MemberInfo)?.Name ?? property.Name;

    public int Offset => offset;

    public JsonShape Shape => shape;

    public bool IsRead => isRead;

    public bool IsWritten => property.Get is not null;

    public bool IsRequired => property.IsRequired;

    /// <summary>True for a parameter of the constructor that is not nullable and has no default value.</summary>
    public bool IsNeeded { get; init; }

    public Type Type => property.PropertyType;

    /// <summary>True if it holds a value that the serializer cannot set. A computed or ignored property holds none.</summary>
    public bool LacksSetter { get; } = !isRead && property is { Get: not null, AttributeProvider: PropertyInfo member }
        && (member.SetMethod is not null || member.GetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == true);
}
