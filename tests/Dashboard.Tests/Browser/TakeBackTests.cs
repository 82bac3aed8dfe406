using System.Text.Json;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: a person discards a held change or undoes an import, changes only what they were shown, and needs the rights of <c>qs</c>.
/// Method: stories with the keyboard in a real browser, with a secured cluster and a real sign-in.
/// </summary>
[Collection(nameof(CompanySite))]
public sealed class TakeBackTests(CompanySite company, Browser browser)
{
    private const string Discard = "Discard the change", Markup = "<img/src=x>";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_held_change_is_discarded_only_with_a_list_that_has_every_pending_key()
    {
        var page = await company.SignInAsync(browser, "<b>di</b>:on-call", 409);
        var keyboard = new KeyboardUser(page);
        await company.QsAsync("keyspace create pay", "put pay url good", "put pay old/1 x");
        await HoldAsync("pay", $"put pay.next url {Markup}");
        await keyboard.ActivateAsync("The rollout of keyspace pay is held");
        await Task.WhenAll(page.SeeAsync("url changed by cert:admin"), page.SeeAsync($"good → {Markup}"), page.SeeAsync("Aborted by cert:admin"));
        await page.CheckLayoutsAsync("rollout-aborted");

        await ImportAsync("pay.next", 2_100, "new");
        Assert.Equal(200, await PostAsync(page, "v1/pay.next", new { mutations = new[] { new { deletePrefix = "old/" } } }));
        await keyboard.ActivateAsync(Discard);
        await Task.WhenAll(page.SeeAsync("2,101 keys by cert:admin"), page.SeeAsync("1 key by on-call/<b>di</b>"), page.SeeAsync("old/1"));
        await keyboard.TypeAsync("Find a key in the list", "2099");
        await page.SeeAsync("row/2099");

        await company.QsAsync($"put pay.next {Markup} late");
        await keyboard.ConfirmAsync("pay", "Discard these keys");
        await Task.WhenAll(page.SeeAsync("Nothing was discarded"), page.SeeAsync("2,103 pending keys"));
        Assert.Equal("late", await GetAsync($"pay.next {Markup}"));
        Assert.True((await page.RunAsync("control('Discard these keys') === undefined && document.images.length === 0")).GetBoolean());
        await page.CheckLayoutsAsync("discard");

        await keyboard.ConfirmAsync("pay", "Discard these keys");
        await page.SeeAsync("Discarded 2,103 keys.");
        Assert.Equal(["x", "good"], await ValuesAsync("pay.next"));
        Assert.Equal(["NotCommitted", "Committed"], Logged("pay", "rollout discard"));
        await page.EndAsync();
    }

    [Fact]
    public async Task An_import_of_several_batches_is_one_row_and_is_undone_without_a_later_write()
    {
        var page = await company.SignInAsync(browser, "ed:on-call", 409);
        var keyboard = new KeyboardUser(page);
        await company.QsAsync("keyspace create rows");
        await ImportAsync("rows", 1_200, "good");
        await ImportAsync("rows", 2_001, Markup, " --batch 500");
        var last = await LastRevisionAsync(page, "rows");
        await page.GoAsync("/audit?keyspace=rows");
        await Task.WhenAll(page.SeeAsync("2,001 put"), page.SeeAsync("1,200 put"));
        await keyboard.ActivateAsync($"Undo the change of revision {last}");
        await Task.WhenAll(page.SeeAsync("2,001 writes by cert:admin"), page.SeeAsync($"was {Markup}"));

        Assert.Equal(200, await PostAsync(page, "v1/rows", new { mutations = new[] { new { put = "row/1900", value = "mine" } } }));
        await keyboard.ConfirmAsync("rows", "Undo the change");
        await Task.WhenAll(page.SeeAsync("Nothing was undone"), page.SeeAsync("Also changed by on-call/ed"));
        Assert.Equal(Markup, await GetAsync("rows row/0000"));
        await page.CheckLayoutsAsync("undo");

        await keyboard.ConfirmAsync("rows", "Undo the change");
        await page.SeeAsync("Undid the change of 2,000 keys. Left 1 key unchanged.");
        Assert.Equal(Enumerable.Repeat("good", 1_200).Append("mine"), await ValuesAsync("rows"));
        Assert.Equal(["NotCommitted", "Committed"], Logged("rows", "undo"));
        Assert.Contains("on-call/ed", await company.Cluster.RunAsync("history rows row/0000"), StringComparison.Ordinal);
        await page.CheckLayoutsAsync("undone");
        await page.EndAsync();
    }

    [Fact]
    public async Task An_undo_that_a_guard_refuses_changes_nothing_and_with_an_override_outlives_its_connection()
    {
        var page = await company.SignInAsync(browser, "flo:on-call", 403, 409, 422);
        var keyboard = new KeyboardUser(page);
        await company.QsAsync("keyspace create parts");
        await ImportAsync("parts", 1_200, "good");
        Assert.Equal(200, await PostAsync(page, "v1/parts", new { mutations = new[] { new { put = "row/1500", value = "" } } }));
        await ImportAsync("parts", 4_100, "bad", " --batch 500");
        await company.QsAsync("guard set parts --not-empty --yes");

        // This key is in the first batch.
        var first = await page.RunAsync("fetch('v1/parts?key=row/0000').then(answer => answer.json()).then(all => all.entries[0].revision)");
        await page.GoAsync("/keyspaces/parts/key/row/0000");
        await keyboard.ActivateAsync($"Undo the whole change of revision {first}");
        await keyboard.ConfirmAsync("parts", "Undo the change");
        await page.SeeAsync("Override the guard and undo");
        Assert.Equal(Enumerable.Repeat("bad", 4_100), await ValuesAsync("parts"));

        await page.RunAsync("""
            const send = fetch, cut = new AbortController();
            void (fetch = (path, init) => path.endsWith('/run')
                ? send(path, { ...init, signal: cut.signal }).then(() => Promise.reject(cut.abort()))
                : send(path, init))
            """);
        await keyboard.ConfirmAsync("parts", "Override the guard and undo");
        await page.SeeAsync("Outcome unknown");
        await Eventually.TrueAsync(() => Logged("parts", "undo").Count(outcome => outcome == "Committed") == 1, "the undo", Stop);
        Assert.Equal(Enumerable.Repeat("good", 1_200).Append(""), await ValuesAsync("parts"));
        await page.EndAsync();
    }

    [Fact]
    public async Task A_user_without_the_right_gets_neither_the_button_nor_the_route()
    {
        const string Steer = "--read quicksilver.rollouts/gate/ --write quicksilver.rollouts/gate/";
        (string Role, string Rights, int Discard, int Undo)[] users =
        [
            ("reader", "--read gate --audit", 403, 403),
            ("writer", "--read gate --write gate", 403, 200),
            ("steerer", $"--read gate/own/ --audit {Steer}", 409, 403),
            ("owner", "--read gate/own/ --write gate/own/", 404, 200),
        ];
        await company.TrustAsync();
        foreach (var (role, rights, _, _) in users)
        {
            await company.QsAsync($"access trust {role} --issuer company --claim roles={role}", $"access grant {role} {rights}");
        }

        await company.QsAsync("keyspace create gate", "put gate own/k good");
        await HoldAsync("gate", "put gate.next secret hidden", "put gate.next own/k bad");
        await using var readOnly = await Site.StartAsync(
            [company.Cluster.Live.Gateway("hub")], change: options => options.Certificate = company.Cluster.Certificate);
        await CheckAsync(await browser.EnterAsync(readOnly, allowed: 403), "read-only", 403, 403);
        foreach (var (role, _, discard, undo) in users)
        {
            await CheckAsync(await company.SignInAsync(browser, $"gil:{role}", 403, 404, 409), role, discard, undo);
        }

        Assert.Equal(["bad", "hidden"], await ValuesAsync("gate.next"));

        static async Task CheckAsync(BrowserPage page, string who, int discard, int undo)
        {
            await page.GoAsync("/rollouts/gate");
            await page.SeeAsync("good → bad");

            // A person who steers and reads a prefix may try, and the hub refuses because another key is pending.
            Assert.Equal((who, discard == 409), (who, (await page.RunAsync($"control('{Discard}') !== undefined")).GetBoolean()));
            var pending = await page.RunAsync("fetch('api/rollouts/gate/pending').then(answer => answer.json())");
            Assert.Equal(who is "steerer" or "owner" ? 1 : 2, pending.GetProperty("keys").GetArrayLength());
            var order = new { confirm = "gate", listed = pending.GetProperty("listed").GetString() };
            Assert.Equal((who, discard), (who, await PostAsync(page, "api/orders/gate/discard", order)));

            await page.GoAsync("/audit?keyspace=gate");
            await page.WaitAsync("document.querySelector('.audit') !== null", "the audit");
            var revision = await LastRevisionAsync(page, "gate");
            var hasButton = await page.RunAsync($"control('Undo the change of revision {revision}') !== undefined");
            Assert.Equal((who, undo == 200), (who, hasButton.GetBoolean()));
            Assert.Equal((who, undo), (who, await PostAsync(page, "api/undo/gate/preview", new { revision })));
            Assert.Equal((who, undo == 200 ? 409 : undo), (who, await PostAsync(page, "api/undo/gate/run", new { revision })));
            await page.EndAsync();
        }
    }

    [Fact]
    public async Task The_owner_of_a_prefix_undoes_only_their_keys_and_is_told_of_those_without_a_known_past()
    {
        await company.TrustAsync();
        await company.QsAsync(
            "keyspace create split", "put split row/0010 hidden", "access trust tens --issuer company --claim roles=tens",
            "access grant tens --read split/row/001 --write split/row/001 --open-prefix", "put split row/0011 good", "put split row/0000 good");
        await ImportAsync("split", 12, "bad");
        var page = await company.SignInAsync(browser, "ivy:tens");
        await page.GoAsync($"/audit?keyspace=split&undo={await LastRevisionAsync(page, "split")}");
        await Task.WhenAll(page.SeeAsync("Only the keys that you may edit"), page.SeeAsync("from before you got your rights"));
        await new KeyboardUser(page).ConfirmAsync("split", "Undo the change");
        await page.SeeAsync("Undid the change of 1 key. Left 1 key unchanged.");
        Assert.Equal(Enumerable.Repeat("bad", 11).Append("good"), await ValuesAsync("split"));
        await page.EndAsync();
    }

    [Fact]
    public async Task An_auditor_who_owns_only_the_last_keys_of_an_import_may_undo_them()
    {
        await company.TrustAsync();
        await company.QsAsync(
            "keyspace create tail", "access trust tail --issuer company --claim roles=tail",
            "access grant tail --audit --read tail/row/009 --write tail/row/009 --open-prefix");
        await ImportAsync("tail", 100, "bad");
        var page = await company.SignInAsync(browser, "jo:tail");
        await page.GoAsync("/audit?keyspace=tail");
        await page.ClickAsync($"Undo the change of revision {await LastRevisionAsync(page, "tail")}");
        await page.SeeAsync("Only the keys that you may edit");
        await page.EndAsync();
    }

    [Fact]
    public async Task An_undo_does_not_change_rights_guards_or_orders_through_a_dashboard_that_only_writes_keys()
    {
        var page = await company.SignInAsync(browser, "hal:on-call", 403);
        await company.QsAsync("keyspace create kept", "guard set kept --not-empty --yes", "rollout set kept --ring - --timed");
        foreach (var keyspace in new[] { "quicksilver.access", "quicksilver.guards", "quicksilver.rollouts" })
        {
            var revision = await LastRevisionAsync(page, keyspace);
            Assert.Equal(403, await PostAsync(page, $"api/undo/{keyspace}/run", new { revision }));
        }

        await page.EndAsync();
    }

    private async Task HoldAsync(string name, params string[] writes)
    {
        await company.QsAsync([$"rollout set {name} --ring - --ring eu --ring hub --bake 1h --timed --quiet 0", .. writes]);
        await Eventually.TrueAsync(
            async () => (await ValuesAsync($"{name}.ring1")).Contains(writes[0].Split(' ')[^1]), "the change in ring 1", Stop);
        await company.QsAsync($"rollout abort {name}");
    }

    private async Task ImportAsync(string keyspace, int rows, string value, string options = "")
    {
        var file = company.Cluster.PathOf("rows.ndjson");
        await File.WriteAllLinesAsync(file, Enumerable.Range(0, rows).Select(i => $$"""{"key":"row/{{i:0000}}","value":"{{value}}"}"""), Stop);
        await company.QsAsync($"import {keyspace} {file}{options}");
    }

    private async Task<string> GetAsync(string key) => (await company.Cluster.RunAsync($"get {key}")).Trim();

    private async Task<IEnumerable<string>> ValuesAsync(string keyspace) => (await company.Cluster.RunAsync($"export {keyspace}"))
        .Split('\n').Where(line => line.StartsWith('{')).Select(line => JsonElement.Parse(line))
        .Where(row => row.TryGetProperty("value", out _)).Select(row => $"{row.GetProperty("value")}");

    /// <summary>The outcomes that the dashboard has logged for the person on call.</summary>
    private IEnumerable<string> Logged(string keyspace, string what) => company.Log
        .Where(line => line.StartsWith("""{"by":"on-call/""", StringComparison.Ordinal)).Select(line => JsonElement.Parse(line))
        .Where(line => $"{line.GetProperty("keyspace")} {line.GetProperty("what")}".StartsWith($"{keyspace} {what}", StringComparison.Ordinal))
        .Select(line => $"{line.GetProperty("outcome")}");

    private static async Task<long> LastRevisionAsync(BrowserPage page, string keyspace) => (await page.RunAsync(
        $"fetch('api/audit?limit=1&keyspace={keyspace}').then(answer => answer.json()).then(part => part.revisions[0].revision)")).GetInt64();

    private static async Task<int> PostAsync(BrowserPage page, string path, object body) => (await page.RunAsync($$"""
        fetch('{{path}}', { method: 'POST', headers: { 'X-Quicksilver-Dashboard': '1' }, body: JSON.stringify({{JsonSerializer.Serialize(body)}}) })
            .then(answer => answer.status)
        """)).GetInt32();
}
