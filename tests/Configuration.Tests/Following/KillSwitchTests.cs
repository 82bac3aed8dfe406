using System.Net;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Configuration.Tests;

/// <summary>
/// Goal: a flag that is switched off reaches an application, whichever one node of its region is in trouble. Method: a hub and a region
/// of three, with TLS and credentials. The log shows that no slower rule has moved a node.
/// </summary>
public sealed class KillSwitchTests : IDisposable
{
    private const long MinFreeBytes = 1L << 30;

    private readonly TempDirectory _directory = new();
    private readonly LogLines _log = new();
    private volatile string? _lowOnDisk;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("eu", "cut off")]
    [InlineData("eu", "silent")]
    [InlineData("eu", "paused")]
    [InlineData("eu", "low on disk")]
    [InlineData("eu", "stopped")]
    [InlineData("eu-1", "silent")]
    [InlineData("eu-1", "paused")]
    [InlineData("eu-1", "low on disk")]
    [InlineData("eu-1", "stopped")]
    public async Task A_flag_is_off_in_the_application_while_its_node_is_in_trouble(string node, string trouble)
    {
        await using var cluster = await StartAsync();
        await QsAsync(cluster, "keyspace create flags");
        await QsAsync(cluster, "put flags checkout on");
        await File.WriteAllTextAsync(_directory.Sub("app.key"), await QsAsync(cluster, "access add app --read flags"), Stop);
        await Task.WhenAll(cluster.LevelAsync(node, Stop), cluster.LevelAsync("eu-2", Stop));
        await using var first = new TcpProxy(cluster.HttpPort(node));
        using var app = new App(
            $"Endpoint=https://{first.Address},https://127.0.0.1:{cluster.HttpPort("eu-2")};Credentials={_directory.Sub("app.key")}", "flags");
        await app.UntilAsync(() => HostedSource.FollowersOf(app.Get<IServiceProvider>()).Single().HasSecondNode);

        switch (trouble)
        {
            case "paused":
                await QsAsync(cluster, $"replication pause --node {node}");
                break;
            case "low on disk":
                _lowOnDisk = node;
                await Eventually.TrueAsync(() => cluster[node].NotReady is not null, "a node that has noticed its disk", Stop);

                // A request for a page may be in flight.
                await QsAsync(cluster, "put flags other on");
                break;
            case "stopped":
                await cluster.StopAsync(node);
                break;
            case "silent":
                first.BlackHole();
                break;
        }

        var isRelayCutOff = (node, trouble) is ("eu", "cut off" or "silent");
        if (isRelayCutOff)
        {
            cluster.Network("eu").BlackHole();
        }

        await QsAsync(cluster, "put flags checkout off");

        await app.HasAsync("checkout", "off");
        Assert.True(!isRelayCutOff || _log.Has($"not delivered a change that {cluster.Gateway("hub")} has"), string.Join('\n', _log.Lines));
    }

    /// <summary>The relay eu reaches the hub through a proxy. eu-1 is its successor, and eu-2 has eu-1 as its standby.</summary>
    private async Task<LiveCluster> StartAsync()
    {
        var authority = CertificateAuthority.Create(_directory.Sub("ca"), "prod", TimeProvider.System);
        authority.IssueApplication("admin", CertificateAuthority.DefaultLife).Dispose();
        NodeSettings Secure(NodeSettings settings)
        {
            var name = settings.NodeId.Value;
            authority.IssueNode(name, settings.Region.Value, [$"{IPAddress.Loopback}"], CertificateAuthority.DefaultLife).Dispose();
            return LiveCluster.WithCertificate(settings, _directory.Sub($"ca/{name}.pem")) with
            {
                MinFreeDiskBytes = MinFreeBytes, FreeBytes = () => _lowOnDisk == name ? MinFreeBytes - 1 : 100 * MinFreeBytes,
            };
        }

        var cluster = LiveCluster.Create(hubs: 1, proxied: true, Secure, _log);
        cluster.Verbose.Add("Quicksilver.Replica.UpstreamLink");
        await cluster.StartAsync("hub", Stop);
        await cluster.StartAsync("eu", Stop);
        foreach (var (node, standby) in new[] { ("eu-1", "hub"), ("eu-2", "eu-1") })
        {
            cluster.Add(node, like: "eu");
            cluster.Change(node, settings => Secure(settings) with { Upstreams = [cluster.Gateway("hub")] });
            await cluster.StartAsync(node, Stop);
            await Eventually.TrueAsync(
                () => _log.Has($"second connection to {cluster.Gateway(standby)}") && cluster[node].Status.Path is [{ Value: "eu" }, ..],
                $"the standby of {node}", Stop, found: () => string.Join('\n', _log.Lines));
        }

        return cluster;
    }

    private async Task<string> QsAsync(LiveCluster cluster, string line)
    {
        var run = await cluster.QsAsync("hub", [.. line.Split(' '), "--certificate", _directory.Sub("ca/admin.pem")]);
        Assert.True(run.ExitCode == 0, $"{line}: {run.Errors}");
        return run.Output;
    }

    public void Dispose() => _directory.Dispose();
}
