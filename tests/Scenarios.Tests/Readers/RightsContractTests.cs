using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests.Readers;

/// <summary>
/// Goal: tables, settings and flags get no change without the right to read it, and recover with that right. Method: an application
/// with all three and with credentials, in a secured cluster.
/// </summary>
public sealed class RightsContractTests(IssuerCluster cluster) : IClassFixture<IssuerCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Readers_keep_their_state_without_their_right_and_catch_up_with_it()
    {
        var hub = cluster.Live.Gateway("hub");
        await using var admin = new QuicksilverClient(
            new() { Gateways = { hub }, Certificate = cluster.Certificate, Deadline = Eventually.Deadline },
            TimeProvider.System, NullLoggerFactory.Instance);
        await admin.Catalog.CreateAsync("shop", cancellation: Stop);
        await admin.Keyspace("shop").CommitAsync([], ReaderApp.ChangeTo("old"), cancellation: Stop);
        var added = await cluster.Live.QsAsync("hub", "access", "add", "web", "--read", "shop", "--certificate", cluster.Certificate);
        await cluster.Live.LevelAsync("eu", Stop);
        string[] urls = [$"https://127.0.0.1:{cluster.Live.HttpPort("eu")}", $"https://127.0.0.1:{cluster.Live.HttpPort("hub")}"];
        var tls = new Http1Proxy.Tls(cluster.PathOf("ca/eu.pem"), cluster.Authorities);
        await using var app = await ReaderApp.StartAsync("shop", urls, gateways: null, (cluster.Save(added.Output), tls));

        await cluster.QsAsync("access set web --read shop/other/");
        await admin.Keyspace("shop").CommitAsync([], ReaderApp.ChangeTo("new"), cancellation: Stop);
        await app.KeepsAsync("old", "'web'");

        await cluster.QsAsync("access set web --read shop");
        await app.ServesAsync("new");
    }
}
