using System.Text.Json.Nodes;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// Finds what is valid in a flag, but probably not what was meant. A warning names fields, filters and variants, and no other
/// value.
/// </summary>
internal static class FlagWarnings
{
    public static IReadOnlyList<string> Of(Flag flag) => flag.Document is { } document && document.FindExcess() is null
        ? [.. OfRules(flag).Concat(OfFields(document)).Concat(OfFilters(document)).Concat(OfVariants(document)).Distinct()]
        : [.. OfRules(flag)];

    private static IEnumerable<string> OfRules(Flag flag)
    {
        if (!flag.IsEnabled && (flag.FaultWhenOn?.WithoutValues ?? flag.Rules?.MisspeltFilter) is { } cause)
        {
            yield return $"It cannot be switched on: {cause}.";
        }

        var audiences = flag.Rules?.Audiences.Select(rule => rule.ForUsers.Audience) ?? [];
        if (audiences.Any(audience => audience.DefaultRolloutPercentage < 100
            && audience.Groups?.Exists(group => group.RolloutPercentage < audience.DefaultRolloutPercentage) == true))
        {
            yield return "A group or segment has a lower share than all users, but the share of all users also counts for its members. " +
                "To hold them back, exclude them. Or set the share of all users to 0, and target a segment of the others.";
        }

        foreach (var filter in flag.Rules?.CustomFilters.Where(filter => FilterNames.FindMeant(filter.Name) is null) ?? [])
        {
            yield return $"Only .NET applications that register the filter '{filter.Name}' can evaluate it. For others it is invalid.";
        }
    }

    private static IEnumerable<string> OfFields(FlagDocument flag)
    {
        if (flag.RepeatedName is { } repeated)
        {
            yield return $"An object has the name '{repeated}' twice. The last value counts.";
        }

        if (flag.Json.ContainsKey(ForeignObject.OldFilters) && flag.Json.ContainsKey("enabled"))
        {
            yield return $"The field '{ForeignObject.OldFilters}' is of the older schema, and has no effect. {ForeignObject.Conversion}.";
        }

        foreach (var (name, meant, _) in FindMisplacedFields(flag).Concat(FindMisspeltFields(flag)).Distinct())
        {
            yield return $"The field '{name}' has no effect. Write '{meant}'.";
        }
    }

    /// <summary>A sentence about a field that the flag has in place of one that it lacks; null if there is none.</summary>
    public static string? FindLostField(FlagDocument flag) => FindMisplacedFields(flag).Concat(FindMisspeltFields(flag))
        .Where(field => field.IsLacking).Select(field => $"The field '{field.Name}' has no effect. Write '{field.Meant}', or remove it").FirstOrDefault();

    /// <summary>Filters in another place, or under another name, would leave the flag on for everybody.</summary>
    private static IEnumerable<(string Name, string Meant, bool IsLacking)> FindMisplacedFields(FlagDocument flag)
    {
        const string Filters = "client_filters", Requirement = "requirement_type";
        var conditions = flag.Json["conditions"];
        (string Name, string Meant)[] ofRoot = [(Filters, Filters), ("filters", Filters), (Requirement, Requirement)];
        foreach (var (name, meant) in ofRoot.Where(field => flag.Json.Field(field.Name) is not null))
        {
            yield return (name, $"conditions.{meant}", conditions.Field(meant) is null);
        }

        if (conditions is JsonArray { Count: > 0 })
        {
            yield return ("conditions[]", $"conditions.{Filters}", true);
        }

        if (conditions is JsonObject fields && fields.Field(Filters) is null
            && fields.FirstOrDefault(field => field.Value is JsonArray or JsonObject).Key is { } unknown)
        {
            yield return (unknown, Filters, true);
        }

        string[] ofAudience = ["Users", "Groups", FilterEdits.Rollout, "Exclusion"];
        foreach (var parameters in flag.FiltersOf(FilterKind.Targeting).Select(filter => filter["parameters"]))
        {
            foreach (var name in ofAudience.Where(name => parameters.Field(name) is not null))
            {
                yield return (name, $"Audience.{name}", true);
            }
        }
    }

    /// <returns>Each field with the one of the schema that it resembles, and whether the flag lacks that one.</returns>
    private static IEnumerable<(string Name, string Meant, bool IsLacking)> FindMisspeltFields(FlagDocument flag)
    {
        List<(JsonNode? Parent, string[] Known)> places =
        [
            (flag.Json, ["enabled", "conditions", "variants", "allocation"]),
            (flag.Json["conditions"], ["client_filters", "requirement_type"]),
            (flag.Json["allocation"], ["default_when_enabled", "default_when_disabled", "percentile", "user", "group", "seed"]),
        ];
        places.AddRange(
            flag.Variants.Select(variant => ((JsonNode?)variant, (string[])["name", "configuration_value", "status_override"])));
        foreach (var kind in new[] { "user", "group", "percentile" })
        {
            string[] known = kind == "percentile" ? ["variant", "from", "to"] : ["variant", $"{kind}s"];
            places.AddRange(flag.Json["allocation"].Objects(kind).Select(entry => ((JsonNode?)entry, known)));
        }

        places.AddRange(
            flag.FiltersOf(FilterKind.TimeWindow).Select(filter => (filter["parameters"], (string[])["Start", "End", "Recurrence"])));
        foreach (var audience in flag.FiltersOf(FilterKind.Targeting).Select(filter => filter["parameters"].Field("Audience")))
        {
            places.Add((audience, ["Users", "Groups", FilterEdits.Rollout, "Exclusion"]));
            places.Add((audience.Field("Exclusion"), ["Users", "Groups"]));
            places.AddRange(audience.Objects("Groups").Select(group => ((JsonNode?)group, (string[])["Name", "RolloutPercentage"])));
        }

        foreach (var (parent, known) in places)
        {
            foreach (var (name, _) in parent as JsonObject ?? [])
            {
                if (!known.Contains(name, FlagNames.Comparer)
                    && Array.Find(known, one => FlagNames.IsWithin(name, one, typos: 2)) is { } meant)
                {
                    yield return (name, meant, parent.Field(meant) is null);
                }
            }
        }
    }

    private static IEnumerable<string> OfFilters(FlagDocument flag)
    {
        if (flag.HasUnnamedFilter)
        {
            yield return "One of its filters has no name, and selects nobody.";
        }

        if (flag.FiltersOf(FilterKind.Percentage).Any())
        {
            yield return "Microsoft.Percentage is random at every call. For a stable share of the users, remove it and set a percentage.";
        }

        if (flag.Filters.Count() > 1 && flag.FiltersOf(FilterKind.Targeting).Any() && !flag.RequiresAll)
        {
            yield return "It is on if any one of its filters matches, so percentages and exclusions do not limit the other filters. " +
                "To require all, set conditions.requirement_type to All.";
        }

        var audiences = flag.FiltersOf(FilterKind.Targeting).Select(filter => filter["parameters"].Field("Audience"));
        var users = audiences.SelectMany(audience => audience.Texts("Users").Concat(audience.Field("Exclusion").Texts("Users")));

        // A name of a directory, such as CN=ada,DC=shop, has commas of its own.
        if (users.Any(user => user.AsSpan().ContainsAny(',', ';') && !user.Contains('=')))
        {
            yield return "The name of a user has a comma or a semicolon, and counts as one user. Give each user separately.";
        }

        foreach (var window in flag.FiltersOf(FilterKind.TimeWindow))
        {
            var (start, end) = (FlagTimes.Parse(window["parameters"].Text("Start")), FlagTimes.Parse(window["parameters"].Text("End")));
            if (end <= start || (start ?? end) is null)
            {
                yield return "Its time window never opens: it needs a Start, an End, or a Start before its End, as in 2027-01-04T08:00Z.";
            }

            foreach (var (_, name) in FlagTimes.FieldsOf(window).Where(field => FlagTimes.LacksOffset(field.Parent.Text(field.Name))))
            {
                yield return $"The {name} of its time window has no offset, and is read as UTC. Add Z, or an offset such as +01:00.";
            }
        }
    }

    private static IEnumerable<string> OfVariants(FlagDocument flag)
    {
        var allocation = flag.Json["allocation"];
        var ranges = allocation.Objects("percentile").ToList();
        var allocated = allocation.Objects("user").Concat(allocation.Objects("group")).Concat(ranges).Select(entry => entry.Text("variant"))
            .Append(allocation.Text("default_when_enabled")).Append(allocation.Text("default_when_disabled"));
        foreach (var missing in allocated.Except(flag.Variants.Select(variant => variant.Text("name"))).OfType<string>())
        {
            yield return $"It allocates the variant '{missing}', which it does not have.";
        }

        var overlaps =
            from index in Enumerable.Range(0, ranges.Count)
            let first = ranges[index]
            from second in ranges.Skip(index + 1)
            where Math.Max(first.Number("from"), second.Number("from")) < Math.Min(first.Number("to"), second.Number("to"))
            select (First: first.Text("variant"), Second: second.Text("variant"));
        foreach (var (first, second) in overlaps.Where(pair => pair.First != pair.Second).Take(1))
        {
            yield return $"The ranges of the variants '{first}' and '{second}' overlap. Users in both get '{first}'.";
        }
    }
}
