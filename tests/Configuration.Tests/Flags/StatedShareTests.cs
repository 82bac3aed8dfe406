using System.Globalization;
using System.Text.RegularExpressions;
using Quicksilver.FeatureManagement;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: each share that the description of a flag states is true. Method: the sentences of seeded random flags are parsed, and each
/// share is measured with callers of the kind that it names.
/// </summary>
public sealed partial class StatedShareTests
{
    private const int Callers = 1_500;

    private static readonly string[] s_segments = ["segments/a", "segments/b"];

    private static readonly Dictionary<string, Flag> s_definitions = s_segments.ToDictionary(
        name =>
            name, name => FlagEditor.Apply(name, Segment.New, new FlagEdit.Constrain([new("in", "IN", [Segment.ShortName(name)])])).Flag);

    [Fact]
    public async Task A_small_share_of_a_segment_comes_on_top_of_the_share_of_all()
    {
        var flag = FlagEditor.Apply(
            "editor", "on", new FlagEdit.Percent(50), new FlagEdit.Target(FlagEdit.Targeting.Include, [], ["segments/a"], 5)).Flag;

        Assert.Equal("On for 52.5 % of the segment a and 50 % of the other users.", Describe(flag).Now);
        Assert.Contains("exclude them", Assert.Single(flag.Warnings), StringComparison.Ordinal);
        Assert.Equal(2, await CheckAsync(flag));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Each_stated_share_is_the_measured_one(int seed)
    {
        var (random, checkedShares) = (new RandomFlags(seed) { Segments = s_segments }, 0);
        for (var i = 0; i < 120; i++)
        {
            // The sentences give the effect of an override in words, and not as a share.
            var definition = random.Definition();
            definition.Objects("variants").ToList().ForEach(variant => variant.Remove("status_override"));
            var isExtended = random.OneIn(2);
            FlagEdit[] edits = isExtended ? [new FlagEdit.RequireAll(), random.ExtendingEdit("org"), random.ExtendingEdit("org")] : [];
            checkedShares += await CheckAsync(FlagEditor.Apply($"flag-{i}", definition.ToJsonString(), edits).Flag);
        }

        Assert.InRange(checkedShares, 60, int.MaxValue);
    }

    private static FlagDescription Describe(Flag flag) => FlagDescription.Of(flag, TimeProvider.System.GetUtcNow(), TimeZoneInfo.Utc);

    /// <summary>Returns how many shares were measured.</summary>
    private static async Task<int> CheckAsync(Flag flag)
    {
        var (words, count) = (Describe(flag), 0);

        // After a semicolon, a further filter adds or removes callers by name.
        foreach (var share in words.Now.Contains(';') ? [] : Share().Matches(words.Now).ToList())
        {
            Compare(share, await EvaluateAsync(flag, share), result => result.IsEnabled);
        }

        foreach (var sentence in (words.Variants ?? "").Split("The variant ").Where(text => Share().IsMatch(text)))
        {
            var having = (await EvaluateAsync(flag, Share().Match(sentence))).FindAll(result => result.IsEnabled);
            if (having.Count > 100 && !sentence.Contains("the others who", StringComparison.Ordinal))
            {
                Compare(Share().Match(sentence), having, result => result.Variant == sentence.Split(' ')[0]);
            }
        }

        return count;

        void Compare(Match share, List<FlagResult> results, Func<FlagResult, bool> counts)
        {
            var stated = double.Parse(share.Groups["percent"].Value, CultureInfo.InvariantCulture) / 100;
            var measured = results.Count(counts) / (double)results.Count;
            Assert.True(
                Math.Abs(stated - measured) <= 4.5 * Math.Sqrt(stated * (1 - stated) / results.Count),
                $"'{share.Value}' is {measured:P1}: {words.Text} {flag.Document!.Json.ToJsonString()}");
            count++;
        }
    }

    private static async Task<List<FlagResult>> EvaluateAsync(Flag flag, Match share)
    {
        var results = new List<FlagResult>();
        for (var i = 0; i < Callers; i++)
        {
            // Only what the sentence names varies, so a draw by anything else gives all callers the same.
            var (user, org) = share.Groups["by"].Success ? (0, i) : (i, 0);
            var attributes = new Dictionary<string, object?> { ["org"] = org, ["in"] = share.Groups["segment"].Value };
            var caller = new FlagUser($"user-{user}", [share.Groups["group"].Value], attributes);
            results.Add(await new SegmentedFlag(flag, s_definitions).EvaluateAsync(caller, TimeProvider.System));
        }

        return results;
    }

    [GeneratedRegex(@"(?<percent>[\d.]+) % of (?<by>the values of org( in )?)?(the group (?<group>ring 1|\w+)|the segment (?<segment>\w))?")]
    private static partial Regex Share();
}
