using System.Globalization;
using Quicksilver.Client;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: a product owner manages flags without JSON, and loses neither their own input nor the change of another user. Method: stories in
/// a real browser, with a cluster in this process.
/// </summary>
public sealed class FlagPageTests(Browser browser, SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_new_flag_is_given_to_a_group_and_10_percent_from_next_Monday_and_then_tried_and_undone()
    {
        var today = TimeProvider.System.GetUtcNow().Date;
        var monday = today.AddDays(8 - (int)today.DayOfWeek);
        string Monday(string format) => monday.ToString(format, CultureInfo.InvariantCulture);
        await using var client = shared.Cluster.Connect("hub");
        await client.Catalog.CreateAsync("board-owner", cancellation: Stop);
        var flags = client.Keyspace("board-owner");
        await flags.PutAsync("Search", "on", cancellation: Stop);
        async Task<string> ReadAsync() => (await flags.GetAsync("checkout", ReadOptions.Linearizable, Stop))!.Text;
        await using var site = await EnterAsync(mayWrite: true);
        var page = await browser.EnterAsync(site);
        await page.MoveToAsync("Asia/Tokyo");
        await page.ClickAsync("Flags");
        await page.ClickAsync("board-owner");
        await page.ClickAsync("New flag");
        await page.TypeAsync("Name", "search");
        await page.ClickAsync("Create");
        await page.SeeAsync("The flag 'Search' exists already.");
        await page.TypeAsync("Name", "checkout");
        await page.ClickAsync("Create");
        await page.SeeAsync("In your time zone, Asia/Tokyo.");
        var created = await ReadAsync();

        await page.ClickAsync("checkout is on");
        await page.TypeAsync("Percentage of checkout", "10");
        await page.ClickAsync("Add a group");
        await page.TypeAsync("Name of group 1", "<b>staff</b>");
        await page.PressAsync("From", Monday("MMddyyyy"));
        await page.SeeAsync("From needs a whole date and a time of day.");
        await page.PressAsync("From", "0900A");
        await page.SeeAsync(
            $"From Monday, {Monday("d MMMM yyyy")}, 09:00 UTC+09:00: on for the group <b>staff</b> and 10 % of the other users.");

        await page.TypeAsync("User", "ada");
        await page.TypeAsync("Groups", "<b>staff</b>");
        await page.ClickAsync("Try this user");
        await SeeOutcomesAsync(page, ".outcomes", "off,off");
        await page.PressAsync("When (empty for now)", Monday("MMddyyyy") + "0900A");
        await page.ClickAsync("Try this user");
        await SeeOutcomesAsync(page, ".outcomes", "off,on");
        Assert.Equal(created, await ReadAsync());

        await page.ClickAsync("Save");
        await page.SeeAsync("Saved as revision");
        await SeeOutcomesAsync(page, ".outcomes", "on");
        Assert.Contains($"{Monday("yyyy-MM-dd")}T00:00:00", await ReadAsync(), StringComparison.Ordinal);
        await page.ClickAsync("Undo");
        await page.SeeAsync("Undone");
        await SeeOutcomesAsync(page, ".outcomes", "off");
        Assert.Equal(created, await ReadAsync());

        await page.WaitAsync("/10 % of the other users/.test(document.querySelector('.history').innerText)", "the undone version in words");
        await page.WaitAsync("document.querySelectorAll('.history .words').length === 3", "all versions");
        await page.ClickAsync("Put this back");
        await page.WaitAsync("control('From').value.endsWith('T09:00') && control('Save') !== undefined", "the old version as a draft");
        await page.EndAsync();
    }

    [Fact]
    public async Task A_conflict_in_the_list_keeps_both_changes_and_a_reader_can_only_try_a_user()
    {
        const string Sale = """
            {"description":"<b>Big</b> sale","enabled":true,"ticket":12345678901234567890,
             "conditions":{"client_filters":[{"name":"Microsoft.TimeWindow","parameters":{"Start":"2099-01-02T00:00:00Z"}}]}}
            """;
        await using var client = shared.Cluster.Connect("hub");
        await client.Catalog.CreateAsync("board-flags", cancellation: Stop);
        var flags = client.Keyspace("board-flags");
        await flags.PutAsync("sale", Sale, cancellation: Stop);
        await flags.PutAsync("word", "on", cancellation: Stop);
        await flags.PutAsync("broken", """{"enabled":true""", cancellation: Stop);
        await flags.PutAsync("wishlist", "{ // since May\n\"enabled\": true }", cancellation: Stop);
        await using var site = await EnterAsync(mayWrite: true);
        var page = await browser.EnterAsync(site, "/keyspaces/board-flags/flags", allowed: [412, 422]);
        await page.SeeAsync("<b>Big</b> sale");
        await page.SeeAsync("It is not valid JSON");
        await page.TypeAsync("Percentage of sale", "101");
        await page.SeeAsync("a number from 0 to 100");
        await page.TypeAsync("Percentage of sale", "50");
        await page.WaitAsync(
            "/With your change\\s+Off for everybody.\\s+From .* January 2099.*: on for 50 % of all users/.test(document.body.innerText)",
            "a percentage within the schedule");

        await flags.PutAsync("sale", Sale.Replace("Big", "Winter", StringComparison.Ordinal), cancellation: Stop);
        await page.RunAsync("control('Save')?.click()");
        await page.SeeAsync("your change was not saved");
        await page.ClickAsync("Keep my changes");
        await page.ClickAsync("Save");
        await page.SeeAsync("by operator");
        var saved = (await flags.GetAsync("sale", ReadOptions.Linearizable, Stop))!.Text;
        Assert.All(["Winter", "12345678901234567890", "\"DefaultRolloutPercentage\":50"],
            part => Assert.Contains(part, saved, StringComparison.Ordinal));

        Assert.Equal(0, (await shared.Cluster.QsAsync("hub", "guard", "set", "board-flags", "--valid-json", "--yes")).ExitCode);
        await page.ClickAsync("word is on");
        await page.ClickAsync("Save");
        await page.SeeAsync("refuses this");
        await page.MissAsync("may have happened");
        await page.MissAsync("--override-guard");
        await page.ClickAsync("Override the guard");
        await page.MissAsync("With your change");

        await page.ClickAsync("Switch off broken");
        await page.ClickAsync("Save");
        await page.MissAsync("It is not valid JSON");
        await page.EndAsync();

        await using var reader = await EnterAsync(mayWrite: false);
        page = await browser.EnterAsync(reader, "/keyspaces/board-flags/flags", width: 390, isDark: true);
        await page.ClickAsync("Try a user");
        await page.TypeAsync("User", "<i>bob</i>");
        await page.ClickAsync("Try this user");
        await SeeOutcomesAsync(page, "td.outcome", "off,off,on,off");
        await page.TypeAsync("Find flags", "HLIS");
        await SeeOutcomesAsync(page, "td.outcome", "on");
        Assert.Equal(0, (await page.RunAsync("document.querySelectorAll('.flags input, .flags button, .flags i').length")).GetInt32());
        await page.EndAsync();
    }

    private static Task SeeOutcomesAsync(BrowserPage page, string place, string outcomes) =>
        page.WaitAsync($"[...document.querySelectorAll('{place} b')].map(one => one.innerText).join() === '{outcomes}'",
            $"the results {outcomes}");

    private Task<Site> EnterAsync(bool mayWrite) =>
        Site.EnterAsync([shared.Cluster.Gateway("hub")], mayWrite, new StagedView(["eu", "us"]));
}
