using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: in an incident, the page and <c>qs</c> show what regions and instances serve, and who changed what. Method: stories in a real
/// browser, with named users, and a secured cluster of this class alone whose regions are paused.
/// </summary>
public sealed class ServedPageTests(CompanySite company, Browser browser) : IClassFixture<CompanySite>, IAsyncLifetime
{
    private const string IsGreen = "document.querySelector('.notice.ok') !== null";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Live => company.Cluster.Live;

    public async ValueTask InitializeAsync()
    {
        if (!Live.IsRunning("us"))
        {
            await Live.StartAsync("us", Stop);
            await company.QsAsync("keyspace create ticks");
        }

        await ResumeAsync();
    }

    public ValueTask DisposeAsync() => default;

    [Fact]
    public async Task A_receipt_stays_current_and_amber_until_a_paused_region_and_a_silent_instance_have_the_kill_switch()
    {
        await StageAsync("kill", "flag on kill sale");
        await Task.WhenAll(ReportAsync("kill", "eu", "shop@cut"), ReportAsync("kill", "us", "shop@us"));
        await ReportAsync("kill", "eu", "shop@ended", isShutdown: true);
        var page = await company.SignInAsync(browser, "di:on-call");
        await PauseAsync("us");
        await page.GoAsync("/keyspaces/kill/flag/sale");
        await page.ClickAsync("Off everywhere now: sale");
        await page.ClickAsync("Switch it off");
        await Task.WhenAll(page.SeeAsync("0 of 2 instances"), page.SeeAsync("Node us in region us lacks the change"));

        // The timers of the page run fast, until it has asked as often as in a long wait.
        await page.RunAsync("""
            new Promise(resolve => {
                const [wait, ask] = [setTimeout, fetch];
                let asked = 0;
                window.setTimeout = (act, time) => wait(act, time === 2000 ? 200 : time);
                window.fetch = (path, init) => {
                    path.startsWith('api/receipt') && ++asked === 32 && (Object.assign(window, { setTimeout: wait, fetch: ask }), resolve());
                    return ask(path, init);
                };
            })
            """).WaitAsync(2 * Eventually.Deadline, Stop);
        await ResumeAsync();
        await page.SeeAsync("shop@cut in region eu has not reported for");
        await ReportAsync("kill", "us", "shop@us");
        await page.SeeAsync("1 of 2 instances of 'kill' have the change.");
        await page.SeeAsync("Switched off in all rings.");
        Assert.False((await page.RunAsync(IsGreen)).GetBoolean());
        Assert.Contains("1 of 2 instances", await company.Cluster.RunAsync("readers kill --wait 0.1", ExitCodes.Differs));
        await page.CheckLayoutsAsync("receipt-silent");

        await ReportAsync("kill", "eu", "shop@cut");
        await page.WaitAsync(IsGreen, "a green receipt");
        await company.QsAsync("readers kill --wait 60");
        await page.EndAsync();
    }

    /// <summary>The rings are eu and then a ring without regions, so us reads the stable copy.</summary>
    [Theory]
    [InlineData("copy", "eu", "", "put", "old")]
    [InlineData("abort", "eu", "put", "abort", "takenBack")]
    [InlineData("discard", "eu", "put", "discard", "takenBack")]
    [InlineData("push", "us", "", "put push", "old")]
    [InlineData("finish", "us", "put skip", "skip", "old")]
    [InlineData("passed", "eu", "put", "skip skip", "current")]
    [InlineData("missed", "eu", "", "put abort", "current")]
    public async Task A_paused_region_is_shown_with_what_it_serves(string name, string region, string before, string after, string serves)
    {
        await StageAsync(name, $"put {name} price good", "--ring eu --ring -");
        var page = await company.SignInAsync(browser, "di:on-call");
        await page.GoAsync($"/rollouts/{name}");
        await StepsAsync(before);
        await PauseAsync(region);
        var said = await StepsAsync(after);

        var copy = region == "eu" ? $"{name}.ring1" : $"{name}.stable";
        var served = await QsRun.StartAsync("get", name, "price", "--gateway", Live.Gateway(region), "--certificate", company.Cluster.Certificate);
        Assert.Equal(serves == "current", served.Output == await company.Cluster.RunAsync($"get {copy} price"));
        var expected = string.Join(' ', ((string[])["hub", "eu", "us"]).Select(one => $"{one}:{(one == region ? serves : "current")}"));
        var status = await company.Cluster.RunAsync($"rollout status {name} --json");
        Assert.Equal(expected, RegionsOf(JsonElement.Parse(status.Split('\n')[0])));
        var shown = "";
        await Eventually.TrueAsync(
            async () => (shown = RegionsOf(await page.RunAsync($"fetch('api/rollouts/{name}').then(answer => answer.json())"))) == expected,
            expected, Stop, found: () => shown);

        var sentence = $"{region} (paused) still serves {(serves == "old" ? "older values" : "")}";
        List<string> texts = [status, .. name is "abort" or "discard" or "push" ? (string[])[said] : []];
        if (name != "copy")
        {
            texts.Add(await company.Cluster.RunAsync($"rollout wait {name}", name is "abort" or "missed" ? ExitCodes.ConditionFailed : ExitCodes.Ok));
        }

        Assert.All(texts, text => Assert.Equal(serves != "current", text.Contains(sentence, StringComparison.Ordinal)));
        await (serves != "current" ? page.SeeAsync(sentence) : page.SeeAsync(name == "missed" ? "All rings have the stable copy." : "No rollout is running"));
        if (name == "abort")
        {
            Assert.DoesNotContain("All rings have the stable copy", await page.TextAsync());
            Assert.Contains("stable, except in eu", await company.Cluster.RunAsync("rollout status abort"));
            var inside = await QsRun.StartAsync(
                "rollout", "status", name, "--gateway", Live.Gateway(region), "--certificate", company.Cluster.Certificate, "--timeout", "60");
            Assert.Contains(sentence, inside.Errors);
            await page.CheckLayoutsAsync("rings-taken-back");
        }

        await ResumeAsync();
        await page.MissAsync("still serves");
        await page.EndAsync();

        async Task<string> StepsAsync(string steps)
        {
            var text = "";
            foreach (var step in steps.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            {
                text = await company.Cluster.RunAsync(step switch
                {
                    "put" => $"put {name}.next price bad",
                    "push" => $"rollout push {name} price",
                    "skip" => $"rollout next {name} --skip-bake",
                    _ => $"rollout {step} {name}",
                });
                await (step == "put" ? BakeAsync(name) : Task.CompletedTask);
            }

            return text;
        }

        static string RegionsOf(JsonElement rollout) => rollout.GetProperty("regions") is { ValueKind: JsonValueKind.Array } regions
            ? string.Join(' ', regions.EnumerateArray().Select(one => $"{one.GetProperty("region")}:{one.GetProperty("serves")}"))
            : "not known";
    }

    [Fact]
    public async Task A_region_that_was_paused_before_the_keyspace_was_staged_is_not_called_current()
    {
        await company.QsAsync("keyspace create early", "put early price old");
        await Live.LevelAsync("us", Stop);
        await PauseAsync("us");
        await company.QsAsync("put early price new", "rollout set early --ring eu");

        var status = JsonElement.Parse((await company.Cluster.RunAsync("rollout status early --json")).Split('\n')[0]);

        Assert.Equal("unknown", status.GetProperty("regions").EnumerateArray().Single(one => $"{one.GetProperty("region")}" == "us")
            .GetProperty("serves").GetString());
        await ResumeAsync();
    }

    [Fact]
    public async Task A_saved_segment_is_not_live_on_the_page_of_its_flag_until_the_rings_have_it()
    {
        await company.QsAsync("keyspace create groups");
        await QsAsync("flag", "segment", "groups", "beta", "--where", "country in DE");
        await company.QsAsync("flag target groups sale --segment beta", "rollout set groups --ring eu --ring us --quiet 0 --freeze");
        await QsAsync("flag", "segment", "groups.next", "beta", "--where", "country in FR");
        var page = await company.SignInAsync(browser, "di:on-call");
        await page.GoAsync("/keyspaces/groups/flag/sale");
        await Task.WhenAll(page.SeeAsync("Saved, not live yet"), page.SeeAsync("The saved rules of the segment beta are not live yet."));
        Assert.True((await page.RunAsync("document.querySelector('.rings .pill.on') === null")).GetBoolean());
        await page.CheckLayoutsAsync("segment-pending");

        await company.QsAsync("rollout set groups --freeze false");
        await page.SeeAsync("The saved rules of the segment beta are not live everywhere yet.");
        await page.GoAsync("/keyspaces/groups/flags");
        await page.SeeAsync("with the saved segment beta");
        await company.QsAsync("rollout push groups segments/beta");
        await page.MissAsync("saved segment");
        await page.EndAsync();

        async Task QsAsync(params string[] words) => Assert.Equal(
            ExitCodes.Ok,
            (await QsRun.StartAsync([.. words, "--gateway", Live.Gateway("hub"), "--certificate", company.Cluster.Certificate, "--timeout", "60"])).ExitCode);
    }

    /// <summary>A kill switch leaves the other edits of a flag pending, and leaves nothing of a change that only switched it on.</summary>
    /// <remarks>A person who got their rights after the first write may not read its value, but still sees the author.</remarks>
    [Theory]
    [InlineData("edited", "flag percent edited sale 10", """{"enabled":true}""")]
    [InlineData("switched", "flag off switched sale", """{"id":"sale","enabled":true}""")]
    [InlineData("late", "flag percent late sale 10", """{"enabled":true}""")]
    public async Task A_change_that_was_aborted_and_killed_keeps_its_author_and_its_ring(string name, string first, string change)
    {
        var ada = await company.SignInAsync(browser, "ada:on-call");
        await StageAsync(name, first);
        var role = name == "late" ? name : "on-call";
        if (name == "late")
        {
            await company.QsAsync(
                "access trust late --issuer company --claim roles=late",
                "access grant late --operate --read late --write late --write quicksilver.rollouts/late/");
        }

        var page = await company.SignInAsync(browser, $"di:{role}");
        await PutAsync(ada, name, "sale", change);
        await BakeAsync(name);
        await page.GoAsync($"/rollouts/{name}");
        await OrderAsync(page, name, "Abort", "Take the change back");
        await page.SeeAsync("Aborted by");
        var killed = await page.RunAsync($$"""
            fetch('api/now/{{name}}/off', { method: 'POST', headers: { 'X-Quicksilver-Dashboard': '1', 'Content-Type': 'application/json' }, body: '{"name":"sale"}' })
                .then(answer => answer.status)
            """);
        Assert.Equal(200, killed.GetInt32());

        await page.SeeAsync("Ring 1 had this. The key was changed again since.");
        var hold = (await page.RunAsync("document.querySelector('.hold section').innerText")).GetString();
        Assert.Contains("by on-call/ada", hold);
        Assert.DoesNotMatch("/di|No ring has had", hold);
        await (name == "edited" ? page.SeeAsync("by on-call/ada, then by on-call/di") : Task.CompletedTask);
        await (name == "edited" ? page.CheckLayoutsAsync("held-killed") : Task.CompletedTask);
        await Task.WhenAll(ada.EndAsync(), page.EndAsync());
    }

    [Fact]
    public async Task The_pending_keys_of_a_hold_grow_and_a_resume_sends_only_the_keys_that_it_has_shown()
    {
        await StageAsync("held", "put held price good");
        var (ada, page) = (await company.SignInAsync(browser, "ada:on-call"), await company.SignInAsync(browser, "di:on-call", 409));
        await PutAsync(page, "held", "price", "bad");
        await BakeAsync("held");
        await company.QsAsync("rollout abort held");
        await page.GoAsync("/rollouts/held");
        await page.SeeAsync("price is to be changed");
        await PutAsync(ada, "held", "banner", "new");
        await page.SeeAsync("banner is to be created");

        await page.ClickAsync("Resume and send it out again");
        await Task.WhenAll(page.SeeAsync("2 pending keys"), page.SeeAsync("1 key by on-call/ada"));
        await PutAsync(ada, "held", "late", "unseen");
        await OrderAsync(page, "held", null, "Send these keys");
        await Task.WhenAll(page.SeeAsync("Nothing was resumed"), page.SeeAsync("3 pending keys"));
        await company.Cluster.RunAsync("get held.ring1 late", ExitCodes.NotFound);
        await page.CheckLayoutsAsync("resume");

        await OrderAsync(page, "held", null, "Send these keys");
        await page.SeeAsync("Ring 1 of 2 has the change");
        Assert.Equal("unseen\n", await company.Cluster.RunAsync("get held.ring1 late"));
        await Task.WhenAll(ada.EndAsync(), page.EndAsync());
    }

    [Fact]
    public async Task An_approval_is_on_the_overview_and_names_its_change_and_a_skip_stays_as_a_doubt()
    {
        await StageAsync("asked", "put asked price good", "--ring - --ring us --approve 1 --ring-bake 1=0s --timed");
        var (ada, page) = (await company.SignInAsync(browser, "ada:on-call"), await company.SignInAsync(browser, "di:on-call", 409));
        await PutAsync(ada, "asked", "price", "first");
        await page.SeeAsync("The rollout of asked needs an approval");
        Assert.Contains("keyspace 'asked' has passed its bake, and waits for an approval", await company.Cluster.RunAsync("status"));
        await page.CheckLayoutsAsync("overview-approval");
        await page.ClickAsync("The rollout of asked needs an approval");
        await page.ClickAsync("Approve");
        await page.WaitAsync("/price changed by on-call.ada[^]*good → first/.test(document.querySelector('dialog').innerText)", "the change");
        await page.CheckLayoutsAsync("approve");

        await PutAsync(ada, "asked", "price", "second");
        await page.SeeAsync("This change is no longer the present one.");
        await BakeAsync("asked", state => state.AwaitsApproval);
        await OrderAsync(page, "asked", null, "Approve the change");
        await page.SeeAsync("The rollout has moved on");
        Assert.Equal("good\n", await company.Cluster.RunAsync("get asked.ring2 price"));
        await page.ClickAsync("Cancel");
        await OrderAsync(page, "asked", "Approve", "Approve the change");

        await ReportAsync("asked", "us", "<i>shop</i>", "<u>too cheap</u>");
        await page.ClickAsync("Skip the bake");
        Assert.True((await page.RunAsync("control('Approve') === undefined")).GetBoolean());
        await Task.WhenAll(page.SeeAsync("<i>shop</i> in region us is unhealthy: <u>too cheap</u>"), page.SeeAsync("No request has tested the change in ring 2"));
        await page.CheckLayoutsAsync("skip");
        await OrderAsync(page, "asked", null, "Skip it, and keep the doubt");
        await Task.WhenAll(page.SeeAsync("the latest change passed with doubts"), page.SeeAsync("The bake of ring 2 was skipped"));
        await Task.WhenAll(ada.EndAsync(), page.EndAsync());
    }

    /// <param name="button">Null if the dialog is open.</param>
    private static async Task OrderAsync(BrowserPage page, string keyspace, string? button, string action)
    {
        await (button is null ? Task.CompletedTask : page.ClickAsync(button));
        await page.TypeAsync($"Type {keyspace} to confirm", keyspace);
        await page.ClickAsync(action);
    }

    private static async Task PutAsync(BrowserPage author, string keyspace, string key, string value)
    {
        var body = JsonSerializer.Serialize(JsonSerializer.Serialize(new { mutations = new[] { new { put = key, value } } }));
        var answer = await author.RunAsync($$"""
            fetch('v1/{{keyspace}}.next', { method: 'POST', headers: { 'X-Quicksilver-Dashboard': '1', 'Content-Type': 'application/json' }, body: {{body}} })
                .then(answer => answer.ok ? '' : answer.text())
            """);
        Assert.Equal("", answer.GetString());
    }

    private async Task StageAsync(string keyspace, string first, string plan = "--ring eu --ring us")
    {
        await company.QsAsync($"keyspace create {keyspace}", first, $"rollout set {keyspace} {plan} --quiet 0");
        await Task.WhenAll(Live.LevelAsync("eu", Stop), Live.LevelAsync("us", Stop));
    }

    private async Task BakeAsync(string keyspace, Func<RolloutState, bool>? isReached = null)
    {
        await using var client = new QuicksilverClient(
            new() { Gateways = { Live.Gateway("hub") }, Certificate = company.Cluster.Certificate, Deadline = Eventually.Deadline, ReportState = false },
            TimeProvider.System, NullLoggerFactory.Instance);
        await new RolloutClient(client).FollowAsync(keyspace, Stop).FirstAsync(isReached ?? (state => state.Phase == RolloutPhase.Baking), Stop)
            .AsTask().WaitAsync(Eventually.Deadline, Stop);
    }

    /// <summary>A request from before the pause can still bring one change, so this writes until the region lags.</summary>
    private async Task PauseAsync(string region)
    {
        await Live.LevelAsync(region, Stop);
        await company.QsAsync($"replication pause --region {region}");
        await Eventually.TrueAsync(
            async () => await company.Cluster.RunAsync($"put ticks now {Path.GetRandomFileName()}") is not null && Live[region].Status.LagRevisions > 0, "a lag", Stop);
    }

    private async Task ResumeAsync()
    {
        foreach (var region in (string[])["eu", "us"])
        {
            await (Live[region].Status.Condition == NodeCondition.Paused ? company.QsAsync($"replication resume --region {region}") : Task.CompletedTask);
            await Live.LevelAsync(region, Stop);
        }
    }

    /// <summary>One report of an instance that has what its node has.</summary>
    private async Task ReportAsync(string keyspace, string region, string name, string problem = "", bool isShutdown = false)
    {
        await Live.LevelAsync(region, Stop);
        using var sender = new ReportSender(company.Cluster.Certificate, null, TimeProvider.System);
        var (node, read) = (new Uri($"https://127.0.0.1:{Live.HttpPort(region)}"), KeyspaceName.Parse(keyspace));
        var cursor = await sender.ReadCursorAsync(node, read, "", Stop);
        await sender.SendAsync(node, read, new(name, name, cursor, problem.Length == 0, problem, isShutdown), Stop);
    }
}
