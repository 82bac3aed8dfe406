using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: the editor marks errors, and saves exactly what was stored and typed. Method: key presses in a real browser, after
/// which a client reads the bytes.
/// </summary>
public sealed class KeyEditorTests(Browser browser, SharedCluster shared)
{
    private const string Json = "Value as JSON";
    private const string Text = "Value as Text";

    /// <summary>The user types 7 and Enter at the bar, which must insert <c>Added</c> and change nothing else.</summary>
    private static readonly (string Name, string Form, string Value, string Added)[] s_values =
    [
        ("crlf", "JSON", "[1|,\r\n2]\r\n", "7\r\n"),
        ("mixed-line-ends", "JSON", "[1|,\r\n2,\n3]\r\n", "7\n"),
        ("lone-cr", "Text", "a\r|\rb\r", "7\n"),
        ("cr-before-crlf", "Text", "a|\r\r\nb\r\n", "7\r\n"),
        ("bom", "JSON", "\uFEFF[1|]\n", "7\n"),
        ("no-final-newline", "Text", "a|", "7\n"),
        ("tabs-and-spaces", "JSON", "\t[1| \t,\n\t 2]  \n\n", "7\n\t"),
        ("numbers", "JSON", "[1|,9007199254741173,1.10,-0,1E+400]", "7\n"),
        ("escapes", "JSON", """[1|,"\u00e9\/\ud83d\n"]""", "7\n"),
        ("separators", "JSON", "[1|,\"\u2028\u2029\u0085\"]", "7\n"),
        ("comments", "JSON", "[1|, /* a */ 2, // b\n]", "7\n"),
        ("controls", "Text", "\0|\u0001\v\f\u001b\u007f", "7\n"),
        ("unicode", "Text", "\u00a0|\u00a0 e\u0301\u200b\u202e\U0001F600\U000E0041\uFFFD", "7\n"),
        ("markup", "Text", "<|img src=x>&amp;<br>", "7\n"),
    ];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_edit_changes_no_other_byte()
    {
        await using var site = await StartAsync(
            "edit-bytes", [.. s_values.Select(one => (one.Name, one.Value.Replace("|", "", StringComparison.Ordinal)))]);
        var page = await browser.EnterAsync(site);
        foreach (var (name, form, value, added) in s_values)
        {
            await page.GoAsync($"/keyspaces/edit-bytes/key/{name}");
            await page.SeeAsync($"qs get edit-bytes {name}");
            await page.ClickAsync(form);
            await page.SeeEditorAsync($"Value as {form}");
            await page.TabToAsync($"Value as {form}");

            await page.PressKeysAsync([.. Enumerable.Repeat("ArrowRight", value.IndexOf('|', StringComparison.Ordinal)), "7", "Enter"]);

            await SaveAsync(page, "edit-bytes", name, value.Replace("|", added, StringComparison.Ordinal));
        }

        await page.EndAsync();
    }

    [Fact]
    public async Task Discard_undo_and_paste_keep_the_line_ends()
    {
        await using var site = await StartAsync("edit-paste", ("lines", "c\r\nd"));
        var page = await browser.EnterAsync(site, "/keyspaces/edit-paste/key/lines");
        await page.SeeEditorAsync(Text);
        await page.TypeAsync(Text, "discarded");
        await page.ClickAsync("Discard");
        await page.WaitAsync($"textIn('{Text}') === 'c\\nd'", "the stored value");
        await page.TypeAsync(Text, "undone");
        await page.SeeAsync("This changes");
        await page.PressWithControlAsync("z");
        await page.MissAsync("This changes");

        await page.PressWithControlAsync("Home");
        await page.RunAsync($$"""
            const clipboardData = new DataTransfer();
            clipboardData.setData('text/plain', 'a\r\nb\n');
            control('{{Text}}').dispatchEvent(new ClipboardEvent('paste', { clipboardData }))
            """);

        await SaveAsync(page, "edit-paste", "lines", "a\r\nb\r\nc\r\nd");
        await page.EndAsync();
    }

    [Fact]
    public async Task An_error_is_marked_and_strict_JSON_gets_a_comment_only_as_text()
    {
        await using var site = await StartAsync("edit-errors", ("row", """{"plan": "pro", "seats": 1.10, "active": true}"""));
        var page = await browser.EnterAsync(site, "/keyspaces/edit-errors/key/row");
        await page.SeeEditorAsync(Json);
        await page.ClickAsync("Indent");
        await page.WaitAsync($"textIn('{Json}').includes('\\n  \"seats\": 1.10,\\n')", "indented text");
        Assert.Equal(4, (await page.RunAsync(
            $"new Set([...control('{Json}').querySelectorAll('span')].map(one => getComputedStyle(one).color)).size")).GetInt32());

        await page.TypeAsync(Json, "{\"seats\": 2,\n\"plan\": pro}");
        await page.SeeAsync("Line 2, column 9: a value is expected.");
        await page.WaitAsync($"control('{Json}').querySelector('.error')?.innerText === 'pro' && !control('Save')", "the mark");
        await page.CheckLayoutsAsync("key-error");

        await page.TypeAsync(Json, "{} // later");
        await page.SeeAsync("strict JSON does not allow a comment");
        await page.ClickAsync("Text");
        await SaveAsync(page, "edit-errors", "row", "{} // later");
        await page.EndAsync();
    }

    [Fact]
    public async Task The_definition_of_a_flag_keeps_its_comments_and_its_layout()
    {
        await using var site = await StartAsync("edit-flag", ("sale", "\uFEFF{ // Ask\r\n\t\"enabled\":true, }\r\n"));
        var page = await browser.EnterAsync(site, "/keyspaces/edit-flag/flag/sale");
        await page.ClickAsync("Definition as JSON");
        await page.SeeEditorAsync("Definition");
        await page.TabToAsync("Definition");

        await page.PressKeysAsync("End", "!");

        await SaveAsync(page, "edit-flag", "sale", "\uFEFF{ // Ask!\r\n\t\"enabled\":true, }\r\n");
        await page.EndAsync();
    }

    [Theory]
    [InlineData("edit-late", true)]
    [InlineData("edit-lost", false)]
    public async Task Below_a_path_a_late_or_lost_editor_moves_nothing_and_loses_no_input(string keyspace, bool arrives)
    {
        await FillAsync(keyspace, ("crlf", "\r\nc"), ("mixed", "a\r\nb\n"));
        var builder = WebApplication.CreateBuilder(["--urls", "http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        builder.Services.AddQuicksilverDashboard(
            new DashboardOptions { MayWrite = true, Gateways = { shared.Cluster.Gateway("hub") }, Users = { new("operator", Site.Key) } });
        await using var app = builder.Build();
        var release = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        app.Use(async (context, next) =>
        {
            if (context.Request.Path.Value!.Contains("codemirror", StringComparison.Ordinal) && !await release.Task.WaitAsync(Stop))
            {
                context.Response.StatusCode = 502;
                return;
            }

            await next(context);
        });
        app.MapQuicksilverDashboard("/tools/qs");
        await app.StartAsync(Stop);
        var page = await browser.VisitAsync(new Uri($"{app.Urls.Single()}/tools/qs/#{Site.Key}"), allowed: 502);
        await page.SeeAsync("Keyspaces");
        await page.GoAsync($"/keyspaces/{keyspace}/key/crlf");
        await page.TabToAsync(Text);
        await page.PressKeysAsync("ArrowUp", "a");
        await page.SeeAsync("This changes");
        const string SaveOffset = "control('Save').offsetTop - control('Download').offsetTop";
        var offset = (await page.RunAsync(SaveOffset)).GetInt32();

        release.SetResult(arrives);

        await (arrives ? page.SeeEditorAsync(Text) : page.SeeAsync("The editor did not load."));
        Assert.Equal(offset, (await page.RunAsync(SaveOffset)).GetInt32());
        await page.TypeAsync("b");
        await SaveAsync(page, keyspace, "crlf", "ab\r\nc");
        if (!arrives)
        {
            await page.GoAsync($"/keyspaces/{keyspace}/key/mixed");
            await page.SeeAsync("edit the key as Hex");
            Assert.True((await page.RunAsync($"control('{Text}').readOnly")).GetBoolean());
        }

        await page.EndAsync();
        await app.StopAsync(Stop);
    }

    private async Task SaveAsync(BrowserPage page, string keyspace, string key, string expected)
    {
        await page.TabToAsync("Save");
        await page.PressAsync("Enter");
        await page.SeeAsync("Saved as revision");
        await using var client = shared.Cluster.Connect("hub");
        var entry = await client.Keyspace(keyspace).GetAsync(key, ReadOptions.Linearizable, Stop);
        Assert.Equal((key, Convert.ToHexString(Encoding.UTF8.GetBytes(expected))), (key, Convert.ToHexString(entry!.Value.Span)));
    }

    private async Task<Site> StartAsync(string keyspace, params (string Key, string Value)[] rows)
    {
        await FillAsync(keyspace, rows);
        return await Site.StartAsync([shared.Cluster.Gateway("hub")], mayWrite: true, new StagedView(["eu", "us"]));
    }

    private async Task FillAsync(string keyspace, params (string Key, string Value)[] rows)
    {
        await using var client = shared.Cluster.Connect("hub");
        await client.Catalog.CreateAsync(keyspace, cancellation: Stop);
        await Task.WhenAll(rows.Select(row => client.Keyspace(keyspace).PutAsync(row.Key, row.Value, cancellation: Stop).AsTask()));
    }
}
