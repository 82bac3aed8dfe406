using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: no page shows an error, overflows or is inaccessible. Method: a product owner and an operator open every page during a rollout,
/// wide and narrow, light and dark. The pictures are kept in the directory <c>QS_SCREENSHOTS</c>.
/// </summary>
public sealed class ScreenshotTests(Browser browser)
{
    private const string Faults = "[...document.querySelectorAll('.notice.failed, .lost')].map(one => one.innerText).join()";

    /// <summary>Name, address, and a text that is there when the page has loaded.</summary>
    private static readonly (string, string, string)[] s_ofAll =
    [
        ("keyspaces", "/keyspaces", "rolling out"), ("flag-keyspaces", "/flags", "Choose the keyspace"),
        ("flags", "/keyspaces/features/flags", "by cert:admin"), ("flag", "/keyspaces/features/flag/shop/new-checkout", "On, 50 %"),
        ("plain-flags", "/keyspaces/settings/flags", "by cert:admin"), ("keys", "/keyspaces/settings/keys?prefix=shop/", "Sunday"),
        ("key", "/keyspaces/settings/key/shop/limits", "by cert:admin"), ("watch", "/keyspaces/features/watch", "Waiting for a change"),
        ("staged-key", "/keyspaces/features/key/shop/new-checkout", "An earlier value"), ("rollouts", "/rollouts", "Ring 1 of 2"),
        ("rollout", "/rollouts/features", "is to be"), ("audit", "/audit", "20 → 50"),
    ];

    private static readonly (string, string, string)[] s_ofOperator =
    [
        ("overview", "/", "Worst lag"), ("hub", "/hub", "Free disk"), ("region", "/regions/eu", "Pause"),
        ("node", "/regions/eu/eu", "Version"), ("verify", "/verify", "Reads all data"), ("rights", "/rights", "Issuers"),
        ("readers", "/keyspaces/features/readers", "qs readers"), ("table", "/keyspaces/tenants/keys", "by cert:admin"),
        ("row", "/keyspaces/tenants/key/shop-007.example", "by cert:admin"),
    ];

    [Fact(Explicit = true)]
    public async Task No_page_shows_an_error_or_overflows()
    {
        await using var company = new CompanySite();
        await company.InitializeAsync();
        await company.TrustAsync();
        await FillAsync(company);
        var faults = new List<string>();

        var owner = await company.SignInAsync(browser, "ada:product");
        await Task.WhenAll(owner.SeeAsync("Ring 1 of 2"), owner.SeeAsync("by cert:admin"));
        await owner.ClickAsync("If it is urgent");
        await TakeAsync(owner, "owner-may-not-steer", "the right to steer");
        await owner.ClickAsync("Close");
        await company.QsAsync(CompanySite.LetProductSteer);
        await VisitAsync(owner, "owner", [.. s_ofAll, ("no-right", "/hub", "no right")]);
        await owner.GoAsync("/keyspaces/features/flag/shop/wishlist");
        await owner.TypeAsync("Percentage of shop/wishlist", "25");
        await TakeAsync(owner, "owner-draft", "With your change");
        await owner.ClickAsync("Save");
        await TakeAsync(owner, "owner-saved", "Readers of");
        await owner.GoAsync("/keyspaces/features/flags");
        await owner.SeeAsync("by product/ada");
        await owner.ClickAsync("Off everywhere now: shop/sale");
        await TakeAsync(owner, "owner-off-question", "Switch it off");
        await owner.ClickAsync("Switch it off");
        await TakeAsync(owner, "owner-off", "Switched off in all rings.");

        var onCall = await company.SignInAsync(browser, "bo:on-call");
        await VisitAsync(onCall, "operator", [.. s_ofAll, .. s_ofOperator]);
        await onCall.EndAsync();
        await company.QsAsync("replication pause --region eu --for 5m", "keyspace create tick", "rollout abort features");
        await owner.SeeAsync("after the hold");
        await TakeAsync(owner, "owner-held-and-paused", "Changes do not reach");
        await owner.EndAsync();

        var stranger = await browser.VisitAsync(company.Root);
        await TakeAsync(stranger, "sign-in", "Sign in with company");
        await stranger.EndAsync();
        Assert.True(faults.Count == 0, string.Join('\n', faults));

        async Task VisitAsync(BrowserPage page, string who, (string, string, string)[] views)
        {
            foreach (var (name, address, text) in views)
            {
                // The text must not be that of the page before.
                await page.GoAsync(address);
                await page.ReloadAsync();
                await TakeAsync(page, $"{who}-{name}", text);
            }
        }

        async Task TakeAsync(BrowserPage page, string name, string text)
        {
            await page.SeeAsync(text);
            await page.WaitAsync("!/(Reading|Comparing|Asking.*) …/.test(document.body.innerText)", $"all of {name}");
            await page.CheckLayoutsAsync(name);
            faults.AddRange((await page.RunAsync(Faults)).GetString() is { Length: > 0 } fault ? [$"{name}: {fault}"] : []);
        }
    }

    private static Task FillAsync(CompanySite company)
    {
        // A space would end the argument.
        static string Escape(string text) => string.Join(@"\u0020", text.Split());
        static string Flag(string name, bool isOn, string about) =>
            $$"""put features {{name}} {"enabled":{{(isOn ? "true" : "false")}},"description":"{{Escape(about)}}"}""";
        string[] plans = ["free", "team", "pro"];
        var rows = Enumerable.Range(1, 600).Select(i => $"shop-{i:000}.example,https://pool-{i % 7}.example,{plans[i % 3]},{i * 37 % 250}");
        var tenants = company.Cluster.PathOf("tenants.csv");
        File.WriteAllLines(tenants, rows.Prepend("host,origin,plan,seats"));
        return company.QsAsync(
            "keyspace create tenants", $"import tenants {tenants} --key-column host",
            Flag("shop/new-checkout", true, "One-page checkout"), Flag("shop/sale", true, "Winter sale prices"),
            Flag("shop/wishlist", true, "Save items for later"), Flag("shop/gift-cards", false, "Pay with a gift card"),
            Flag("web/dark-mode", true, "Dark theme"), Flag("billing/invoices", true, "Invoices as PDF"),
            "flag percent features shop/new-checkout 10", "keyspace create settings", "put settings shop/closed-on Sunday",
            "put settings shop/open true", """put settings shop/limits {"basket":{"items":20},"currency":"EUR"}""",
            "rollout set features --ring eu --ring hub --bake 30m --timed --quiet 0", "flag percent features.next shop/new-checkout 50",
            """put settings shop/limits {"basket":{"items":50},"currency":"EUR"}""");
    }
}
