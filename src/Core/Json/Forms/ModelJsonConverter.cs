using System.ComponentModel;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// The JSON of keys, names, positions and the parts of transactions. Their types name this converter, so applications need not. It is
/// public for the code that System.Text.Json generates in an application.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ModelJsonConverter : JsonConverterFactory
{
    internal static IReadOnlyDictionary<Type, IJsonForm> Forms { get; } = new IJsonForm[]
    {
        new JsonForm<Key>(key => JsonParts.OfBytes(key.Span), JsonParts.ReadKey),
        new JsonForm<Payload>(payload => JsonParts.OfBytes(payload.Span), json => new(json.ReadBytes())),
        new JsonForm<Revision>(revision => revision.Value, JsonParts.ReadRevision),
        new JsonForm<LogIndex>(index => index.Value, json => new(json.ReadNumber())),
        new JsonForm<KeyspaceSequence>(sequence => sequence.Value, json => new(json.ReadNumber())),
        new JsonForm<WatchCursor>(cursor => cursor.ToString(), JsonParts.ReadCursor),
        new JsonForm<SessionToken>(token => token.ToString(), JsonParts.ReadToken),
        new JsonForm<Condition>(WriteCondition, ReadCondition),
        new JsonForm<Mutation>(WriteMutation, ReadMutation),
        NameForm(KeyspaceName.Parse),
        NameForm(NodeId.Parse),
        NameForm(RegionName.Parse),

        // For Newtonsoft.Json, in the form that System.Text.Json has by itself.
        new JsonForm<ReadOnlyMemory<byte>>(bytes => Convert.ToBase64String(bytes.Span), json => Convert.FromBase64String(json.ReadText())),
    }.ToDictionary(form => form.Type);

    /// <inheritdoc/>
    public override bool CanConvert(Type typeToConvert) => Forms.ContainsKey(typeToConvert);

    /// <inheritdoc/>
    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) => (JsonConverter)Forms[typeToConvert];

    /// <summary>A name is written as in version 0.5, which could not read it back.</summary>
    private static JsonForm<T> NameForm<T>(Func<string, T> parse)
        where T : struct => new(
            name => new JsonObject { ["Value"] = name.ToString() },
            json => json.Unwrapped().ReadText() is { Length: > 0 } text ? parse(text) : default);

    private static JsonObject WriteCondition(Condition condition) => new()
    {
        ["Kind"] = condition.Kind.ToString(),
        ["Key"] = JsonParts.OfBytes(condition.Key.Span),
        ["Revision"] = condition.Revision.Value,
    };

    private static Condition ReadCondition(JsonNode json)
    {
        var key = json.Required("Key").ReadKey();
        var revision = json.Required("Revision").ReadRevision();
        return Enum.Parse<ConditionKind>(json.Required("Kind").ReadText()) switch
        {
            ConditionKind.Unspecified => default,
            ConditionKind.Absent => Condition.Absent(key),
            ConditionKind.RevisionIs => Condition.RevisionIs(key, revision),
            ConditionKind.KeyUnchangedSince => Condition.UnchangedSince(key, revision),
            ConditionKind.PrefixUnchangedSince => Condition.PrefixUnchangedSince(key, revision),
            _ => throw new FormatException(),
        };
    }

    private static JsonObject WriteMutation(Mutation mutation) => new()
    {
        ["Kind"] = mutation.Kind.ToString(),
        ["Key"] = JsonParts.OfBytes(mutation.Key.Span),
        ["Value"] = JsonParts.OfOptionalBytes(mutation.Value.Span),
        ["Metadata"] = JsonParts.OfOptionalBytes(mutation.Metadata.Span),
        ["TimeToLive"] = mutation.TimeToLive?.ToString(),
    };

    private static Mutation ReadMutation(JsonNode json)
    {
        var key = json.Required("Key").ReadKey();
        TimeSpan? timeToLive = json.Optional("TimeToLive") is { } time ? TimeSpan.Parse(time.ReadText(), CultureInfo.InvariantCulture) : null;
        return Enum.Parse<MutationKind>(json.Required("Kind").ReadText()) switch
        {
            MutationKind.Unspecified => default,
            MutationKind.Put or MutationKind.PutExpiring =>
                Mutation.Put(key, json.Optional("Value").ReadBytes(), json.Optional("Metadata").ReadBytes(), timeToLive),
            MutationKind.Delete => Mutation.Delete(key),
            MutationKind.DeletePrefix => Mutation.DeletePrefix(key),
            _ => throw new FormatException(),
        };
    }
}
