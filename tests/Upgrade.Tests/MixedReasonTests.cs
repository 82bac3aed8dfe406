using System.Text.Json;
using Quicksilver.Client;
using Quicksilver.Cluster.Tests;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: today's programs know why a write was rejected, also if a node of the last release has judged it or has passed the answer on.
/// Method: a hub and a region as processes, one of each build.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class MixedReasonTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("hub-0", "eu-0")]
    [InlineData("eu-0", "hub-0")]
    public async Task The_refusal_of_a_guard_has_its_reasons(string older, string newer)
    {
        using var build = new ReleasedBuild(Releases.Last);
        await using var cluster = await ProcessCluster.StartAsync(
            Stop, hubs: 1, regions: ["eu"], under: node => node == older ? build.InPlaceOfNode : []);
        await using var client = cluster.Connect(Eventually.Deadline, "eu-0");
        await client.Catalog.CreateAsync("shop", cancellation: Stop);
        await client.Catalog.CreateAsync(DeleteLimits.GuardsKeyspace, cancellation: Stop);
        await client.Keyspace(DeleteLimits.GuardsKeyspace).PutAsync("shop", "not-empty\n", cancellation: Stop);
        using var http = new HttpClient();

        var refusal = await Assert.ThrowsAsync<QuicksilverException>(
            async () => await client.Keyspace("shop").PutAsync("a", "", cancellation: Stop));
        using var response = await http.PutAsync($"http://{cluster.Nodes[newer].Http}/v1/shop/a", new ByteArrayContent([]), Stop);

        Assert.Equal(ErrorReasons.Overridable, refusal.Reasons);
        var problem = JsonElement.Parse(await response.Content.ReadAsStringAsync(Stop));
        Assert.Equal("""["Overridable"]""", problem.GetProperty("reasons").GetRawText());
    }
}
