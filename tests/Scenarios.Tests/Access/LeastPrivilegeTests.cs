using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Core.Protocol;
using Quicksilver.Dashboard;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: people and tools work without a certificate, and what they do has a name. Method: <c>qs</c> and HTTP against one secured cluster.</summary>
[Collection(Audited.Name)]
public sealed class LeastPrivilegeTests(AuditedCluster secured)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static string OutputOf(QsRun run)
    {
        Assert.True(run.ExitCode == 0, $"{run.ExitCode}: {run.Errors}");
        return run.Output;
    }

    private async Task<string> AdminAsync(string line, string node = "hub") => OutputOf(await secured.Cluster.QsAsync(node, [.. line.Split(' '), "--certificate", secured.Certificate]));

    private Task<QsRun> AsAsync(string principal, string line) =>
        QsRun.StartAsync([.. line.Split(' '), "--credentials", secured.PathOf(principal), "--gateway", secured.HttpPort("hub"), "--timeout", "60"]);

    private async Task AddAsync(string principal, string rights) => await File.WriteAllTextAsync(secured.PathOf(principal), await AdminAsync($"access add {principal} {rights}"), Stop);

    private static async Task<HttpStatusCode> SendAsync(HttpClient http, HttpMethod method, string target, string? body = null)
    {
        using var request = new HttpRequestMessage(method, target) { Content = body is null ? null : new StringContent(body) };
        using var response = await http.SendAsync(request, Stop);
        return response.StatusCode;
    }

    [Fact]
    public async Task Qs_does_with_credentials_what_they_permit_and_says_what_needs_a_certificate()
    {
        await AddAsync("ada", "--read tour --write tour --manage tour --operate --access");
        async Task<string> AdaAsync(string line) => OutputOf(await AsAsync("ada", line));
        await AdaAsync("keyspace create tour");
        var revision = (await AdaAsync("put tour k one")).Trim().Split(' ')[^1];
        await AdaAsync("put tour k two");
        Assert.Contains("one", await AdaAsync("history tour k"), StringComparison.Ordinal);
        await AdaAsync($"undo tour k --to {revision} --yes");
        Assert.Equal("one", (await AdaAsync("get tour k")).Trim());
        Assert.Contains("one", await AdaAsync("scan tour"), StringComparison.Ordinal);
        await File.WriteAllTextAsync(secured.PathOf("tour.jsonl"), await AdaAsync("export tour"), Stop);
        await AdaAsync("put tour extra x");
        await AdaAsync($"import tour {secured.PathOf("tour.jsonl")} --delete-missing --yes");
        Assert.Equal(ExitCodes.NotFound, (await AsAsync("ada", "get tour extra")).ExitCode);
        Assert.Contains("\"node\":\"hub\"", await AdaAsync("status --json"), StringComparison.Ordinal);

        // Credentials that are made with credentials have the authority, too.
        await File.WriteAllTextAsync(secured.PathOf("bob"), await AdaAsync("access add bob --read tour"), Stop);
        Assert.Equal("bob\n  read tour\n", OutputOf(await AsAsync("bob", "access whoami")));
        foreach (var (line, why) in new[] { ("put tour k x", "may not write"), ("status", "--operate"), ("access list", "--access") })
        {
            var refused = await AsAsync("bob", line);
            Assert.Equal(ExitCodes.Error, refused.ExitCode);
            Assert.Contains(why, refused.Errors, StringComparison.Ordinal);
        }

        await AdaAsync("keyspace delete tour");
    }

    [Fact]
    public async Task Plan_needs_only_the_right_to_read_its_prefix_and_apply_the_right_to_write_it()
    {
        await AdminAsync("keyspace create planned");
        await AddAsync("planner", "--read planned/shop/");
        await AddAsync("applier", "--read planned/shop/ --write planned/shop/");
        await File.WriteAllTextAsync(secured.PathOf("planned.env"), "a=1", Stop);
        var line = $"planned {secured.PathOf("planned.env")} --format env --into shop/";
        Assert.StartsWith("create\tshop/a", OutputOf(await AsAsync("planner", $"plan {line}")), StringComparison.Ordinal);
        Assert.Contains("may not write", (await AsAsync("planner", $"apply {line}")).Errors, StringComparison.Ordinal);
        Assert.Contains("Applied at", OutputOf(await AsAsync("applier", $"apply {line}")), StringComparison.Ordinal);
    }

    [Fact]
    public void An_option_for_a_certificate_or_credentials_replaces_both_variables()
    {
        Assert.Equal(new Identity(null, "ada.key"), Identity.Of(null, "ada.key", _ => "set"));
        Assert.Equal(new Identity("admin.pem", null), Identity.Of("admin.pem", null, _ => "set"));
        Assert.Contains("both set", Identity.Of(null, null, _ => "set").Problem(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Secrets_open_metrics_and_nothing_else_and_are_revoked_one_by_one()
    {
        await AddAsync("prometheus", "--operate");
        var (first, second) = ((await AdminAsync("access secret add prometheus")).Trim(), (await AdminAsync("access secret add prometheus")).Trim());
        Assert.Equal($"{first[4..12]}\n{second[4..12]}\n", await AdminAsync("access secret list prometheus"));
        Assert.DoesNotContain(first[13..], await AdminAsync("get quicksilver.access principal/prometheus"), StringComparison.Ordinal);
        await secured.Cluster.LevelAsync("eu", Stop);
        using HttpClient old = secured.Http("eu", first), current = secured.Http("eu", second);
        Assert.Equal(HttpStatusCode.OK, await SendAsync(old, HttpMethod.Get, "/metrics"));
        Assert.Equal(HttpStatusCode.Forbidden, await SendAsync(old, HttpMethod.Put, "/v1/scraped"));

        await AdminAsync($"access secret remove prometheus {first[4..12]}");
        await secured.Cluster.LevelAsync("eu", Stop);
        Assert.Equal([HttpStatusCode.Forbidden, HttpStatusCode.OK], [await SendAsync(old, HttpMethod.Get, "/metrics"), await SendAsync(current, HttpMethod.Get, "/metrics")]);
        Assert.Contains(secured.Refusals, line => line.Contains("/metrics: The secret is refused", StringComparison.Ordinal));
        Assert.DoesNotContain(secured.Refusals, line => line.Contains(first[13..], StringComparison.Ordinal));
        Assert.Equal(ExitCodes.NotFound, (await secured.Cluster.QsAsync("hub", "access", "secret", "remove", "prometheus", first[4..12], "--certificate", secured.Certificate)).ExitCode);
    }

    [Fact]
    public async Task The_Consul_port_takes_a_secret_over_TLS_with_its_limit_until_it_is_removed()
    {
        await AddAsync("proxy", "--read routes --max-calls 1");
        var secret = (await AdminAsync("access secret add proxy")).Trim();
        var token = ("X-Consul-Token", secret);
        var port = secured.Cluster.ConsulPort("hub");
        using ConsulClient consul = new(secured.Http("hub"), $"https://127.0.0.1:{port}"), plain = new(port);
        using ConsulClient admin = new(secured.Http("hub", hasCertificate: true), $"https://127.0.0.1:{port}");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await admin.GetAsync("a")).Status);
        await AdminAsync("keyspace create routes");
        Assert.Contains("needs HTTPS", (await plain.GetAsync("a")).Body, StringComparison.Ordinal);
        foreach (var answer in new[] { await consul.GetAsync("a"), await consul.GetAsync("a", ("X-Consul-Token", "of-consul")) })
        {
            Assert.Equal(HttpStatusCode.Forbidden, answer.Status);
            Assert.Contains("X-Consul-Token", answer.Body, StringComparison.Ordinal);
        }

        // One of the two is blocked when the other is rejected.
        var index = (await admin.GetAsync("a")).Index;
        Task<ConsulAnswer>[] both = [consul.GetAsync($"a?index={index}", token), consul.GetAsync($"a?index={index}", token)];
        var first = await Task.WhenAny(both);
        Assert.Equal(HttpStatusCode.TooManyRequests, (await first).Status);
        await AdminAsync($"access secret remove proxy {secret[4..12]}");
        await AdminAsync("put routes a later");
        Assert.Equal(HttpStatusCode.Forbidden, (await both.Single(query => query != first)).Status);
        Assert.DoesNotContain(secured.Refusals, line => line.Contains(secret[13..], StringComparison.Ordinal));
        await AdminAsync("keyspace delete routes");
    }

    [Fact]
    public async Task Changes_with_a_certificate_have_its_name_over_every_route()
    {
        await AdminAsync("keyspace create named");
        await AdminAsync("put named at-hub v");
        await AdminAsync("put named in-region v", "eu");
        using var http = secured.Http("eu", hasCertificate: true);
        Assert.Equal(HttpStatusCode.OK, await SendAsync(http, HttpMethod.Put, "/v1/named/by-http", "v"));

        var options = new DashboardOptions { MayWrite = true, Certificate = secured.Certificate, Users = { DashboardUser.Create("ada") }, Gateways = { secured.Cluster.Gateway("hub") } };
        await using var dashboard = await DashboardServer.StartAsync(options, new(IPAddress.Loopback, 0), Stop);
        using var browser = new HttpClient { BaseAddress = dashboard.Address, DefaultRequestHeaders = { { "X-Quicksilver-Dashboard", "1" }, { "If-None-Match", "*" } } };
        await SendAsync(browser, HttpMethod.Post, "/signin", $$"""{"ticket":"{{dashboard.AddressOf(options.Users[0]).Fragment[1..]}}"}""");
        Assert.Equal(HttpStatusCode.OK, await SendAsync(browser, HttpMethod.Put, "/v1/named/by-dashboard", "v"));

        Assert.Equal(
            ["cert:admin\tput\tat-hub", "cert:admin\tput\tin-region", "cert:admin\tput\tby-http", "cert:admin/ada\tput\tby-dashboard"],
            (await AdminAsync("audit named")).Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split('\t', 3)[2]));
        Assert.Contains("\tcert:admin\t", await AdminAsync("history named in-region"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Guards_are_changed_only_with_a_right_that_names_them_and_refused_overrides_are_logged()
    {
        await AdminAsync("keyspace create guarded");
        await AdminAsync("guard set guarded --not-empty --yes");
        await AddAsync("manager", "--manage *");
        await AddAsync("keeper", "--manage guarded --read quicksilver.guards --write quicksilver.guards");
        Assert.Contains("'*' does not include it", (await AsAsync("manager", "keyspace delete quicksilver.guards")).Errors, StringComparison.Ordinal);
        OutputOf(await AsAsync("keeper", "guard set guarded --valid-json --yes"));

        await AddAsync("by-sdk", "--write guarded");
        await AddAsync("by-http", "--write guarded");
        using var http = secured.Http("hub", OutputOf(await QsRun.StartAsync("access", "token", secured.PathOf("by-http"))).Trim());
        Assert.Equal(ExitCodes.Guarded, (await AsAsync("by-sdk", "put guarded k text")).ExitCode);
        Assert.DoesNotContain(secured.Refusals, line => line.Contains("guard refuses", StringComparison.Ordinal));
        Assert.Equal(ExitCodes.Guarded, (await AsAsync("by-sdk", "put guarded k text --override-guard")).ExitCode);
        Assert.Equal(HttpStatusCode.UnprocessableEntity, await SendAsync(http, HttpMethod.Put, "/v1/guarded/k?overrideGuard=true", "text"));
        Assert.All(["by-sdk", "by-http"], name => Assert.Contains(secured.Refusals, line => line.Contains($"the keyspace 'guarded', which '{name}' does not have", StringComparison.Ordinal)));

        // An operator's override and change of rights have a name, too.
        await AdminAsync("put guarded k text --override-guard");
        Assert.Matches("\tcert:admin\t.*\tk\\b", await AdminAsync("audit guarded"));
        Assert.Contains("\tcert:admin\tput\tprincipal/keeper", await AdminAsync("audit quicksilver.access"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_staged_change_is_undone_only_by_a_caller_who_sees_kill_switches()
    {
        await AdminAsync("keyspace create undone");
        await AdminAsync("rollout set undone --ring - --bake 1h --timed --quiet 0");
        await AddAsync("blind", "--read undone --write undone");
        await AddAsync("seeing", "--read undone --write undone --read quicksilver.rollouts");
        await File.WriteAllLinesAsync(secured.PathOf("two.jsonl"), ["""{"key":"a","value":"1"}""", """{"key":"b","value":"1"}"""], Stop);
        await AdminAsync($"import undone.next {secured.PathOf("two.jsonl")}");
        var revision = (await AdminAsync("audit undone.next")).Trim().Split('\n')[^1].Split('\t')[1];

        var refused = await AsAsync("blind", $"undo undone.next --change {revision} --yes");
        Assert.Contains("also have --read quicksilver.rollouts", refused.Errors, StringComparison.Ordinal);
        Assert.Equal("a\nb\n", await AdminAsync("scan undone.next --keys-only"));
        OutputOf(await AsAsync("seeing", $"undo undone.next --change {revision} --yes"));
        Assert.Equal("", await AdminAsync("scan undone.next --keys-only"));
    }

    [Fact]
    public async Task A_merged_call_commits_no_more_writes_than_the_limit()
    {
        await AdminAsync("keyspace create limited");
        await AddAsync("busy", "--write limited --max-writes 10");
        var options = new QuicksilverClientOptions { Deadline = Eventually.Deadline, Credentials = secured.PathOf("busy"), Gateways = { secured.HttpPort("hub") } };
        await using var client = new QuicksilverClient(options, TimeProvider.System, NullLoggerFactory.Instance);
        var keyspace = (await client.Catalog.FindAsync("limited", cancellation: Stop))!.Id;

        using var http = secured.Http("hub", OutputOf(await QsRun.StartAsync("access", "token", secured.PathOf("busy"))).Trim());
        using var channel = Grpc.Net.Client.GrpcChannel.ForAddress(http.BaseAddress!, new() { HttpClient = http });
        var calls = new GrpcCalls(new(channel), Eventually.Deadline, TimeProvider.System);
        var commands = new Commands((await calls.PingAsync()).LogTime);
        var merged = new CommitManyRequest(CommandBatch.Pack([.. Enumerable.Range(0, 200).Select(i => commands.Put(keyspace, $"k{i}", "v"))]));
        var answer = await calls.CommitAsync(new(keyspace, 0), merged, Stop);
        Assert.Equal([.. Enumerable.Repeat(CommitKind.Committed, 10), .. Enumerable.Repeat(CommitKind.Overloaded, 190)], answer.Outcomes.Select(outcome => outcome.Kind));

        // The client sends the rest again by itself.
        var results = await Task.WhenAll(Enumerable.Range(0, 5).Select(i => client.Keyspace("limited").PutAsync($"later{i}", "v", cancellation: Stop).AsTask()));
        Assert.All(results, result => Assert.Equal(CommitStatus.Committed, result.Status));
    }
}
