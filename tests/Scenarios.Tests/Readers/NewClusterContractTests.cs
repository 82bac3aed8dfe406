using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;
using static Quicksilver.Scenarios.Tests.Readers.ReaderCluster;

namespace Quicksilver.Scenarios.Tests.Readers;

/// <summary>
/// Goal: tables, settings and flags continue in a cluster that was built anew, and the application's own session does not. Method: the
/// addresses of applications lead to a second hub, in which the id of their keyspace belongs to another keyspace.
/// </summary>
public sealed class NewClusterContractTests : IAsyncLifetime
{
    private readonly LiveCluster _old = LiveCluster.Create(hubs: 1, proxied: false, settings => settings);
    private readonly LiveCluster _new = LiveCluster.Create(hubs: 1, proxied: false, settings => settings);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        await Task.WhenAll(_old.StartAsync("hub", Stop), _new.StartAsync("hub", Stop));
        await FillAsync(_old, ("shop", "old"), ("other", "wrong"), ("third", "wrong"));
        await FillAsync(_new, ("other", "wrong"), ("shop", "new"));
    }

    [Fact]
    public async Task Readers_load_the_new_cluster()
    {
        await using NodePath first = new(_old, "hub"), second = new(_old, "hub");
        await using var alone = await StartAppAsync("shop", first.Address);
        await using var withTwo = await StartAppAsync("shop", first.Address, second.Address);
        first.Close();
        second.Close();
        await Task.WhenAll(alone.KeepsAsync("old"), withTwo.KeepsAsync("old"));

        // At a later address, another cluster may be a mistake.
        second.Open(_new);
        await withTwo.KeepsAsync("old", "first address");
        first.Open(_new);

        foreach (var app in new[] { alone, withTwo })
        {
            await app.ServesAsync("new");
            Assert.False(app.Log.Has("Session = null"));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Gets_fail_until_the_application_resets_its_session_and_then_read_the_right_keyspace(bool hasTable)
    {
        await using var path = new NodePath(_old, "hub");
        await using var client = TableScenario.ClientAt(path.Address.Url);
        var keys = client.Keyspace("shop");
        Assert.NotNull(await keys.GetAsync("rows/old", cancellation: Stop));
        await using var table = hasTable ? await keys.OpenTableAsync<string>(new() { StartTimeout = Eventually.Deadline }, Stop) : null;

        path.Open(_new);
        await Eventually.TrueAsync(() => table?.Current.ContainsKey("rows/new") != false, "the new rows", Stop, found: () => table?.Problem);

        var refusal = await Assert.ThrowsAsync<QuicksilverException>(() => keys.GetAsync("rows/new", cancellation: Stop).AsTask());
        Assert.Equal(QuicksilverErrorCode.ForeignPosition, refusal.Code);
        client.Session = null;
        Assert.NotNull(await keys.GetAsync("rows/new", cancellation: Stop));
    }

    private static async Task FillAsync(LiveCluster cluster, params (string Keyspace, string Version)[] contents)
    {
        await using var writer = TableScenario.ClientAt(cluster.UrlOf("hub"));
        foreach (var (keyspace, version) in contents)
        {
            await writer.Catalog.CreateAsync(keyspace, cancellation: Stop);
            await writer.Keyspace(keyspace).CommitAsync([], ReaderApp.ChangeTo(version), cancellation: Stop);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _old.DisposeAsync();
        await _new.DisposeAsync();
    }
}
