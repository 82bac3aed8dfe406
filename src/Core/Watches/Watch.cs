using System.Text;
using System.Text.Json.Serialization;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Options of a watch.</summary>
public sealed record WatchOptions
{
    /// <summary>Only keys that start with these bytes, at most 1,024; empty for all.</summary>
    [Newtonsoft.Json.JsonConverter(typeof(NewtonsoftConverter))]
    public ReadOnlyMemory<byte> Prefix { get; init; }

    /// <summary>Sets <see cref="Prefix"/> to UTF-8 text.</summary>
    public string PrefixText { init => Prefix = Encoding.UTF8.GetBytes(value ?? ""); }

    /// <summary>
    /// Instead of <see cref="Prefix"/>: only keys that start with one of these, at most <see cref="Limits.MaxWatchPrefixes"/>. They may overlap. The changes
    /// of one transaction are one event. Credentials need the right to read each prefix. Fails with InvalidRequest at a node of a version without this option.
    /// </summary>
    [Newtonsoft.Json.JsonProperty(TypeNameHandling = Newtonsoft.Json.TypeNameHandling.None)]
    public IReadOnlyList<Key> Prefixes { get; init; } = [];

    /// <summary>
    /// Start with the existing keys: <see cref="WatchEvent.Loading"/> events, then <see cref="WatchEvent.Loaded"/>, then the changes. Cannot be combined
    /// with <see cref="From"/>. Default false.
    /// </summary>
    public bool WithInitialState { get; init; }

    /// <summary>
    /// The cursor of the last event of an earlier watch of this keyspace, to resume after it. Null, the default: start with the changes after the first
    /// event, <see cref="WatchEvent.Progress"/>. Read keys after that event, and you miss no change of them.
    /// </summary>
    public WatchCursor? From { get; init; }

    /// <summary>Fill in <see cref="WatchEvent.Changed.Principal"/> and <see cref="WatchEvent.Changed.CommittedAt"/>. Default false.</summary>
    public bool WithAuthors { get; init; }

    /// <summary>As <see cref="ReadOptions.WithLargeValues"/>. Default true.</summary>
    [Newtonsoft.Json.JsonProperty(DefaultValueHandling = Newtonsoft.Json.DefaultValueHandling.Include)]
    public bool WithLargeValues { get; init; } = true;

    /// <summary>Called when the watch is interrupted and retries, for example after a lost gateway. On any thread; must not throw.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull), Newtonsoft.Json.JsonConverter(typeof(NewtonsoftConverter))]
    public Action<QuicksilverException>? Trouble { get; init; }

    /// <summary>
    /// Called with the reason when the watch may lack changes, because its region is paused or cut off from the hub, and with null when
    /// it is current again. The watch stays open meanwhile. On any thread; must not throw.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull), Newtonsoft.Json.JsonConverter(typeof(NewtonsoftConverter))]
    public Action<string?>? Stale { get; init; }

    /// <summary>True for a watch that keeps no copy of the keys, and so need not wait for an unfinished load.</summary>
    internal bool PassesLoads { get; init; }

    /// <summary>Throws <see cref="ArgumentException"/> if these options exceed a limit or contradict each other.</summary>
    /// <param name="parameter">Whose options they are.</param>
    internal void ThrowIfUnusable(string parameter)
    {
        var problem = this switch
        {
            { Prefix.Length: > Limits.MaxKeyBytes } => $"The prefix has {Prefix.Length} bytes; the limit is {Limits.MaxKeyBytes}.",
            { Prefixes: null } => "Prefixes is null; leave it empty for all keys.",
            { Prefixes.Count: > Limits.MaxWatchPrefixes } => $"The watch has {Prefixes.Count} prefixes; the limit is {Limits.MaxWatchPrefixes}. Watch a prefix that they have in common.",
            { Prefixes.Count: > 0, Prefix.IsEmpty: false } => "The watch has both a prefix and a list of prefixes. Put all of them into the list.",
            { WithInitialState: true, From: not null } => "A watch cannot both load the initial state and resume after a cursor. Leave out one of them.",
            { From: { Position.Revision.Value: < 0 } or { Position.Log.Value: < 0 } } => $"The cursor has position {From.Value.Position}; it cannot be negative.",
            _ => null,
        };
        if (problem is not null)
        {
            throw new ArgumentException(problem, parameter);
        }
    }
}

/// <summary>
/// An event of a watch: <see cref="Changed"/> or <see cref="Progress"/>, or as the last event <see cref="TooOld"/> or
/// <see cref="KeyspaceDeleted"/>. With <see cref="WatchOptions.WithInitialState"/>, also <see cref="Loading"/> and <see cref="Loaded"/>.
/// There are no others.
/// </summary>
/// <param name="Cursor">
/// Pass it as <see cref="WatchOptions.From"/> to resume right after this event. Events before <see cref="Loaded"/> have the default value: an
/// incomplete load cannot be resumed.
/// </param>
[GenerateSerializer, Alias("qs.WatchEvent")]
[JsonConverter(typeof(ClientJsonConverter)), Newtonsoft.Json.JsonConverter(typeof(ClientNewtonsoftConverter))]
public abstract record WatchEvent([property: Id(0)] WatchCursor Cursor)
{
    /// <summary>True for the first event in another copy of a staged keyspace.</summary>
    [field: NonSerialized] internal bool IsMove { get; init; }

    /// <summary>
    /// A part of the initial state: rows as puts, and then the changes that were made while the rows were read. Apply all in order to an empty map, and do
    /// not use it before <see cref="Loaded"/>.
    /// </summary>
    [GenerateSerializer(IncludePrimaryConstructorParameters = false), Alias("qs.WatchEvent.Loading")]
    [JsonConverter(typeof(ClientJsonConverter))]
    public sealed record Loading([property: Id(0)] IReadOnlyList<Change> Changes) : WatchEvent(default(WatchCursor))
    {
        /// <inheritdoc/>
        public override string ToString() => $"Loading {{ Changes = {ListText.Of(Changes)} }}";
    }

    /// <summary>The initial state is complete: the map has exactly the keys of this revision. Sent once, also if there are no keys.</summary>
    [GenerateSerializer(IncludePrimaryConstructorParameters = false), Alias("qs.WatchEvent.Loaded")]
    [JsonConverter(typeof(ClientJsonConverter))]
    public sealed record Loaded(WatchCursor Cursor, [property: Id(0)] Revision Revision) : WatchEvent(Cursor);

    /// <summary>All changes of one revision. Apply them in this order: prefix deletes come before puts.</summary>
    [GenerateSerializer(IncludePrimaryConstructorParameters = false), Alias("qs.WatchEvent.Changed")]
    [JsonConverter(typeof(ClientJsonConverter))]
    public sealed record Changed(
        WatchCursor Cursor,
        [property: Id(0)] Revision Revision,
        [property: Id(1)] IReadOnlyList<Change> Changes) : WatchEvent(Cursor)
    {
        /// <summary>
        /// The application or person whose credentials made the change, or <c>cert:NAME</c> for a certificate; null for a writer with neither, and without
        /// <see cref="WatchOptions.WithAuthors"/>.
        /// </summary>
        [Id(2)] public string? Principal { get; init; }

        /// <summary>When the hub committed the change, by its clock; null without <see cref="WatchOptions.WithAuthors"/>.</summary>
        [Id(3)] public DateTimeOffset? CommittedAt { get; init; }

        /// <summary>
        /// The guards of the keyspace that refused the change and that its writer has overridden, for example "not-empty", with a space between them; null if
        /// there were none, and without <see cref="WatchOptions.WithAuthors"/>.
        /// </summary>
        [Id(4)] public string? OverriddenGuards { get; init; }

        /// <inheritdoc/>
        public override string ToString() =>
            $"Changed {{ Cursor = {Cursor}, Revision = {Revision}, Changes = {ListText.Of(Changes)}, Principal = {Principal}, "
            + $"CommittedAt = {CommittedAt:O}, OverriddenGuards = {OverriddenGuards} }}";
    }

    /// <summary>
    /// There are no further changes up to the cursor. The first event of a watch, unless it loads the initial state, or resumes and there are changes;
    /// later sent when the cluster has new revisions that change nothing in this watch.
    /// </summary>
    [GenerateSerializer(IncludePrimaryConstructorParameters = false), Alias("qs.WatchEvent.Progress")]
    [JsonConverter(typeof(ClientJsonConverter))]
    public sealed record Progress(WatchCursor Cursor) : WatchEvent(Cursor);

    /// <summary>
    /// The next changes are no longer retained by the region or the hub; <see cref="Oldest"/> is the first retained revision. Read the keyspace and
    /// start a new watch.
    /// </summary>
    [GenerateSerializer(IncludePrimaryConstructorParameters = false), Alias("qs.WatchEvent.TooOld")]
    [JsonConverter(typeof(ClientJsonConverter))]
    public sealed record TooOld(WatchCursor Cursor, [property: Id(0)] Revision Oldest) : WatchEvent(Cursor);

    /// <summary>
    /// The keyspace was deleted, even if a new one has its name. Changes right before the deletion may not have been delivered.
    /// </summary>
    [GenerateSerializer(IncludePrimaryConstructorParameters = false), Alias("qs.WatchEvent.KeyspaceDeleted")]
    [JsonConverter(typeof(ClientJsonConverter))]
    public sealed record KeyspaceDeleted(WatchCursor Cursor) : WatchEvent(Cursor);
}

/// <summary>A change of one key, or of all keys with a prefix: <see cref="Put"/>, <see cref="Deleted"/> or <see cref="PrefixDeleted"/>.</summary>
[GenerateSerializer, Alias("qs.Change")]
[JsonConverter(typeof(ClientJsonConverter)), Newtonsoft.Json.JsonConverter(typeof(ClientNewtonsoftConverter))]
public abstract record Change
{
    /// <summary>The key was set to this entry.</summary>
    [GenerateSerializer, Alias("qs.Change.Put")]
    [JsonConverter(typeof(ClientJsonConverter))]
    public sealed record Put([property: Id(0)] Key Key, [property: Id(1)] Entry Entry) : Change;

    /// <summary>The key was deleted or has expired. It may not have existed.</summary>
    [GenerateSerializer, Alias("qs.Change.Deleted")]
    [JsonConverter(typeof(ClientJsonConverter))]
    public sealed record Deleted([property: Id(0)] Key Key) : Change;

    /// <summary>
    /// All keys with the prefix were deleted. The log does not contain which keys existed. Puts of the same revision come after this change.
    /// </summary>
    [GenerateSerializer, Alias("qs.Change.PrefixDeleted")]
    [JsonConverter(typeof(ClientJsonConverter))]
    public sealed record PrefixDeleted([property: Id(0)] Key Prefix) : Change;
}
