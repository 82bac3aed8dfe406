using System.Text.Json;
using Quicksilver.Client;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>What keeps a region from getting changes.</summary>
internal enum Outage
{
    None,
    Paused,
    CutOff,
}

/// <summary>A region with an application, both read at the region's own node.</summary>
internal sealed record WatchedRegion(string Name, int Ring, QuicksilverClient Client, LiveTable<string> Application)
{
    public Outage Outage { get; set; }

    public async Task<Values> ReadAsync(string keyspace) => new(await OnCall.ReadAsync(Client.Keyspace(keyspace), ReadOptions.Eventual));
}

/// <summary>
/// Compares what <c>qs</c> and the dashboard say with what is served, while the hub is at rest. A claim that all is well must be true at
/// once. Any other answer may take the time of a report.
/// </summary>
internal sealed class Picture(OnCall person, IReadOnlyList<WatchedRegion> regions, Copies copies)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <param name="awaitsReceipts">True to wait for complete receipts, if no region has an outage.</param>
    public Task CheckAsync(bool awaitsReceipts)
    {
        var mustComplete = awaitsReceipts && regions.All(region => region.Outage == Outage.None);
        return Task.WhenAll(
            CheckRolloutAsync("qs", async () => JsonElement.Parse((await person.QsAsync($"rollout status {person.Name} --json")).Output)),
            CheckRolloutAsync("the dashboard", () => person.Site.GetAsync($"/api/rollouts/{person.Name}")),
            CheckReceiptAsync("qs", mustComplete, async () => (await person.QsAsync($"readers {person.Name} --wait 0.1", null)).ExitCode == 0),
            CheckReceiptAsync(
                "the dashboard", mustComplete,
                async () => (await person.Site.GetAsync($"/api/receipt/{person.Name}")).GetProperty("isComplete").GetBoolean()));
    }

    /// <summary>For a receipt that says that the change is everywhere.</summary>
    public async Task AssertCompleteAsync(string source, string? key = null)
    {
        foreach (var region in regions)
        {
            foreach (var values in new[] { await region.ReadAsync(person.Name), new(region.Application.Current) })
            {
                Assert.False(
                    values.DifferenceTo(copies.Rings[region.Ring]).Any(other => other == (key ?? other)),
                    $"The receipt of {source} is complete, but {region.Name} has {values}. The hub has {copies}.");
            }
        }
    }

    private Task CheckReceiptAsync(string source, bool mustComplete, Func<Task<bool>> isComplete) => Eventually.TrueAsync(
        async () =>
        {
            if (!await isComplete())
            {
                return !mustComplete;
            }

            await AssertCompleteAsync(source);
            return true;
        },
        $"a complete receipt of {source}", Stop);

    private async Task CheckRolloutAsync(string source, Func<Task<JsonElement>> ask)
    {
        var last = "";
        await Eventually.TrueAsync(
            async () =>
            {
                var said = await ask();
                last = $"{source} says {said.GetProperty("regions")}; the hub has {copies}";
                AssertRings(said, last);
                var agrees = said.GetProperty("regions").ValueKind == JsonValueKind.Array;
                foreach (var region in agrees ? regions : [])
                {
                    var serves = said.GetProperty("regions").EnumerateArray()
                        .Where(one => one.GetProperty("region").GetString() == region.Name).Select(one => $"{one.GetProperty("serves")}")
                        .SingleOrDefault();
                    var values = await region.ReadAsync(person.Name);
                    var isCurrent = values == copies.Rings[region.Ring];
                    last += $"; {region.Name} ({region.Outage}) serves {values}";
                    Assert.False(serves == "current" && !isCurrent, last);
                    agrees &= region.Outage switch
                    {
                        Outage.None => serves == "current",
                        Outage.Paused => isCurrent ? serves is not null : serves is "old" or "takenBack",
                        _ => serves is not null,
                    };
                }

                return agrees;
            },
            "a true picture of the regions", Stop, found: () => last);
    }

    /// <summary>The rings up to the one that is named have the change, and the others have the stable copy.</summary>
    private void AssertRings(JsonElement said, string context)
    {
        var (phase, reached) = (said.GetProperty("phase").GetString(), said.GetProperty("ring").GetInt32());
        Assert.True(string.Equals(phase, $"{copies.State.Phase}", StringComparison.OrdinalIgnoreCase), $"In phase {phase}: {context}");
        Assert.True(phase != "idle" || copies.Next == copies.Stable, $"Idle with pending writes: {context}");
        Assert.All(
            Enumerable.Range(1, copies.Rings.Length - 1),
            ring => Assert.True(
                ring <= reached ? copies.Rings[ring] == copies.Rings[1] && copies.Changed.Any() : copies.Rings[ring] == copies.Stable,
                $"At ring {reached}: {context}"));
    }
}
