using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Configuration;
using Microsoft.FeatureManagement;
using Microsoft.FeatureManagement.FeatureFilters;
using Quicksilver.Client;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>
/// One stored flag, which Microsoft.FeatureManagement parses and evaluates: for OFREP, the dashboard and <c>qs flag eval</c>. Safe for concurrent use.
/// </summary>
internal sealed class FeatureFlag
{
    /// <summary>The library rejects names with a colon, which a key can have.</summary>
    private const string NameForParser = "flag";

    private static readonly IConfiguration NoParameters = new ConfigurationBuilder().Build();

    private readonly string _name;
    private readonly FeatureManager? _manager;
    private readonly string _reason = "";
    private readonly string? _problem;

    /// <summary>From the stored JSON: the library turns <c>true</c> and <c>5</c> into text. Null for a flag without variants.</summary>
    private readonly Dictionary<string, byte[]?>? _values;

    private FeatureFlag(string name, string problem) => (_name, _problem) = (name, problem);

    private FeatureFlag(string name, FeatureManager manager, string reason, Dictionary<string, byte[]?>? values) => (_name, _manager, _reason, _values) = (name, manager, reason, values);

    /// <summary>A value that is not a valid flag gives a flag whose evaluation fails.</summary>
    public static async ValueTask<FeatureFlag> ParseAsync(string name, Entry entry, TimeProvider time)
    {
        if (entry.Length > Limits.MaxValueBytes)
        {
            return new(name, $"it has more than {Limits.MaxValueBytes} bytes");
        }

        try
        {
            var json = FlagJson.Parse(entry.Value.Span);
            var definition = await DefinitionOfAsync(name, json).ConfigureAwait(false);
            var filters = Filters(time);
            foreach (var filter in definition.EnabledFor)
            {
                _ = Bind(filter, filters);
            }

            var manager = new FeatureManager(new OneDefinition(definition)) { FeatureFilters = [.. filters.Values], SessionManagers = [new LastState()] };
            return new(name, manager, ReasonOf(definition), definition.Variants.Any() ? ValuesOf(json) : null);
        }
        catch (Exception e) when (IsOfDefinition(e))
        {
            return new(name, Describe(e, name));
        }
    }

    /// <summary>What makes evaluations of a flag fail for some users, now or once it is on. Throws <see cref="FormatException"/> if it cannot be read at all.</summary>
    public static async Task<IReadOnlyList<string>> FindProblemsAsync(string name, JsonObject flag)
    {
        try
        {
            // The library skips the filters of a flag that is off.
            _ = await DefinitionOfAsync(name, flag).ConfigureAwait(false);
            var on = FlagJson.Parse(JsonSerializer.SerializeToUtf8Bytes(flag));
            on["enabled"] = true;
            var definition = await DefinitionOfAsync(name, on).ConfigureAwait(false);
            var filters = Filters(TimeProvider.System);
            return [.. definition.EnabledFor.Select(filter => Bind(filter, filters)).OfType<string>()];
        }
        catch (Exception e) when (IsOfDefinition(e))
        {
            throw new FormatException(Describe(e, name));
        }
    }

    /// <summary>Whether the library takes a name for one of its filters.</summary>
    /// <param name="filter">Without <c>Microsoft.</c></param>
    public static bool IsFilter(string? name, string filter) =>
        filter.Equals(name, StringComparison.OrdinalIgnoreCase) || $"Microsoft.{filter}".Equals(name, StringComparison.OrdinalIgnoreCase);

    private static Dictionary<string, IFeatureFilterMetadata> Filters(TimeProvider time) => new()
    {
        ["Targeting"] = new ContextualTargetingFilter(), ["TimeWindow"] = new TimeWindowFilter { SystemClock = time }, ["Percentage"] = new PercentageFilter(),
    };

    private static async Task<FeatureDefinition> DefinitionOfAsync(string name, JsonObject flag)
    {
        var copy = flag.DeepClone().AsObject();
        copy["id"] = NameForParser;
        using var text = new MemoryStream(JsonSerializer.SerializeToUtf8Bytes(new JsonObject { ["feature_management"] = new JsonObject { ["feature_flags"] = new JsonArray(copy) } }));
        using var parser = new ConfigurationFeatureDefinitionProvider(new ConfigurationBuilder().AddJsonStream(text).Build());
        var definition = await parser.GetFeatureDefinitionAsync(NameForParser).ConfigureAwait(false) ?? throw new FormatException("its id is not a text");

        // The name is part of the hash that assigns users to percentages.
        definition.Name = name;
        definition.Telemetry = null;
        if (definition.Allocation is { } allocation)
        {
            // These would read the configuration again at each evaluation.
            (allocation.User, allocation.Group, allocation.Percentile) = (allocation.User?.ToList(), allocation.Group?.ToList(), allocation.Percentile?.ToList());
        }

        foreach (var variant in definition.Variants)
        {
            variant.ConfigurationValue = NoParameters.GetSection("none");
        }

        return definition;
    }

    /// <summary>Binds the parameters once. Returns the problem of a filter, which the library reports if an evaluation reaches that filter; else null.</summary>
    private static string? Bind(FeatureFilterConfiguration filter, Dictionary<string, IFeatureFilterMetadata> filters)
    {
        if (filters.FirstOrDefault(known => IsFilter(filter.Name, known.Key)).Value is not IFilterParametersBinder binder)
        {
            return IsAlwaysOn(filter) ? null : $"the filter '{filter.Name}' is not one of {string.Join(", ", filters.Keys.Select(known => $"Microsoft.{known}"))}";
        }

        try
        {
            filter.ParametersObject = binder.BindParameters(filter.Parameters);
            filter.Parameters = NoParameters;
            return null;
        }
        catch (Exception e) when (IsOfDefinition(e))
        {
            return $"the parameters of the filter '{filter.Name}' are invalid: {e.Message.TrimEnd('.')}";
        }
    }

    private static bool IsAlwaysOn(FeatureFilterConfiguration filter) => filter.Name.ToUpperInvariant() is "ALWAYSON" or "ON";

    private static string ReasonOf(FeatureDefinition flag) => flag.Status == FeatureStatus.Disabled ? "DISABLED"
        : !flag.EnabledFor.All(IsAlwaysOn) ? "TARGETING_MATCH"
        : !flag.Variants.Any() || flag.Allocation is not { } allocation ? "STATIC"
        : allocation.User?.Any() == true || allocation.Group?.Any() == true ? "TARGETING_MATCH"
        : allocation.Percentile?.Any() == true ? "SPLIT"
        : "STATIC";

    private static Dictionary<string, byte[]?> ValuesOf(JsonObject flag)
    {
        var values = new Dictionary<string, byte[]?>(StringComparer.Ordinal);
        foreach (var variant in (flag["variants"] as JsonArray ?? []).OfType<JsonObject>())
        {
            values.TryAdd($"{variant["name"]}", variant["configuration_value"] is { } value ? JsonSerializer.SerializeToUtf8Bytes(value) : null);
        }

        return values;
    }

    public async ValueTask<FlagResult> EvaluateAsync(string? user, IReadOnlyList<string> groups, CancellationToken cancellation)
    {
        if (_manager is null)
        {
            return new(_name) { Problem = _problem };
        }

        try
        {
            var enabled = LastState.Current.Value = new StrongBox<bool>();
            var variant = await _manager.GetVariantAsync(_name, new TargetingContext { UserId = user, Groups = groups }, cancellation).ConfigureAwait(false);
            return new(_name)
            {
                IsEnabled = enabled.Value, Reason = _reason, HasVariants = _values is not null, Variant = variant?.Name, Value = variant is null ? null : _values!.GetValueOrDefault(variant.Name),
            };
        }
        catch (Exception e) when (IsOfDefinition(e))
        {
            return new(_name) { Problem = Describe(e, _name) };
        }
    }

    /// <summary>The library throws many types for a wrong definition, even <see cref="NullReferenceException"/> for a group without a name.</summary>
    private static bool IsOfDefinition(Exception e) => e is not (OperationCanceledException or OutOfMemoryException);

    private static string Describe(Exception e, string name) => e is NullReferenceException or ArgumentNullException
        ? $"a required field is missing ({(e as ArgumentException)?.ParamName ?? "such as the name of a group"})"
        : e.Message.Replace($"feature '{NameForParser}'", $"feature '{name}'", StringComparison.Ordinal).TrimEnd('.');

    private sealed class OneDefinition(FeatureDefinition definition) : IFeatureDefinitionProvider
    {
        private readonly Task<FeatureDefinition> _found = Task.FromResult(definition);

        public Task<FeatureDefinition> GetFeatureDefinitionAsync(string featureName) => _found;

        public IAsyncEnumerable<FeatureDefinition> GetAllFeatureDefinitionsAsync() => new[] { definition }.ToAsyncEnumerable();
    }

    /// <summary>Receives the state from the evaluation that assigns the variant. A second evaluation could contradict it: <c>Microsoft.Percentage</c> is random.</summary>
    private sealed class LastState : ISessionManager
    {
        public static readonly AsyncLocal<StrongBox<bool>> Current = new();

        private static readonly Task<bool?> Unknown = Task.FromResult<bool?>(null);

        public Task<bool?> GetAsync(string featureName) => Unknown;

        public Task SetAsync(string featureName, bool enabled)
        {
            Current.Value!.Value = enabled;
            return Task.CompletedTask;
        }
    }
}
