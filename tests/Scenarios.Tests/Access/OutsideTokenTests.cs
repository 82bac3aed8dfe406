using System.Text.Json.Nodes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: the token of an outside issuer has the rights of its principal in every client, until its rule is removed. Method: qs, the SDK
/// and HTTP at the region of a secured cluster.
/// </summary>
public sealed class OutsideTokenTests(IssuerCluster cluster) : IClassFixture<IssuerCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private TestIssuer Issuer => cluster.Issuer;

    private string Http => $"127.0.0.1:{cluster.Live.HttpPort("eu")}";

    private async Task<string> AsUserAsync(int code, string line, params string[] token)
    {
        var run = await QsRun.StartAsync(
            [.. line.Split(' '), .. token, "--gateway", Http, "--authorities", cluster.Authorities, "--timeout", "60"]);
        Assert.True(run.ExitCode == code, $"qs {line} ended with {run.ExitCode}: {run.Errors}");
        return run.Output + run.Errors;
    }

    private async Task TrustAsync(string name)
    {
        await cluster.QsAsync($"keyspace create {name}");
        await cluster.QsAsync($"access trust {name} --issuer idp --claim roles={name}");
        await cluster.QsAsync($"access grant {name} --read {name} --write {name}/own/");
    }

    [Fact]
    public async Task Qs_trusts_explains_and_distrusts_tokens_and_the_audit_names_their_user()
    {
        await TrustAsync("shop");
        var file = cluster.Save(Issuer.Sign("u1", "'name':'ada','roles':['shop','blog']", "RS256"));
        await AsUserAsync(ExitCodes.Ok, "put shop own/a 1", "--token-file", file);
        Assert.Contains("may not write", await AsUserAsync(ExitCodes.Error, "put shop other 1", "--token-file", file));
        Assert.StartsWith("shop\n  read shop", await AsUserAsync(ExitCodes.Ok, "access whoami", "--token-command", $"cat '{file}'"));
        Assert.Contains("exit code 3", await AsUserAsync(ExitCodes.Unavailable, "get shop own/a", "--token-command", "exit 3"));
        Assert.Contains("shop/ada", await cluster.QsAsync("audit shop --principal shop"));

        await cluster.QsAsync("access trust blog --issuer idp --claim roles=blog --claim tenant=t%201");
        var explained = await cluster.QsAsync($"access explain {file}");
        Assert.Contains("rule of blog: needs tenant=t%201, but that claim is missing", explained);
        Assert.EndsWith("The token stands for shop.\n", explained);
        await cluster.QsAsync("access trust blog --issuer idp --claim roles=blog");
        Assert.Contains("stands for blog, shop", await cluster.QsAsync($"access explain {file}"));
        Assert.Equal("1\n", await AsUserAsync(ExitCodes.Ok, "get shop own/a", "--token-file", file, "--as", "shop"));
        Assert.Contains("trust/blog\n  idp roles=blog tenant=t%201\n  idp roles=blog\n", await cluster.QsAsync("access list"));

        // A principal of the same name does not inherit the rules.
        await cluster.QsAsync("access remove blog");
        await cluster.QsAsync("access add blog");
        await cluster.QsAsync("access distrust shop --issuer idp --claim roles=other", ExitCodes.NotFound);
        await cluster.QsAsync("access distrust shop --issuer idp");
        Assert.EndsWith("The token is refused.\n", await cluster.QsAsync($"access explain {file}", ExitCodes.ConditionFailed));
        Assert.Contains("no trust rule", await AsUserAsync(ExitCodes.Unavailable, "get shop own/a", "--token-file", file));
    }

    [Fact]
    public async Task Bad_issuers_rules_and_tokens_are_rejected_and_no_token_is_logged()
    {
        (string Line, string Reason)[] wrong =
        [
            ("issuer add a http://127.0.0.1:1 --audience x", "must start with https://"),
            ($"issuer add a {Issuer.Url}/ --audience x --ca {Issuer.AuthorityFile}", "Use exactly that URL"),
            ($"issuer add a {Issuer.Url}/.well-known/openid-configuration --audience x", "Leave out"),
            ("issuer add idp https://127.0.0.1:1 --audience x", "choose another name"),
            ("trust a --issuer idp --claim sub", "NAME=VALUE"), ("trust a --issuer idp --claim aud=quicksilver", "Every token"),
            ("trust a --issuer none --claim sub=a", "There is no issuer"),
        ];
        foreach (var (line, reason) in wrong)
        {
            Assert.Contains(reason, await cluster.QsAsync($"access {line}", ExitCodes.Usage));
        }

        await cluster.QsAsync("put quicksilver.access trust/a idp", ExitCodes.Error);
        const string TrustMail = "access trust mail --issuer idp --claim email=a@example.com";
        Assert.Contains("'email' can change", await cluster.QsAsync(TrustMail, ExitCodes.Usage));
        await cluster.QsAsync($"{TrustMail} --allow-changeable");
        await cluster.QsAsync("access issuer add down https://127.0.0.1:1 --audience quicksilver");
        await cluster.QsAsync("access trust mail --issuer down --claim sub=a");
        var good = Issuer.Sign("a", "'email':'a@example.com','pad':'" + new string('x', 11_000) + "'");
        (string Token, int Status, string Reason)[] tokens =
        [
            (good, 200, "mail"), (good[..^9], 401, "truncated"), (good[..200], 401, "not a JSON"), ("gho_0paque", 401, "not a JSON"),
            (Issuer.Sign("a", "'pad':'" + new string('x', 13_000) + "'"), 401, "16384"),
            (Issuer.Sign("a", "'iss':'https://sts.windows.net/t/'", "RS256"), 401, "requestedAccessTokenVersion"),
            (Issuer.Sign("a\n\u001b[2J"), 401, "a%0A%1B[2J"), (Issuer.Sign("a", "'iss':'https://127.0.0.1:1'"), 503, "issuer"),
        ];
        foreach (var (token, status, reason) in tokens)
        {
            var answer = await Eventually.AnswerAsync(
                () => cluster.GetAsync(token), "the keys", Stop, got => got.Status != 503 || status == 503);
            Assert.True(answer.Status == status && answer.Body.Contains(reason), $"{reason}: {answer}");
        }

        Assert.True(cluster.Log.Has("a%0A%1B[2J"));
        Assert.DoesNotContain(cluster.Log.Lines, line => line.Contains("eyJ") || line.Contains("0paque"));
        await cluster.QsAsync("access issuer remove down");
        Assert.DoesNotContain("down", await cluster.QsAsync("access list"));
    }

    [Fact]
    public async Task Sdk_renews_its_token_and_keeps_the_last_one_if_that_fails()
    {
        await TrustAsync("renewed");
        await cluster.QsAsync("access trust second --issuer idp --claim roles=renewed");
        var (calls, clock) = (0, new AheadClock());
        var options = new QuicksilverClientOptions
        {
            Gateways = { Http }, Authorities = cluster.Authorities, Principal = "renewed", RequiresFrames = true,
            Deadline = Eventually.Deadline,
            TokenCallback = _ => ++calls == 2 ? throw new IOException("down") : new(Issuer.Sign($"u{calls}", "'roles':'renewed'")),
        };
        await using var client = new QuicksilverClient(options, clock, NullLoggerFactory.Instance);
        await client.Keyspace("renewed").PutAsync("own/a", "1", cancellation: Stop);
        foreach (var wanted in new[] { 2, 3 })
        {
            await Eventually.TrueAsync(
                async () =>
                {
                    clock.Ahead += calls < wanted ? TimeSpan.FromMinutes(1) : TimeSpan.Zero;
                    await client.Keyspace("renewed").GetAsync("own/a", cancellation: Stop);
                    return calls >= wanted;
                },
                "a renewal", Stop);
        }

        await Eventually.TrueAsync(
            async () =>
            {
                await client.Keyspace("renewed").PutAsync("own/b", "1", cancellation: Stop);
                return (await cluster.QsAsync("audit renewed")).Contains($"renewed/u{calls}");
            },
            "a write with the new token", Stop);
    }

    [Fact]
    public async Task Write_without_a_token_is_known_not_to_have_happened()
    {
        await TrustAsync("lapsed");
        var (isDown, clock) = (false, new AheadClock());
        var options = new QuicksilverClientOptions
        {
            Gateways = { Http }, Authorities = cluster.Authorities, UseFrames = false, Deadline = Eventually.Deadline,
            TokenCallback = _ => isDown ? throw new IOException("down") : new(Issuer.Sign("a", "'roles':'lapsed'")),
        };
        await using var client = new QuicksilverClient(options, clock, NullLoggerFactory.Instance);
        await client.Keyspace("lapsed").PutAsync("own/a", "1", cancellation: Stop);
        (isDown, clock.Ahead) = (true, TimeSpan.FromHours(2));
        var refusal = await Assert.ThrowsAsync<QuicksilverException>(
            () => client.Keyspace("lapsed").PutAsync("own/a", "2", cancellation: Stop).AsTask());
        Assert.Equal((WriteOutcome.NotCommitted, true), (refusal.Outcome, refusal.Message.Contains("There is no token: down")));
    }

    private sealed class AheadClock : TimeProvider
    {
        public TimeSpan Ahead { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Ahead;
    }

    [Fact]
    public async Task Removed_rule_ends_a_watch_and_stays_removed_after_a_restore_and_a_region_needs_neither_hub_nor_issuer()
    {
        await TrustAsync("kept");
        await TrustAsync("gone");
        var (kept, gone) = (Issuer.Sign("a", "'roles':'kept'"), Issuer.Sign("b", "'roles':'gone'"));
        var before = (long)JsonNode.Parse(await cluster.QsAsync("put kept Title old --json"))!["revision"]!;
        await cluster.QsAsync($"backup {cluster.PathOf("backup")}");
        using (var http = cluster.OpenHttp(gone))
        {
            using var watch = new StreamReader(await http.GetStreamAsync("/v1/gone?watch", Stop));
            await watch.ReadLineAsync(Stop);
            await cluster.QsAsync("access distrust gone --issuer idp");
            await cluster.QsAsync("put gone secret 1");
            var lines = new List<string>();
            await Record.ExceptionAsync(async () =>
            {
                while (await watch.ReadLineAsync(Stop) is { } line)
                {
                    lines.Add(line);
                }
            }).AsTask().WaitAsync(Eventually.Deadline, Stop);
            Assert.DoesNotContain(lines, line => line.Contains("secret"));
        }

        await cluster.QsAsync($"backup {cluster.PathOf("backup")}");
        await Task.WhenAll(cluster.Live.StopAsync("hub"), cluster.Live.StopAsync("eu"), Issuer.StopAsync());
        await cluster.Live.StartAsync("eu", Stop);
        Assert.Equal(((200, "old"), 401), (await cluster.GetAsync(kept, "/v1/kept/Title"), (await cluster.GetAsync(gone)).Status));
        await ApplicationOutlivesItsTokenAsync();
        await Eventually.TrueAsync(
            () => cluster.Live["eu"].Status.FailingLoops?.Any(loop => loop.Name == "issuer-keys") == true, "the issuer in the status",
            Stop);

        var restore = await QsRun.StartAsync("restore", "--accept-loss", cluster.PathOf("backup"), cluster.PathOf("restored"), "--at", $"{before}");
        Assert.Contains("trust/gone is removed", restore.Output);
        Assert.Contains("The restore includes trust/kept, which accepts tokens of: idp roles=kept", restore.Output);
        cluster.Live.Change("hub", settings => settings with { DataDirectory = cluster.PathOf("restored") });
        await Task.WhenAll(cluster.Live.StartAsync("hub", Stop), Issuer.StartAsync());
        var rules = await cluster.QsAsync("access list");
        Assert.Equal((true, false), (rules.Contains("trust/kept"), rules.Contains("trust/gone")));
    }

    /// <summary>A soak test, because it measures.</summary>
    [Fact(Explicit = true)]
    public async Task Removed_rule_ends_a_silent_watch_in_a_region_within_five_seconds()
    {
        await TrustAsync("silent");
        using var http = cluster.OpenHttp(Issuer.Sign("c", "'roles':'silent'"));
        using var watch = new StreamReader(await http.GetStreamAsync("/v1/silent?watch", Stop));
        await watch.ReadLineAsync(Stop);
        var ending = Record.ExceptionAsync(() => watch.ReadToEndAsync(Stop)).AsTask();
        Assert.False(ending.IsCompleted);
        await Task.WhenAll(cluster.RunAsync("access distrust silent --issuer idp"), ending.WaitAsync(TimeSpan.FromSeconds(5), Stop));
    }

    private async Task ApplicationOutlivesItsTokenAsync()
    {
        var isIssuerDown = false;
        var builder = Host.CreateEmptyApplicationBuilder(null);
        await Task.Factory.StartNew(
            () => builder.AddQuicksilverConfiguration("kept", options =>
            {
                (options.ConnectionString, options.StartTimeout) = ($"https://{Http};Authority={cluster.Authorities}", Eventually.Deadline);
                options.TokenCallback = _ =>
                    isIssuerDown ? throw new IOException("down") : new(Issuer.Sign("a", "'roles':'kept'", seconds: 3));
            }),
            Stop, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        using var app = builder.Build();
        isIssuerDown = true;
        var health = await Eventually.AnswerAsync(
            () => app.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Stop), "the end of the token", Stop,
            report => report.Entries.Values.Any(entry => entry.Description?.Contains("There is no token: down") == true));
        Assert.Equal((HealthStatus.Degraded, "old"), (health.Status, app.Services.GetRequiredService<IConfiguration>()["Title"]));
    }
}
