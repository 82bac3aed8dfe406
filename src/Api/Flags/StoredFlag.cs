using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>A key as a flag.</summary>
/// <param name="Name">The key without the prefix that the caller reads with.</param>
/// <param name="Entry">Read without large values.</param>
internal sealed record StoredFlag(Key Key, string Name, Entry Entry)
{
    public StoredFlag(Row row)
        : this(row.Key, row.Key.ToString(), row.Entry)
    {
    }

    /// <summary>In whichever encoding it was saved; null if it is not text.</summary>
    public string? Text => TextFile.TextOf(Entry.Value.Span);

    private bool IsTooLarge => Entry.IsLeftOut || Entry.Length > Limits.MaxValueBytes;

    public Flag Read() => IsTooLarge ? Flag.Invalid(Name, $"it has more than {Limits.MaxValueBytes} bytes") : Flag.Read(Name, Text);

    /// <summary>Throws as <see cref="FlagEditor.Apply"/>.</summary>
    public EditedFlag Edit(params IReadOnlyList<FlagEdit> edits) => IsTooLarge ? throw Read().Fault! : FlagEditor.Apply(Name, Text, edits);
}
