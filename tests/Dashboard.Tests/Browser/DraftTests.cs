using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: no typed work is lost without a question, and broken JSON is not saved by mistake. Method: a person who has signed in to a
/// secured cluster leaves each form in each way, in a real browser.
/// </summary>
[Collection(nameof(CompanySite))]
public sealed class DraftTests(CompanySite company, Browser browser)
{
    /// <summary>Holds the answer to the next write back until the script calls <c>release()</c>.</summary>
    private const string SlowSave = """
        (() => {
            const send = fetch, held = Promise.withResolvers();
            window.release = () => { fetch = send; held.resolve(); };
            fetch = (path, init) => init?.method === 'PUT' ? send(path, init).then(answer => held.promise.then(() => answer)) : send(path, init);
        })()
        """;

    /// <summary>Each form with its view, the button that opens it, and a field.</summary>
    private static readonly (string View, string? Button, string Field)[] s_forms =
    [
        ("/keyspaces/drafts/key/title", null, "Value as Text"),
        ("/keyspaces/drafts/key/new", null, "Value as Text"),
        ("/keyspaces/drafts/flag/sale", null, "Description"),
        ("/keyspaces/drafts/flag/segments/new", null, "Description"),
        ("/keyspaces/drafts/flags", null, "Percentage of sale"),
        ("/keyspaces/drafts/flags", "New flag", "Description"),
        ("/keyspaces/drafts/flags", "New segment", "Name"),
        ("/keyspaces", "New keyspace", "Name"),
    ];

    [Fact]
    public async Task Each_way_to_leave_each_form_asks_first_and_keeps_the_draft()
    {
        await company.QsAsync("keyspace create drafts", "put drafts title old", "flag percent drafts sale 10");
        var page = await company.SignInAsync(browser, "ada:on-call");
        Func<Task>[] ways =
        [
            () => page.RunAsync("history.back()"), () => page.RunAsync("history.forward()"),
            () => page.RunAsync("document.querySelector('a[href=\"#/hub\"]').click()"),
            () => page.RunAsync("void setTimeout(() => location.reload())"), page.TryCloseAsync,
        ];
        foreach (var (view, button, field) in s_forms)
        {
            // The history then has an entry on both sides of the form.
            await OpenAsync(page, "/verify", "Reads all data");
            await page.GoAsync(view);
            await page.MissAsync("Reads all data");
            await OpenAsync(page, "/manual/cli", "qs keyspace undelete");
            await page.RunAsync("history.back()");
            await (button is null ? Task.CompletedTask : page.ClickAsync(button));
            await (field == "Value as Text" ? page.SeeEditorAsync(field) : Task.CompletedTask);
            await page.TypeAsync(field, "42");
            foreach (var leave in ways)
            {
                await page.AnswerAsync(agrees: false, leave);
                await Eventually.TrueAsync(
                    async () => (await page.RunAsync("location.hash")).GetString() == $"#{view}", view, TestContext.Current.CancellationToken);
                Assert.Equal((view, "42"), (view, (await page.RunAsync($"textIn('{field}')")).GetString()));
            }

            Assert.EndsWith("not saved. Discard them?", await page.AnswerAsync(agrees: true, ways[0]), StringComparison.Ordinal);
            await page.SeeAsync("Reads all data");
        }

        // What the user has discarded stays so, and a page without a draft asks nothing.
        await page.GoAsync(s_forms[0].View);
        await page.WaitAsync("textIn('Value as Text') === 'old'", "the stored value");
        await page.ReloadAsync();
        await OpenAsync(page, "/verify", "Reads all data");
        Assert.Equal(s_forms.Length * (ways.Length + 1), page.Questions.Count);
        await page.EndAsync();
    }

    [Fact]
    public async Task A_draft_outlasts_a_filter_and_is_not_replaced_or_signed_out_without_a_question()
    {
        var page = await company.SignInAsync(browser, "bo:on-call");
        await company.QsAsync("keyspace create hidden", "flag percent hidden sale 10", "put hidden k first", "put hidden k second");
        await page.GoAsync("/keyspaces/hidden/flags");
        await page.TypeAsync("Percentage of sale", "42");
        await page.TypeAsync("Find flags", "nothing");
        await page.SeeAsync("No flag matches.");
        Assert.Contains("sale", await page.AnswerAsync(agrees: false, () => page.ClickAsync("Sign out")), StringComparison.Ordinal);
        await page.TypeAsync("Find flags", "sale");
        await page.WaitAsync("textIn('Percentage of sale') === '42' && control('Save')", "the draft");
        await page.ClickAsync("Discard");

        await page.GoAsync("/keyspaces/hidden/key/k");
        await page.SeeEditorAsync("Value as Text");
        await page.TypeAsync("Value as Text", "mine");
        foreach (var button in new[] { "Put this back", "Delete" })
        {
            await page.AnswerAsync(agrees: false, () => page.ClickAsync(button));
            Assert.Equal("mine", (await page.RunAsync("textIn('Value as Text')")).GetString());
        }

        Assert.Equal(3, page.Questions.Count);
        await page.EndAsync();
    }

    [Theory]
    [InlineData("key/title", "Value as Text")]
    [InlineData("key/new", "Value as Text")]
    [InlineData("flag/sale", "Description")]
    public async Task Text_that_is_typed_during_a_save_is_the_next_draft(string view, string field)
    {
        var (keyspace, key) = ($"slow-{view.Replace('/', '-')}", view.Split('/')[1]);
        await company.QsAsync($"keyspace create {keyspace}", $"put {keyspace} title old", $"flag percent {keyspace} sale 10");
        var page = await company.SignInAsync(browser, "cy:on-call");
        await page.GoAsync($"/keyspaces/{keyspace}/{view}");
        await (field == "Value as Text" ? page.SeeEditorAsync(field) : Task.CompletedTask);
        await page.TypeAsync(field, "first");
        await page.RunAsync(SlowSave);
        await page.ClickAsync("Save");
        await page.SeeAsync("Saving");
        await page.TypeAsync(field, "second");
        await page.RunAsync("release()");

        await page.ClickAsync("Save");
        await page.SeeAsync("Saved as revision");
        Assert.Contains("second", await company.Cluster.RunAsync($"get {keyspace} {key}"), StringComparison.Ordinal);
        Assert.Matches("(?s)on-call/cy.*second.*on-call/cy.*first", await company.Cluster.RunAsync($"history {keyspace} {key}"));
        await page.EndAsync();
    }

    [Fact]
    public async Task Broken_JSON_in_a_new_key_is_saved_only_as_text()
    {
        string[] broken = ["{", """{"a": 1""", """{"a": 1,}""", "{a: 1}", "{'a': 1}", "[1, 2", """[{"a": }]"""];
        await company.QsAsync("keyspace create json", "put json plain words");
        var page = await company.SignInAsync(browser, "di:on-call");
        foreach (var key in new[] { "plain", "new" })
        {
            await OpenAsync(page, $"/keyspaces/json/key/{key}", $"qs get json {key}");
            await page.SeeEditorAsync("Value as Text");
            foreach (var text in broken)
            {
                await page.TypeAsync("Value as Text", text);
                await page.SeeAsync("To save it as it is, choose Text.");
                Assert.True((await page.RunAsync("!control('Save')")).GetBoolean(), text);
                await page.TypeAsync("Value as JSON", "[section]");
                await page.WaitAsync("control('Save')", "a text that can be saved");
            }
        }

        await page.TypeAsync("Value as Text", "{name}");
        await page.CheckLayoutsAsync("new-key-broken");
        await page.ClickAsync("Text");
        await page.ClickAsync("Save");
        await page.SeeAsync("by on-call/di");
        Assert.Equal("{name}\n", await company.Cluster.RunAsync("get json new"));
        await page.EndAsync();
    }

    private static async Task OpenAsync(BrowserPage page, string view, string text)
    {
        await page.GoAsync(view);
        await page.SeeAsync(text);
    }
}
