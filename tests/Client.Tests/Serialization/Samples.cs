using System.Collections;
using System.Reflection;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client.Tests;

/// <summary>Makes a value of any public type with every property set, and describes values so that two can be compared.</summary>
/// <param name="bytes">Used for each key and value.</param>
internal sealed class Samples(byte[] bytes, SampleKind kind = SampleKind.Full)
{
    private static readonly object[] s_empty =
    [
        "", Array.Empty<byte>(), new ReadOnlyMemory<byte>([]), new Payload(Array.Empty<byte>()), Mutation.Put("a", ""),
    ];

    private readonly Dictionary<Type, object?> _shared = [];
    private readonly NullabilityInfoContext _nullability = new();
    private int _number;

    public object? Of(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (kind == SampleKind.Empty && Array.Find(s_empty, leaf => leaf.GetType() == type) is { } empty)
        {
            return empty;
        }

        if (kind is SampleKind.Default or SampleKind.Null && type.IsValueType)
        {
            return Activator.CreateInstance(type);
        }

        object[] leaves =
        [
            true, $"text{++_number}", TimeSpan.FromSeconds(_number), DateTimeOffset.UnixEpoch.AddSeconds(_number), bytes,
            new ReadOnlyMemory<byte>(bytes), Key.From(bytes), new Payload(bytes), KeyspaceName.Parse("shop"), NodeId.Parse("eu-0"),
            RegionName.Parse("eu"), Condition.RevisionIs(Key.From(bytes), new(7)), ulong.MaxValue - (ulong)_number,
            Mutation.Put(Key.From(bytes), bytes, bytes, TimeSpan.FromMinutes(1)), CommitOutcome.ConditionFailed(1, new(7)),
        ];
        return Array.Find(leaves, leaf => leaf.GetType() == type) ?? type switch
        {
            { IsEnum: true } => Enum.GetValues(type).Cast<object>().Last(),
            { IsPrimitive: true } => Convert.ChangeType(1 + (_number % 100), type, null),
            { IsArray: true } => ListOf(type.GetElementType()!),
            { IsInterface: true, GenericTypeArguments: [var item] } => ListOf(item),
            { IsAbstract: true } => Of(type.GetNestedTypes()[0]),
            _ when type.IsSubclassOf(typeof(Delegate)) => null,
            _ => Construct(type),
        };
    }

    public static string Describe(object? value) => value switch
    {
        null => "null",
        ReadOnlyMemory<byte> memory => Convert.ToHexString(memory.Span),
        DateTimeOffset time => $"{time.UtcTicks}",
        string or Enum or TimeSpan or IConvertible => $"{value}",
        IEnumerable items => $"[{string.Join(", ", items.Cast<object>().Select(Describe))}]",
        _ => $"{value.GetType().Name}({string.Join(", ", ReadableOf(value.GetType()).Select(part => $"{part.Name}={Describe(part.GetValue(value))}"))})",
    };

    private static IEnumerable<PropertyInfo> ReadableOf(Type type) => type.GetProperties(BindingFlags.Public | BindingFlags.Instance)
        .Where(property => property.CanRead && !property.PropertyType.IsByRefLike && property.PropertyType != type);

    private Array ListOf(Type item)
    {
        var kinds = item.IsAbstract ? item.GetNestedTypes() : [item];
        kinds = kind == SampleKind.Empty ? [] : kinds;
        var list = Array.CreateInstance(item, kinds.Length);
        Array.Copy(Array.ConvertAll(kinds, Of), list, kinds.Length);
        return list;
    }

    private object Construct(Type type)
    {
        var constructor = type.GetConstructors().MinBy(one => one.GetParameters().Length)!;
        var value = constructor.Invoke([.. constructor.GetParameters().Select(parameter => PartOf(_nullability.Create(parameter)))]);
        foreach (var property in ReadableOf(type).Where(property => property.SetMethod is { IsPublic: true } && value is not IEnumerable))
        {
            property.SetValue(value, PartOf(_nullability.Create(property)));
        }

        return value;
    }

    private object? PartOf(NullabilityInfo part)
    {
        if (kind == SampleKind.Null && part.ReadState == NullabilityState.Nullable)
        {
            return null;
        }

        var type = Nullable.GetUnderlyingType(part.Type) ?? part.Type;
        if (kind != SampleKind.Shared || !_shared.TryGetValue(type, out var value))
        {
            _shared[type] = value = Of(type);
        }

        return value;
    }
}

/// <summary>What the parts of a sample are.</summary>
public enum SampleKind
{
    /// <summary>Each part has a value of its own.</summary>
    Full,

    /// <summary>All parts of one type are the same object, which a serializer may write as a reference.</summary>
    Shared,

    /// <summary>Texts, bytes and lists are empty.</summary>
    Empty,

    /// <summary>Each struct has its default value, even if it could be null.</summary>
    Default,

    /// <summary>As <see cref="Default"/>, but each part that can be null is null.</summary>
    Null,
}
