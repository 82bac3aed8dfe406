using System.Net;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>Goal: no client deletes a system keyspace, or its rows by a prefix. Method: a node, with qs, the .NET client and HTTP.</summary>
public sealed class SystemKeyspaceTests(LiveNode node) : IClassFixture<LiveNode>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("quicksilver.access", "qs access remove")]
    [InlineData("quicksilver.guards", "qs guard remove")]
    [InlineData("quicksilver.regions", "qs region shard off")]
    [InlineData("quicksilver.rollouts", "qs rollout off")]
    public async Task Deletion_is_refused_at_every_door_and_names_the_right_command(string name, string advice)
    {
        var rows = await node.Client.EnsureKeyspaceAsync(name, Stop);
        foreach (var line in new[] { $"keyspace delete {name} --yes", $"delete {name} --prefix p --yes --override-guard" })
        {
            var run = await node.QsAsync(line.Split(' '));
            Assert.Equal(ExitCodes.Guarded, run.Code);
            Assert.Contains(advice, run.Errors, StringComparison.Ordinal);
        }

        var drop = await Assert.ThrowsAsync<QuicksilverException>(() => node.Client.Catalog.DeleteAsync(name, Stop).AsTask());
        var prefix = await Assert.ThrowsAsync<QuicksilverException>(() => rows.DeletePrefixAsync("p", cancellation: Stop).AsTask());
        Assert.All([drop, prefix], e => Assert.Equal((QuicksilverErrorCode.GuardRefused, WriteOutcome.NotCommitted), (e.Code, e.Outcome)));
        using var http = new HttpClient();
        using var answer = await http.DeleteAsync(new Uri($"{node.Url}/v1/{name}?confirm={name}"), Stop);
        Assert.Equal(HttpStatusCode.UnprocessableEntity, answer.StatusCode);
        Assert.NotNull(await node.Client.Catalog.FindAsync(name, ReadOptions.Linearizable, Stop));
    }

    [Fact]
    public async Task Keyspace_of_a_user_with_a_similar_name_can_be_deleted()
    {
        await node.Client.Catalog.CreateAsync("quicksilver.own", cancellation: Stop);

        Assert.Equal(ExitCodes.Ok, (await node.QsAsync("keyspace", "delete", "quicksilver.own")).Code);
    }
}
