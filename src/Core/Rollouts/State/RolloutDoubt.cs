using System.Text.Json.Serialization;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>Stored by name, and ordered by severity. A node cannot read a state with a name that it does not know.</summary>
internal enum DoubtKind
{
    /// <summary>The change was not in use during the bake, so the bake has not tested it.</summary>
    Unused,

    /// <summary>An operation newly fails nearly always, although the counts do not take the change back.</summary>
    Failing,

    /// <summary>Successful answers have collapsed.</summary>
    Collapsed,
}

/// <summary>A reason not to trust the bake of one ring.</summary>
/// <param name="Text">A clause for people, without a full stop.</param>
internal sealed record RolloutDoubt(int Ring, DoubtKind Kind, string Text)
{
    /// <summary>Null for a change that was not in use.</summary>
    public string? Application { get; init; }

    /// <summary>Empty for all requests of the application together.</summary>
    public string? Operation { get; init; }

    /// <summary>True if its ring has passed with it. The same operation then stops the change in no ring.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasPassed { get; init; }

    /// <summary>True if a person has skipped the bake. The kind is then <see cref="DoubtKind.Unused"/>, which every node can read.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsSkip { get; init; }

    /// <summary>True if it is evidence of harm, and not only a lack of evidence.</summary>
    [JsonIgnore]
    public bool IsHarm => Kind != DoubtKind.Unused;

    public static RolloutDoubt WithoutRequests(int ring) =>
        new(ring, DoubtKind.Unused, $"no request has tested the change in ring {ring}");

    /// <param name="waiting">What the ring waited for, or null.</param>
    public static RolloutDoubt Skipped(int ring, string? waiting) =>
        new(ring, DoubtKind.Unused, $"the bake of ring {ring} was skipped{(waiting is null ? "" : $", while it waited for {waiting}")}")
        {
            IsSkip = true, HasPassed = true,
        };

    public bool IsAbout(string? application, string? operation) => IsHarm && Application == application && Operation == operation;

    /// <summary>The doubt without any name of a key or an application, for the reader of a prefix.</summary>
    public RolloutDoubt Outline() => IsSkip ? Skipped(Ring, null)
        : new(Ring, Kind, IsHarm ? $"an application did worse in ring {Ring}" : $"the change was not in use in ring {Ring}")
        {
            HasPassed = HasPassed,
        };
}
