using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: what was removed at the hub is refused at nodes that do not apply, and by the hub if they forward it. Method: a
/// secured cluster in which us pulls from eu, and eu from the hub.
/// </summary>
public sealed class RemovedAccessTests : IAsyncLifetime
{
    private readonly TempDirectory _directory = new();
    private LiveCluster _cluster = null!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string PathOf(string file) => _directory.Sub($"ca/{file}");

    public async ValueTask InitializeAsync()
    {
        var authority = CertificateAuthority.Create(_directory.Sub("ca"), "prod", TimeProvider.System);
        authority.IssueApplication("admin", CertificateAuthority.DefaultLife).Dispose();
        authority.IssueApplication("shop", CertificateAuthority.DefaultLife).Dispose();
        var relay = "";
        _cluster = await LiveCluster.StartAsync(Stop, change: settings =>
        {
            var node = settings.NodeId.Value;
            authority.IssueNode(node, settings.Region.Value, [], CertificateAuthority.DefaultLife).Dispose();
            relay = node == "eu" ? settings.GatewayText : relay;
            var certificate = CertificateFiles.Of(PathOf($"{node}.pem"));
            return settings with { Certificate = certificate, Upstreams = node == "us" ? [relay] : settings.Upstreams };
        });
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    private async Task<QsRun> QsAsync(params string[] args)
    {
        var run = await _cluster.QsAsync("hub", [.. args, "--certificate", PathOf("admin.pem")]);
        Assert.True(run.ExitCode == 0, $"qs {string.Join(' ', args)}: {run.Errors}");
        return run;
    }

    /// <summary>
    /// A get over a new connection, with a secret, or else with the certificate of shop. Null if the connection is rejected.
    /// </summary>
    private async Task<HttpStatusCode?> GetAsync(string node, string? secret = null)
    {
        using var handler = new HttpClientHandler { ServerCertificateCustomValidationCallback = static (_, _, _, _) => true };
        using var certificate = X509Certificate2.CreateFromPemFile(PathOf("shop.pem"), PathOf("shop.key"));
        handler.ClientCertificates.AddRange(secret is null ? [certificate] : Array.Empty<X509Certificate>());
        using var http = new HttpClient(handler);
        http.DefaultRequestHeaders.Authorization = secret is null ? null : new("Bearer", secret);
        try
        {
            using var response = await http.GetAsync(new Uri($"https://127.0.0.1:{_cluster.HttpPort(node)}/v1/flags/k"), Stop);
            return response.StatusCode;
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    [Fact]
    public async Task Removed_credentials_and_certificates_are_refused_behind_a_pause_and_after_a_restart()
    {
        await QsAsync("keyspace", "create", "flags");
        await QsAsync("put", "flags", "k", "v");
        var added = await QsAsync("access", "add", "web", "--read", "flags", "--write", "flags");
        await File.WriteAllTextAsync(PathOf("web.key"), added.Output, Stop);
        var secret = (await QsAsync("access", "secret", "add", "web")).Output.Trim();
        await _cluster.LevelAsync("us", Stop);
        Assert.Equal((HttpStatusCode.OK, HttpStatusCode.OK), (await GetAsync("us", secret), await GetAsync("us")));

        var options = new QuicksilverClientOptions { Credentials = PathOf("web.key"), Deadline = Eventually.Deadline };
        options.Gateways.Add($"127.0.0.1:{_cluster.HttpPort("us")}");
        await using var web = new QuicksilverClient(options, TimeProvider.System, NullLoggerFactory.Instance);
        await using var watch = web.Keyspace("flags").WatchAsync(cancellation: Stop).GetAsyncEnumerator(Stop);
        Assert.True(await watch.MoveNextAsync());
        var watching = Record.ExceptionAsync(async () =>
        {
            while (await watch.MoveNextAsync())
            {
            }
        });

        // The commands return when the nodes enforce the change, and would warn otherwise.
        await QsAsync("replication", "pause", "--node", "eu");
        var paused = _cluster["us"].Status.Position;
        var replaced = await QsAsync("access", "key", "web", "--only");
        Assert.Equal("", replaced.Errors);
        Assert.Equal(HttpStatusCode.Unauthorized, await GetAsync("eu", secret));
        Assert.Equal(HttpStatusCode.Unauthorized, await GetAsync("us", secret));
        using var next = Credentials.Parse(replaced.Output);
        Assert.Equal(HttpStatusCode.Unauthorized, await GetAsync("us", next.CreateToken(TimeProvider.System.GetUtcNow())));
        Assert.Equal("", (await QsAsync("certificates", "revoke", PathOf("shop.pem"))).Errors);
        await Eventually.TrueAsync(async () => await GetAsync("us") != HttpStatusCode.OK, "a rejected certificate", Stop);
        await HubJudgesAsync(CredentialId.Of(StaticSecret.KeyOf(secret)!), CredentialId.Of(next.PublicKey));

        // The watch is refused, or before that the heartbeat of its link.
        Assert.Contains(" refused: ", Assert.IsType<QuicksilverException>(await watching).Message, StringComparison.Ordinal);
        Assert.Equal(paused, _cluster["us"].Status.Position);

        await _cluster.StopAsync("us");
        await _cluster.StopAsync("eu");
        await _cluster.StartAsync("us", Stop);
        Assert.Equal(HttpStatusCode.Unauthorized, await GetAsync("us", secret));
        Assert.NotEqual(HttpStatusCode.OK, await GetAsync("us"));
    }

    /// <summary>Waits out the time that a gateway has to answer.</summary>
    [Fact(Explicit = true)]
    public async Task A_removal_succeeds_and_names_the_nodes_that_may_not_know_of_it()
    {
        await QsAsync("access", "add", "web");
        await _cluster.LevelAsync("us", Stop);
        var gateway = Regex.Escape($"{_cluster.Gateway("us")}");
        await _cluster.StopAsync("us");
        var removed = await QsAsync("access", "remove", "web");
        Assert.Matches($"warning: ((region )?us|{gateway}) was not reached", removed.Errors);
        Assert.DoesNotContain("warning: eu", removed.Errors, StringComparison.Ordinal);
    }

    /// <summary>
    /// Asks as the HTTP port of us does after it has accepted a credential. Only the hub can refuse these: us and eu forward
    /// them.
    /// </summary>
    private async Task HubJudgesAsync(string removed, string valid)
    {
        var options = new GatewayLinkOptions { Gateways = [_cluster.Gateway("us")], Transport = _cluster["hub"].Settings.Transport };
        await using var link = new GatewayLink(options, TimeProvider.System, NullLoggerFactory.Instance);
        link.Start();
        var node = (await link.ConnectAsync(Eventually.Deadline, Stop)).Node;
        var linearizable = new ReadRequirement(ReadConsistency.Linearizable, default, default, false);
        var resolved = await node.ResolveAsync(KeyspaceName.Parse("flags"), linearizable, Stop);
        var (flags, commands) = (new ShardId(resolved.Keyspace!.Id, 0), new Commands(resolved.Context.LogTime));
        async Task<(ReadStatus Read, CommitOutcome Write)> AskAsync(string credential)
        {
            var requirement = linearizable with { OnBehalf = "web", Credential = credential };
            var read = await node.GetManyAsync(flags, new(requirement, ReadBlocks.PackKeys([Key.From("k")])), Stop);
            var block = CommandBatch.Pack([commands.Put(flags.Keyspace, "k", credential)]);
            var write = await node.CommitAsync(flags, new(block) { OnBehalf = "web", Credentials = [credential] }, Stop);
            return (read.Status, write.Outcomes[0]);
        }

        Assert.Equal((ReadStatus.CredentialRefused, CommitOutcome.CredentialRefused), await AskAsync(removed));
        var accepted = await AskAsync(valid);
        Assert.Equal((ReadStatus.Ok, CommitKind.Committed), (accepted.Read, accepted.Write.Kind));
    }
}
