using System.Collections;
using System.Reflection;
using Quicksilver.Model;

namespace Quicksilver.Client.Tests;

/// <summary>Makes a value of any public type with every property set, and describes values so that two can be compared.</summary>
/// <param name="bytes">Used for each key and value.</param>
internal sealed class Samples(byte[] bytes)
{
    private int _number;

    public object? Of(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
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
        var list = Array.CreateInstance(item, kinds.Length);
        Array.Copy(Array.ConvertAll(kinds, Of), list, kinds.Length);
        return list;
    }

    private object Construct(Type type)
    {
        var constructor = type.GetConstructors().MinBy(one => one.GetParameters().Length)!;
        var value = constructor.Invoke([.. constructor.GetParameters().Select(parameter => Of(parameter.ParameterType))]);
        foreach (var property in ReadableOf(type).Where(property => property.SetMethod is { IsPublic: true } && value is not IEnumerable))
        {
            property.SetValue(value, Of(property.PropertyType));
        }

        return value;
    }
}
