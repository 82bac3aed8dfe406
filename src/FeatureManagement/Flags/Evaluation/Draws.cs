using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Microsoft.FeatureManagement;

namespace Quicksilver.FeatureManagement;

/// <summary>
/// Percentages by an attribute. The library's context has only a user and groups, so the attribute travels in a computed group,
/// as segments do.
/// </summary>
internal static class Draws
{
    /// <summary>From 0 to below 100, by the hash that the library uses for users.</summary>
    public static double PercentileOf(string unit, string seed)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(Encoding.UTF8.GetBytes($"{unit}\n{seed}"), hash);
        return Math.Min(BinaryPrimitives.ReadUInt32LittleEndian(hash), uint.MaxValue - 1) / (double)uint.MaxValue * 100;
    }

    public static void AddUnit(string attribute, CallerAttributes caller, List<string> groups)
    {
        if (caller.UnitOf(attribute) is { } unit)
        {
            groups.Add(PrefixOf(attribute) + unit);
        }
    }

    /// <summary>The value that <see cref="AddUnit"/> has added; null if there is none.</summary>
    public static string? FindUnit(string attribute, IEnumerable<string?>? groups)
    {
        var prefix = PrefixOf(attribute);
        return groups?.FirstOrDefault(group => group?.StartsWith(prefix, StringComparison.Ordinal) == true)?[prefix.Length..];
    }

    private static string PrefixOf(string attribute) => $"segments//by/{attribute}=";
}

/// <summary>The percentiles of a flag's variants, drawn by an attribute. Each variant has a computed group.</summary>
internal sealed class VariantSplit(string flag, string attribute, Allocation allocation)
{
    private readonly string _seed = allocation.Seed ?? $"allocation\n{flag}";

    /// <summary>The group names the variant and not its range, so that a context stays of use while the ranges change.</summary>
    private readonly (PercentileAllocation Range, string Group)[] _ranges =
        [.. allocation.Percentile.Select(range => (range, $"segments//split/{flag}={range.Variant}"))];

    public string Attribute => attribute;

    /// <summary>What the library gets in place of the percentiles.</summary>
    public IEnumerable<GroupAllocation> Groups =>
        _ranges.Select(one => new GroupAllocation { Variant = one.Range.Variant, Groups = [one.Group] });

    public void AddGroup(CallerAttributes caller, List<string> groups)
    {
        if (caller.UnitOf(attribute) is not { } unit)
        {
            return;
        }

        var percentile = Draws.PercentileOf(unit, _seed);
        if (Array.Find(_ranges, one => one.Range.From <= percentile && percentile < one.Range.To).Group is { } group)
        {
            groups.Add(group);
        }
    }
}
