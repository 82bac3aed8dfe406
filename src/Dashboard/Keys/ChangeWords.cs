using System.Text.Json;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>What a change did to a key, for a person who reads no JSON.</summary>
/// <param name="Verb">Stands before the name of the key.</param>
/// <param name="Description">Of a flag.</param>
/// <param name="More">How many parts are left out.</param>
internal sealed record ChangeWords(string Verb, bool IsFlag, string? Description, IReadOnlyList<ChangeWords.Part> Parts, int More)
{
    private const int MaxParts = 4, MaxLength = 120, MaxComparedBytes = 32 * 1024;

    /// <param name="Name">Of a field; empty for the value as a whole.</param>
    /// <param name="Before">Null if the part was added.</param>
    /// <param name="After">Null if it was removed.</param>
    internal sealed record Part(string Name, string? Before, string? After);

    /// <param name="at">The time for which flags are described.</param>
    public static ChangeWords Of(KeyDifference change, DateTimeOffset at, TimeZoneInfo zone)
    {
        var (key, before, after) = change;
        var (old, fresh) = (ViewOf(key, before, at, zone), ViewOf(key, after, at, zone));
        var verb = after is null ? "deleted" : before is null ? "set"
            : (old?.IsOn, fresh?.IsOn) switch { (true, false) => "switched off", (false, true) => "switched on", _ => "changed" };
        var isFlag = (old ?? fresh) is not null && (before is null || old is not null) && (after is null || fresh is not null);
        var parts = isFlag && OfFlags(old, fresh) is { Count: > 0 } said ? said : OfValues(before, after);
        return new(verb, isFlag, (fresh ?? old)?.Description, [.. parts.Take(MaxParts)], Math.Max(0, parts.Count - MaxParts));
    }

    /// <summary>For a row of <see cref="RolloutNames.Keyspace"/>.</summary>
    public static ChangeWords OfRollout(Key key, Entry? row)
    {
        var text = row is null ? null
            : key.ToString().EndsWith(RolloutNames.StateSuffix, StringComparison.Ordinal)
            ? RolloutWords.Describe(RolloutState.Read(row.Value.Span) ?? RolloutState.None)
            : RolloutOrder.Read(row.Value.Span) switch
            {
                { Kind: OrderKind.Push, Keys: { } keys } =>
                    $"push {Cut(string.Join(", ", keys.Select(one => TextFile.TextOf(one?.Key))))} to all rings at once",
                { Kind: OrderKind.Set, Plan: { } plan } => $"use the rings {Cut(string.Join(" › ", plan.Rings))}",
                { Kind: OrderKind.Off } => "end staging",
                { Kind: OrderKind.Abort } => "take the change back, and hold the keyspace",
                { Overrides: OverrideKind.Bake } => "skip the bake of a ring",
                { Overrides: OverrideKind.Doubts } => "let the change pass with its doubts",
                { Overrides: OverrideKind.Collapse } => "accept a collapse for this change",
                { Kind: OrderKind.Next } => "let the change go on",
                { Kind: OrderKind.Resume } => "end the hold",
                { Kind: OrderKind.Discard or OrderKind.DiscardListed } => "discard the change",
                _ => null,
            };
        return new(row is null ? "deleted" : "set", false, null, text is null ? [] : [new("", null, text)], 0);
    }

    /// <summary>True and false are more often settings, and need no other words.</summary>
    private static FlagView? ViewOf(Key key, Entry? entry, DateTimeOffset at, TimeZoneInfo zone) =>
        entry is not null && new StoredFlag(new Row(key, entry)) is var stored && stored.Read() is var flag
        && FlagView.IsFlag(flag) && flag.Document!.Word is not ("true" or "false")
            ? FlagView.Of(flag, stored.Text, at, zone)
            : null;

    private static List<Part> OfFlags(FlagView? old, FlagView? fresh)
    {
        // After a switch, "If it is switched on" would only repeat the other side.
        string? Who(FlagView? view) => view is null ? null
            : view.Problem ?? string.Join(' ', view.IsOn == false && old?.IsOn != fresh?.IsOn ? view.Sentences.Take(1) : view.Sentences);
        List<Part> parts = [new("", Who(old), Who(fresh))];
        parts.AddRange(old is null || fresh is null ? [] : [new Part("description", old.Description, fresh.Description)]);
        return parts.FindAll(part => part.Before != part.After);
    }

    private static List<Part> OfValues(Entry? before, Entry? after)
    {
        var (old, fresh) = (TextOf(before), TextOf(after));
        if ((before is not null && old is null) || (after is not null && fresh is null))
        {
            return [new("", before is null ? null : $"{before.Length:N0} bytes", after is null ? null : $"{after.Length:N0} bytes")];
        }

        if (FieldsOf(old) is { } oldFields && FieldsOf(fresh) is { } freshFields)
        {
            return
            [
                .. from path in freshFields.Keys.Union(oldFields.Keys)
                   where oldFields.GetValueOrDefault(path) != freshFields.GetValueOrDefault(path)
                   select new Part(Cut(path)!, Cut(oldFields.GetValueOrDefault(path)), Cut(freshFields.GetValueOrDefault(path))),
            ];
        }

        var (oldLines, freshLines) = (old?.TrimEnd().Split('\n') ?? [], fresh?.TrimEnd().Split('\n') ?? []);
        var (removed, added) = (oldLines.Except(freshLines).ToList(), freshLines.Except(oldLines).ToList());
        return
        [
            .. Enumerable.Range(0, Math.Max(removed.Count, added.Count))
                .Select(i => new Part("", Cut(removed.ElementAtOrDefault(i)), Cut(added.ElementAtOrDefault(i)))),
        ];
    }

    private static string? TextOf(Entry? entry) =>
        entry is { IsLeftOut: false, Length: <= MaxComparedBytes } ? TextFile.TextOf(entry.Value.Span) : null;

    /// <summary>The values of a JSON object by their paths; empty for no text, and null for other text.</summary>
    private static Dictionary<string, string>? FieldsOf(string? text)
    {
        var fields = new Dictionary<string, string>();
        try
        {
            using var json = JsonDocument.Parse(text ?? "{}");
            Add("", json.RootElement);
            return json.RootElement.ValueKind == JsonValueKind.Object ? fields : null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }

        void Add(string path, JsonElement value)
        {
            // Each path repeats its parent's, so long ones end here.
            if (value.ValueKind == JsonValueKind.Object && path.Length < MaxLength)
            {
                value.EnumerateObject().ToList().ForEach(one => Add(path.Length == 0 ? one.Name : $"{path}.{one.Name}", one.Value));
            }
            else if (value.ValueKind == JsonValueKind.Array && path.Length < MaxLength)
            {
                value.EnumerateArray().Index().ToList().ForEach(one => Add($"{path}[{one.Index}]", one.Item));
            }
            else
            {
                fields[path] = value.GetRawText();
            }
        }
    }

    private static string? Cut(string? text) => text?.Length > MaxLength ? $"{text[..MaxLength]} …" : text;
}
