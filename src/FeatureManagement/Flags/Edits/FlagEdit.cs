using System.Text.Json.Nodes;

namespace Quicksilver.FeatureManagement;

/// <summary>A change of a flag, which leaves all other fields as they are. <see cref="FlagEditor"/> applies it.</summary>
internal abstract record FlagEdit
{
    public enum Targeting
    {
        Include,
        Exclude,

        /// <summary>Neither included nor excluded any more.</summary>
        Remove,
    }

    /// <summary>Throws <see cref="ArgumentException"/> with a sentence for the user, or <see cref="InvalidFlagException"/>.</summary>
    public abstract void Apply(FlagDocument flag);

    public sealed record Switch(bool IsOn) : FlagEdit
    {
        public override void Apply(FlagDocument flag) => flag.Json["enabled"] = IsOn;
    }

    /// <summary>The share of all users, beside those whom the flag names.</summary>
    /// <param name="By">As for <see cref="FilterEdits.SetDraws"/>.</param>
    public sealed record Percent(double Share, string? By = null) : FlagEdit
    {
        public override void Apply(FlagDocument flag)
        {
            FilterEdits.SetPercent(flag, Share);
            FilterEdits.SetDraws(flag, By, null);
        }
    }

    /// <param name="Share">Of the members of each included group. With null, a group keeps its share, and a new one gets 100.</param>
    public sealed record Target(Targeting How, string[] Users, string[] Groups, double? Share = null, string? By = null) : FlagEdit
    {
        public override void Apply(FlagDocument flag)
        {
            FilterEdits.Target(flag, this);
            FilterEdits.UpdateExtension(flag, How == Targeting.Exclude ? Groups : []);
            FilterEdits.SetDraws(flag, By, null);
        }
    }

    /// <summary>Limits the flag to <c>[Start, End)</c>. If one is null it stays as it is; if both are, the window is removed.</summary>
    public sealed record Schedule(DateTimeOffset? Start = null, DateTimeOffset? End = null) : FlagEdit
    {
        public override void Apply(FlagDocument flag)
        {
            var old = Start is null && End is null ? null : FlagForm.Of(flag);
            FilterEdits.SetWindow(flag, Start ?? old?.Start, End ?? old?.End);
        }
    }

    /// <summary>Whether all filters must match, or one is enough.</summary>
    public sealed record RequireAll(bool All = true) : FlagEdit
    {
        public override void Apply(FlagDocument flag) => FilterEdits.SetRequirement(flag, All);
    }

    /// <summary>Adds a variant if it is new. What is null stays as it is; users and groups are added.</summary>
    /// <param name="Value">JSON, or else text.</param>
    /// <param name="IsForOff">Those who do not have the flag get it.</param>
    public sealed record Variant(
        string Name, string? Value = null, PercentRange? Range = null, string[]? Users = null, string[]? Groups = null,
        bool IsDefault = false, bool IsForOff = false, string? By = null) : FlagEdit
    {
        public override void Apply(FlagDocument flag)
        {
            VariantEdits.Set(flag, this);
            FilterEdits.SetDraws(flag, null, By);
        }
    }

    /// <summary>Also removes its allocations.</summary>
    public sealed record RemoveVariant(string Name) : FlagEdit
    {
        public override void Apply(FlagDocument flag) => VariantEdits.Remove(flag, Name);
    }

    /// <summary>What is null stays as it is. An empty description is removed.</summary>
    public sealed record Annotate(string? Description, bool? HasTelemetry) : FlagEdit
    {
        public override void Apply(FlagDocument flag)
        {
            if (Description is not null)
            {
                flag.Json.Set("description", Description.Length == 0 ? null : Description);
            }

            if (HasTelemetry is { } isEnabled)
            {
                flag.Json.Child("telemetry")["enabled"] = isEnabled;
            }
        }
    }

    /// <summary>Makes the value of another flag that of a new one, which is off and selects its own users.</summary>
    public sealed record Copy : FlagEdit
    {
        public override void Apply(FlagDocument flag)
        {
            flag.Json.Remove("id");
            flag.Json.Remove(FlagDocument.SeedField);
            (flag.Json["allocation"] as JsonObject)?.Remove("seed");
            flag.Json["enabled"] = false;
        }
    }

    /// <summary>Replaces the constraints of a segment, and with them the dialect of an import.</summary>
    public sealed record Constrain(IReadOnlyList<Constraint> Constraints, Dialect? Dialect = null) : FlagEdit
    {
        public override void Apply(FlagDocument flag)
        {
            if (Dialect != Dialect.Of(flag.Json))
            {
                flag.Json.Set(Dialect.Field, Dialect?.Id);
            }

            flag.Json["enabled"] = false;
            flag.Json[Segment.Field] = new JsonArray([.. Constraints.Select(
                one => one?.Values.Contains(null) == false ? one.ToJson() : throw new ArgumentException("A constraint or a value is null."))]);
        }
    }

    /// <summary>Writes the parts of a form that differ from the flag.</summary>
    public sealed record Form(FlagForm Fields) : FlagEdit
    {
        public override void Apply(FlagDocument flag) => FormEdits.Apply(flag, Fields);
    }

    public static JsonNode CheckedShare(double share) => share is >= 0 and <= 100
        ? share
        : throw new ArgumentException($"{FlagWords.Number(share)} is not a percentage: write a number from 0 to 100.");

    public static string[] CheckedNames(IEnumerable<string?> names) =>
        [.. names.Select(name => string.IsNullOrEmpty(name) ? throw new ArgumentException("The name of a user or group is empty.") : name)];
}
