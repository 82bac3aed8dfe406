using System.Text.Json.Serialization;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>A key with a value that was stored as JSON.</summary>
/// <param name="Revision">The revision that last changed the key.</param>
[GenerateSerializer, Alias("qs.JsonRow`1")]
public sealed record JsonRow<T>(
    [property: Id(0)] Key Key,
    [property: Id(1)] T? Value,
    [property: Id(2)] Revision Revision);

/// <summary>The result of an edit.</summary>
/// <param name="IsChanged">False if the function declined, and nothing was written.</param>
/// <param name="Value">What the key has now; the default of <typeparamref name="T"/> if it does not exist.</param>
/// <param name="Revision">The revision that last changed the key; 0 if it does not exist.</param>
[GenerateSerializer, Alias("qs.JsonEdit`1")]
public sealed record JsonEdit<T>(
    [property: Id(0)] bool IsChanged,
    [property: Id(1)] T? Value,
    [property: Id(2)] Revision Revision);

/// <summary>The changes of one revision, or all keys of the initial state. There are no changes if only the cursor has advanced.</summary>
/// <param name="Cursor">Pass it as <see cref="WatchOptions.From"/> to resume right after this event.</param>
/// <param name="Changes">Apply them in this order.</param>
[GenerateSerializer, Alias("qs.JsonWatchEvent`1")]
public sealed record JsonWatchEvent<T>(
    [property: Id(0)] WatchCursor Cursor,
    [property: Id(1)] Revision Revision,
    [property: Id(2), Newtonsoft.Json.JsonProperty(TypeNameHandling = Newtonsoft.Json.TypeNameHandling.None)] IReadOnlyList<JsonChange<T>> Changes)
{
    /// <inheritdoc/>
    public override string ToString() =>
        $"JsonWatchEvent {{ Cursor = {Cursor}, Revision = {Revision}, Changes = {ListText.Of(Changes)} }}";
}

/// <summary>A change of a key whose value is JSON.</summary>
/// <param name="Key">The key, or the prefix of <see cref="JsonChangeKind.PrefixDeleted"/>.</param>
/// <param name="Value">The value of <see cref="JsonChangeKind.Put"/>; otherwise the default.</param>
[GenerateSerializer, Alias("qs.JsonChange`1")]
public sealed record JsonChange<T>(
    [property: Id(0)] JsonChangeKind Kind,
    [property: Id(1)] Key Key,
    [property: Id(2)] T? Value);

/// <summary>What has happened to the key of a <see cref="JsonChange{T}"/>.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<JsonChangeKind>))]
[Newtonsoft.Json.JsonConverter(typeof(Newtonsoft.Json.Converters.StringEnumConverter))]
public enum JsonChangeKind
{
    Unspecified = 0,
    Put = 1,

    /// <summary>The key was deleted or has expired.</summary>
    Deleted = 2,

    /// <summary>All keys with the prefix were deleted.</summary>
    PrefixDeleted = 3,

    /// <summary>The key was set to a value that is not JSON of the type. The watch continues.</summary>
    Invalid = 4,
}
