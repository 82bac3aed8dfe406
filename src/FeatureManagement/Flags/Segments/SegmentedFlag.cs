namespace Quicksilver.FeatureManagement;

/// <summary>For whom a flag is evaluated outside of an application.</summary>
internal sealed record FlagUser(string? Name, IReadOnlyList<string> Groups, IReadOnlyDictionary<string, object?>? Attributes = null)
{
    public CallerAttributes At(TimeProvider time) => new(Name, Attributes, time) { Groups = Groups.Count > 0 ? Groups : null };
}

/// <summary>A flag with the segments that it names.</summary>
/// <param name="Segments">What their keys have, by the names in <see cref="Flag.Segments"/>. Missing ones are left out.</param>
internal sealed record SegmentedFlag(Flag Flag, IReadOnlyDictionary<string, Flag> Segments)
{
    /// <summary>It adds only the groups that the flag names, so that other flags keep their results.</summary>
    public ValueTask<FlagResult> EvaluateAsync(FlagUser user, TimeProvider time)
    {
        if (!Flag.IsEnabled || (Segments.Count == 0 && Flag.Rules!.DrawnBy is []))
        {
            return Flag.EvaluateAsync(user.Name, user.Groups, time);
        }

        if (Segments.FirstOrDefault(one => one.Value is { IsSegment: true, Segment: null }).Key is { } invalid)
        {
            return new(new FlagResult(Flag.Name) { Problem = $"its segment '{invalid}' is invalid. 'qs flag show' says why" });
        }

        return EvaluateWithAttributesAsync(user, Flag.Rules!, time);
    }

    /// <summary>One sentence for each segment: who is in it.</summary>
    public IEnumerable<string> Describe() => Flag.Segments.Select(Describe);

    public string Describe(string name) => $"The segment {Segment.ShortName(name)}" + Segments.GetValueOrDefault(name) switch
    {
        { Segment: { } segment } => $": {segment.Text}.",
        { IsSegment: true } invalid => $" is invalid: {invalid.Problem}.",
        _ when Flag.Name.Contains('/') =>
            $" is in no folder above the flag. Unless another prefix of the application has it, {WithoutSegment(name)}.",
        _ => $" does not exist, so {WithoutSegment(name)}.",
    };

    /// <summary>One sentence for each segment: whether the user is in it, and why not. Then what is wrong with the attributes.</summary>
    public IEnumerable<string> Explain(FlagUser user, FlagResult result, TimeProvider time)
    {
        var caller = user.At(time);
        foreach (var name in Flag.IsEnabled ? Flag.Segments : [])
        {
            yield return Segments.GetValueOrDefault(name)?.Segment switch
            {
                null => Describe(name),
                var segment when segment.FindUnmet(caller) is { } unmet =>
                    $"Not in the segment {Segment.ShortName(name)}: {unmet.ExplainMiss(caller)}.",
                _ => $"In the segment {Segment.ShortName(name)}{(result.IsEnabled ? "" : WhyOff(name, user))}.",
            };
        }

        foreach (var (name, reason) in result.UnusedAttributes ?? new Dictionary<string, string>())
        {
            yield return $"The attribute '{name}' counts as missing, because it {reason}.";
        }

        if (result.NeedsAttribute is { } needed)
        {
            yield return $"The flag draws by the attribute '{needed}'. A caller without it is never drawn.";
        }
    }

    private string WithoutSegment(string name) => Flag.Rules!.Audiences.Any(rule => rule.ExcludedSegments.Contains(name))
        ? "the flag, which excludes it, is off for everybody"
        : "it has no members";

    private string WhyOff(string segment, FlagUser user)
    {
        if (Flag.Rules!.Audiences.ToList() is not [{ ForUsers.Audience: var audience } rule])
        {
            return "";
        }

        if (audience.Exclusion?.Groups?.Contains(segment) == true)
        {
            return ", which the flag excludes";
        }

        if (audience.Groups?.Find(one => one.Name == segment) is not { } group || rule.ShareOf(group) == 100)
        {
            return "";
        }

        var share = FlagWords.Number(rule.ShareOf(group));
        if (rule.By is not (null or CallerAttributes.User))
        {
            return $", in which only {share} % of the values of {rule.By} have the flag";
        }

        return string.IsNullOrEmpty(user.Name) ? $", but its {share} % need a user" : $", of which only {share} % have the flag";
    }

    private async ValueTask<FlagResult> EvaluateWithAttributesAsync(FlagUser user, FlagRules rules, TimeProvider time)
    {
        var caller = user.At(time);
        List<string> groups =
            [.. Segments.Where(one => one.Value.Segment is { } segment && segment.FindUnmet(caller) is null).Select(one => one.Key)];
        Array.ForEach(rules.DrawnBy, attribute => Draws.AddUnit(attribute, caller, groups));
        rules.Split?.AddGroup(caller, groups);
        var result = await FlagEvaluator.EvaluateAsync(Flag, user.Name, Visitors.GroupsOf(user.Name, user.Groups, groups), time, Segments)
            .ConfigureAwait(false);
        return result with
        {
            NeedsAttribute = Array.Find(rules.DrawnBy, attribute => caller.UnitOf(attribute) is null), UnusedAttributes = caller.Unused,
        };
    }
}
