using System.Net;
using System.Text.Json.Nodes;
using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: the copies of a staged keyspace have its rights and its past. Method: <c>qs</c> and HTTP at a secured cluster, in a region that
/// reads a ring.
/// </summary>
[Collection(Audited.Name)]
public sealed class CopiesTests(AuditedCluster secured)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Staging_gives_no_new_right_and_takes_none()
    {
        await QsAsync("keyspace create mall", "keyspace create mall.dev", "keyspace create vault", "put mall db live");
        using var developer = await AddAsync("mall-developer", "--read mall.* --write mall.*");
        using var owner = await AddAsync("mall-owner", "--read mall --write mall");
        using var part = await AddAsync("mall-part", "--read mall/a/ --write mall/a/");
        using var pipeline = await AddAsync("mall-pipeline", "--read mall.next --write mall.next");
        await QsAsync("rollout set mall --ring eu --bake 1h --quiet 0", "rollout set vault --ring eu");

        foreach (var copy in new[] { "mall", "mall.next", "mall.ring1", "mall.stable" })
        {
            Assert.Equal(HttpStatusCode.NotFound, await SendAsync(developer, HttpMethod.Get, $"{copy}/db"));
            Assert.Equal(HttpStatusCode.NotFound, await SendAsync(developer, HttpMethod.Get, $"{copy}/db?history"));
            Assert.Equal(HttpStatusCode.NotFound, await SendAsync(developer, HttpMethod.Put, $"{copy}/db"));
            Assert.Equal(HttpStatusCode.OK, await SendAsync(owner, HttpMethod.Get, $"{copy}/db"));
        }

        Assert.DoesNotMatch("next|ring|rollouts", await developer.GetStringAsync("/v1/", Stop));
        Assert.Equal(HttpStatusCode.OK, await SendAsync(developer, HttpMethod.Put, "mall.dev/db"));
        Assert.Equal(HttpStatusCode.OK, await SendAsync(owner, HttpMethod.Put, "mall.next/db"));
        Assert.Equal(HttpStatusCode.OK, await SendAsync(pipeline, HttpMethod.Put, "mall.next/db"));
        Assert.Equal(HttpStatusCode.OK, await SendAsync(part, HttpMethod.Put, "mall.next/a/1"));
        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync(part, HttpMethod.Put, "mall.next/db"));

        Assert.Equal(HttpStatusCode.OK, await SendAsync(pipeline, HttpMethod.Get, "quicksilver.rollouts/mall/state"));
        Assert.Equal(HttpStatusCode.NotFound, await SendAsync(part, HttpMethod.Get, "quicksilver.rollouts/mall/state"));
        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync(owner, HttpMethod.Get, "quicksilver.rollouts/vault/state"));
        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync(owner, HttpMethod.Put, "quicksilver.rollouts/mall/order"));
        await QsAsync("rollout discard mall");
        await AsAsync("mall-owner", "rollout wait mall");
        var listed = await AsAsync("mall-owner", "rollout status");
        Assert.Contains("mall", listed, StringComparison.Ordinal);
        Assert.DoesNotContain("vault", listed, StringComparison.Ordinal);
    }

    [Fact]
    public async Task History_audit_and_undo_reach_from_the_writers_back_to_before_staging()
    {
        await QsAsync("keyspace create tolls", "put tolls same 0", "put tolls gone 0", "put tolls k first");
        var first = secured.Cluster["hub"].Status.Position.Revision;
        await QsAsync("put tolls k second", "rollout set tolls --ring eu --bake 1h --quiet 60");
        await QsAsync("put tolls.next k third", "put tolls.next new 1", "delete tolls.next gone", "rollout push tolls k");

        string[] versions = ["cert:admin put third", "cert:admin put second", "cert:admin put first"];
        Assert.Equal(versions, Written(await QsAsync("history tolls k")));
        Assert.Equal(versions[..2], Written(await QsAsync("history tolls.next k --limit 2")));
        Assert.Equal(["- put third", "- put second"], Written(await QsAsync("history tolls.ring1 k")));
        string[] writes = ["put same", "put gone", "put k", "put k", "put k", "put new", "deleted gone"];
        Assert.Equal(writes.Select(write => $"cert:admin {write}"), Written(await QsAsync("audit tolls")));
        using var http = secured.Http("eu", hasCertificate: true);
        var audited = JsonNode.Parse(await http.GetStringAsync("/v1/?history&keyspace=tolls&principal=cert:admin", Stop))!;
        Assert.Equal(writes.Length, audited["revisions"]!.AsArray().Count);

        Assert.Equal("first", (await QsAsync($"get tolls k --at {first}")).Trim());
        Assert.Contains("first", await QsAsync($"scan tolls --at {first}"), StringComparison.Ordinal);
        var refused = await RunAsync($"undo tolls k --to {first}");
        Assert.Equal(ExitCodes.Guarded, refused.ExitCode);
        Assert.Contains("qs undo tolls.next", refused.Errors, StringComparison.Ordinal);

        // The writers' keyspace was empty when it was created, but the staged keyspace was not. Two spaces are the empty prefix.
        await using var client = new QuicksilverClient(
            new() { Certificate = secured.Certificate, Gateways = { secured.Cluster.Gateway("eu") } }, TimeProvider.System,
            Microsoft.Extensions.Logging.Abstractions.NullLoggerFactory.Instance);
        var created = (await client.Catalog.FindAsync("tolls.next", cancellation: Stop))!.CreatedAt;
        Assert.Equal("put\tgone put\tk deleted\tnew ", (await RunAsync($"undo tolls.next  --to {created}")).Output.ReplaceLineEndings(" "));
        await QsAsync($"undo tolls.next  --to {first} --yes");
        var rows = await client.Keyspace("tolls.next").ScanAsync(cancellation: Stop).ToListAsync(Stop);
        Assert.Equal(["gone=0", "k=first", "same=0"], rows.Select(row => $"{row.Key}={row.Entry.Text}"));
    }

    [Fact]
    public async Task A_principal_is_told_what_was_served_only_as_far_as_its_rights_reach()
    {
        await QsAsync("keyspace create fares", "put fares a/k hidden", "rollout set fares --ring eu --bake 1h --quiet 60");
        using var part = await AddAsync("fares-part", "--read fares/a/ --write fares/a/");
        using var pipeline = await AddAsync("fares-pipeline", "--read fares.next --write fares.next");
        await QsAsync("put fares.next a/k dropped", "rollout discard fares");
        var revision = secured.Cluster["hub"].Status.Position.Revision;
        await QsAsync("put fares.next a/k waits");
        Assert.Contains("waits\t(not served yet)", await AsAsync("fares-part", "history fares a/k"), StringComparison.Ordinal);
        var preview = await RunAsAsync("fares-part", $"undo fares.next a/ --to {revision}");
        Assert.Contains("- waits\n  + hidden", preview.Errors, StringComparison.Ordinal);

        // The push replaces a value that is older than the principal, so that value may have been the same as the dropped one.
        await QsAsync("rollout push fares a/k");
        foreach (var principal in new[] { "fares-part", "fares-pipeline" })
        {
            var versions = await AsAsync(principal, "history fares.next a/k");
            Assert.Contains("dropped\t(not known whether it was served)", versions, StringComparison.Ordinal);
        }

        var lost = await RunAsAsync("fares-part", $"undo fares.next a/ --to {revision} --yes");
        Assert.True(lost.ExitCode == ExitCodes.Error && lost.Errors.Contains("cannot be restored", StringComparison.Ordinal), lost.Errors);
        var refused = await RunAsAsync("fares-pipeline", $"undo fares.next a/ --to {revision} --yes");
        Assert.True(refused.ExitCode != 0 && refused.Errors.Contains("--read fares.", StringComparison.Ordinal), refused.Errors);
        Assert.Equal("waits", (await QsAsync("get fares.next a/k")).Trim());
    }

    [Fact]
    public async Task A_keyspace_that_only_has_the_name_of_a_copy_keeps_its_own_rights_and_past()
    {
        await QsAsync("keyspace create site", "keyspace create site.next", "put site k own", "put site.next k other");
        using var reader = await AddAsync("site-reader", "--read site");
        Assert.Equal(HttpStatusCode.NotFound, await SendAsync(reader, HttpMethod.Get, "site.next/k"));
        Assert.Equal(["cert:admin put own"], Written(await QsAsync("history site k")));
    }

    /// <summary>The lines without their time and revision.</summary>
    private static string[] Written(string output) =>
        [.. output.Trim().Split('\n').Select(line => string.Join(' ', line.Trim().Split('\t')[2..]))];

    private static async Task<HttpStatusCode> SendAsync(HttpClient http, HttpMethod method, string target)
    {
        using var request = new HttpRequestMessage(method, $"/v1/{target}");
        request.Content = method == HttpMethod.Put ? new StringContent("changed") : null;
        using var response = await http.SendAsync(request, Stop);
        return response.IsSuccessStatusCode ? HttpStatusCode.OK : response.StatusCode;
    }

    private Task<QsRun> RunAsync(string line) => secured.Cluster.QsAsync("eu", [.. line.Split(' '), "--certificate", secured.Certificate]);

    private async Task<string> QsAsync(params string[] lines)
    {
        var output = "";
        foreach (var line in lines)
        {
            var run = await RunAsync(line);
            Assert.True(run.ExitCode == 0, $"{line}: {run.Errors}");
            await secured.Cluster.LevelAsync("eu", Stop);
            output = run.Output;
        }

        return output;
    }

    private async Task<string> AsAsync(string principal, string line)
    {
        var run = await RunAsAsync(principal, line);
        Assert.True(run.ExitCode == 0, $"{line}: {run.Errors}");
        return run.Output;
    }

    private Task<QsRun> RunAsAsync(string principal, string line) => QsRun.StartAsync(
        [.. line.Split(' '), "--credentials", secured.PathOf(principal), "--gateway", secured.HttpPort("eu"), "--timeout", "60"]);

    private async Task<HttpClient> AddAsync(string principal, string rights)
    {
        await File.WriteAllTextAsync(secured.PathOf(principal), await QsAsync($"access add {principal} {rights}"), Stop);
        return secured.Http("eu", (await QsAsync($"access secret add {principal}")).Trim());
    }
}
