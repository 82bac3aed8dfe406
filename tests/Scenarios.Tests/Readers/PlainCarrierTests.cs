using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests.Readers;

/// <summary>
/// Goal: behind a proxy that speaks only HTTP/1.1, also below a path, calls end as they do without one. Method: a real proxy before a
/// node of the region eu.
/// </summary>
public sealed class PlainCarrierTests(SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("plain-root", "")]
    [InlineData("plain-path", "/stores/eu")]
    public async Task A_client_writes_and_hears_of_refusals_and_readers_follow_it(string name, string path)
    {
        await using var proxy = await Http1Proxy.StartAsync([shared.Cluster.UrlOf("eu")], path);
        await using var client = TableScenario.ClientAt(proxy.Urls);
        await using var direct = TableScenario.ClientAt(shared.Cluster.UrlOf("eu"));
        await client.Catalog.CreateAsync(name, cancellation: Stop);
        var keys = client.Keyspace(name);
        await keys.CommitAsync([], ReaderApp.ChangeTo("old"), cancellation: Stop);
        await using var app = await ReaderApp.StartAsync(name, proxy.Urls, gateways: null);

        var put = await keys.PutAsync("other", "1", cancellation: Stop);
        var conflict = await keys.CommitAsync([Condition.RevisionIs("other", new(1))], [Mutation.Put("other", "2")], cancellation: Stop);
        await keys.CommitAsync([], ReaderApp.ChangeTo("new"), cancellation: Stop);

        Assert.Equal((CommitStatus.Committed, CommitStatus.ConditionFailed), (put.Status, conflict.Status));
        Assert.Equal("1", (await keys.GetAsync("other", ReadOptions.Linearizable, Stop))!.Text);
        Assert.Equal(await RefusalAsync(direct), await RefusalAsync(client));
        Assert.Contains("/v1/:calls/Commit 200", proxy.Answered);
        await app.ServesAsync("new");
    }

    private static async Task<string> RefusalAsync(QuicksilverClient client)
    {
        var refusal = await Assert.ThrowsAsync<QuicksilverException>(
            async () => await client.Keyspace("plain-missing").PutAsync("k", "1", cancellation: Stop));
        return $"{refusal.Code} {refusal.Outcome} {refusal.Message}";
    }
}
