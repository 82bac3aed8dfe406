using System.Text;
using Quicksilver.Cluster;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>Goal: whoever is on call is not misled, and finds a change. Method: stories in a real browser.</summary>
public sealed class NightTests(Browser browser, SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_silent_region_is_not_known_and_its_advice_is_in_the_page()
    {
        var view = new StagedView(["eu", "us"], gateways: _ => ["10.0.0.1:30000"]);
        var silent = OverviewSummary.Silence(view.Overview.Regions[0] with { Age = TimeSpan.FromMinutes(3) });
        view.Overview = view.Overview with { Regions = [silent, view.Overview.Regions[1]], Problems = silent.Problems };
        await using var site = await Site.StartAsync([shared.Cluster.Gateway("hub")], view: view, change: options =>
            (options.ClusterName, options.Connection) = ("<production>", new() { ["--certificate"] = "/my keys/a.pem", ["--gateway"] = "h:1" }));
        var page = await browser.EnterAsync(site);

        await page.SeeAsync("<production>");
        await page.SeeAsync("silent for 3 min\tnot known\tnot known\tnot known");
        await page.ClickAsync("Details: No contact with region eu");
        await page.SeeAsync("qs status --gateway 10.0.0.1:30000 --certificate '/my keys/a.pem'");
        await page.ClickAsync("What to do");
        await page.SeeAsync("Impact:");
        await page.CheckLayoutsAsync("silent");
        await page.GoAsync("/manual/troubleshooting/quicksilvernodedown");
        await page.ClickAsync("retire it");
        await page.SeeAsync("Retire a node or a region");

        // Links lead from a guide into the reference, and back.
        await page.GoAsync("/manual/data-sets/");
        await page.WaitAsync("""!!document.querySelector('a[href^="#/manual/reference.import-rules/"]')""", "a link to the reference");
        await page.GoAsync("/manual/reference.import-rules/");
        await page.WaitAsync("""!!document.querySelector('h1#rules-of-export-and-import ~ p a[href^="#/manual/data-sets/"]')""", "a link to the guide");
        await page.EndAsync();
    }

    [Fact]
    public async Task The_audit_finds_parts_of_names_and_a_period_opens_a_transaction_and_exports_text()
    {
        await using var client = shared.Cluster.Connect("hub");
        await client.Catalog.CreateAsync("night-audit", cancellation: Stop);
        var keys = client.Keyspace("night-audit");
        await keys.CommitAsync([], [.. Enumerable.Range(0, 300).Select(i => Mutation.Put($"bulk/{i:000}", "1"u8.ToArray()))], cancellation: Stop);
        var bulk = (await client.Catalog.ReadAuditPageAsync(new() { Keyspace = "night-audit" }, Stop)).Entries[0].CommittedAt;
        await Eventually.TrueAsync(() => TimeProvider.System.GetUtcNow() > bulk.AddMilliseconds(2), "a later time", Stop);
        await Task.WhenAll(Enumerable.Range(0, 1_200).Select(i => keys.PutAsync("later", $"{i}", cancellation: Stop).AsTask()));
        await using var site = await Site.EnterAsync([shared.Cluster.Gateway("hub")], mayWrite: true);
        var page = await browser.EnterAsync(site, "/keyspaces/night-audit/key/%3D1%2B1%3B%3D2%22");
        await page.TypeAsync("Value as Text", "x");
        await page.ClickAsync("Save");
        await page.SeeAsync("by operator");

        await page.GoAsync($"/audit?keyspace=night-audit&until={Uri.EscapeDataString($"{bulk.AddMilliseconds(1):O}")}");
        await page.SeeAsync("and 297 more");
        Assert.DoesNotContain("later", await page.TextAsync(), StringComparison.Ordinal);
        await page.CheckLayoutsAsync("audit");
        await page.ClickAsync("and 297 more");
        await page.SeeAsync("bulk/299");

        await page.GoAsync("/audit?keyspace=night-audit");
        await page.SeeAsync("later");
        await page.TypeAsync("Key", "K/25");
        await page.ClickAsync("Search");
        await page.SeeAsync("and 7 more");
        await page.GoAsync($"/audit?keyspace=night-audit&key=bulk&from={Uri.EscapeDataString($"{bulk.AddMilliseconds(1):O}")}");
        await page.SeeAsync("No change matches.");
        await page.GoAsync("/audit?keyspace=night-audit&principal=OPER");
        await page.SeeAsync("=1+1");

        await page.RunAsync("void (URL.createObjectURL = blob => (blob.text().then(text => document.body.dataset.file = text), 'data:,'))");
        await page.ClickAsync("Export as CSV");
        await page.WaitAsync("document.body.dataset.file", "the file");
        Assert.Matches(
            """"^time,.*\r\n[^,]+,\d+,"operator","night-audit","set","'=1\+1;'=2""",""\r\n$"""", (await page.RunAsync("document.body.dataset.file")).GetString());
        await page.EndAsync();
    }

    [Fact]
    public async Task A_pasted_space_is_pointed_at_and_twins_look_different()
    {
        await using var site = await Site.StartAsync([shared.Cluster.Gateway("hub")], mayWrite: true);
        var page = await browser.EnterAsync(site, "/keyspaces");
        await page.ClickAsync("New keyspace");
        await page.TypeAsync("Name", "Night names");
        await page.ClickAsync("Create");
        await page.SeeAsync("A name has up to 63");
        await page.CheckLayoutsAsync("new-keyspace");
        await page.TypeAsync("Name", "night-names");
        await page.ClickAsync("Create");
        await page.SeeAsync("This keyspace is empty.");
        await using var client = shared.Cluster.Connect("hub");
        foreach (var key in new[] { "Hook", "Limit", "Limit ", "two words", "two\u00a0words" })
        {
            await client.Keyspace("night-names").PutAsync(key, "1", cancellation: Stop);
        }

        await page.ReloadAsync();
        await Task.WhenAll(page.SeeAsync("LimitU+0020"), page.SeeAsync("two words"), page.SeeAsync("twoU+00A0words"));
        await page.TypeAsync("Find keys", "Hook ");
        await page.ClickAsync("Open or create this key");
        await page.SeeAsync("Did you mean Hook?");
        await page.CheckLayoutsAsync("twin");
        await page.EndAsync();
    }

    [Fact]
    public async Task A_list_has_its_filter_its_page_and_its_focus_again()
    {
        await using var client = shared.Cluster.Connect("hub");
        await client.Catalog.CreateAsync("night-list", cancellation: Stop);
        await client.Keyspace("night-list").CommitAsync(
            [], [.. Enumerable.Range(0, 300).Select(i => Mutation.Put($"{(i % 2 == 0 ? "even" : "odd")}-{i:000}", Encoding.UTF8.GetBytes("on")))], cancellation: Stop);
        await using var site = await Site.StartAsync([shared.Cluster.Gateway("hub")], mayWrite: true);
        var page = await browser.EnterAsync(site, "/keyspaces/night-list/flags");
        await page.SeeAsync("even-000");
        await page.PressAsync("/");
        await page.PressAsync("o");
        await page.MissAsync("even-000");
        await page.ClickAsync("Next page");
        await page.ClickAsync("odd-151");
        await page.ClickAsync("Flags in night-list");
        await SeeFocusAsync("odd-151");
        await page.SeeAsync("Page 2");

        await page.GoAsync("/keyspaces/night-list/keys?find=odd");
        await page.ClickAsync("Search further");
        await page.ClickAsync("odd-251");
        await page.SeeAsync("On the command line");
        await page.RunAsync("history.back()");
        await SeeFocusAsync("odd-251");
        await page.EndAsync();

        Task SeeFocusAsync(string link) => Eventually.TrueAsync(
            async () => (await page.RunAsync("document.activeElement.innerText")).GetString() == link, $"the focus on {link}", Stop);
    }
}
