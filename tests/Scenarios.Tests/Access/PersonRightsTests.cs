using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a person has the rights of all their groups at once, sees who changed their keys, and administers access at any node.
/// Method: qs, the SDK and HTTP with tokens, at the region of a secured cluster.
/// </summary>
public sealed class PersonRightsTests(IssuerCluster cluster) : IClassFixture<IssuerCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string Http => $"127.0.0.1:{cluster.Live.HttpPort("eu")}";

    [Fact]
    public async Task A_second_group_takes_nothing_away_and_the_audit_names_the_group_that_permitted_a_write()
    {
        var ada = await PrepareAsync("shop", ("product", "read shop/p/\nwrite shop/p/"), ("all", "read shop/a/\nwrite shop/a/"));
        await AsAsync(ada, "put shop p/1 one");
        await AsAsync(ada, "put shop a/1 two");
        Assert.Contains("'all+product' may not write", await AsAsync(ada, "put shop x 1", ExitCodes.Error));
        Assert.Contains("'all' may not write", await AsAsync(ada, "put shop p/1 1 --as all", ExitCodes.Error));
        Assert.StartsWith("all+product\n  read shop/a/\n  write shop/a/\n  read shop/p/", await AsAsync(ada, "access whoami"));
        await AsAsync(ada, "access whoami --as other", ExitCodes.Error);

        await using var client = Connect(ada);
        var shop = client.Keyspace("shop");
        Assert.Equal(["one", "two"], (await shop.GetManyAsync(["p/1", "a/1"], ReadOptions.Linearizable, Stop)).Select(one => one?.Text));
        await shop.CommitAsync([], [Mutation.Delete("p/1"), Mutation.Delete("a/1")], cancellation: Stop);
        var audit = await client.Catalog.ReadAuditPageAsync(new() { Principal = "product" }, Stop);
        Assert.Equal(["all+product/ada", "product/ada"], audit.Entries.Select(entry => entry.Principal));
    }

    [Fact]
    public async Task Open_watch_and_flag_ticket_outlive_the_rule_of_another_group_but_not_their_own()
    {
        var ada = await PrepareAsync("live", ("viewers", "read live"), ("guests", "read other"), ("idle", "read other"));
        using var http = cluster.OpenHttp(ada);
        http.DefaultRequestHeaders.Add("Sec-Fetch-Mode", "cors");
        using var context = new StringContent("""{"context":{}}""", null, "application/json");
        using var flags = await http.PostAsync("/flags/live/ofrep/v1/evaluate/flags", context, Stop);
        var events = (string)JsonNode.Parse(await flags.Content.ReadAsStringAsync(Stop))!["eventStreams"]![0]!["endpoint"]!["requestUri"]!;
        using var watch = new StreamReader(await http.GetStreamAsync("/v1/live?watch", Stop));
        await watch.ReadLineAsync(Stop);
        http.DefaultRequestHeaders.Authorization = null;

        await cluster.QsAsync("delete quicksilver.access trust/guests");
        await cluster.QsAsync("put live k first");
        while (!Assert.IsType<string>(await watch.ReadLineAsync(Stop)).Contains("first"))
        {
        }

        Assert.Equal(HttpStatusCode.OK, await OpenAsync(events));
        Assert.Equal(HttpStatusCode.Unauthorized, await OpenAsync(events.Replace("guests@", "admins@")));
        await cluster.QsAsync("delete quicksilver.access trust/viewers");
        await cluster.QsAsync("put live k second");
        var rest = "";
        await Record.ExceptionAsync(async () =>
        {
            while (!rest.Contains("second") && await watch.ReadLineAsync(Stop) is { } line)
            {
                rest += line;
            }
        });
        Assert.DoesNotContain("second", rest);
        Assert.Equal(HttpStatusCode.NotFound, await OpenAsync(events));

        async Task<HttpStatusCode> OpenAsync(string target)
        {
            using var answer = await http.GetAsync(target, HttpCompletionOption.ResponseHeadersRead, Stop);
            return answer.StatusCode;
        }
    }

    [Fact]
    public async Task An_unrelated_grant_hides_no_history()
    {
        var ada = await PrepareAsync("past", ("team", "read past/own"));
        foreach (var line in new[] { "own first", "own second", "new hidden", "new today" })
        {
            await cluster.RunAsync($"put past {line}");
        }

        await cluster.QsAsync("access grant team --read past/new --open-prefix");
        Assert.Contains("first", await AsAsync(ada, "history past own"));
        Assert.DoesNotContain("hidden", await AsAsync(ada, "history past new"));
    }

    [Fact]
    public async Task Writer_sees_who_changed_its_keys_and_no_others()
    {
        var ada = await PrepareAsync("notes", ("authors", "read notes\nwrite notes/own/"), ("auditors", "read none"));
        await using var client = Connect(ada);
        var notes = client.Keyspace("notes");
        await using var watch = notes.WatchAsync(new() { Prefix = "own/"u8.ToArray(), WithAuthors = true }, Stop).GetAsyncEnumerator(Stop);
        await watch.MoveNextAsync();
        await using var admin = ConnectAdmin();
        var keys = Enumerable.Range(0, 25).Select(i => $"own/{i}").Append("foreign");
        await admin.Keyspace("notes").CommitAsync([], [.. keys.Select(key => Mutation.Put(key, "v"u8.ToArray()))], cancellation: Stop);
        await cluster.QsAsync("delete notes own/1");
        while (watch.Current is not WatchEvent.Changed)
        {
            Assert.True(await watch.MoveNextAsync());
        }

        Assert.Equal("cert:admin", ((WatchEvent.Changed)watch.Current).Principal);
        Assert.Contains("cert:admin", await AsAsync(ada, "history notes own/0"));
        Assert.DoesNotContain("cert:admin", await AsAsync(ada, "history notes foreign"));
        Assert.Equal(await cluster.RunAsync("audit notes --prefix own/"), await AsAsync(ada, "audit notes"));
        await AsAsync(ada, "audit notes --as auditors", ExitCodes.NotFound);

        await cluster.QsAsync("access grant auditors --audit");
        Assert.Equal(await cluster.RunAsync("audit notes"), await AsAsync(ada, "audit notes --as auditors --since 1h"));
        await AsAsync(ada, "get notes foreign --as auditors", ExitCodes.NotFound);
    }

    [Fact]
    public async Task Writer_learns_only_its_own_keys_and_counts_of_a_bulk_transaction()
    {
        var ada = await PrepareAsync("lists", ("listers", "read lists\nwrite lists/b/\nwrite lists/d/\nwrite lists/f/"));
        await using var admin = ConnectAdmin();
        (string Prefix, int Count)[][] lists =
            [[("a/", 5_000), ("b/", 3), ("c/", 5_000), ("d/", 30), ("e/", 1)], [("a/", 5_001), ("e/", 5_000)]];
        foreach (var list in lists)
        {
            var keys = list.SelectMany(part => Enumerable.Range(0, part.Count).Select(i => $"{part.Prefix}{i:0000}"));
            await admin.Keyspace("lists").CommitAsync([], [.. keys.Select(key => Mutation.Put(key, new byte[100]))], cancellation: Stop);
        }

        await cluster.Live.LevelAsync("eu", Stop);
        await using var client = Connect(ada);
        var entry = Assert.Single((await client.Catalog.ReadAuditPageAsync(new() { Keyspace = "lists" }, Stop)).Entries);
        Assert.Equal((33, 33, 0, 20), (entry.ChangeCount, entry.PutCount, entry.DeleteCount, entry.Changes.Count));
        var own = await cluster.RunAsync("audit lists --prefix b/") + await cluster.RunAsync("audit lists --prefix d/");
        Assert.Equal(own, await AsAsync(ada, "audit lists"));
        Assert.Empty(await AsAsync(ada, "audit lists --prefix c/"));
    }

    [Fact]
    public async Task Access_guards_and_revocations_are_changed_with_a_token_in_a_region()
    {
        const string Guards = "read quicksilver.guards\nwrite quicksilver.guards\nmanage quicksilver.guards";
        var ada = await PrepareAsync("safe", ("security", $"access\n{Guards}\nwrite safe"), ("owners", "manage safe"));
        var key = cluster.Save(await AsAsync(ada, "access add robot --maintain --as security"));
        await cluster.Live.LevelAsync("eu", Stop);
        Assert.Equal("robot\n  maintain\n", (await QsRun.StartAsync(["access", "whoami", "--credentials", key, "--gateway", Http])).Output);
        Assert.Contains("principal/robot\n  maintain\n", await AsAsync(ada, "access list"));
        await AsAsync(ada, "access remove robot");

        // Each of the two needs both groups.
        await AsAsync(ada, "guard set safe --valid-json --yes");
        await AsAsync(ada, "put safe k long --override-guard");
        await AsAsync(ada, "put safe k longer --override-guard --as security", ExitCodes.Guarded);

        CertificateAuthority.Open(cluster.PathOf("ca"), TimeProvider.System).IssueApplication("lost", TimeSpan.FromDays(1)).Dispose();
        await AsAsync(ada, $"certificates revoke {cluster.PathOf("ca/lost.pem")}");
        await cluster.Live.LevelAsync("eu", Stop);
        Assert.Contains("lost", await AsAsync(ada, "certificates revoked"));
        Assert.Contains("--access", await AsAsync(ada, "certificates revoked --as owners", ExitCodes.Error));
    }

    [Fact]
    public async Task All_issuers_with_one_url_count()
    {
        await using var issuer = await AddIssuerAsync("twin-a", "twin-b");
        Assert.Contains("read twin-b", await AsAsync(issuer.Sign("pod"), "access whoami --as twin-b"));
        Assert.EndsWith("read twin-a\n  read twin-b\n", await AsAsync(issuer.Sign("pod"), "access whoami"));
    }

    [Fact]
    public async Task An_empty_key_set_ends_the_old_keys()
    {
        await using var issuer = await AddIssuerAsync("leaked");
        var token = issuer.Sign("pod");
        issuer.Fault = context => context.Request.Path == "/keys" ? context.Response.WriteAsync("""{"keys":[]}""") : null;

        // An unknown key makes the node fetch now, and not in an hour.
        var unknown = issuer.Sign("pod", keyId: "unknown");
        await Eventually.AnswerAsync(() => cluster.GetAsync(unknown), "the fetch", Stop, got => got.Status == 401);
        Assert.Equal(401, (await cluster.GetAsync(token)).Status);
    }

    /// <summary>Adds one issuer under several names, each with a principal, and waits until the region has its keys.</summary>
    private async Task<TestIssuer> AddIssuerAsync(params string[] names)
    {
        var issuer = new TestIssuer();
        await issuer.StartAsync();
        foreach (var name in names)
        {
            await PutRowsAsync([($"issuer/{name}", issuer.Row), ($"principal/{name}", $"read {name}"),
                ($"trust/{name}", $"{name} sub=pod\n{name} sub={name}")]);
            await Eventually.AnswerAsync(() => cluster.GetAsync(issuer.Sign(name)), "the keys", Stop, got => got.Status == 200);
        }

        return issuer;
    }

    /// <summary>Creates a keyspace and groups, and returns the token of a person in all of them.</summary>
    private async Task<string> PrepareAsync(string keyspace, params (string Name, string Rights)[] groups)
    {
        await cluster.RunAsync($"keyspace create {keyspace}");
        await PutRowsAsync(groups.SelectMany(
            group => new[] { ($"principal/{group.Name}", group.Rights), ($"trust/{group.Name}", $"idp roles={group.Name}") }));
        var token = cluster.Issuer.Sign("ada", $"'roles':[{string.Join(',', groups.Select(group => $"'{group.Name}'"))}]");
        await Eventually.AnswerAsync(() => cluster.GetAsync(token), "the keys", Stop, got => got.Status != 503);
        return token;
    }

    private async Task PutRowsAsync(IEnumerable<(string Key, string Row)> rows)
    {
        await using var admin = ConnectAdmin();
        await admin.Keyspace("quicksilver.access").CommitAsync(
            [], [.. rows.Select(row => Mutation.Put(row.Key, System.Text.Encoding.ASCII.GetBytes(row.Row)))], cancellation: Stop);
        await cluster.Live.LevelAsync("eu", Stop);
    }

    private QuicksilverClient ConnectAdmin() => new(
        new() { Gateways = { cluster.Live.Gateway("hub") }, Certificate = cluster.Certificate, Deadline = Eventually.Deadline },
        TimeProvider.System, NullLoggerFactory.Instance);

    private QuicksilverClient Connect(string token) => new(
        new() { Gateways = { Http }, Authorities = cluster.Authorities, TokenFile = cluster.Save(token), Deadline = Eventually.Deadline },
        TimeProvider.System, NullLoggerFactory.Instance);

    private async Task<string> AsAsync(string token, string line, int code = ExitCodes.Ok)
    {
        string[] identity = ["--token-file", cluster.Save(token), "--authorities", cluster.Authorities];
        var run = await QsRun.StartAsync([.. line.Split(' '), .. identity, "--gateway", Http, "--timeout", "60"]);
        Assert.True(run.ExitCode == code, $"qs {line} ended with {run.ExitCode}: {run.Errors}");
        return run.Output + run.Errors;
    }
}
