using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Unsaved changes of a flag. Without any, the preview is the flag with its form. A flag that does not exist starts off.</summary>
/// <param name="Value">Replaces the saved value, before the other changes apply.</param>
/// <param name="Fields">Only the changed fields of the <see cref="FlagForm"/>, so that they also apply to a newer flag.</param>
/// <param name="IsOn">Null leaves the switch as it is.</param>
/// <param name="IsCopy">Whether <paramref name="Value"/> is that of another flag.</param>
internal sealed record FlagDraft(
    byte[] Key, byte[]? Value = null, JsonObject? Fields = null, bool? IsOn = null, ViewerZone? Zone = null, bool IsCopy = false)
{
    public static readonly JsonSerializerOptions FormJson = new(JsonSerializerDefaults.Web)
    {
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    public async Task<FlagPreview> PreviewAsync(IKeyspace keyspace, DateTimeOffset now, CancellationToken cancellation)
    {
        var (key, zone) = (Model.Key.From(Key), ViewerZone.Find(Zone));
        var entry = await keyspace.GetAsync(key, PageQuery.SmallValues, cancellation).ConfigureAwait(false);
        var saved = entry is null ? null : new StoredFlag(new Row(key, entry));
        var blank = Segment.IsName(key.ToString()) ? Segment.New : FlagEditor.New(isOn: false);
        var start = saved is not null && Value is null
            ? saved
            : new(new Row(key, new(Value ?? Encoding.UTF8.GetBytes(blank), default, Revision.None)));
        var flag = start.Read();
        var form = flag.Form;
        var view = FlagView.Of(flag, start.Text, now, zone);
        var savedFlag = saved?.Read();
        var preview = new FlagPreview(
            entry is null ? null : new(entry), savedFlag is null ? null : FlagView.Of(savedFlag, saved!.Text, now, zone), view, form, view,
            start.Entry.Value, start.Text, Refusal: null)
        {
            SavedSegments = savedFlag is null ? [] : await DescribeSegmentsAsync(keyspace, savedFlag, cancellation).ConfigureAwait(false),
        };
        try
        {
            if (EditsOf(form) is { Count: > 0 } edits)
            {
                var edited = start.Edit(edits);
                flag = edited.Flag;
                preview = preview with
                {
                    Draft = FlagView.Of(edited.Flag, edited.Text, now, zone), Value = Encoding.UTF8.GetBytes(edited.Text),
                    Text = edited.Text,
                };
            }
            else if (Value is not null && flag.Problem is { } problem)
            {
                throw new InvalidFlagException(problem);
            }

            if (flag.Segments.Except(savedFlag?.Segments ?? []).Any())
            {
                await new SegmentCheck().Put(key, preview.Value.Span).ThrowIfPartingAsync(keyspace, cancellation).ConfigureAwait(false);
            }
        }
        catch (InvalidFlagException e)
        {
            return preview with { Refusal = $"The {flag.Kind} would be invalid: {e.Message}." };
        }
        catch (ArgumentException e)
        {
            return preview with { Refusal = e.Message };
        }

        var segments = saved is not null && preview.Text == saved.Text
            ? preview.SavedSegments
            : await DescribeSegmentsAsync(keyspace, flag, cancellation).ConfigureAwait(false);
        preview = preview with { Segments = segments };

        // Applications ignore the case of names, so the new flag would take the place of the other one for some of them.
        var finder = new FlagFinder(keyspace, [], PageQuery.SmallValues);
        return saved is null && await finder.FindAsync(start.Name, cancellation).ConfigureAwait(false) is { } other
            ? preview with { Refusal = $"The flag '{other.Name}' exists already. Names of flags ignore case." }
            : preview;
    }

    private static async Task<string[]> DescribeSegmentsAsync(IKeyspace keyspace, Flag flag, CancellationToken cancellation)
    {
        try
        {
            var reader = new SegmentReader(keyspace, SegmentReader.PrefixesAbove(flag.Name), PageQuery.SmallValues);
            return [.. (await reader.ReadAsync(flag, cancellation).ConfigureAwait(false)).Describe()];
        }
        catch (QuicksilverException)
        {
            // The flag can still be edited, above all switched off.
            return [];
        }
    }

    /// <param name="form">Null if the value has none.</param>
    private List<FlagEdit> EditsOf(FlagForm? form)
    {
        var edits = new List<FlagEdit>();
        if (form is not null && Fields is not null)
        {
            var old = JsonSerializer.SerializeToNode(form, FormJson)!;
            var changed = old.DeepClone().AsObject();
            Merge(changed, Fields);

            // A field that was changed back is not an edit, which would write the JSON again without its comments.
            if (!JsonNode.DeepEquals(old, changed))
            {
                edits.Add(new FlagEdit.Form(ReadForm(changed)));
            }
        }
        else if (Fields is { Count: > 0 })
        {
            throw new ArgumentException(
                "The flag is no longer one that a form can show. Discard your changes, and correct its definition.");
        }

        edits.AddRange(IsCopy ? [new FlagEdit.Copy()] : []);
        if (IsOn is { } isOn)
        {
            edits.Add(new FlagEdit.Switch(isOn));
        }

        return edits;
    }

    private static void Merge(JsonObject form, JsonObject fields)
    {
        foreach (var (name, value) in fields)
        {
            if (!form.ContainsKey(name))
            {
                throw new BadRequestException($"A form has no field '{Names.Shown(name)}'.");
            }

            if (form[name] is JsonObject part && value is JsonObject changed)
            {
                Merge(part, changed);
            }
            else
            {
                form[name] = value?.DeepClone();
            }
        }
    }

    private static FlagForm ReadForm(JsonObject form)
    {
        try
        {
            return form.Deserialize<FlagForm>(FormJson)!;
        }
        catch (JsonException e)
        {
            throw new ArgumentException($"The field {e.Path?.TrimStart('$', '.')} has a value that is not possible.", e);
        }
    }
}

/// <param name="Entry">As it is saved now; null if the key does not exist. Its revision is the condition of a save.</param>
/// <param name="Base">What the fields apply to: the saved flag, a new one, or the value that replaces it.</param>
/// <param name="Form">Of <paramref name="Base"/>; null if it is not a JSON object or a word.</param>
/// <param name="Draft">With all changes.</param>
/// <param name="Value">What a save writes.</param>
/// <param name="Refusal">Why the changes must not be saved; null if they can.</param>
internal sealed record FlagPreview(
    SavedEntry? Entry, FlagView? Saved, FlagView Base, FlagForm? Form, FlagView Draft, ReadOnlyMemory<byte> Value, string? Text,
    string? Refusal)
{
    /// <summary>Who is in each segment of the draft.</summary>
    public string[] Segments { get; init; } = [];

    /// <summary>Who is in each segment of the saved flag.</summary>
    public string[] SavedSegments { get; init; } = [];
}

/// <summary>An entry with the fields that it has below <c>/v1</c>.</summary>
/// <param name="Length">Only of a large value, which is left out.</param>
internal sealed record SavedEntry(
    ReadOnlyMemory<byte> ValueBase64, int? Length, long Revision, byte[]? MetadataBase64, DateTimeOffset? ExpiresAt)
{
    public SavedEntry(Entry entry)
        : this(
            entry.Value, entry.IsLeftOut ? entry.Length : null, entry.Revision.Value,
            entry.Metadata.IsEmpty ? null : entry.Metadata.ToArray(), entry.ExpiresAt)
    {
    }
}
