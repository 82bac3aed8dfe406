using System.Text.Json;
using System.Text.Json.Nodes;
using Quicksilver.Cli.Commands;
using Quicksilver.Core;
using Quicksilver.FeatureManagement;

namespace Quicksilver.Cli.Import;

/// <summary>What a percentage of another product hashes. Flags with equal draws select the same callers.</summary>
/// <param name="By">The attribute.</param>
internal sealed record Draw(string Seed, string By);

/// <summary>
/// Builds a flag of another product, with its segments. Invariant: a flag whose meaning cannot be kept is left out whole, with the reason.
/// Its converter throws <see cref="NotSupportedException"/> for that, and <see cref="ArgumentException"/> for a malformed flag.
/// </summary>
/// <param name="shared">The draws that several flags of the file have.</param>
internal sealed class ConvertedFlag(string name, Dialect dialect, HashSet<Draw> shared)
{
    private readonly HashSet<Draw> _draws = [];
    private readonly FlagDocument _flag = FlagDocument.Parse(FlagEditor.New(isOn: true));
    private readonly List<(string Name, string Text)> _segments = [];
    private readonly HashSet<string> _warnings = [];

    public string Name => name;

    /// <summary>Throws <see cref="FormatException"/> if two flags would have one name here.</summary>
    public static List<ReadRecord> ConvertAll(
        IEnumerable<(string Name, JsonElement Json)> flags, JsonFile file, ImportContext context, Dialect dialect,
        Action<JsonNode, ConvertedFlag> fill)
    {
        var names = new HashSet<string>(FlagNames.Comparer);
        var all = flags.ToList();
        if (all.Find(flag => !names.Add(flag.Name)) is { Name: not null } repeated)
        {
            throw new FormatException($"it has the flag of line {file.LineOf(repeated.Json)} twice. Names of flags ignore case.");
        }

        List<(HashSet<Draw> Draws, IEnumerable<ReadRecord> Records)> ConvertWith(HashSet<Draw> shared) => all.ConvertAll(one =>
        {
            var flag = new ConvertedFlag(one.Name, dialect, shared);
            return (flag._draws, Convert(flag, file.LineOf(one.Json), context, made => fill(NodeOf(one.Json) ?? new JsonObject(), made)));
        });

        // Only a shared draw gets a seed, so that the other flags keep their users if a file is imported again.
        var alone = ConvertWith([]);
        HashSet<Draw> common =
            [.. alone.SelectMany(one => one.Draws).CountBy(draw => draw).Where(one => one.Value > 1).Select(one => one.Key)];
        return [.. (common.Count == 0 ? alone : ConvertWith(common)).SelectMany(one => one.Records)];
    }

    private static IEnumerable<ReadRecord> Convert(ConvertedFlag flag, int line, ImportContext context, Action<ConvertedFlag> fill)
    {
        var name = flag.Name;
        try
        {
            fill(flag);
            var text = FlagEditor.Apply(name, FlagDocument.TextOf(flag._flag.Json)).Text;

            // The segments come first, so that the flag never lacks them.
            return
            [
                .. flag._segments.Select(segment => RecordReader.Of(line, segment.Name, segment.Text, [])),
                ImportedFlag.Of(line, context.Into, name, name, text, flag._warnings),
            ];
        }
        catch (Exception e) when (e is NotSupportedException or InvalidFlagException or ArgumentException or InvalidOperationException)
        {
            var why = e is InvalidOperationException ? "a field has a value of another type" : (e as InvalidFlagException)?.WithoutValues ?? e.Message;
            var problem = $"the flag '{name}' cannot keep its meaning: {why.TrimEnd('.')}";
            return [new(line, null, problem) { IsByDesign = e is NotSupportedException }];
        }
    }

    /// <summary>With the names as they are, and without comments.</summary>
    public static JsonNode? NodeOf(JsonElement element) => JsonNode.Parse(element.GetRawText(), documentOptions: TextFile.JsonOptions);

    public void Edit(FlagEdit edit) => edit.Apply(_flag);

    /// <param name="warning">A sentence without its full stop. Equal ones of several flags are printed once.</param>
    public void Warn(string warning) => _warnings.Add(warning);

    /// <summary>Turns the flag on for a share of the callers of each rule. For each caller, the first rule that has them decides.</summary>
    public void Target(IEnumerable<(Callers Who, double Percent)> rules)
    {
        // Callers who have the flag for certain need not be taken out of later rules.
        var decided = Callers.None;
        FilterEdits.Audience(_flag, shareIfNew: 0);
        foreach (var (who, percent) in rules)
        {
            var left = percent == 0 ? Callers.None : (percent < 100 ? who.Disjoint() : who).And(decided.Not());
            foreach (var constraints in left.Alternatives)
            {
                Target(constraints, percent);
            }

            decided = percent < 100 ? decided.Or(who) : decided;
        }
    }

    public bool IsShared(Draw draw) => shared.Contains(draw);

    /// <summary>
    /// Names the draws of all percentages, after the last call of <see cref="Target(IEnumerable{ValueTuple{Callers, double}})"/>.
    /// </summary>
    public void DrawPercentages(IEnumerable<Draw> draws)
    {
        var all = draws.Distinct().ToList();
        _draws.UnionWith(all);
        if (all.TrueForAll(one => one.By == CallerAttributes.User && !IsShared(one)))
        {
            return;
        }

        if (all is not [var draw])
        {
            throw new NotSupportedException("its percentages stick to different attributes or groups, and here a flag has one draw");
        }

        _flag.Json.Set(FlagDocument.SeedField, IsShared(draw) ? draw.Seed : null);

        // The library would draw the users of each segment anew.
        if (draw.By != CallerAttributes.User || FlagForm.Of(_flag).Audience.Groups.Any(group => group.Percent < 100))
        {
            new FlagExtension(PercentBy: draw.By).WriteTo(_flag);
            WarnOfAttributes([draw.By]);
        }
    }

    /// <summary>Makes a variant turn the flag off for those who get it.</summary>
    public void TurnOff(string variant) => _flag.Json.List("variants").Named("name", variant)["status_override"] = "Disabled";

    /// <summary>Gives callers a variant, unless an earlier call has given them one.</summary>
    public void Allocate(string variant, Callers who)
    {
        var groups = new JsonArray([.. who.Alternatives.Select(constraints => (JsonNode)SegmentOf(constraints))]);
        if (groups.Count > 0)
        {
            _flag.Json.Child("allocation").List("group").Add((JsonNode)new JsonObject { ["variant"] = variant, ["groups"] = groups });
        }
    }

    /// <summary>Divides the callers by weights.</summary>
    /// <param name="draw">Null if only one variant has a weight.</param>
    public void Split(IReadOnlyList<(string Variant, double Weight)> weights, Draw? draw)
    {
        var (total, sum) = (weights.Sum(one => one.Weight), 0.0);
        var ranges = weights.Where(one => one.Weight > 0)
            .Select(one => (one.Variant, Range: new PercentRange(Math.Round(100 * sum / total, 4), Math.Round(100 * (sum += one.Weight) / total, 4))))
            .ToLookup(one => one.Variant, one => one.Range);
        foreach (var own in ranges)
        {
            VariantEdits.SetRanges(_flag.Json.Child("allocation"), own.Key, [.. own]);
        }

        WarnOfDraw(ranges.Count > 1);
        if (draw is null)
        {
            return;
        }

        _draws.Add(draw);
        if (IsShared(draw) || _flag.Json.ContainsKey(FlagDocument.SeedField))
        {
            _flag.Json.Child("allocation")["seed"] = IsShared(draw) ? draw.Seed : $"allocation\n{name}";
        }

        if (draw.By != CallerAttributes.User)
        {
            FilterEdits.SetDraws(_flag, null, draw.By);
            WarnOfAttributes([draw.By]);
        }
    }

    private void WarnOfAttributes(IEnumerable<string> attributes)
    {
        foreach (var attribute in attributes.Except([CallerAttributes.User, CallerAttributes.Now]))
        {
            Warn($"applications must give the attribute '{attribute}'. In .NET, use WithAttributes");
        }
    }

    private void Target(Constraint[] constraints, double percent)
    {
        WarnOfDraw(percent < 100);
        var audience = FlagForm.Of(_flag).Audience;
        if (constraints is [])
        {
            Edit(new FlagEdit.Percent(percent < 100 && audience.Percent > 0 ? 100 - ((100 - percent) * (100 - audience.Percent) / 100) : percent));
        }
        else if (percent == 100 && constraints is [{ ContextName: CallerAttributes.User, Operator: "IN", Inverted: false, OrMissing: false } users])
        {
            // A user is always text.
            var texts = users.Values.ToList();
            Array.ForEach(users.Literals, literal => texts.Remove(literal));
            Edit(new FlagEdit.Target(FlagEdit.Targeting.Include, [.. texts], []));
        }
        else
        {
            Edit(new FlagEdit.Target(FlagEdit.Targeting.Include, [], [SegmentOf(constraints)], percent));
        }
    }

    private void WarnOfDraw(bool isDrawn)
    {
        if (isDrawn)
        {
            Warn("the users of a percentage are drawn anew, so some lose or gain the flag or a variant. "
                + "A caller without a user, or without the attribute that the percentage sticks to, is never drawn");
        }
    }

    private string SegmentOf(Constraint[] constraints)
    {
        var key = $"{Segment.Prefix}{name}{(_segments.Count == 0 ? "" : $"~{_segments.Count + 1}")}";
        _segments.Add((key, FlagEditor.Apply(key, Segment.New, new FlagEdit.Constrain(constraints, dialect)).Text));
        WarnOfAttributes(constraints.Select(one => one.ContextName));
        return key;
    }
}
