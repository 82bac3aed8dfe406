using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Quicksilver.Core;

namespace Quicksilver.Client;

/// <summary>
/// The JSON of entries, changes and the events of a watch. Their types name this converter, so applications need not. It is public for
/// the code that System.Text.Json generates in an application.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ClientJsonConverter : JsonConverterFactory
{
    internal static IReadOnlyDictionary<Type, IJsonForm> Forms { get; } = new IJsonForm[]
    {
        new JsonForm<Entry>(WriteEntry, ReadEntry),
        ChangeForm<Change>(), ChangeForm<Change.Put>(), ChangeForm<Change.Deleted>(), ChangeForm<Change.PrefixDeleted>(),
        EventForm<WatchEvent>(), EventForm<WatchEvent.Loading>(), EventForm<WatchEvent.Loaded>(), EventForm<WatchEvent.Changed>(),
        EventForm<WatchEvent.Progress>(), EventForm<WatchEvent.TooOld>(), EventForm<WatchEvent.KeyspaceDeleted>(),
    }.ToDictionary(form => form.Type);

    /// <inheritdoc/>
    public override bool CanConvert(Type typeToConvert) => Forms.ContainsKey(typeToConvert);

    /// <inheritdoc/>
    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) => (JsonConverter)Forms[typeToConvert];

    private static JsonForm<T> ChangeForm<T>()
        where T : Change => new(WriteChange, json => (T)ReadChange(json));

    private static JsonForm<T> EventForm<T>()
        where T : WatchEvent => new(WriteEvent, json => (T)ReadEvent(json));

    private static JsonObject WriteEntry(Entry entry)
    {
        entry.ThrowIfLeftOut();
        return new()
        {
            ["Value"] = JsonParts.OfBytes(entry.Value.Span),
            ["Metadata"] = JsonParts.OfOptionalBytes(entry.Metadata.Span),
            ["Revision"] = entry.Revision.Value,
            ["ExpiresAt"] = entry.ExpiresAt?.ToString("O"),
        };
    }

    private static Entry ReadEntry(JsonNode json) =>
        new(json.Required("Value").ReadBytes(), json.Optional("Metadata").ReadBytes(), json.Required("Revision").ReadRevision())
        {
            ExpiresAt = json.Optional("ExpiresAt")?.ReadTime(),
        };

    private static JsonObject WriteChange(Change change) => change switch
    {
        Change.Put(var key, var entry) =>
            new() { ["Kind"] = nameof(Change.Put), ["Key"] = JsonParts.OfBytes(key.Span), ["Entry"] = WriteEntry(entry) },
        Change.Deleted(var key) => new() { ["Kind"] = nameof(Change.Deleted), ["Key"] = JsonParts.OfBytes(key.Span) },
        Change.PrefixDeleted(var prefix) => new() { ["Kind"] = nameof(Change.PrefixDeleted), ["Prefix"] = JsonParts.OfBytes(prefix.Span) },
        _ => throw new NotSupportedException($"{change.GetType().Name} is not a change of Quicksilver."),
    };

    private static Change ReadChange(JsonNode? json) => json?.Required("Kind").ReadText() switch
    {
        nameof(Change.Put) => new Change.Put(json.Required("Key").ReadKey(), ReadEntry(json.Required("Entry"))),
        nameof(Change.Deleted) => new Change.Deleted(json.Required("Key").ReadKey()),
        nameof(Change.PrefixDeleted) => new Change.PrefixDeleted(json.Required("Prefix").ReadKey()),
        _ => throw new FormatException(),
    };

    private static JsonObject WriteEvent(WatchEvent happened)
    {
        var json = new JsonObject
        {
            ["Kind"] = happened.GetType().Name,
            ["Cursor"] = happened.Cursor == default ? null : happened.Cursor.ToString(),
        };
        switch (happened)
        {
            case WatchEvent.Loading loading:
                json["Changes"] = new JsonArray([.. loading.Changes.Select(WriteChange)]);
                break;
            case WatchEvent.Loaded loaded:
                json["Revision"] = loaded.Revision.Value;
                break;
            case WatchEvent.TooOld tooOld:
                json["Oldest"] = tooOld.Oldest.Value;
                break;
            case WatchEvent.Changed changed:
                json["Revision"] = changed.Revision.Value;
                json["Changes"] = new JsonArray([.. changed.Changes.Select(WriteChange)]);
                json["Principal"] = changed.Principal;
                json["CommittedAt"] = changed.CommittedAt?.ToString("O");
                json["OverriddenGuards"] = changed.OverriddenGuards;
                break;
        }

        return json;
    }

    private static WatchEvent ReadEvent(JsonNode json)
    {
        var cursor = json.Optional("Cursor")?.ReadCursor() ?? default;
        Change[] Changes() => [.. json.Required("Changes").AsArray().Select(ReadChange)];
        return json.Required("Kind").ReadText() switch
        {
            nameof(WatchEvent.Loading) => new WatchEvent.Loading(Changes()) { Cursor = cursor },
            nameof(WatchEvent.Loaded) => new WatchEvent.Loaded(cursor, json.Required("Revision").ReadRevision()),
            nameof(WatchEvent.Progress) => new WatchEvent.Progress(cursor),
            nameof(WatchEvent.TooOld) => new WatchEvent.TooOld(cursor, json.Required("Oldest").ReadRevision()),
            nameof(WatchEvent.KeyspaceDeleted) => new WatchEvent.KeyspaceDeleted(cursor),
            nameof(WatchEvent.Changed) => new WatchEvent.Changed(cursor, json.Required("Revision").ReadRevision(), Changes())
            {
                Principal = json.Optional("Principal")?.ReadText(),
                CommittedAt = json.Optional("CommittedAt")?.ReadTime(),
                OverriddenGuards = json.Optional("OverriddenGuards")?.ReadText(),
            },
            _ => throw new FormatException(),
        };
    }
}
