using System.Collections.Immutable;
using System.Text.Json.Serialization.Metadata;

namespace Quicksilver.Core;

/// <summary>
/// What the serializer expects at one place of a JSON value. At most one of <see cref="Cell"/>, <see cref="Members"/>,
/// <see cref="Items"/> and <see cref="Values"/> is set. If none is, the place is left to its converter.
/// It does not change after <see cref="ShapeBuilder"/> has returned it.
/// </summary>
/// <param name="contract">Reads the place by itself. Null if none can, as for a property with its own converter.</param>
internal sealed class JsonShape(Type type, JsonTypeInfo? contract = null)
{
    private static readonly Type[] s_sets =
    [
        typeof(ISet<>), typeof(IReadOnlySet<>), typeof(HashSet<>), typeof(SortedSet<>),
        typeof(IImmutableSet<>), typeof(ImmutableHashSet<>), typeof(ImmutableSortedSet<>),
    ];

    /// <summary>The shape of JSON that no type describes.</summary>
    public static JsonShape Unknown { get; } = new(typeof(object));

    public JsonTypeInfo? Contract => contract;

    public string TypeName => NameOf(type);

    /// <summary>True if an empty cell or the word NULL stands for null.</summary>
    public bool IsNullable { get; set; }

    /// <summary>Reads a number, a time or another single value.</summary>
    public CellType? Cell { get; set; }

    /// <summary>The properties of an object.</summary>
    public ObjectShape? Members { get; set; }

    /// <summary>The items of a list or set.</summary>
    public JsonShape? Items { get; set; }

    /// <summary>The values of a dictionary.</summary>
    public JsonShape? Values { get; set; }

    /// <summary>Reads the keys of a dictionary, if they are times or durations.</summary>
    public CellType? Keys { get; set; }

    public bool IsComposite => Members is not null || Items is not null || Values is not null;

    public bool IsSet => IsSetType(type);

    /// <summary>The name of a type for a message, such as <c>List&lt;Int32&gt;</c>.</summary>
    public static string NameOf(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        return type.IsGenericType
            ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GenericTypeArguments.Select(NameOf))}>"
            : type.Name;
    }

    private static bool IsSetType(Type? type) => type is not null
        && ((type.IsGenericType && s_sets.Contains(type.GetGenericTypeDefinition())) || IsSetType(type.BaseType));
}
