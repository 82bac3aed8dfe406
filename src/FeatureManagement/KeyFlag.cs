using Microsoft.FeatureManagement;
using Quicksilver.Configuration;

namespace Quicksilver.FeatureManagement;

/// <summary>One version of one key, as a flag.</summary>
/// <param name="Fault">Why this application cannot evaluate it, or null. It has no value of the definition but the name of a filter.</param>
internal sealed record KeyFlag(Row Row, int Layer, Flag Flag, string? Fault)
{
    private readonly Task<FeatureDefinition>? _definition = Flag.Definition is { } definition ? Task.FromResult(definition) : null;

    public string Name => Flag.Name;

    /// <summary>True if its only faults are filters that another application may have.</summary>
    public bool IsForeign { get; init; }

    /// <summary>Completed; null if the flag is invalid.</summary>
    public Task<FeatureDefinition>? Definition => Fault is null ? _definition : null;

    public string? Problem => Fault is null ? null : $"The {Flag.Kind} of {Row} is invalid: {Fault}.";

    /// <summary>The filters that the application must have registered for this version.</summary>
    public IEnumerable<FlagFilter> CustomFilters => Flag.IsEnabled ? Flag.Rules!.CustomFilters : [];
}
