using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: with any number of old problems, a rollout sees each new one and no other. Method: hosts in a ring, and the causes that their
/// node records. For the gate, a problem is new if it has a cause that the baseline lacks.
/// </summary>
[Collection(RingCluster.Name)]
public sealed class OldProblemTests(SharedCluster shared)
{
    [Theory]
    [InlineData(ReaderPart.Table, 40)]
    [InlineData(ReaderPart.Table, 1_100)]
    [InlineData(ReaderPart.Flags, 40)]
    public async Task Correction_is_not_a_new_problem_but_another_invalid_key_is(ReaderPart part, int invalid)
    {
        var name = $"old-{part}-{invalid}".ToLowerInvariant();
        var (ring, valid) = (new StagedKeyspace(shared.Cluster, name), part == ReaderPart.Table ? "1" : "on");
        await ring.CreateAsync([("good", valid), .. Enumerable.Range(10, invalid).Select(i => ($"old{i}", "{bad"))]);
        App Start() => new("", builder => _ = part == ReaderPart.Table
            ? builder.AddClient("tables", ring.Url).AddNumbers(name)
            : (object)builder.AddQuicksilverFeatureManagement(name, ReaderApp.Source(ring.Url, "")));
        using var app = Start();
        var baseline = (await ring.NextReportsAsync())[0].Causes!;

        await ring.PushAsync(("old10", valid), ("old49", null));
        using var restarted = Start();
        Assert.All(await ring.NextReportsAsync(2), reader => Assert.Empty(reader.Causes!.Except(baseline)));

        await ring.PushAsync(("old11", valid), ("good", "{bad"));
        Assert.All(await ring.NextReportsAsync(2), reader => Assert.NotEmpty(reader.Causes!.Except(baseline)));
    }

    [Fact]
    public async Task Settings_that_are_rejected_again_and_again_are_not_a_new_problem()
    {
        var (ring, keys) = (new StagedKeyspace(shared.Cluster, "old-settings"), Enumerable.Range(0, 150).Select(i => $"s{i}").ToList());
        await ring.CreateAsync([.. keys.Select(key => (key, "1"))]);
        using var app = new App("", builder => builder.AddQuicksilverConfiguration("old-settings", ReaderApp.Source(ring.Url, "")));
        keys.ForEach(key => app.Settings.RejectQuicksilverSetting(key, "It is bad."));
        var baseline = (await ring.NextReportsAsync())[0].Causes!;

        await ring.PushAsync(("s0", "2"));
        keys[1..].ForEach(key => app.Settings.RejectQuicksilverSetting(key, "It is bad."));
        Assert.Empty((await ring.NextReportsAsync())[0].Causes!.Except(baseline));
    }
}
