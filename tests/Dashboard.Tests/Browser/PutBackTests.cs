using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: what a person deletes or overwrites comes back as it was, at any size. Method: a real browser on a secured cluster, after which
/// a client reads the key.
/// </summary>
[Collection(nameof(CompanySite))]
public sealed class PutBackTests(CompanySite company, Browser browser)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    [InlineData(100 << 10)]
    [InlineData(3 << 20)]
    public async Task A_deleted_key_of_any_size_comes_back_with_its_expiry_and_its_metadata(int bytes)
    {
        await using var client = Connect();
        var keys = await CreateAsync(client, $"back-{bytes}");
        var value = Encoding.ASCII.GetBytes(new string('v', bytes));
        await keys.PutAsync("k", value, new() { MetadataText = "<b>ticket</b> 7", TimeToLive = TimeSpan.FromHours(1) }, Stop);
        var before = (await keys.GetAsync("k", ReadOptions.Linearizable, Stop))!;
        var page = await company.SignInAsync(browser, "ada:on-call");
        await page.GoAsync($"/keyspaces/back-{bytes}/key/k");
        await page.ClickAsync("Delete");
        await page.SeeAsync("This deletes the key");
        await page.RunAsync("document.querySelector('.editor .danger').click()");
        await page.SeeAsync("by on-call/ada");

        await page.ClickAsync("Put this back");
        await page.ClickAsync("Discard");
        await page.MissAsync("This puts revision");
        await page.ClickAsync("Put this back");
        await page.WaitAsync("document.querySelector('.preview')?.innerText.includes('Metadata: <b>ticket</b> 7')", "the preview");
        await (bytes is 100 or 3 << 20 ? page.CheckLayoutsAsync($"put-back-{bytes}") : Task.CompletedTask);
        await page.ClickAsync("Save");
        await page.SeeAsync("Saved as revision");

        var after = (await keys.GetAsync("k", ReadOptions.Linearizable, Stop))!;
        Assert.True(after.Value.Span.SequenceEqual(value));
        AssertSameExtras(before, after);
        Assert.Equal("on-call/ada", (await keys.History.ReadPageAsync("k", null, 1, Stop)).Versions[0].Principal);
        await page.EndAsync();
    }

    [Fact]
    public async Task An_expired_version_comes_back_only_without_its_expiry_and_can_be_edited_first()
    {
        await using var client = Connect();
        var keys = await CreateAsync(client, "back-late");
        var put = await keys.PutAsync("k", "old", new() { MetadataText = "note", TimeToLive = TimeSpan.FromMilliseconds(1) }, Stop);
        var later = await keys.PutAsync("k", "new", new() { MetadataText = "other", TimeToLive = TimeSpan.FromHours(1) }, Stop);
        var page = await company.SignInAsync(browser, "bo:on-call", 409);
        var refused = await page.RunAsync($$"""
            fetch('api/back/back-late/put', { method: 'POST', headers: { 'X-Quicksilver-Dashboard': '1' },
                body: '{"key":"aw==","version":{{put.Revision.Value}},"seen":{{later.Revision.Value}}}' }).then(answer => answer.text())
            """);
        Assert.Contains("has expired", refused.GetString(), StringComparison.Ordinal);

        await page.GoAsync("/keyspaces/back-late/key/k");
        await page.SeeEditorAsync("Value as Text");
        await page.ClickAsync("Put this back without its expiry");
        await page.SeeAsync("The key will no longer expire.");
        await page.TypeAsync("Value as Text", "edited");
        await page.ClickAsync("Save");
        await page.SeeAsync("by on-call/bo");

        var after = (await keys.GetAsync("k", ReadOptions.Linearizable, Stop))!;
        Assert.Equal(("edited", "note", null), (after.Text, after.MetadataText, after.ExpiresAt));
        await page.EndAsync();
    }

    [Fact]
    public async Task A_flag_comes_back_with_its_expiry_and_its_metadata_and_Undo_takes_both_away_again()
    {
        await using var client = Connect();
        var keys = await CreateAsync(client, "back-flag");
        await keys.PutAsync("sale", "on", new() { MetadataText = "ticket 7", TimeToLive = TimeSpan.FromHours(1) }, Stop);
        var before = (await keys.GetAsync("sale", ReadOptions.Linearizable, Stop))!;
        await keys.PutAsync("sale", "on", cancellation: Stop);
        var page = await company.SignInAsync(browser, "ed:on-call");
        await page.GoAsync("/keyspaces/back-flag/flag/sale");
        await page.WaitAsync("document.querySelectorAll('.history .words').length === 2", "both versions");
        await page.ClickAsync("Put this back");
        await page.ClickAsync("Save");
        await page.SeeAsync("by on-call/ed");
        AssertSameExtras(before, (await keys.GetAsync("sale", ReadOptions.Linearizable, Stop))!);

        await page.ClickAsync("Undo");
        await page.SeeAsync("Undone");
        var after = (await keys.GetAsync("sale", ReadOptions.Linearizable, Stop))!;
        Assert.Equal(("", null), (after.MetadataText, after.ExpiresAt));
        await page.EndAsync();
    }

    [Fact]
    public async Task A_value_of_git_that_is_put_back_is_drift_for_the_next_apply()
    {
        var file = company.Cluster.PathOf("prices.json");
        var input = $"back-git {file} --format appsettings";
        await company.TrustAsync();
        await company.QsAsync("keyspace create back-git");
        foreach (var price in new[] { 12, 13 })
        {
            await File.WriteAllTextAsync(file, $$"""{"Price": {{price}}}""", Stop);
            await company.QsAsync($"apply {input}");
        }

        var page = await company.SignInAsync(browser, "cy:on-call");
        await page.GoAsync("/keyspaces/back-git/key/Price");
        await page.ClickAsync("Put this back");
        await page.ClickAsync("Save");
        await page.SeeAsync("by on-call/cy");

        Assert.Contains("drift", await company.Cluster.RunAsync($"apply {input}", code: 4), StringComparison.OrdinalIgnoreCase);
        Assert.Equal("12\n", await company.Cluster.RunAsync("get back-git Price"));
        await page.EndAsync();
    }

    [Fact]
    public async Task A_deleted_keyspace_comes_back_by_the_command_that_the_page_shows()
    {
        const string Command = "keyspace undelete back-all";
        await company.QsAsync("keyspace create back-all", "put back-all k v");
        var page = await company.SignInAsync(browser, "di:on-call");
        await page.GoAsync("/keyspaces?prefix=back-all");
        await page.ClickAsync("Delete back-all");
        await page.SeeAsync($"qs {Command}");
        await page.CheckLayoutsAsync("delete-keyspace");
        await page.TypeAsync("Type back-all to confirm", "back-all");
        await page.ClickAsync("Delete");
        await page.WaitAsync($"!document.querySelector('dialog') && document.querySelector('.notice').innerText.includes('qs {Command}')", "the notice");

        await company.QsAsync(Command);
        Assert.Equal("v\n", await company.Cluster.RunAsync("get back-all k"));
        await page.EndAsync();
    }

    private static void AssertSameExtras(Entry before, Entry after)
    {
        // The hub counts a time to live from the commit, which is a little later than the request.
        Assert.Equal(before.MetadataText, after.MetadataText);
        Assert.Equal(before.ExpiresAt!.Value, after.ExpiresAt ?? default, Eventually.Deadline);
    }

    /// <summary>A person sees only the versions since they got their rights.</summary>
    private async Task<IKeyspace> CreateAsync(QuicksilverClient client, string keyspace)
    {
        await company.TrustAsync();
        await client.Catalog.CreateAsync(keyspace, cancellation: Stop);
        return client.Keyspace(keyspace);
    }

    private QuicksilverClient Connect()
    {
        var options = new QuicksilverClientOptions
        {
            Gateways = { company.Cluster.Live.Gateway("hub") }, Certificate = company.Cluster.Certificate, Deadline = Eventually.Deadline,
        };
        return new(options, TimeProvider.System, NullLoggerFactory.Instance);
    }
}
