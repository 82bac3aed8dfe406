using System.Reflection;
using Microsoft.FeatureManagement;

namespace Quicksilver.FeatureManagement;

/// <summary>The filters of an application, to find a flag whose evaluation would throw there.</summary>
internal sealed class RegisteredFilters
{
    private readonly (string Alias, bool NeedsNoContext, IFilterParametersBinder? Binder)[] _filters;
    private readonly bool _ignoresMissing;

    /// <param name="areSingletons">Only then are they kept, to check parameters: a scoped one ends with its request.</param>
    public RegisteredFilters(IEnumerable<IFeatureFilterMetadata> filters, bool areSingletons, bool ignoresMissing)
    {
        _filters = [.. filters.Select(
            one => (AliasOf(one.GetType()), one is IFeatureFilter, areSingletons ? one as IFilterParametersBinder : null))];
        _ignoresMissing = ignoresMissing;
    }

    /// <summary>True if the filter may be one of another application: this one lacks it, and it is not a mistyped built-in one.</summary>
    public bool IsForeign(FlagFilter filter) =>
        !Array.Exists(_filters, one => FilterNames.Matches(filter.Name, one.Alias)) && FilterNames.FindMeant(filter.Name) is null;

    /// <summary>Null if the library can use the filter.</summary>
    public string? FindFault(FlagFilter filter)
    {
        var matches = Array.FindAll(_filters, one => FilterNames.Matches(filter.Name, one.Alias));
        var name = FilterNames.Shown(filter.Name);
        if (matches.Length == 0 && !_ignoresMissing)
        {
            var advice = FilterNames.FindMeant(filter.Name) is { } meant ? $"Write {meant}" : "Correct the name, or call AddFeatureFilter";
            return $"the application has no filter '{name}'. {advice}";
        }

        if (matches.Count(one => one.NeedsNoContext) > 1)
        {
            return $"the application has several filters '{name}'. Write the whole alias of one";
        }

        try
        {
            _ = matches is [{ Binder: { } binder }] ? binder.BindParameters(filter.Parameters) : null;
            return null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Its message can quote a value.
            return $"the filter '{name}' rejects its parameters ({e.GetType().Name})";
        }
    }

    private static string AliasOf(Type type) => type.GetCustomAttribute<FilterAliasAttribute>()?.Alias
        ?? (type.Name.EndsWith("Filter", StringComparison.OrdinalIgnoreCase) ? type.Name[..^"Filter".Length] : type.Name);
}
