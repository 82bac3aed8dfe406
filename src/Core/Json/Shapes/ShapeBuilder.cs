using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Quicksilver.Core;

/// <summary>Derives shapes from the contracts of System.Text.Json, which come from reflection or from generated code.</summary>
internal sealed class ShapeBuilder(JsonSerializerOptions options)
{
    // A shape is added before its parts are built, because a type can contain itself.
    private readonly Dictionary<(JsonTypeInfo, bool IsNullable), JsonShape> _shapes = [];
    private readonly Dictionary<(JsonTypeInfo, string? Discriminator), ObjectShape> _objects = [];

    /// <summary>True if a value of the shapes that were built may need <see cref="JsonRespeller"/>.</summary>
    public bool MayRespell { get; private set; }

    /// <param name="isNullable">True if the place of a reference type permits null.</param>
    public JsonShape Build(JsonTypeInfo contract, bool isNullable = false)
    {
        if (_shapes.TryGetValue((contract, isNullable), out var shape))
        {
            return shape;
        }

        // With references, a part of a value cannot be read by itself.
        var hasReferences = options.ReferenceHandler is { } handler && handler != ReferenceHandler.IgnoreCycles;
        _shapes[(contract, isNullable)] = shape = new(contract.Type, hasReferences ? null : contract);
        if (IsBuiltIn(contract.Converter.GetType()) && Nullable.GetUnderlyingType(contract.Type) is { } underlying
            && options.TryGetTypeInfo(underlying, out var inner))
        {
            (contract, isNullable) = (inner, true);
        }

        if (!IsBuiltIn(contract.Converter.GetType()))
        {
            return shape;
        }

        shape.IsNullable = isNullable;
        switch (contract.Kind)
        {
            case JsonTypeInfoKind.Object:
                shape.Members = BuildObject(contract, contract.PolymorphismOptions?.TypeDiscriminatorPropertyName);
                break;
            case JsonTypeInfoKind.Enumerable:
                shape.Items = Build(contract.ElementType!);
                break;
            case JsonTypeInfoKind.Dictionary:
                shape.Values = Build(contract.ElementType!);
                shape.Keys = Build(contract.KeyType!).Cell is { } keys and (DateCell or DurationCell) ? keys : null;
                break;
            default:
                shape.Cell = CellType.Of(contract);
                MayRespell |= shape.Cell is { MayRespell: true };
                break;
        }

        return shape;
    }

    private JsonShape Build(Type type, bool isNullable = false) =>
        options.TryGetTypeInfo(type, out var contract) ? Build(contract, isNullable) : new(type);

    private ObjectShape BuildObject(JsonTypeInfo contract, string? discriminator)
    {
        if (_objects.TryGetValue((contract, discriminator), out var shape))
        {
            return shape;
        }

        _objects[(contract, discriminator)] = shape = new(contract.Type) { Discriminator = discriminator };
        var properties = contract.Properties.Where(property => !property.IsExtensionData);
        shape.Properties = [.. properties.Select((property, offset) => BuildProperty(contract, property, offset))];
        shape.NeededCount = shape.Properties.Count(property => property.IsNeeded);
        foreach (var derived in contract.PolymorphismOptions?.DerivedTypes ?? [])
        {
            if (derived.TypeDiscriminator is { } name && options.TryGetTypeInfo(derived.DerivedType, out var other))
            {
                shape.Derived[Convert.ToString(name, CultureInfo.InvariantCulture)!] = BuildObject(other, discriminator);
            }
        }

        return shape;
    }

    private PropertyShape BuildProperty(JsonTypeInfo owner, JsonPropertyInfo property, int offset)
    {
        var type = property.PropertyType;
        var creation = property.ObjectCreationHandling
            ?? owner.PreferredPropertyObjectCreationHandling ?? options.PreferredObjectCreationHandling;
        var isPopulated = creation == JsonObjectCreationHandling.Populate && !type.IsValueType && type != typeof(string);
        var isRead = property.Set is not null
            || (property.Get is not null && (property.AssociatedParameter is not null || isPopulated));
        var isNeeded = isRead && IsNeeded(owner.Type, property);
        if (!isRead || HasOwnConverter(property))
        {
            return new(property, offset, isRead, new(type)) { IsNeeded = isNeeded };
        }

        var shape = Build(type, !type.IsValueType && property.IsSetNullable);
        if (shape.Cell is NumberCell number && (property.NumberHandling ?? owner.NumberHandling) is { } numbers)
        {
            var cell = numbers == JsonNumberHandling.Strict ? null : number.With(numbers);
            shape = new(type) { Cell = cell, IsNullable = shape.IsNullable };
        }

        return new(property, offset, isRead, shape) { IsNeeded = isNeeded };
    }

    private bool IsNeeded(Type owner, JsonPropertyInfo property)
    {
        // The serializer itself demands a required property. One that it leaves out when it writes has a default by that choice.
        var ignore = property.AttributeProvider?.GetCustomAttributes(typeof(JsonIgnoreAttribute), inherit: false);
        var omission = ignore is [JsonIgnoreAttribute own] ? own.Condition : options.DefaultIgnoreCondition;
        if (property.IsRequired || omission is JsonIgnoreCondition.WhenWritingDefault or JsonIgnoreCondition.WhenWriting)
        {
            return false;
        }

        return property.AssociatedParameter is { IsMemberInitializer: false } parameter
            ? parameter is { HasDefaultValue: false, IsNullable: false }
            : owner.IsValueType && !property.IsSetNullable && IsParameterOfStruct(owner, property);
    }

    /// <summary>The serializer sets the properties of a positional struct, and does not call its constructor.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "If the constructor is trimmed, its properties are optional.")]
    private static bool IsParameterOfStruct(Type owner, JsonPropertyInfo property) =>
        owner.GetConstructors() is [var only] && property.AttributeProvider is MemberInfo member
        && only.GetParameters().Any(parameter => parameter.Name == member.Name && !parameter.HasDefaultValue);

    /// <summary>
    /// The attribute that writes an enum by name does not count. The converter itself does not show who made it,
    /// because the serializer wraps it for a nullable property.
    /// </summary>
    private static bool HasOwnConverter(JsonPropertyInfo property)
    {
        if (property.CustomConverter is null)
        {
            return false;
        }

        var attributes = property.AttributeProvider?.GetCustomAttributes(typeof(JsonConverterAttribute), inherit: false);
        return attributes is not [JsonConverterAttribute { ConverterType: { } converter }] || !IsBuiltIn(converter);
    }

    private static bool IsBuiltIn(Type converter) => converter.Assembly == typeof(JsonSerializer).Assembly;
}
