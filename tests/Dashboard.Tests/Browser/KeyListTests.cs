using System.Text.Json;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: a list of keys is a faithful table, in which a person finds and changes exactly the keys that they may.
/// Method: stories in a real browser with a real sign-in. The cluster is not shared, because it gets 100,000 keys.
/// </summary>
public sealed class KeyListTests(CompanySite company, Browser browser) : IClassFixture<CompanySite>
{
    private const string Names = "[...document.querySelectorAll('table.keys tbody th')].map(cell => cell.innerText)";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task One_of_100000_keys_is_found_and_edited_with_the_keyboard_alone()
    {
        await ImportAsync("tenants", "host,plan,origin", Enumerable.Range(0, 100_000).Select(i => $"shop-{i:00000}.example,free,pool-{i % 40}"));
        await company.QsAsync("put tenants a-shop-99999 1", "put tenants z-SHOP-99999 1");
        var page = await company.SignInAsync(browser, "cy:on-call");
        await page.GoAsync("/keyspaces/tenants/keys");
        await page.SeeAsync("pool-39");

        // Scans wait for the test, so only a seek can find the first result.
        await page.RunAsync("""
            const [send, scans] = [fetch, Promise.withResolvers()];
            fetch = (path, more) => path.endsWith('/find') && JSON.parse(more.body).find !== ''
                ? scans.promise.then(() => send(path, more)) : send(path, more);
            0
            """);
        await page.TabToAsync("Find keys");
        await page.TypeAsync("shop-99999");
        await SeeNamesAsync(page, "Searching", "shop-99999.example");
        await page.RunAsync("scans.resolve()");
        await SeeNamesAsync(page, "3 keys", "shop-99999.example", "a-shop-99999", "z-SHOP-99999");

        await page.TabToAsync("shop-99999.example");
        await page.PressAsync("Enter");
        await page.SeeEditorAsync("Value as JSON");
        await page.TabToAsync("Value as JSON");
        await page.PressKeysAsync("End", "ArrowLeft", "ArrowLeft");
        await page.TypeAsync("/eu");
        await page.TabToAsync("Save");
        await page.PressAsync("Enter");
        await page.SeeAsync("Saved as revision");
        Assert.StartsWith(
            """{"plan":"free","origin":"pool-39/eu"}""", await company.Cluster.RunAsync("get tenants shop-99999.example"),
            StringComparison.Ordinal);

        await page.GoAsync("/keyspaces/tenants/keys?find=98765.EX");
        await SeeNamesAsync(page, "1 key", "shop-98765.example");
        await page.TypeAsync("Find keys", "nowhere");
        await SeeNamesAsync(page, "No name contains that.");
        await page.EndAsync();
    }

    [Fact]
    public async Task A_search_lists_each_match_once_across_its_pages()
    {
        string[] names = [.. Enumerable.Range(0, 230).Select(i => $"m{i:000}"), "M", "am", "n-m"];
        await ImportAsync("paged", "host,size", names.Append("other").Select(name => $"{name},1"));
        var page = await company.SignInAsync(browser, "cy:on-call");
        await page.GoAsync("/keyspaces/paged/keys?find=m");

        await page.ClickAsync("Search further");
        await page.SeeAsync("200 keys so far");
        await page.ClickAsync("Search further");

        await SeeNamesAsync(page, "233 keys", names);
        await page.EndAsync();
    }

    [Fact]
    public async Task Wide_rows_get_all_their_columns_without_moving_the_names()
    {
        var fields = Enumerable.Range(1, 20).Select(i => $"field{i}").ToList();
        string CellsOf(int row, char separator) => string.Join(separator, fields.Select(field => $"the text of {field} in row {row}"));
        await ImportAsync("wide", $"host,{string.Join(',', fields)}", Enumerable.Range(0, 3).Select(i => $"row-{i},{CellsOf(i, ',')}"));
        var page = await company.SignInAsync(browser, "cy:on-call");
        await page.RunAsync($"{SteadyControlTests.Recorder}; record('.key-list :is(a, button, input, select)')");

        await page.GoAsync("/keyspaces/wide/keys");

        await page.SeeAsync("field20 in row 2");
        Assert.Equal([$"Key|{string.Join('|', fields)}", $"row-0|{CellsOf(0, '|')}"], (await ReadTableAsync(page)).Take(2));
        Assert.Equal("", (await page.RunAsync("[...moves].join('; ')")).GetString());
        await page.CheckLayoutsAsync("keys-wide");
        await page.EndAsync();
    }

    [Fact]
    public async Task Cells_show_markup_as_text_and_numbers_as_written_among_values_of_any_shape()
    {
        await company.QsAsync(
            "keyspace create mixed",
            """put mixed <u>a {"id":9007199254741173,"__proto__":1.10,"<u>tag":"<img/src=x>","more":{"n":[1e400]}}""",
            """put mixed b {"more":null,/*note*/"<u>tag":"","__proto__":-0,"id":"7","rare":true,}""",
            "put mixed c <u>plain", """put mixed d {"alone":1.0}""", "put mixed e \uFEFF{\"id\":1}", "put mixed f/g 1");
        var page = await company.SignInAsync(browser, "cy:on-call");

        await page.GoAsync("/keyspaces/mixed/keys");

        await page.SeeAsync("<u>plain");
        Assert.Equal(
            [
                "Key|id|__proto__|<u>tag|more|Other fields", """<u>a|9007199254741173|1.10|<img/src=x>|{"n":[1e400]}|""",
                """b|"7"|-0|""|null|rare: true""", "c|Whole value <u>plain", """d|Whole value {"alone":1.0}""",
                "e|1||||", "f/|Folder",
            ],
            await ReadTableAsync(page));
        Assert.Equal(0, (await page.RunAsync("document.querySelectorAll('main u, main img').length")).GetInt32());
        await page.CheckLayoutsAsync("keys-mixed");
        await page.EndAsync();
    }

    [Fact]
    public async Task A_person_with_rights_to_prefixes_finds_only_their_staged_keys_and_changes_only_their_own()
    {
        await company.QsAsync(
            "keyspace create shared", "put shared web/theme {\"dark\":1.10}", "put shared wages/theme 1",
            "rollout set shared --ring eu --bake 1h --timed --quiet 0", "put shared.next shop/new 1", "put shared.next shop/anew 1");
        var page = await company.SignInAsync(browser, "ada:team", allowed: 403);
        await page.SeeAsync("web/");

        await page.GoAsync("/keyspaces/shared/keys?find=w");
        await SeeNamesAsync(page, "3 keys", "web/theme", "shop/anew", "shop/new");
        await page.TypeAsync("Find keys", "wages/theme");
        await SeeNamesAsync(page, "No name contains that.");
        await page.GoAsync("/keyspaces/shared/keys?prefix=shop/&find=new");
        await SeeNamesAsync(page, "2 keys", ".. up", "new", "anew");
        await page.TypeAsync("Find keys", "shop/new");
        await SeeNamesAsync(page, "1 key", ".. up", "new");
        await page.PressAsync("Enter");
        await page.WaitAsync("textIn('Value as Text') === '1' && control('Delete') !== undefined", "the key with that whole name");

        await page.GoAsync("/keyspaces/shared/key/web/theme");
        await page.SeeAsync("{\"dark\":1.10}");
        Assert.False((await page.RunAsync("['Value as JSON', 'Indent', 'Delete', 'Save'].some(control)")).GetBoolean());
        var statuses = await page.RunAsync("""
            const headers = { 'X-Quicksilver-Dashboard': '1', 'If-Match': '"1"' };
            Promise.all([
                fetch('v1/shared.next/web/theme', { method: 'PUT', headers, body: '2' }),
                fetch('v1/shared.next/web/theme', { method: 'DELETE', headers }),
                fetch('api/keys/shared.next/find', { method: 'POST', body: JSON.stringify({ prefix: btoa('wages/') }) }),
                fetch('api/keys/shared.next/summaries', { method: 'POST', body: JSON.stringify({ keys: [btoa('wages/theme')] }) }),
            ]).then(answers => answers.map(answer => answer.status).join())
            """);
        Assert.Equal("403,403,403,403", statuses.GetString());
        await page.EndAsync();
    }

    [Fact]
    public async Task Each_way_to_change_a_key_from_git_says_so_first()
    {
        const string Drift = "the next qs apply reports it as drift";
        const string Returns = "Remove it from the repository too, or the next qs apply reports it as drift";
        Directory.CreateDirectory(company.Cluster.PathOf("repository/.git"));
        var input = Directory.CreateDirectory(company.Cluster.PathOf("repository/café")).FullName;
        await File.WriteAllTextAsync(Path.Combine(input, "sale.json"), """{ "enabled": true }""", Stop);
        await company.QsAsync(
            "keyspace create applied", $"apply applied {input} --flags --owner shop-repo --note <u>v1", "put applied by-hand on",
            "rollout set applied --ring eu --bake 1h --timed --quiet 0", "flag off launch sale");
        var page = await company.SignInAsync(browser, "cy:on-call");

        foreach (var list in new[] { "keys", "flags" })
        {
            await page.GoAsync($"/keyspaces/applied/{list}");
            await page.WaitAsync(
                $"[...document.querySelectorAll('.{list} tbody tr')].map(row => row.innerText.includes('From git')).join() === 'false,true'",
                $"one badge among the {list}");
        }

        await SeeInDialogAsync("Off everywhere now: sale", Drift);
        await page.ClickAsync("sale is on");
        await page.SeeAsync(Drift);

        await page.ClickAsync("sale");
        await page.SeeAsync("Definition as JSON");
        await page.SeeAsync(Drift);
        await SeeInDialogAsync("Delete", Returns);
        await SeeInDialogAsync("Off everywhere now: sale", Drift);

        await page.ClickAsync("Open as a key");
        await page.SeeEditorAsync("Value as JSON");
        await page.SeeAsync("From git\ncafé\nOwner: shop-repo\nNote: <u>v1");
        await page.CheckLayoutsAsync("key-from-git");
        await page.ClickAsync("Delete");
        await page.SeeAsync(Returns);

        await page.GoAsync("/keyspaces/launch/flag/sale");
        await page.ClickAsync("Copy to a keyspace");
        await page.MissAsync("From git");
        await page.ChooseAsync("Keyspace", "applied");
        await page.SeeAsync(Drift);
        await page.EndAsync();

        async Task SeeInDialogAsync(string button, string text)
        {
            await page.ClickAsync(button);
            await page.WaitAsync($"document.querySelector('dialog[open]')?.innerText.includes('{text}')", $"'{text}' in a dialog");
            await page.ClickAsync("Cancel");
        }
    }

    [Theory]
    [InlineData("key", "on")]
    [InlineData("flag", "sale is on")]
    public async Task All_statements_about_the_replication_of_a_change_agree(string view, string toggle)
    {
        await company.QsAsync($"keyspace create one-{view}");
        await company.Cluster.QsAsync($"put one-{view} sale on");
        var page = await company.SignInAsync(browser, "cy:on-call");
        await page.WaitAsync("document.querySelector('a[href=\"#/regions/eu\"]') !== null", "the first report of the region");
        await company.QsAsync("replication pause --region eu --for 5m");
        await page.GoAsync($"/keyspaces/one-{view}/{view}/sale");
        await page.TabToAsync(toggle);
        await page.PressAsync("Space");
        await page.TabToAsync("Save");
        await page.PressAsync("Enter");
        await page.SeeAsync("1 of 2 up to date");
        await page.SeeAsync("Replication: not yet in eu.");

        // From now on the page keeps the region's old report, as if the next one were late.
        await page.RunAsync("const send = fetch; fetch = (path, more) => path.endsWith('/summary') ? new Promise(() => {}) : send(path, more); 0");
        await company.QsAsync("replication resume --region eu");

        await page.SeeAsync("2 of 2 up to date");
        Assert.DoesNotMatch("not yet|not confirmed|keep older values", await page.TextAsync());

        await company.QsAsync($"put one-{view} sale on");
        await page.MissAsync("up to date");
        await page.EndAsync();
    }

    private static Task SeeNamesAsync(BrowserPage page, string status, params string[] names) => page.WaitAsync(
        $"{Names}.join() === {JsonSerializer.Serialize(string.Join(',', names))}"
        + $" && document.querySelector('.key-list [role=status]')?.innerText.startsWith('{status}')",
        $"'{status}' and the names {string.Join(", ", names)}");

    /// <summary>Returns each row without its last change.</summary>
    private static async Task<string[]> ReadTableAsync(BrowserPage page) => (await page.RunAsync(
        "[...document.querySelector('table.keys').rows].map(row => [...row.cells].slice(0, -1).map(cell => cell.textContent).join('|'))"))
        .Deserialize<string[]>()!;

    private async Task ImportAsync(string keyspace, string header, IEnumerable<string> rows)
    {
        var file = company.Cluster.PathOf($"{keyspace}.csv");
        await File.WriteAllLinesAsync(file, rows.Prepend(header), Stop);
        await company.QsAsync($"keyspace create {keyspace}", $"import {keyspace} {file} --key-column host");
    }
}
