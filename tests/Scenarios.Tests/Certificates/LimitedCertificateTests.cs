using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: with limited certificates, ordinary work goes on, and a lost key gives only the rights of its principal. Method: real nodes in
/// two tiers, real clients, and grain calls that are made with the key of a region or an application.
/// </summary>
public sealed class LimitedCertificateTests(LimitedCluster limited) : IClassFixture<LimitedCluster>
{
    private static readonly Commands Commands = new(new(TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds()));

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private NodeStatus Hub => limited.Cluster["hub"].Status;

    [Theory]
    [InlineData("hub")]
    [InlineData("us")]
    public async Task An_application_reads_writes_and_watches_as_its_principal(string node)
    {
        await using var client = limited.Connect("writer", node);
        var flags = client.Keyspace("flags");
        await using var watch = flags.WatchAsync(cancellation: Stop).GetAsyncEnumerator(Stop);
        await watch.MoveNextAsync();
        await flags.PutAsync($"own/{node}", "v", cancellation: Stop);
        Assert.True(await watch.MoveNextAsync());
        Assert.Equal("v", (await flags.GetAsync($"own/{node}", ReadOptions.Linearizable, Stop))!.Text);
        Assert.Equal("writer", Assert.Single(await flags.History.ListAsync($"own/{node}", Stop).ToListAsync(Stop)).Principal);
        Assert.Equal(QuicksilverErrorCode.AccessDenied, (await FailAsync(async () => await flags.PutAsync("k", "v", cancellation: Stop))).Code);
        var hidden = await FailAsync(async () => await client.Keyspace("secrets").GetAsync("k", cancellation: Stop));
        Assert.Equal(QuicksilverErrorCode.KeyspaceNotFound, hidden.Code);

        await using var unknown = limited.Connect("nobody", node);
        var refusal = await FailAsync(async () => await unknown.Keyspace("flags").GetAsync("k", cancellation: Stop));
        Assert.Contains("qs access add nobody. To give it that right, run: qs access grant nobody --read flags", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Credentials_secrets_and_the_administrator_write_through_two_tiers()
    {
        var secret = (await limited.QsAsync("access", "secret", "add", "writer")).Trim();
        await limited.Cluster.LevelAsync("us", Stop);
        Assert.Equal(HttpStatusCode.OK, await PutAsync("own/secret", bearer: secret));
        await AssertQsAsync(0, "--credentials", limited.PathOf("writer.key"), "put", "flags", "own/credentials", "v");
        await AssertQsAsync(0, "--credentials", limited.PathOf("root.key"), "access", "grant", "operator", "--audit");
        await AssertQsAsync(0, "--credentials", limited.PathOf("root.key"), "hub", "upgrade");
        await AssertQsAsync(0, "--credentials", limited.PathOf("root.key"), "backup", limited.PathOf("taken"));
        await AssertQsAsync(0, "--credentials", limited.PathOf("operator.key"), "hub", "list");
        await AssertQsAsync(0, "--certificate", limited.CertificateOf("operator"), "verify");
        await AssertQsAsync(0, "--certificate", limited.CertificateOf("backup"), "backup", limited.PathOf("taken-by-certificate"));
        await AssertQsAsync(0, "--certificate", limited.CertificateOf("admin"), "keyspace", "create", "made");
        await AssertQsAsync(0, "--certificate", limited.CertificateOf("admin"), "put", "made", "k", "v");
        var refusal = await AssertQsAsync(1, "--certificate", limited.CertificateOf("admin"), "access", "grant", "reader", "--operate");
        Assert.Contains("Name a hub node in --gateway", refusal, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("own/dashboard", HttpStatusCode.OK)]
    [InlineData("k", HttpStatusCode.Forbidden)]
    public async Task A_dashboard_writes_through_a_region_with_the_rights_of_its_certificate(string key, HttpStatusCode expected)
    {
        var user = Dashboard.DashboardUser.Create("ada");
        var options = new Dashboard.DashboardOptions
        {
            Gateways = { limited.Cluster.Gateway("eu") }, Certificate = limited.CertificateOf("writer"), MayWrite = true, Users = { user },
        };
        await using var server = await Dashboard.DashboardServer.StartAsync(options, new(IPAddress.Loopback, 0), Stop);
        using var http = new HttpClient { BaseAddress = server.Address, DefaultRequestHeaders = { { "X-Quicksilver-Dashboard", "1" } } };
        using var ticket = new StringContent($$"""{"ticket":"{{server.AddressOf(user).Fragment[1..]}}"}""");
        (await http.PostAsync(new Uri("/signin", UriKind.Relative), ticket, Stop)).EnsureSuccessStatusCode();
        using var write = new HttpRequestMessage(HttpMethod.Put, $"/v1/flags/{key}") { Content = new StringContent("v") };
        write.Headers.Add("If-None-Match", "*");

        using var answer = await http.SendAsync(write, Stop);

        Assert.Equal(expected, answer.StatusCode);
        Assert.DoesNotContain("region.eu", await answer.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_undo_by_a_new_principal_names_its_rights_as_a_cause()
    {
        await limited.QsAsync("keyspace", "create", "undone");
        await limited.QsAsync("put", "undone", "old", "v");
        await File.WriteAllTextAsync(limited.PathOf("late.key"), await limited.QsAsync("access", "add", "late", "--read", "undone"));
        var before = $"{Hub.Position.Revision}";
        await limited.QsAsync("put", "undone", "old", "changed");
        await limited.Cluster.LevelAsync("us", Stop);

        var said = await AssertQsAsync(0, "--credentials", limited.PathOf("late.key"), "undo", "undone", "old", "--to", before);

        Assert.Contains("an administrator may be able to restore these keys", said, StringComparison.Ordinal);
        Assert.DoesNotContain("nothing to undo", said, StringComparison.Ordinal);
        Assert.DoesNotContain("no longer retained", said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Principal_that_cannot_read_guards_sets_only_the_first_ones()
    {
        await limited.QsAsync("keyspace", "create", "guarded");
        var credentials = await limited.QsAsync("access", "add", "keeper", "--manage", "guarded", "--write", "quicksilver.guards");
        await File.WriteAllTextAsync(limited.PathOf("keeper.key"), credentials);
        await limited.QsAsync("guard", "set", "elsewhere", "--not-empty", "--yes");
        await limited.Cluster.LevelAsync("us", Stop);
        var key = limited.PathOf("keeper.key");
        await AssertQsAsync(0, "--credentials", key, "guard", "set", "guarded", "--deletes", "10%", "--yes");

        var said = await AssertQsAsync(ExitCodes.Error, "--credentials", key, "guard", "set", "guarded", "--not-empty", "--yes");

        Assert.Contains("needs the right --read quicksilver.guards", said, StringComparison.Ordinal);
        Assert.Contains("guarded\n  deletes 10%\n", await limited.QsAsync("guard", "list"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_write_without_a_token_needs_the_right_of_its_first_region_and_not_of_a_tier()
    {
        await limited.QsAsync("access", "grant", "region.eu", "--write", "flags");
        Assert.Equal(HttpStatusCode.Forbidden, await PutAsync("own/curl", certificate: "writer"));
        await limited.QsAsync("access", "add", "region.us", "--write", "flags");
        Assert.Equal(HttpStatusCode.OK, await PutAsync("own/curl", certificate: "writer"));
        Assert.Equal(HttpStatusCode.Forbidden, await PutAsync("k", certificate: "writer"));

        var (admin, time) = (new WriteTokens(limited.TransportOf("admin")), TimeProvider.System);
        ReadOnlyMemory<byte> Put() => Commands.Put(limited.Flags, "planted", "x");
        ReadOnlyMemory<byte> AsRoot() => CommitHandler.Wrap("root"u8, Put());
        using var writer = Credentials.Read(limited.PathOf("writer.key"));
        using var root = Credentials.Read(limited.PathOf("root.key"));
        var claims = admin.For([Put()]).Split(':');
        (ReadOnlyMemory<byte> Command, string? Token)[] forged =
        [
            (Put(), null), (AsRoot(), null), (Put(), "nonsense"), (Put(), root.CreateToken(time.GetUtcNow())),
            (AsRoot(), writer.CreateToken(time.GetUtcNow())), (AsRoot(), root.CreateToken(time.GetUtcNow() - TimeSpan.FromHours(1))),
            (Put(), admin.For([Commands.Put(limited.Secrets, "k", "x")])), (Put(), new WriteTokens(limited.TransportOf("ap")).For([Put()])),
            (Put(), string.Join(':', [.. claims[..2], $"{time.GetUtcNow().ToUnixTimeSeconds() + 1}", .. claims[3..]])),
        ];
        await using var link = limited.Link("ap", "eu");
        var tier = (await link.ConnectAsync(Eventually.Deadline, Stop)).Grains.GetGrain<ICommitGrain>(0);
        async Task<CommitKind> SendAsync(ReadOnlyMemory<byte> command, string? token) => (await tier.CommitMany(
            new(CommandBatch.Pack([command])) { Credentials = [token is null ? null : CredentialId.WithToken(null, token)] }, Stop)).Outcomes[0].Kind;
        foreach (var (command, token) in forged)
        {
            Assert.Equal(CommitKind.Denied, await SendAsync(command, token));
        }

        Assert.Equal(CommitKind.Committed, await SendAsync(Put(), admin.For([Put()])));

        // A token that is valid for one command of a call is not valid for the next, and lends nothing to another token.
        var (valid, limitedToken) = (admin.For([Put()]), new WriteTokens(limited.TransportOf("reader")).For([Put()]));
        var call = new CommitManyRequest(CommandBatch.Pack([Put(), Put(), Commands.Put(limited.Secrets, "planted", "x"), Put()]))
        {
            Credentials = [.. new[] { valid, valid, valid, limitedToken }.Select(token => CredentialId.WithToken(null, token))],
        };
        Assert.Equal(
            [CommitKind.Committed, CommitKind.Committed, CommitKind.Denied, CommitKind.Denied],
            (await tier.CommitMany(call, Stop)).Outcomes.Select(outcome => outcome.Kind));
    }

    [Fact]
    public async Task The_key_of_a_region_neither_fences_the_hub_nor_speaks_for_others()
    {
        await using var link = limited.Link("ap", "hub");
        var grains = (await link.ConnectAsync(Eventually.Deadline, Stop)).Grains;
        var (source, ap, own) = (grains.GetGrain<ILogSourceGrain>("hub"), NodeId.Parse("ap"), limited.TransportOf("ap").Current);
        var restored = Hub.Position.History.Restored(TimeProvider.System.GetUtcNow(), 1);
        var pull = new OpenPullRequest(ap, RegionName.Parse("ap"), "127.0.0.1:1", Hub.Cluster, Hub.Position, Hub.Chain) { Newest = restored };
        await source.Open(pull);
        await source.Open(pull with { RestoreProof = RestoreProofs.Sign(own, Hub.Cluster, restored) });
        Assert.Null(Hub.Restore);
        Assert.Equal(OpenPullStatus.Refused, (await source.Open(pull with { Child = NodeId.Parse("eu") })).Status);

        await using var other = limited.Link("backup", "hub");
        var theirs = (await other.ConnectAsync(Eventually.Deadline, Stop)).Grains.GetGrain<ILogSourceGrain>("hub");
        var opened = await theirs.Open(new(NodeId.Parse("backup"), RegionName.Parse("ap"), "", default, default, default));
        var next = new NextPageRequest(opened.Session, 0, default, 1_000, TimeSpan.Zero);
        Assert.Equal((PageStatus.SessionLost, PageStatus.Ok), ((await source.Next(next, Stop)).Status, (await theirs.Next(next, Stop)).Status));

        // A snapshot continues over a new connection of its owner, and of nobody else.
        var snapshot = await grains.GetGrain<ISnapshotSourceGrain>("hub").Open(new(ap, RegionName.Parse("ap"), default));
        foreach (var (name, expected) in new[] { ("backup", SnapshotStatus.SessionLost), ("ap", SnapshotStatus.Ok) })
        {
            await using var again = limited.Link(name, "hub");
            var blocks = (await again.ConnectAsync(Eventually.Deadline, Stop)).Grains.GetGrain<ISnapshotSourceGrain>("hub");
            Assert.Equal(expected, (await blocks.Next(new(snapshot.Session, SnapshotSection.Rows, default, 1_000), Stop)).Status);
            await blocks.Close(snapshot.Session);
        }

        var roster = grains.GetGrain<IRosterGrain>(0);
        RosterEntry Entry(string name, string region, NodeRole role) => new(NodeId.Parse(name), RegionName.Parse(region), role, "127.0.0.1:1", "127.0.0.1:1", 1, false);
        await roster.Exchange(Hub.Cluster, [Entry("hub-9", "hub", NodeRole.Hub), Entry("eu-9", "eu", NodeRole.Replica)]);
        Assert.DoesNotContain(await roster.List(), entry => entry.Node.Value is "hub-9" or "eu-9");
    }

    [Fact]
    public async Task An_embedded_replica_gets_only_its_keyspaces_and_stops_when_it_loses_the_right()
    {
        limited.AddApplication("edge");
        await limited.QsAsync("access", "add", "edge", "--read", "flags", "--write", "flags/edge", "--open-prefix");
        await limited.Cluster.LevelAsync("us", Stop);
        QuicksilverReplica Create(string name, params string[] keyspaces)
        {
            var options = new QuicksilverReplicaOptions
            {
                NodeId = name, Region = "app", DataDirectory = limited.PathOf(name), Deadline = Eventually.Deadline, Patience = Eventually.Deadline,
                Certificate = limited.CertificateOf("edge"), Upstreams = { limited.Cluster.Gateway("us") },
            };
            Array.ForEach(keyspaces, options.Keyspaces.Add);
            return new(options, TimeProvider.System, NullLoggerFactory.Instance);
        }

        await using var replica = Create("edge-0", "flags");
        await replica.StartAsync(Stop);
        await replica.Keyspace("flags").PutAsync("edge", "1", cancellation: Stop);
        Assert.Equal("1", (await replica.Keyspace("flags").GetAsync("edge", cancellation: Stop))!.Text);
        await FailAsync(async () => await replica.Keyspace("secrets").GetAsync("k", cancellation: Stop));

        await using var greedy = Create("edge-1");
        await greedy.StartAsync(Stop);
        await Eventually.TrueAsync(() => greedy.Status!.State.Contains("the option Keyspaces", StringComparison.Ordinal), "the advice", Stop, found: () => greedy.Status);

        await using var link = limited.Link("edge", "us");
        var rows = await (await link.ConnectAsync(Eventually.Deadline, Stop)).Grains.GetGrain<IAccessGrain>(0).Read(default);
        Assert.DoesNotContain("principal/", Encoding.Latin1.GetString(rows.Rows.Span), StringComparison.Ordinal);

        await limited.QsAsync("access", "revoke", "edge", "--read", "flags");
        await limited.QsAsync("put", "flags", "edge", "2");
        await Eventually.TrueAsync(() => limited.Log.Has("'edge' may not read keyspace 'flags'"), "the refusal", Stop);
        Assert.Equal("1", (await replica.Keyspace("flags").GetAsync("edge", ReadOptions.Eventual, Stop))!.Text);
    }

    [Fact]
    public async Task A_sign_in_that_another_application_has_signed_is_over()
    {
        await using var link = limited.Link("operator", "us");
        var identities = (await link.ConnectAsync(Eventually.Deadline, Stop)).Grains.GetGrain<IIdentityGrain>(0);
        var person = new PersonRequest("idp", "{}", "ada", null, "key");
        Assert.False((await identities.Match(person)).IsSignerRevoked);
        Assert.True((await identities.Match(person with { IsSignerOther = true })).IsSignerRevoked);
    }

    [Fact]
    public async Task The_mode_log_permits_a_call_and_names_its_grant()
    {
        await limited.QsAsync("access", "certificates", "log");
        try
        {
            await using var client = limited.Connect("reader", "hub");
            await client.Keyspace("secrets").PutAsync("logged", "v", cancellation: Stop);
            Assert.True(limited.Log.Has("qs access grant reader --write secrets"));
            var run = await limited.Cluster.QsAsync("hub", "access", "certificates", "limited", "--certificate", limited.CertificateOf("reader"));
            Assert.Contains("would lose the right to switch back", run.Errors, StringComparison.Ordinal);
            Assert.Equal("log\n", await limited.QsAsync("access", "certificates"));
        }
        finally
        {
            await limited.QsAsync("access", "certificates", "limited");
            await limited.Cluster.LevelAsync("us", Stop);
        }
    }

    [Fact]
    public async Task A_node_audits_calls_with_its_own_certificate_except_those_of_its_warm_up()
    {
        var node = limited.Cluster["us"];
        async Task<bool> IsAuditedAsync(bool isWarmingUp)
        {
            node.Engines.Monitor.IsWarmingUp = isWarmingUp;
            using var log = new LogLines();
            await WarmUp.RunAsync(node.Settings, Eventually.Deadline, TimeProvider.System, log, Stop);
            var isAudited = limited.Log.Has("The certificate of node us is for the node");
            node.Engines.Monitor.IsWarmingUp = false;
            Assert.Contains("Warmed up", Assert.Single(log.Lines), StringComparison.Ordinal);
            return isAudited;
        }

        Assert.False(await IsAuditedAsync(isWarmingUp: true));
        Assert.True(await IsAuditedAsync(isWarmingUp: false));
    }

    [Fact]
    public async Task The_regions_get_their_rights_in_the_revision_that_ends_the_mode_all()
    {
        await using var admin = limited.Connect("admin", "hub");
        var history = admin.Keyspace(AccessRows.Keyspace.Value).History;
        var granted = (await history.ListAsync("principal/region.eu", Stop).LastAsync(Stop)).Revision;

        Assert.Contains(await history.ListAsync(CertificateRow.Key, Stop).ToListAsync(Stop), version => version.Revision == granted);
        Assert.Contains(await history.ListAsync("principal/region", Stop).ToListAsync(Stop), version => version.Revision == granted);
    }

    private static Task<QuicksilverException> FailAsync(Func<Task> call) => Assert.ThrowsAsync<QuicksilverException>(call);

    /// <summary>Runs <c>qs</c> at the region below the tier, and returns its errors.</summary>
    private async Task<string> AssertQsAsync(int expected, string option, string file, params string[] args)
    {
        var gateway = option == "--credentials" ? $"127.0.0.1:{limited.Cluster.HttpPort("us")}" : limited.Cluster.Gateway("us");
        var run = await QsRun.StartAsync([.. args, option, file, "--gateway", gateway, "--timeout", "60"]);
        Assert.True(run.ExitCode == expected, $"{string.Join(' ', args)}: {run.ExitCode} {run.Output}{run.Errors}");
        return run.Errors;
    }

    private async Task<HttpStatusCode> PutAsync(string key, string? bearer = null, string? certificate = null)
    {
        using var shown = certificate is null ? null : X509Certificate2.CreateFromPemFile(limited.CertificateOf(certificate), limited.PathOf($"ca/{certificate}.key"));
        using var handler = new HttpClientHandler { ServerCertificateCustomValidationCallback = static (_, _, _, _) => true };
        handler.ClientCertificates.AddRange(shown is null ? [] : new X509Certificate[] { shown });
        using var http = new HttpClient(handler);
        http.DefaultRequestHeaders.Authorization = bearer is null ? null : new("Bearer", bearer);
        using var body = new StringContent("v");
        using var response = await http.PutAsync(new Uri($"https://127.0.0.1:{limited.Cluster.HttpPort("us")}/v1/flags/{key}"), body, Stop);
        return response.StatusCode;
    }
}
