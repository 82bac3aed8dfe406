using System.Text.Json;
using Microsoft.FeatureManagement;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// One version of a flag, read and checked. The package, the nodes, <c>qs</c> and the dashboard all use this type, so they agree.
/// Safe for concurrent use.
/// </summary>
internal sealed class Flag
{
    private Flag(string name) => Name = name;

    /// <summary>The key, without the prefix that the caller reads with.</summary>
    public string Name { get; }

    /// <summary>Null if the text is not a JSON object. Never changed: an edit parses the text again.</summary>
    public FlagDocument? Document { get; private init; }

    /// <summary>Null if the flag is not a JSON object, or too large for a form.</summary>
    public FlagForm? Form => Document is { } document && document.FindExcess() is null
        ? FlagForm.Of(document) with { Constraints = IsSegment ? [.. document.Json.Objects(Segment.Field).Select(Constraint.Of)] : null }
        : null;

    /// <summary>What the library evaluates. Null if the flag has a <see cref="Fault"/>.</summary>
    public FeatureDefinition? Definition { get; private init; }

    /// <summary>The rules that apply while the flag is on, also if it is off now. Null if they cannot be read.</summary>
    public FlagRules? Rules { get; private init; }

    /// <summary>Why the flag cannot be evaluated by any application; else null.</summary>
    public InvalidFlagException? Fault { get; private init; }

    /// <summary>Why a flag that is off would be invalid if it were on; else null.</summary>
    public InvalidFlagException? FaultWhenOn { get; private init; }

    /// <summary>Whether the key is a segment, valid or not. As a flag, a valid one is off.</summary>
    public bool IsSegment => Segment.IsMeant(Name, Document);

    /// <summary>Null unless the key is a valid segment.</summary>
    public Segment? Segment { get; private init; }

    /// <summary>The word for it in messages.</summary>
    public string Kind => IsSegment ? "segment" : "flag";

    /// <summary>The names of the segments that it refers to, also while it is off.</summary>
    public IReadOnlyList<string> Segments => Rules?.Segments ?? [];

    public bool IsEnabled => Definition is { Status: not FeatureStatus.Disabled };

    /// <summary>Whether its values are true and false: it has no variants, or only such ones.</summary>
    public bool IsBoolean => Definition?.Variants.Any() != true
        || Document!.Variants.All(variant => variant["configuration_value"]?.GetValueKind() is JsonValueKind.True or JsonValueKind.False);

    /// <summary>Whether a percentage hashes <see cref="Name"/>, so that a caller with another prefix selects other users.</summary>
    public bool IsSelectedByName => IsEnabled && Rules!.HashesName;

    /// <summary>
    /// Null for a valid flag. Otherwise it completes "the flag is invalid:", and can quote the definition. A filter that only
    /// applications know is not a problem, unless its name looks like a typing error.
    /// </summary>
    public string? Problem => Fault?.Message ?? (IsEnabled ? Rules!.MisspeltFilter : null);

    /// <summary>Sentences about what is valid, but probably not what was meant.</summary>
    public IReadOnlyList<string> Warnings => FlagWarnings.Of(this);

    /// <param name="text">Null for a value that is not text.</param>
    /// <param name="isInApplication">An application may spend its own time on a definition of any size, and gets all of it.</param>
    public static Flag Read(string name, string? text, bool isInApplication = false)
    {
        FlagDocument? document = null;
        try
        {
            document = FlagDocument.Parse(text);
            if (Segment.IsMeant(name, document))
            {
                return new(name) { Document = document, Segment = Segment.Read(document), Definition = DefinitionParser.Off(name) };
            }

            if (ForeignObject.FindFault(name, document) is { } foreign)
            {
                return new(name) { Document = document, Fault = foreign };
            }

            var tooLarge = isInApplication ? null : document.FindExcess();
            if (!document.IsEnabled)
            {
                return tooLarge is null
                    ? ReadOff(name, document, isInApplication)
                    : new(name) { Document = document, FaultWhenOn = tooLarge, Definition = DefinitionParser.Off(name) };
            }

            var rules = tooLarge is null ? FlagRules.Read(name, document, isInApplication) : throw tooLarge;
            return new(name)
            {
                Document = document, Rules = rules, Definition = Visitors.WithDefaultVariant(rules.Definition, rules.Split),
            };
        }
        catch (InvalidFlagException e)
        {
            return new(name) { Document = document, Fault = e };
        }
    }

    public static Flag Invalid(string name, string problem) => new(name) { Fault = new(problem) };

    /// <summary>Invariant: a flag that is off is valid whatever its other fields are, so switching it off always takes effect.</summary>
    private static Flag ReadOff(string name, FlagDocument document, bool isInApplication)
    {
        try
        {
            var rules = FlagRules.Read(name, document, isInApplication);
            return new(name) { Document = document, Rules = rules, Definition = DefinitionParser.Disabled(rules.Definition) };
        }
        catch (InvalidFlagException e)
        {
            return new(name) { Document = document, FaultWhenOn = e, Definition = DefinitionParser.ParseDisabled(name, document) };
        }
    }

    /// <summary>Evaluates as an application without filters of its own does. Never throws for a definition.</summary>
    public ValueTask<FlagResult> EvaluateAsync(string? user, IReadOnlyList<string> groups, TimeProvider time) =>
        FlagEvaluator.EvaluateAsync(this, user, groups, time);
}
