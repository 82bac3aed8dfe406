using System.Text.Json.Nodes;

namespace Quicksilver.FeatureManagement;

/// <summary>The outcome of edits: the value to store, and the flag that it is.</summary>
internal sealed record EditedFlag(string Text, Flag Flag);

/// <summary>Applies edits to the text of a flag. Invariant: the result is a valid flag.</summary>
internal static class FlagEditor
{
    /// <summary>The text that a new flag is edited from.</summary>
    public static string New(bool isOn) => isOn ? """{"enabled":true}""" : """{"enabled":false}""";

    /// <summary>
    /// Throws <see cref="InvalidFlagException"/> if the flag is invalid and would stay so, and <see cref="ArgumentException"/>, with a
    /// sentence for the user, for an edit that cannot be made.
    /// </summary>
    /// <param name="text">Null for a value that is not text.</param>
    public static EditedFlag Apply(string name, string? text, params IReadOnlyList<FlagEdit> edits)
    {
        var old = Segment.IsName(name) ? Flag.Read(name, text) : null;
        if (old is { IsSegment: true }
            && !edits.All(edit => edit is FlagEdit.Constrain or FlagEdit.Copy or FlagEdit.Form or FlagEdit.Annotate { HasTelemetry: null }))
        {
            throw new ArgumentException($"'{name}' is a segment, not a flag. Change its constraints, or the flags that target it.");
        }

        var document = edits is [FlagEdit.Switch { IsOn: false }] ? ParseToSwitchOff(text)
            : FlagDocument.Parse(edits is [FlagEdit.Constrain] && old is { Fault: not null } ? Segment.New : text);
        foreach (var edit in edits)
        {
            (edit ?? throw new ArgumentException("An edit is null.")).Apply(document);
        }

        var edited = TextOf(name, document);
        var flag = Flag.Read(name, edited);
        return flag.Problem is { } problem ? throw new InvalidFlagException(problem) : new(edited, flag);
    }

    /// <summary>Applications keep the last valid version of a flag, so broken JSON must not prevent switching it off.</summary>
    private static FlagDocument ParseToSwitchOff(string? text)
    {
        try
        {
            return FlagDocument.Parse(text);
        }
        catch (InvalidFlagException) when (text is not null && FlagDocument.BeginsAsJson(text))
        {
            var off = FlagDocument.Parse(New(isOn: false));
            off.Json[FlagDocument.InvalidTextField] = text;
            return off;
        }
    }

    private static string TextOf(string name, FlagDocument document)
    {
        // A word stays one: applications may compare with it.
        if (document is { Word: { } word, Json.Count: 1 })
        {
            var (on, off) = word is "on" or "off" ? ("on", "off") : ("true", "false");
            return document.IsEnabled ? on : off;
        }

        if (!document.Json.ContainsKey("id"))
        {
            document.Json.AddFirst("id", name);
        }

        return FlagDocument.TextOf(document.Json);
    }
}
