using System.Globalization;
using Microsoft.FeatureManagement;

namespace Quicksilver.FeatureManagement;

/// <summary>The parts of a flag as phrases.</summary>
internal static class FlagWords
{
    public const string Everybody = "everybody";
    public const string Nobody = "nobody";

    private const string AllUsers = "all users";
    private const string TheUsers = "the users";
    private const string OtherUsers = "the other users";

    /// <summary>A longer list is given as its number.</summary>
    private const int MaxListed = 5;

    public static string Number(double number) => number.ToString("0.#####", CultureInfo.InvariantCulture);

    public static string Time(DateTimeOffset time, TimeZoneInfo zone)
    {
        var local = TimeZoneInfo.ConvertTime(time, zone);
        var clock = local.Second == 0 ? "HH:mm" : "HH:mm:ss";
        var offset = local.Offset == TimeSpan.Zero ? "" : "zzz";
        return local.ToString($"dddd, d MMMM yyyy, {clock} 'UTC'{offset}", CultureInfo.InvariantCulture);
    }

    /// <summary>Invariant: each share is what an evaluation gives to the callers who are in that group alone, or in none.</summary>
    public static string Audience(AudienceRule rule)
    {
        var audience = rule.ForUsers.Audience;
        var (excludedUsers, excludedGroups) = (audience.Exclusion?.Users ?? [], audience.Exclusion?.Groups ?? []);
        var except = Names(excludedUsers, excludedGroups) is [_, ..] excluded ? $", except {And(excluded)}" : "";
        if (audience.DefaultRolloutPercentage == 100)
        {
            return Everybody + except;
        }

        // The library takes the first entry of a group.
        var groups = (audience.Groups ?? []).ExceptBy(excludedGroups, group => group.Name)
            .Where(group => group.RolloutPercentage > 0 && rule.ShareOf(group) > audience.DefaultRolloutPercentage).ToList();
        var parts = Names(
            audience.Users?.Except(excludedUsers), groups.Where(group => group.RolloutPercentage == 100).Select(group => group.Name));
        var shares = groups.FindAll(group => group.RolloutPercentage < 100);
        parts.AddRange(shares.Count > MaxListed
            ? [$"shares of {shares.Count} groups"]
            : shares.Select(group => Share(rule.ShareOf(group), rule.By, Names([], [group.Name])[0])));
        if (audience.DefaultRolloutPercentage > 0)
        {
            parts.Add(Share(audience.DefaultRolloutPercentage, rule.By, parts.Count == 0 ? AllUsers : OtherUsers));
        }

        var overlap = shares.Count > 1 ? " (more where these overlap)" : "";
        return parts.Count == 0 ? Nobody : And(parts) + overlap + except;
    }

    /// <summary>Who gets which variant, as sentences; null for a flag without variants.</summary>
    /// <param name="isForAll">Whether the filters select everybody now.</param>
    public static string? Variants(FlagRules rules, bool isForAll)
    {
        if (!rules.Definition.Variants.Any())
        {
            return null;
        }

        var sentences = new List<string>();
        foreach (var variant in rules.Definition.Variants.DistinctBy(variant => variant.Name))
        {
            var who = WhoGets(variant.Name, rules, isForAll);
            var effect = variant.StatusOverride switch
            {
                StatusOverride.Enabled => ", and turns the flag on for them",
                StatusOverride.Disabled => ", and turns the flag off for them",
                _ => "",
            };
            sentences.Add($"The variant {variant.Name} is for {(who.Count == 0 ? Nobody : And(who) + effect)}.");
        }

        return string.Join(' ', sentences);
    }

    private static string Share(double percent, string? by, string whom) => (by, whom) switch
    {
        (null or CallerAttributes.User, _) => $"{Number(percent)} % of {whom}",
        (_, AllUsers or TheUsers) => $"{Number(percent)} % of the values of {by}",
        (_, OtherUsers) => $"{Number(percent)} % of the values of {by} among {whom}",
        _ => $"{Number(percent)} % of the values of {by} in {whom}",
    };

    private static List<string> WhoGets(string variant, FlagRules rules, bool isForAll)
    {
        var allocation = rules.Definition.Allocation ?? new() { User = [], Group = [], Percentile = [] };
        var hasNames = allocation.User.Any() || allocation.Group.Any();

        // The first entry that has a name wins.
        IEnumerable<string> Own(IEnumerable<(string Name, string Variant)> entries) =>
            entries.DistinctBy(entry => entry.Name).Where(entry => entry.Variant == variant).Select(entry => entry.Name);
        var parts = Names(
            Own(allocation.User.SelectMany(one => one.Users.Select(user => (user, one.Variant)))),
            Own(allocation.Group.SelectMany(one => one.Groups.Select(group => (group, one.Variant)))));
        var shares = Shares([.. allocation.Percentile]);
        if (shares.Where(share => share.Variant == variant).Sum(share => share.Width) is > 0 and var own)
        {
            // With one seed for both, the users who have the flag are not spread evenly over the ranges.
            var isSkewed = rules.Audiences.Any(rule => rule.HasPartialShare && rule.Seed == allocation.Seed);
            var whom = hasNames ? OtherUsers : TheUsers;
            parts.Add(isSkewed ? $"a share of {whom}" : Share(own, rules.Split?.Attribute, whom));
        }

        if (!isForAll && parts.Count > 0)
        {
            parts = [$"{And(parts)} (of those who have the flag)"];
        }

        if (allocation.DefaultWhenEnabled == variant && shares.Exists(share => share.Variant is null))
        {
            var isOnly = shares.TrueForAll(share => share.Variant is null) && !hasNames;
            parts.Add($"{(isOnly ? "all" : "the others")} who have the flag");
        }

        if (allocation.DefaultWhenDisabled == variant)
        {
            parts.Add("those who do not have the flag");
        }

        return parts;
    }

    /// <summary>The pieces of 0 to 100 between the bounds of the ranges, each with the variant of the first range that has it.</summary>
    private static List<(string? Variant, double Width)> Shares(List<PercentileAllocation> ranges)
    {
        var bounds = ranges.SelectMany(range => new[] { range.From, range.To }).Append(0).Append(100).Distinct().Order().ToList();
        string? VariantOf(double from, double to) => ranges.Find(range => range.From <= from && to <= range.To)?.Variant;
        return [.. bounds.Zip(bounds.Skip(1), (from, to) => (VariantOf(from, to), to - from))];
    }

    private static List<string> Names(IEnumerable<string>? users, IEnumerable<string>? groups)
    {
        static IEnumerable<string> Phrase(IEnumerable<string>? all, string kind) => (all ?? []).Distinct().ToList() switch
        {
            [] => [],
            [var one] => [$"the {kind} {one}"],
            { Count: > MaxListed } many => [$"{many.Count} named {kind}s"],
            var some => [$"the {kind}s {And(some)}"],
        };
        var isSegment = (groups ?? []).ToLookup(Segment.IsName);
        return [.. Phrase(users, "user"), .. Phrase(isSegment[false], "group"), .. Phrase(isSegment[true].Select(Segment.ShortName), "segment")];
    }

    private static string And(List<string> parts) =>
        parts.Count == 1 ? parts[0] : $"{string.Join(", ", parts.SkipLast(1))} and {parts[^1]}";
}
