using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: a person finds what they may use, is offered only what they may do, and is never told that a flag is live before it is.
/// Method: stories in a real browser, with a secured cluster and a real sign-in.
/// </summary>
[Collection(nameof(CompanySite))]
public sealed class ProductOwnerTests(CompanySite company, Browser browser)
{
    [Fact]
    public async Task The_owner_of_a_prefix_lands_on_their_flags_and_is_offered_only_what_they_may_do()
    {
        await company.QsAsync(
            "keyspace create shared", "put shared shop/wishlist on", "put shared web/dark off", "put shared billing/invoices on");
        var page = await company.SignInAsync(browser, "ada:team");
        await page.SeeAsync("web/dark");
        await page.WaitAsync("control('shop/wishlist is on') !== undefined && control('web/dark is on') === undefined", "one switch");
        Assert.DoesNotContain("invoices", await page.TextAsync(), StringComparison.Ordinal);
        await page.ClickAsync("Keys");
        await page.ClickAsync("web/");
        await page.ClickAsync("dark");
        await page.SeeAsync("Download");
        Assert.DoesNotContain("Delete", await page.TextAsync(), StringComparison.Ordinal);
        await page.GoAsync("/keyspaces/shared/flag/billing/invoices");
        await page.SeeAsync("You have no right to read this.");

        await page.ClickAsync("Keyspaces");
        await page.SeeAsync("change shop/; read web/\t2\t26 bytes");
        Assert.DoesNotMatch("Delete|features|Overview", await page.TextAsync());
        await page.EndAsync();
    }

    [Fact]
    public async Task A_staged_flag_that_is_saved_as_off_is_shown_as_on_until_it_is_switched_off_everywhere()
    {
        await company.QsAsync(
            "flag on launch sale", "put launch old on", "put launch prod/sale on",
            "rollout set launch --ring - --ring hub --bake 1h --timed --quiet 0");
        var page = await company.SignInAsync(browser, "bo:release");
        await page.GoAsync("/keyspaces/launch.next/flag/sale");
        await page.SeeAsync("Open as a key");
        await page.ClickAsync("sale is on");
        await page.ClickAsync("Save");
        await page.SeeAsync("Readers of 'launch' get this in one ring after another");
        await SeeRingsAsync(page, "Off,On,On");
        await page.SeeAsync("Saved, not live everywhere yet: off for everybody.");
        await page.WaitAsync("/Off in about (60|5.) min/.test(document.body.innerText)", "the time left");

        await page.ClickAsync("Off everywhere now: sale");
        await page.ClickAsync("Switch it off");
        await page.SeeAsync("Switched off in all rings");
        await page.SeeAsync("applications can read them as 'sale': prod/sale.");
        await Eventually.TrueAsync(
            async () => (await page.RunAsync("document.activeElement.innerText.startsWith('Switched off')")).GetBoolean(), "the focus on the result",
            TestContext.Current.CancellationToken);
        Assert.StartsWith("off", await company.Cluster.RunAsync("flag eval launch sale"), StringComparison.Ordinal);

        await company.QsAsync("delete launch.next old", "rollout abort launch");
        await page.ClickAsync("Flags in launch");
        await Task.WhenAll(page.SeeAsync("Deleted, but readers still have it."), page.SeeAsync("Deleted after the hold"));
        await page.ClickAsync("Keyspaces");
        await page.WaitAsync("document.querySelector('.keyspaces .badge.attention')?.textContent === 'held'", "the badge of the hold");
        Assert.DoesNotContain("launch.", await page.TextAsync(), StringComparison.Ordinal);
        await page.EndAsync();
    }

    [Fact]
    public async Task The_kill_switch_needs_the_right_to_steer_and_pushes_no_other_edit_and_a_paused_region_is_not_called_live()
    {
        // A person reads only the past since they have their right.
        await company.TrustAsync();
        await company.QsAsync(
            "flag on features shop/sale", "rollout set features --ring - --ring eu --bake 1h --timed --quiet 1m",
            "flag percent features.next shop/sale 20", "put features.next billing/invoices on",
            "rollout abort features", "replication pause --region eu --for 5m", "keyspace create tick");
        var page = await company.SignInAsync(browser, "cy:product", 403);
        await page.SeeAsync("If it is urgent");
        Assert.DoesNotContain("Off everywhere now", await page.TextAsync(), StringComparison.Ordinal);
        var refused = await page.RunAsync("""
            fetch('api/now/features/off', { method: 'POST', headers: { 'X-Quicksilver-Dashboard': '1' }, body: '{"name":"shop/sale"}' })
                .then(answer => answer.status)
            """);
        Assert.Equal(403, refused.GetInt32());

        await page.ClickAsync("Rollout");
        await page.SeeAsync("On for everybody. → On for 20 % of all users.");
        await page.SeeAsync("A change was stopped");
        Assert.DoesNotMatch("invoices|Resume|Discard|[Aa]borted", await page.TextAsync());
        await company.QsAsync(CompanySite.LetProductSteer);
        await page.GoAsync("/keyspaces/features/flags");
        await page.SeeAsync("Changes do not reach 1 region");
        await page.SeeAsync("by cert:admin");
        await page.ClickAsync("Off everywhere now: shop/sale");
        await page.ClickAsync("Switch it off");
        await page.SeeAsync("Switched off in all rings, but not yet in 1 region.");
        Assert.Equal("""{"id":"shop/sale","enabled":false}""", (await company.Cluster.RunAsync("get features.ring2 shop/sale")).Trim());
        Assert.Matches("false.*20", await company.Cluster.RunAsync("get features.next shop/sale"));
        Assert.Contains("product/cy", await company.Cluster.RunAsync("audit quicksilver.rollouts"), StringComparison.Ordinal);
        await company.QsAsync("replication resume --region eu");

        await page.ClickAsync("Audit");
        await Task.WhenAll(page.SeeAsync("switched off shop/sale"), page.SeeAsync("On for 20 % of all users. → Off for everybody."));
        Assert.DoesNotMatch(@"invoices|features\.", await page.TextAsync());
        await page.EndAsync();
    }

    private static Task SeeRingsAsync(BrowserPage page, string states) =>
        page.WaitAsync($"[...document.querySelectorAll('.pill')].map(one => one.innerText).join() === '{states}'", states);
}
