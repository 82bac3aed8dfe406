using Microsoft.Extensions.Configuration;
using Microsoft.FeatureManagement;
using Quicksilver.Configuration;

namespace Quicksilver.FeatureManagement;

/// <summary>One version of one flag.</summary>
/// <param name="Definition">Completed; null if the value is not a flag.</param>
/// <param name="Problem">Why it is not; never contains the value.</param>
internal sealed record Flag(Row Row, int Layer, string Name, Task<FeatureDefinition>? Definition, string? Problem)
{
    private const string Section = "feature_management:feature_flags:0";

    /// <summary>The library parses it, from a configuration of this flag alone: in a shared one, arrays merge by index and each change parses all flags.</summary>
    public static Flag Parse(Row row, int layer, string name)
    {
        string problem;
        try
        {
            var text = row.Text?.Trim().ToUpperInvariant() switch
            {
                "ON" or "TRUE" => """{"enabled":true}""",
                "OFF" or "FALSE" => """{"enabled":false}""",
                _ => row.Text,
            };
            var values = JsonSettings.Parse(text, Section, mustBeObject: true).Values;
            if (Define(values, name) is { } definition)
            {
                return new(row, layer, name, Task.FromResult(definition), null);
            }

            problem = "does not follow the FeatureFlag schema";
        }
        catch (FormatException e)
        {
            problem = e.Message;
        }

        return new(row, layer, name, null, $"The value of {row} {problem}. Write on, off, or one object of the FeatureFlag v2 schema.");
    }

    private static FeatureDefinition? Define(List<KeyValuePair<string, string?>> values, string name)
    {
        var configuration = new ConfigurationBuilder().AddInMemoryCollection().Build();
        values.ForEach(pair => configuration[pair.Key] = pair.Value);

        // The library rejects a name with a colon.
        var id = configuration[$"{Section}:id"] = name.Replace(':', '_');
        try
        {
            using var parser = new ConfigurationFeatureDefinitionProvider(configuration);
            var definition = parser.GetFeatureDefinitionAsync(id).GetAwaiter().GetResult();
            definition.Name = name;
            if (definition.Allocation is { } allocation)
            {
                // These are parsed when they are enumerated, which would be at every evaluation.
                (allocation.User, allocation.Group, allocation.Percentile) = (allocation.User?.ToList(), allocation.Group?.ToList(), allocation.Percentile?.ToList());
            }

            return definition;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Its message quotes the value.
            return null;
        }
    }
}
