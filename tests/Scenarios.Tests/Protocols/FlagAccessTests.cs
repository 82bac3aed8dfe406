using System.Text;
using Microsoft.Extensions.Time.Testing;
using Microsoft.IdentityModel.JsonWebTokens;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: flags are evaluated only for principals and pages that may, and by today's definitions. Method: a region of a cluster with certificates, and one that keeps
/// running while its hub is restored.
/// </summary>
public sealed class FlagAccessTests : IDisposable
{
    private const string Shop = "https://shop.example";

    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    private static async Task<string> QsAsync(LiveCluster cluster, params string[] args)
    {
        var run = await cluster.QsAsync(cluster.Hubs[0], args);
        Assert.True(run.ExitCode == 0, $"qs {string.Join(' ', args)}: {run.Errors}");
        await cluster.LevelAsync("eu", Stop);
        return run.Output;
    }

    [Fact]
    public void Hub_takes_the_right_to_evaluate_from_feature_level_4_on()
    {
        using var hub = new HubStore(_directory.Sub("hub"));
        CommitKind Put() => hub.ApplyOne(hub.Commands.Put(HubStore.Access, "role/pages", "evaluate flags\n")).Kind;
        hub.JudgePrincipals();
        hub.RaiseTo(3);
        Assert.Equal(CommitKind.Denied, Put());
        hub.RaiseTo(4);
        Assert.Equal(CommitKind.Committed, Put());
    }

    [Fact]
    public void The_ticket_of_a_token_ends_with_the_token_or_its_key_and_opens_nothing_else()
    {
        static AccessPolicy PolicyWith(string key)
        {
            var rule = Encoding.UTF8.GetBytes(new AccessRule { Keys = [key] }.ToString());
            return AccessPolicy.Empty.WithPut("principal/web"u8, rule);
        }

        var time = new FakeTimeProvider();
        var (tickets, key) = (new FlagTickets(time), StaticSecret.KeyOf(StaticSecret.Create())!);
        var token = new JsonWebTokenHandler().CreateToken($$"""{"exp":{{time.GetUtcNow().ToUnixTimeSeconds() + 60}} }""");
        var ticket = tickets.Create(new("web", CredentialId.Of(key)), token, "flags");
        var policy = PolicyWith(key);
        Assert.Equal("web", tickets.FindPrincipal(ticket, "flags", policy, isTls: true));
        Assert.Throws<QuicksilverException>(() => tickets.FindPrincipal(ticket, "other", policy, isTls: true));
        Assert.Throws<QuicksilverException>(() => new FlagTickets(time).FindPrincipal(ticket, "flags", policy, isTls: true));
        var replaced = PolicyWith(StaticSecret.KeyOf(StaticSecret.Create())!);
        Assert.Throws<QuicksilverException>(() => tickets.FindPrincipal(ticket, "flags", replaced, isTls: true));
        time.Advance(TimeSpan.FromSeconds(60));
        Assert.Throws<QuicksilverException>(() => tickets.FindPrincipal(ticket, "flags", policy, isTls: true));
    }

    [Fact]
    public async Task The_right_to_evaluate_reads_no_definition_and_ends_at_once()
    {
        var authority = CertificateAuthority.Create(_directory.Sub("ca"), "prod", TimeProvider.System);
        authority.IssueApplication("app", CertificateAuthority.DefaultLife).Dispose();
        await using var cluster = await LiveCluster.StartAsync(Stop, change: settings =>
        {
            authority.IssueNode(settings.NodeId.Value, settings.Region.Value, [], CertificateAuthority.DefaultLife).Dispose();
            return settings with { Certificate = CertificateFiles.Of(_directory.Sub($"ca/{settings.NodeId}.pem")) };
        });
        Task<string> AdminAsync(string line) => QsAsync(cluster, [.. line.Split(' '), "--certificate", _directory.Sub("ca/app.pem")]);
        await AdminAsync("keyspace create flags");
        await AdminAsync("flag target flags shop/pay --user hidden-user");
        await AdminAsync("""put flags shop/broken {"enabled":"hidden-value"}""");
        await AdminAsync("put flags internal on");
        using var credentials = Credentials.Parse(await AdminAsync("access add web --evaluate */shop/ --evaluate flags/shop/p --evaluate quicksilver.access --open-prefix"));
        var secret = (await AdminAsync("access secret add web")).Trim();
        var web = ("Authorization", $"Bearer {secret}");
        using var http = new HttpClient(new SocketsHttpHandler { SslOptions = new() { RemoteCertificateValidationCallback = (_, _, _, _) => true } });
        http.BaseAddress = new($"https://127.0.0.1:{cluster.HttpPort("eu")}");

        var all = await Ofrep.PostAsync(http, "flags", null, Ofrep.Context("bob"), web);
        Assert.Equal("shop/broken shop/pay", all.Keys);
        Assert.DoesNotContain("hidden", all.Text, StringComparison.Ordinal);
        (await Ofrep.PostAsync(http, "flags", "shop/pay", Ofrep.Context("hidden-user"), web)).AssertIs(200, "true");
        (await Ofrep.PostAsync(http, "flags", "shop/broken", "{}", web)).AssertIs(400, "With the right to read it");
        (await Ofrep.PostAsync(http, "flags", "internal", "{}", web)).AssertIs(403, "--evaluate");
        (await Ofrep.PostAsync(http, "flags", "none", "{}", web)).AssertIs(403, "--evaluate");
        (await Ofrep.PostAsync(http, "quicksilver.access", null, "{}", web)).AssertIs(404, "does not exist");
        foreach (var read in new[] { "/shop/pay", "/shop/pay?history", "?prefix=shop/", "?prefix=shop/&keysOnly", "?key=shop/pay", "?watch&prefix=shop/" })
        {
            (await Ofrep.SendAsync(http, HttpMethod.Get, $"/v1/flags{read}", null, web)).AssertIs(403, "AccessDenied");
        }

        // Rights are those of the stored key, and a key outside of them is as absent: 'Shop/pay' is on.
        await AdminAsync("put flags Shop/pay on");
        (await Ofrep.PostAsync(http, "flags", "Shop/pay", "{}", web)).AssertIs(200, "\"value\":false");
        (await Ofrep.PostAsync(http, "flags", "INTERNAL", "{}", web)).AssertIs(403, "--evaluate");
        (await Ofrep.PostAsync(http, "flags/shop", "PAY", "{}", web)).AssertIs(200, "\"value\":false");
        (await Ofrep.PostAsync(http, "flags", null, "{}", web, ("Quicksilver-Prefixes", "shop/, Shop/"))).AssertIs(403, "below 'Shop/'");

        // The caller may not see whether a key 'shopay' overrides 'shop/pay'.
        var layers = ("Quicksilver-Prefixes", "shop/, sho");
        (await Ofrep.PostAsync(http, "flags", "pay", "{}", web, layers)).AssertIs(403, "this flag");
        Assert.Equal("", (await Ofrep.PostAsync(http, "flags", null, "{}", web, layers)).Keys);

        // An EventSource cannot send a token, and a ticket opens only this stream.
        var token = ("Authorization", $"Bearer {credentials.CreateToken(TimeProvider.System.GetUtcNow())}");
        Assert.Null((await Ofrep.PostAsync(http, "flags", null, "{}", token)).Events);
        var ofToken = (await Ofrep.PostAsync(http, "flags", null, "{}", token, ("Sec-Fetch-Mode", "cors"))).Events!;
        Assert.Equal(200, (await Ofrep.SendAsync(http, HttpMethod.Head, ofToken)).Status);
        (await Ofrep.SendAsync(http, HttpMethod.Get, $"{ofToken}0")).AssertIs(401, "ticket");
        var stream = all.Events!;
        Assert.DoesNotContain(secret, stream, StringComparison.Ordinal);
        (await Ofrep.SendAsync(http, HttpMethod.Get, "/flags/flags?watch")).AssertIs(401, "needs credentials");
        (await Ofrep.SendAsync(http, HttpMethod.Get, stream.Replace("flags?", "other?", StringComparison.Ordinal))).AssertIs(401, "ticket");
        (await Ofrep.PostAsync(http, "flags", $"shop/pay?{stream.Split('&')[1]}")).AssertIs(400, "no parameter 'ticket'");

        // Streams have the limit of the principal, apart from its evaluations.
        await AdminAsync("access set web --evaluate flags/shop/ --read flags/shop/broken --open-prefix --max-calls 1");
        using var events = new StreamReader(await http.GetStreamAsync(stream, Stop));
        Assert.NotNull(await Ofrep.NextEventAsync(events));
        (await Ofrep.SendAsync(http, HttpMethod.Get, stream)).AssertIs(429, "may send 1 requests");
        (await Ofrep.PostAsync(http, "flags", "shop/broken", "{}", web)).AssertIs(400, "hidden-value");

        await AdminAsync($"access secret remove web {secret.Split('_')[1]}");
        await AdminAsync("flag off flags shop/pay --exact");
        await Assert.ThrowsAnyAsync<IOException>(() => Ofrep.NextEventAsync(events));
        (await Ofrep.SendAsync(http, HttpMethod.Get, stream)).AssertIs(401, "ticket");
        (await Ofrep.PostAsync(http, "flags", null, "{}", web)).AssertIs(401, "was removed");
    }

    [Fact]
    public async Task An_allowed_origin_only_evaluates_and_gets_the_new_flag_when_a_restore_repeats_its_revision()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop, change: settings => settings with { FlagOrigins = [Shop] });
        using var http = new HttpClient { BaseAddress = new($"http://127.0.0.1:{cluster.HttpPort("eu")}") };
        await QsAsync(cluster, "keyspace", "create", "flags");
        await QsAsync(cluster, "backup", _directory.Sub("backup"));
        var before = await QsAsync(cluster, "put", "flags", "sale", "on");

        (await Ofrep.SendAsync(http, HttpMethod.Post, "/ofrep/v1/evaluate/flags/sale")).AssertIs(200, "\"value\":true");
        var origin = ("Origin", Shop);
        var preflight = await Ofrep.SendAsync(http, HttpMethod.Options, "/flags/flags/ofrep/v1/evaluate/flags", null, origin, ("Access-Control-Request-Headers", "authorization"));
        Assert.Equal((204, Shop, "authorization"), (preflight.Status, preflight.Headers["Access-Control-Allow-Origin"], preflight.Headers["Access-Control-Allow-Headers"]));
        var first = await Ofrep.PostAsync(http, "flags", null, "{}", origin);
        first.AssertIs(200, "true");
        Assert.Equal((Shop, "ETag, Retry-After"), (first.Headers["Access-Control-Allow-Origin"], first.Headers["Access-Control-Expose-Headers"]));
        (await Ofrep.PostAsync(http, "flags", null, "{}", ("Origin", $"{Shop}.org"))).AssertIs(403, "AllowedOrigins");
        (await Ofrep.SendAsync(http, HttpMethod.Put, "/v1/flags/sale", "off", origin)).AssertIs(403, "other sites");
        Assert.DoesNotContain("Access-Control-Allow-Origin", (await Ofrep.SendAsync(http, HttpMethod.Get, "/v1/flags/sale", null, origin)).Headers.Keys);

        var hub = cluster.Hubs[0];
        await cluster.StopAsync(hub);
        cluster.Change(hub, settings => settings with { DataDirectory = _directory.Sub("restored") });
        var restore = await QsRun.StartAsync("restore", "--accept-loss", _directory.Sub("backup"), _directory.Sub("restored"));
        Assert.True(restore.ExitCode == 0, restore.Errors);
        await cluster.StartAsync(hub, Stop);
        Assert.Equal(before, await QsAsync(cluster, "put", "flags", "sale", "off"));
        await Eventually.TrueAsync(() => cluster["eu"].Status.Position == cluster[hub].Status.Position, "a region with the restored history", Stop);
        (await Ofrep.PostAsync(http, "flags", null, "{}", ("If-None-Match", first.Headers["ETag"]))).AssertIs(200, "false");
    }
}
