using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Runtime;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a cluster with certificates works as one without, and nobody gets in without one. Method: a hub of three and two regions, all ports with TLS; an
/// application with a certificate, and everybody who has none, or another one.
/// </summary>
public sealed class SecureClusterTests(SecuredCluster secured) : IClassFixture<SecuredCluster>
{
    private readonly TempDirectory _directory = secured.Directory;
    private readonly CertificateAuthority _authority = secured.Authority;
    private readonly LiveCluster _cluster = secured.Cluster;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string PathOf(string file, string authority = "ca") => secured.PathOf(file, authority);

    private QuicksilverClientOptions Options(string node, string? name = "checkout", string authority = "ca")
    {
        var options = new QuicksilverClientOptions { Deadline = Eventually.Deadline };
        options.Gateways.Add(_cluster.Gateway(node));
        if (name is not null)
        {
            (options.Certificate, options.CertificateKey, options.Authorities) = (PathOf($"{name}.pem", authority), PathOf($"{name}.key", authority), PathOf("ca.pem", authority));
        }

        return options;
    }

    /// <summary>Why a client cannot get in. It hears that when the other side has answered, for which a busy machine may need more than its time.</summary>
    private static async Task<QuicksilverException> FailAsync(QuicksilverClientOptions options, string why)
    {
        options.Deadline = TimeSpan.FromSeconds(3);
        await using var client = new QuicksilverClient(options, TimeProvider.System, NullLoggerFactory.Instance);
        QuicksilverException? refused = null;
        await Eventually.TrueAsync(
            async () =>
            {
                refused = await Assert.ThrowsAsync<QuicksilverException>(async () => await client.Catalog.FindAsync("flags", cancellation: Stop));
                return refused.Message.Contains(why, StringComparison.Ordinal);
            },
            $"'{why}'", Stop, found: () => refused);
        return refused!;
    }

    [Fact]
    public async Task A_write_through_a_follower_has_the_name_of_its_certificate_and_its_retry_through_a_region_takes_no_effect()
    {
        var leader = await _cluster.LeaderAsync(Stop);
        var options = Options(_cluster.Hubs.First(node => node != leader));
        options.FollowLeader = false;
        await using var client = new QuicksilverClient(options, TimeProvider.System, NullLoggerFactory.Instance);
        await client.Catalog.CreateAsync("authors", cancellation: Stop);
        var first = await client.Keyspace("authors").PutAsync("k", "v", cancellation: Stop);

        await using var other = new QuicksilverClient(Options("us", "us"), TimeProvider.System, NullLoggerFactory.Instance);
        Assert.Equal(first, await other.Keyspace("authors").PutAsync("k", "v", new() { OperationId = first.OperationId }, Stop));
        Assert.Equal("cert:checkout", Assert.Single(await client.Keyspace("authors").History.ListAsync("k", Stop).ToListAsync(Stop)).Principal);
    }

    [Fact]
    public async Task Only_the_nodes_of_a_hub_reach_the_node_service_of_its_members()
    {
        var services = _cluster["hub-0"].Services;
        var local = services.GetRequiredService<INodeServiceClient>().On(services.GetRequiredService<ILocalSiloDetails>().SiloAddress);
        var service = SystemTargetGrainId.Create(local.GetGrainId().Type, SiloAddress.New(System.Net.IPEndPoint.Parse(_cluster.Gateway("hub-0")), 0)).GrainId;
        using var application = ClientCertificate.Load(PathOf("checkout.pem"), TimeProvider.System, NullLoggerFactory.Instance);
        foreach (var (name, transport) in new[] { ("checkout", application), ("eu", _cluster["eu"].Settings.Transport), ("hub-1", application) })
        {
            await using var link = new GatewayLink(
                new() { Gateways = [_cluster.Gateway("hub-0")], Transport = transport, ResponseTimeout = Eventually.Deadline }, TimeProvider.System, NullLoggerFactory.Instance);
            link.Start();
            var session = await link.ConnectAsync(Eventually.Deadline, Stop);
            var (from, own) = (NodeId.Parse(name), _cluster["hub-0"].Status);

            // With a history that would stop the member if it were believed.
            var request = new PeerRequest(from, own.Node, own.Cluster, own.Position.History.Restored(TimeProvider.System.GetUtcNow(), 1));
            Assert.NotNull((await session.Grains.GetGrain<IPeerGrain>(0).Open(request)).Problem);
            await Assert.ThrowsAsync<UnauthorizedAccessException>(() => session.Grains.GetGrain<INodeService>(service).Describe());
        }

        Assert.False(_cluster["hub-0"].Fault.IsCompleted);
        await Eventually.TrueAsync(
            async () => (await _cluster["hub-1"].Services.GetRequiredService<NodeSurvey>().AskAsync()).Nodes.Length == 3, "members that reach each other", Stop);
    }

    [Fact]
    public async Task Applications_with_a_certificate_write_and_read_everywhere_and_others_hear_why_they_cannot()
    {
        await using (var client = new QuicksilverClient(Options("eu"), TimeProvider.System, NullLoggerFactory.Instance))
        {
            await client.Catalog.CreateAsync("flags", cancellation: Stop);
            await client.Keyspace("flags").PutAsync("k", "v", cancellation: Stop);
            Assert.Equal("v", (await client.Keyspace("flags").GetAsync("k", cancellation: Stop))!.Text);
            await using var other = new QuicksilverClient(Options("us"), TimeProvider.System, NullLoggerFactory.Instance);
            other.Session = client.Session;
            Assert.Equal("v", (await other.Keyspace("flags").GetAsync("k", cancellation: Stop))!.Text);
        }

        var open = await FailAsync(Options("eu", name: null), "certificate of its cluster");
        Assert.Equal(QuicksilverErrorCode.NotAGateway, open.Code);
        CertificateAuthority.Create(_directory.Sub("other"), "prod", TimeProvider.System).IssueApplication("checkout", CertificateAuthority.DefaultLife).Dispose();
        await FailAsync(Options("eu", authority: "other"), "not from this cluster's authority");

        // Health can be asked by a load balancer, which has no certificate.
        using var handler = new HttpClientHandler { ServerCertificateCustomValidationCallback = static (_, _, _, _) => true };
        using var http = new HttpClient(handler);
        Assert.Equal("ready\n", await http.GetStringAsync(new Uri($"https://127.0.0.1:{_cluster.HttpPort("eu")}/healthz/ready"), Stop));
        using var plain = new HttpClient();
        await Assert.ThrowsAnyAsync<HttpRequestException>(() => plain.GetStringAsync(new Uri($"http://127.0.0.1:{_cluster.HttpPort("eu")}/healthz/ready"), Stop));
    }

    [Fact]
    public async Task A_replica_in_an_application_replicates_under_the_name_of_its_certificate()
    {
        QuicksilverReplica Create(string name)
        {
            var options = new QuicksilverReplicaOptions
            {
                NodeId = name, Region = "app", DataDirectory = _directory.Sub(name), Deadline = Eventually.Deadline, Patience = Eventually.Deadline, Certificate = PathOf("checkout.pem"),
            };
            options.Upstreams.Add(_cluster.Gateway("eu"));
            return new(options, TimeProvider.System, NullLoggerFactory.Instance);
        }

        await using (var replica = Create("checkout-0"))
        {
            await replica.StartAsync(Stop);
            await replica.Catalog.CreateAsync("flags", cancellation: Stop);
            await replica.Keyspace("flags").PutAsync("k", "v", cancellation: Stop);
            Assert.Equal("v", (await replica.Keyspace("flags").GetAsync("k", cancellation: Stop))!.Text);
        }

        await using var other = Create("web-0");
        var e = await Assert.ThrowsAsync<ConfigurationException>(() => other.StartAsync(Stop));
        Assert.Contains("'checkout-'", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Nodes_have_exactly_the_metrics_of_the_manual_under_their_names()
    {
        // Times of requests are there after the first one, and the lag when the hub has answered.
        await using (var client = new QuicksilverClient(Options("eu"), TimeProvider.System, NullLoggerFactory.Instance))
        {
            await client.Catalog.CreateAsync("flags", cancellation: Stop);
            var flags = client.Keyspace("flags");
            Assert.Null(await flags.GetAsync("missing", cancellation: Stop));
            await flags.PutAsync("measured", "v", cancellation: Stop);
            Assert.NotEqual(0, await flags.ScanAsync(cancellation: Stop).CountAsync(Stop));
        }

        await Eventually.TrueAsync(() => _cluster["eu"].Status.Lag is not null, "a known lag", Stop);

        // The end of an access is there if it is near.
        var added = await QsRun.StartAsync(
            "access", "add", "visitor", "--expires", "2d", "--gateway", _cluster.Gateway("eu"), "--certificate", PathOf("checkout.pem"), "--timeout", "60");
        Assert.True(added.ExitCode == 0, added.Errors);

        // The age of a backup is there after the first one.
        var backup = new BackupWriter([_cluster.Gateway("eu")], TimeProvider.System, NullLoggerFactory.Instance) { Certificate = PathOf("checkout.pem"), Timeout = Eventually.Deadline };
        await backup.WriteAsync(_directory.Sub("backup"), full: false, onBytes: null, Stop);
        using var handler = new HttpClientHandler { ServerCertificateCustomValidationCallback = static (_, _, _, _) => true };
        handler.ClientCertificates.Add(X509Certificate2.CreateFromPemFile(PathOf("checkout.pem"), PathOf("checkout.key")));
        using var http = new HttpClient(handler);
        (await http.PostAsync($"https://127.0.0.1:{_cluster.HttpPort("eu")}/flags/flags/ofrep/v1/evaluate/flags/measured", null, Stop))
            .Dispose();
        var (found, operations) = (new HashSet<string>(), new HashSet<string>());

        // The put may have gone to the leader at once.
        foreach (var (node, region) in _cluster.Hubs.Select(hub => (hub, "hub")).Append(("eu", "eu")))
        {
            var lines = (await http.GetStringAsync(new Uri($"https://127.0.0.1:{_cluster.HttpPort(node)}/metrics"), Stop)).Split('\n');
            operations.UnionWith(lines.Where(line => line.StartsWith("quicksilver_requests_duration_seconds_count", StringComparison.Ordinal)).Select(line => line.Split("operation=\"")[1].Split('"')[0]));
            Assert.DoesNotContain(lines, line => line.Contains("otel_metric_overflow", StringComparison.Ordinal));
            found.UnionWith(lines.Where(line => line.StartsWith("# TYPE quicksilver_", StringComparison.Ordinal)).Select(line => line["# TYPE ".Length..]));
            Assert.All(lines.Where(line => line.StartsWith("quicksilver_", StringComparison.Ordinal)), line => Assert.Contains($"otel_scope_node=\"{node}\",otel_scope_region=\"{region}\"", line, StringComparison.Ordinal));
        }

        Assert.Equal(Document.TablesWith("metric", "type").SelectMany(table => table.Rows).Select(row => $"{row[0].Trim('`')} {row[1]}").Order(), found.Order());

        // In one process, nodes of one name have one set of metrics: other tests may have asked theirs for more.
        Assert.Superset(new HashSet<string> { "commit", "get", "scan" }, operations);
    }

    [Fact]
    public async Task Nobody_pulls_under_the_name_of_another()
    {
        using var transport = new PeerTransport(CertificateFiles.Of(PathOf("checkout.pem")), TimeProvider.System, Assert.Fail);
        await using var link = new GatewayLink(new() { Gateways = [_cluster.Gateway(_cluster.Hubs[0])], Transport = transport }, TimeProvider.System, NullLoggerFactory.Instance);
        link.Start();
        var session = await link.ConnectAsync(TimeSpan.FromSeconds(30), Stop);
        var log = session.Grains.GetGrain<ILogSourceGrain>(session.Hello.Node.Value);
        var snapshots = session.Grains.GetGrain<ISnapshotSourceGrain>(session.Hello.Node.Value);
        foreach (var (child, isAdmitted) in new[] { ("eu", false), ("checkout", true), ("checkout-0", true), ("checkouts", false) })
        {
            var node = NodeId.Parse(child);
            var pull = await log.Open(new(node, RegionName.Parse("eu"), "", default, LogPosition.None, default));
            Assert.Equal(isAdmitted, pull.Status != OpenPullStatus.Refused);
            var snapshot = await snapshots.Open(new(node, RegionName.Parse("eu"), default));
            Assert.Equal(isAdmitted, snapshot.Status != SnapshotStatus.Refused);
        }
    }

    [Fact]
    public async Task A_region_is_told_of_by_its_own_nodes_only()
    {
        foreach (var name in new[] { "checkout", "us" })
        {
            using var transport = new PeerTransport(CertificateFiles.Of(PathOf($"{name}.pem")), TimeProvider.System, Assert.Fail);
            await using var link = new GatewayLink(new() { Gateways = [_cluster.Gateway(_cluster.Hubs[0])], Transport = transport }, TimeProvider.System, NullLoggerFactory.Instance);
            link.Start();
            var session = await link.ConnectAsync(TimeSpan.FromSeconds(30), Stop);
            var hub = session.Grains.GetGrain<IOverviewGrain>(0);
            var forged = new RegionOverview(RegionName.Parse("forged"), HealthLevel.Ok, "in sync", null, 1, 0, default, 0, TimeSpan.Zero, 0, [], [], TimeSpan.Zero);
            await hub.Report(new(NodeId.Parse(name), session.Hello.Node, default, [forged]));

            // The regions have reported, with the certificates of their nodes.
            Overview? overview = null;
            await Eventually.TrueAsync(
                async () => (overview = await hub.Look()).Regions.Count(region => region.Lag is not null) == 2 && overview.Hub is { Members.Length: 3, Missing.Length: 0 },
                "reports of both regions, and a whole hub", Stop, found: () => overview);
            Assert.Equal(["eu", "us"], overview!.Regions.Select(region => region.Region.Value).Order());
        }
    }

    [Fact]
    public async Task Certificates_of_all_nodes_are_replaced_under_load_and_no_call_fails()
    {
        await using var client = new QuicksilverClient(Options("eu"), TimeProvider.System, NullLoggerFactory.Instance);
        await client.Catalog.CreateAsync("flags", cancellation: Stop);
        var enough = 0;
        long written = 0;
        var writing = Task.Run(
            async () =>
            {
                while (Volatile.Read(ref enough) == 0)
                {
                    await client.Keyspace("flags").PutAsync("k", "v", cancellation: Stop);
                    Interlocked.Increment(ref written);
                }
            },
            Stop);
        string[] nodes = [.. _cluster.Hubs, "eu", "us"];
        foreach (var node in nodes)
        {
            // The authority is renewed, too: it is in a file beside them.
            _authority.RenewAuthority();
            _authority.Renew($"{node}.pem", TimeSpan.FromDays(2)).Dispose();
            _cluster[node].Settings.Transport!.Look();
            var before = Interlocked.Read(ref written);
            await Eventually.TrueAsync(() => Interlocked.Read(ref written) > before + 5 || writing.IsCompleted, "writes", Stop);
        }

        Volatile.Write(ref enough, 1);
        await writing;
        Assert.All(nodes, node => Assert.InRange(_cluster[node].Settings.Transport!.Current.Expires, TimeProvider.System.GetUtcNow(), TimeProvider.System.GetUtcNow().AddDays(3)));

        // New connections, between the nodes as well: a leader that stops leaves all links to it to be made anew.
        var leader = await _cluster.LeaderAsync(Stop);
        await _cluster.StopAsync(leader);
        await using var other = new QuicksilverClient(Options("us"), TimeProvider.System, NullLoggerFactory.Instance);
        await other.Keyspace("flags").PutAsync("k", "w", cancellation: Stop);
        await _cluster.StartAsync(leader, Stop);
    }
}

/// <summary>A hub of three and two regions, all with certificates of one authority.</summary>
public sealed class SecuredCluster : IAsyncLifetime
{
    public TempDirectory Directory { get; } = new();

    internal CertificateAuthority Authority { get; private set; } = null!;

    public LiveCluster Cluster { get; private set; } = null!;

    public string PathOf(string file, string authority = "ca") => Directory.Sub($"{authority}/{file}");

    public async ValueTask InitializeAsync()
    {
        Authority = CertificateAuthority.Create(Directory.Sub("ca"), "prod", TimeProvider.System);
        Authority.IssueApplication("checkout", CertificateAuthority.DefaultLife).Dispose();
        Cluster = await LiveCluster.StartAsync(CancellationToken.None, hubs: 3, change: settings =>
        {
            Authority.IssueNode(settings.NodeId.Value, settings.Region.Value, [], CertificateAuthority.DefaultLife).Dispose();
            return settings with { Certificate = CertificateFiles.Of(PathOf($"{settings.NodeId}.pem")) };
        });
        await Eventually.TrueAsync(
            () => Cluster["eu"].Engines.Node.KnowsRights!() && Cluster["us"].Engines.Node.KnowsRights!(),
            "regions that admit the certificates of applications", CancellationToken.None);
    }

    public async ValueTask DisposeAsync()
    {
        await Cluster.DisposeAsync();
        Directory.Dispose();
    }
}
