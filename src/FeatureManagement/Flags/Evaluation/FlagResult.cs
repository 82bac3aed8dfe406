namespace Quicksilver.FeatureManagement;

/// <summary>What a flag is for one user.</summary>
internal sealed record FlagResult(string Name)
{
    public bool IsEnabled { get; init; }

    /// <summary>As OpenFeature names it.</summary>
    public string? Reason { get; init; }

    public bool HasVariants { get; init; }

    /// <summary>Whether callers ask for true or false: the flag has no variants, or only such values.</summary>
    public bool IsBoolean { get; init; }

    /// <summary>Null if none is assigned.</summary>
    public string? Variant { get; init; }

    /// <summary>Of the variant, as JSON; null if it has none.</summary>
    public byte[]? Value { get; init; }

    /// <summary>No user was given, and some users can get another result.</summary>
    public bool NeedsUser { get; init; }

    /// <summary>An attribute by which the flag draws, and which the caller lacks; else null.</summary>
    public string? NeedsAttribute { get; init; }

    /// <summary>As <see cref="CallerAttributes.Unused"/>.</summary>
    public IReadOnlyDictionary<string, string>? UnusedAttributes { get; init; }

    /// <summary>Why the evaluation failed, or null. It can quote the definition.</summary>
    public string? Problem { get; init; }
}
