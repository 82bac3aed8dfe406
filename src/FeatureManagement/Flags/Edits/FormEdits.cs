using System.Text.Json.Nodes;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// Writes a form into a flag. Invariant: a part that the person did not change stays as it was, with all that a form cannot show.
/// </summary>
internal static class FormEdits
{
    public static void Apply(FlagDocument flag, FlagForm form)
    {
        var old = FlagForm.Of(flag);
        if (OrNull(form.Description) != OrNull(old.Description))
        {
            flag.Json.Set("description", OrNull(form.Description));
        }

        if (form.Constraints is { } constraints)
        {
            // A form shows neither the dialect nor the types of values, which a new description must not change.
            Constraint[] stored = [.. flag.Json.Objects(Segment.Field).Select(Constraint.Of)];
            var isSame = stored.Length == constraints.Length && stored.Zip(constraints).All(pair => pair.First.LooksLike(pair.Second));
            var edit = isSame ? new FlagEdit.Constrain(stored, Dialect.Of(flag.Json)) : new(constraints);
            edit.Apply(flag);
            return;
        }

        flag.Json["enabled"] = form.Enabled;
        if (form.HasTelemetry != old.HasTelemetry)
        {
            new FlagEdit.Annotate(null, form.HasTelemetry).Apply(flag);
        }

        if (form.RequiresAll is { } all && old.RequiresAll == !all)
        {
            new FlagEdit.RequireAll(all).Apply(flag);
        }

        SetVariants(flag, old, form);
        SetAudience(flag, old.Audience, form.Audience);
        FilterEdits.SetDraws(flag, form.PercentBy, form.SplitBy);
        if (form.Start != old.Start || form.End != old.End)
        {
            FilterEdits.SetWindow(flag, form.Start, form.End);
        }
    }

    private static string? OrNull(string? text) => string.IsNullOrEmpty(text) ? null : text;

    private static void SetAudience(FlagDocument flag, AudienceForm old, AudienceForm form)
    {
        JsonObject Audience() => FilterEdits.Audience(flag, shareIfNew: 100);
        static JsonArray ArrayOf(string[] names) => [.. FlagEdit.CheckedNames(names).Distinct().Select(name => (JsonNode)name)];
        if (form.Percent != old.Percent)
        {
            Audience()[FilterEdits.Rollout] = FlagEdit.CheckedShare(form.Percent);
        }

        if (!form.Users.SequenceEqual(old.Users))
        {
            Audience()["Users"] = ArrayOf(form.Users);
        }

        if (!form.Groups.SequenceEqual(old.Groups))
        {
            ThrowIfRepeated(FlagEdit.CheckedNames(form.Groups.Select(group => group?.Name)), "group");
            Audience()["Groups"] = new JsonArray([.. form.Groups.Select(group => new JsonObject(FlagDocument.Names)
            {
                ["Name"] = group.Name, ["RolloutPercentage"] = FlagEdit.CheckedShare(group.Percent),
            })]);
        }

        if (!form.ExcludedUsers.SequenceEqual(old.ExcludedUsers))
        {
            Audience().Child("Exclusion")["Users"] = ArrayOf(form.ExcludedUsers);
        }

        if (!form.ExcludedGroups.SequenceEqual(old.ExcludedGroups))
        {
            Audience().Child("Exclusion")["Groups"] = ArrayOf(form.ExcludedGroups);
            FilterEdits.UpdateExtension(flag, form.ExcludedGroups.Except(old.ExcludedGroups));
        }
    }

    private static void SetVariants(FlagDocument flag, FlagForm old, FlagForm form)
    {
        string[] names =
            [.. form.Variants.Select(variant => OrNull(variant?.Name) ?? throw new ArgumentException("A variant has no name."))];
        ThrowIfRepeated(names, "variant");
        foreach (var removed in old.Variants.Select(variant => variant.Name).Except(names))
        {
            VariantEdits.Remove(flag, removed);
        }

        foreach (var variant in form.Variants)
        {
            SetVariant(flag, Array.Find(old.Variants, one => one.Name == variant.Name) ?? new(variant.Name, null, [], [], []), variant);
        }

        SetDefault(flag, "default_when_enabled", old.DefaultVariant, OrNull(form.DefaultVariant), names);
        SetDefault(flag, "default_when_disabled", old.VariantWhenOff, OrNull(form.VariantWhenOff), names);
    }

    private static void SetVariant(FlagDocument flag, VariantForm old, VariantForm form)
    {
        var variant = flag.Json.List("variants").Named("name", form.Name);
        if (form.Value != old.Value)
        {
            variant.Set("configuration_value", form.Value is null ? null : VariantEdits.ValueOf(form.Value));
        }

        if (!form.Users.SequenceEqual(old.Users) || !form.Groups.SequenceEqual(old.Groups))
        {
            var allocation = flag.Json.Child("allocation");
            VariantEdits.Deallocate(allocation, "user", "users", form.Name, [.. old.Users.Except(form.Users)]);
            VariantEdits.Deallocate(allocation, "group", "groups", form.Name, [.. old.Groups.Except(form.Groups)]);
            VariantEdits.Set(flag, new(form.Name, Users: [.. form.Users.Except(old.Users)], Groups: [.. form.Groups.Except(old.Groups)]));
        }

        if (!form.Ranges.SequenceEqual(old.Ranges))
        {
            VariantEdits.SetRanges(flag.Json.Child("allocation"), form.Name, form.Ranges);
        }
    }

    private static void SetDefault(FlagDocument flag, string field, string? old, string? name, string[] variants)
    {
        if (name == OrNull(old))
        {
            return;
        }

        if (name is not null && !variants.Contains(name))
        {
            throw new ArgumentException($"The flag has no variant '{name}'.");
        }

        flag.Json.Child("allocation").Set(field, name);
    }

    private static void ThrowIfRepeated(string[] names, string what)
    {
        if (names.GroupBy(name => name).FirstOrDefault(same => same.Count() > 1) is { } repeated)
        {
            throw new ArgumentException($"The {what} '{repeated.Key}' is listed twice.");
        }
    }
}
