using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Quicksilver.Client;

namespace Quicksilver.Core;

/// <summary>The JSON settings of calls without a <see cref="JsonTypeInfo{T}"/>.</summary>
[RequiresUnreferencedCode(KeyspaceJsonExtensions.Reflection), RequiresDynamicCode(KeyspaceJsonExtensions.Reflection)]
internal static class DefaultJson
{
    public static JsonSerializerOptions Options { get; } = Create();

    private static JsonSerializerOptions Create()
    {
        var options = new JsonSerializerOptions(JsonSerializerOptions.Web)
        {
            // People and other programs write "$type" at any place of an object.
            AllowOutOfOrderMetadataProperties = true,
            TypeInfoResolver = JsonSerializerOptions.Web.TypeInfoResolver!.WithAddedModifier(AddTupleItems),
        };
        options.MakeReadOnly();
        return options;
    }

    /// <summary>A value tuple has only fields, and would be stored as an empty object.</summary>
    private static void AddTupleItems(JsonTypeInfo type)
    {
        if (type is not { Kind: JsonTypeInfoKind.Object, Properties.Count: 0 } || !type.Type.IsAssignableTo(typeof(ITuple)))
        {
            return;
        }

        foreach (var field in type.Type.GetFields())
        {
            var item = type.CreateJsonPropertyInfo(field.FieldType, JsonNamingPolicy.CamelCase.ConvertName(field.Name));
            item.Get = field.GetValue;
            item.Set = field.SetValue;
            type.Properties.Add(item);
        }
    }
}
