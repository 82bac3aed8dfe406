using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Configuration;
using Microsoft.FeatureManagement;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// Lets the library parse a flag, from a configuration of this flag alone: in a shared one, arrays merge by index and each change parses all flags.
/// </summary>
internal static class DefinitionParser
{
    /// <summary>The library rejects names with a colon, which a key can have.</summary>
    private const string NameForParser = "flag";

    /// <summary>The definition as if the flag were on. Throws <see cref="InvalidFlagException"/>.</summary>
    public static FeatureDefinition ParseEnabled(string name, FlagDocument document) => Parse(name, document, isEnabled: true);

    /// <summary>The definition of a flag that is off, with as much of it as can be read.</summary>
    public static FeatureDefinition ParseDisabled(string name, FlagDocument document)
    {
        try
        {
            return Parse(name, document, isEnabled: false);
        }
        catch (InvalidFlagException)
        {
            return Off(name);
        }
    }

    public static FeatureDefinition Off(string name) => new() { Name = name, Status = FeatureStatus.Disabled };

    public static FeatureDefinition Disabled(FeatureDefinition enabled) => new()
    {
        Name = enabled.Name, Status = FeatureStatus.Disabled,
        Allocation = enabled.Allocation, Variants = enabled.Variants, Telemetry = enabled.Telemetry,
    };

    /// <summary>The library throws many types for a wrong definition.</summary>
    public static bool IsOfDefinition(Exception e) => e is not (OutOfMemoryException or InvalidFlagException);

    private static FeatureDefinition Parse(string name, FlagDocument document, bool isEnabled)
    {
        var flag = document.Json.DeepClone().AsObject();
        (flag["id"], flag["enabled"]) = (NameForParser, isEnabled);
        (flag["conditions"].Field("client_filters") as JsonArray)?.RemoveAll(FlagExtension.IsFilter);
        AddOffsets(flag);
        ReplaceNulls(flag);

        // The library reads percentiles in the culture of the thread, in which 12.5 can be 125.
        var culture = CultureInfo.CurrentCulture;
        CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
        try
        {
            var file = new JsonObject { ["feature_management"] = new JsonObject { ["feature_flags"] = new JsonArray(flag) } };
            using var bytes = new MemoryStream(file.ToUtf8());
            using var parser = new ConfigurationFeatureDefinitionProvider(new ConfigurationBuilder().AddJsonStream(bytes).Build());

            // It completes at once.
            var definition = parser.GetFeatureDefinitionAsync(NameForParser).GetAwaiter().GetResult();
            definition.Name = name;
            ReadLists(definition.Allocation);
            return definition;
        }
        catch (Exception e) when (IsOfDefinition(e))
        {
            var cause = e.Message.Split(" for feature '")[0].TrimEnd('.');
            throw new InvalidFlagException(
                $"it does not follow the FeatureFlag schema: {cause}", "it does not follow the FeatureFlag schema");
        }
        finally
        {
            CultureInfo.CurrentCulture = culture;
        }
    }

    /// <summary>Before version 10, configuration reads null as empty text, which is not a number. All versions read {} as null.</summary>
    private static void ReplaceNulls(JsonNode node)
    {
        if (node is JsonObject fields)
        {
            fields.ToList().ForEach(field => ReplaceNulls(fields[field.Key] ??= new JsonObject()));
        }
        else if (node is JsonArray items)
        {
            for (var i = 0; i < items.Count; i++)
            {
                ReplaceNulls(items[i] ??= new JsonObject());
            }
        }
    }

    private static void AddOffsets(JsonObject flag)
    {
        var windows = flag["conditions"].Objects("client_filters")
            .Where(filter => FilterNames.KindOf(filter.Text("name") ?? "") == FilterKind.TimeWindow);
        foreach (var (parent, name) in windows.SelectMany(FlagTimes.FieldsOf))
        {
            if (FlagTimes.Parse(parent.Text(name)) is { } time)
            {
                parent[name] = FlagTimes.Format(time);
            }
            else if (FlagTimes.IsAmbiguous(parent.Text(name)))
            {
                throw new InvalidFlagException(
                    $"the {name} of its time window can begin with the day or with the month. Write it as 2027-01-04T08:00Z");
            }
        }
    }

    /// <summary>The library would read these again at each evaluation, and throws for a list that is missing or has a null.</summary>
    private static void ReadLists(Allocation? allocation)
    {
        if (allocation is null)
        {
            return;
        }

        static string[] Names(IEnumerable<string>? names) => [.. (names ?? []).Where(name => name is not null)];
        allocation.User = allocation.User.Select(one => new UserAllocation { Variant = one.Variant, Users = Names(one.Users) }).ToList();
        allocation.Group =
            allocation.Group.Select(one => new GroupAllocation { Variant = one.Variant, Groups = Names(one.Groups) }).ToList();
        allocation.Percentile = allocation.Percentile.ToList();
    }
}
