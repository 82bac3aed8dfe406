using Quicksilver.Client;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>Goal: an edit never mixes silently with a text that has replaced its base. Method: stories in a real browser.</summary>
public sealed class ReplacedTextTests(Browser browser, SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_definition_that_was_edited_as_JSON_says_that_it_overwrites_a_concurrent_change()
    {
        await using var client = shared.Cluster.Connect("hub");
        await using var site = await EnterAsync(client, "replaced-flag", """{"enabled":true}""");
        var page = await browser.EnterAsync(site, "/keyspaces/replaced-flag/flag/sale");
        await page.ClickAsync("Definition as JSON");
        await page.SeeEditorAsync("Definition");
        await page.TypeAsync("Definition", """{"enabled":true,"description":"mine"}""");
        await page.SeeAsync("With your change");

        await client.Keyspace("replaced-flag").PutAsync("sale", """{"enabled":true,"owner":"theirs"}""", cancellation: Stop);

        await page.SeeAsync("saving it would remove the other change");
        await page.WaitAsync("document.querySelector('.review').innerText.includes('theirs')", "the open difference");
        await page.SeeAsync("Overwrite the other change");
        await page.EndAsync();
    }

    [Fact]
    public async Task The_editor_does_not_undo_an_edit_that_was_discarded()
    {
        const string Field = "Value as Text";
        await using var client = shared.Cluster.Connect("hub");
        await using var site = await EnterAsync(client, "replaced-text", "100");
        var page = await browser.EnterAsync(site, "/keyspaces/replaced-text/key/sale");
        await page.SeeEditorAsync(Field);
        await page.ClickAsync(Field);
        await page.PressAsync("Backspace");
        await page.ClickAsync("Discard");
        await page.MissAsync("Discard");

        await page.RunAsync($"control('{Field}').dispatchEvent(new KeyboardEvent('keydown', {{ key: 'z', ctrlKey: true, bubbles: true }}))");

        Assert.Equal("100", (await page.RunAsync($"textIn('{Field}')")).GetString());
        await page.EndAsync();
    }

    private async Task<Site> EnterAsync(QuicksilverClient client, string keyspace, string value)
    {
        await client.Catalog.CreateAsync(keyspace, cancellation: Stop);
        await client.Keyspace(keyspace).PutAsync("sale", value, cancellation: Stop);
        return await Site.EnterAsync([shared.Cluster.Gateway("hub")], mayWrite: true);
    }
}
