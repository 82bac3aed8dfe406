using Quicksilver.Testing;

namespace Quicksilver.Install.Tests.Tour;

/// <summary>The Shop sample runs in both regions with credentials, on the settings that the pipeline has applied.</summary>
internal sealed class ShopChapter(Company company)
{
    public const string Eu = "http://127.0.0.1:5000";
    public const string Us = "http://127.0.0.1:5001";

    private const string Page = "samples/Shop/README.md";

    private Manual Manual => company.Manual;

    public async Task RunAsync()
    {
        company.CopySample("Shop");
        await company.Operator.RunAsync(
            Manual.Command(Page, "create shop-flags"), Manual.Command(Page, "put shop-flags"), Manual.Command(Page, "qs access add"));
        foreach (var (name, node) in new[] { ("shop-eu", "10.1.0.2"), ("shop-us", "10.2.0.1") })
        {
            await company.KeepAsync(name, company.OpenTerminal().Start(Manual.Command(Page, node)), "Now listening");
        }

        await company.SeeAsync(Us, "Fresh coffee");
        await company.SeeAsync($"{Eu}/stock", "north warehouse");

        // The last of them stays signed in.
        var users = 0;
        await Eventually.TrueAsync(
            async () => (await company.GetAsync($"{Eu}/sign-in?user=u{users++}")).Contains("Add to cart", StringComparison.Ordinal),
            "a user with the second variant", TestContext.Current.CancellationToken);

        await company.Operator.RunAsync(Manual.Block(Page, "Half price today"));
        await company.SeeAsync(Us, "Half price today");
        await company.SeeAsync($"{Eu}/stock", "south warehouse");
        await company.SeeAsync(Eu, "Buy now");
        await StopBadPriceAsync();
    }

    private async Task StopBadPriceAsync()
    {
        await company.Operator.RunAsync(Manual.Command(Page, "qs rollout set"));
        await company.Operator.SeeAsync(Manual.Command(Page, "qs readers"), "shop.ring1", "shop.ring2");

        await company.Operator.RunAsync(Manual.Command(Page, "Price 1.25"));
        var waiting = company.Operator.TryAsync(Manual.Command(Page, "qs rollout wait"));
        var wasAtCanary = false;
        await Eventually.TrueAsync(
            async () =>
            {
                Assert.Contains(">12.50 EUR", await company.GetAsync(Us), StringComparison.Ordinal);
                wasAtCanary |= (await company.GetAsync(Eu)).Contains(">1.25 EUR", StringComparison.Ordinal);
                return waiting.IsCompleted;
            },
            "the end of the rollout", TestContext.Current.CancellationToken, ChildProcess.Limit);
        Assert.Equal((4, true), ((await waiting).Code, wasAtCanary));
        await company.SeeAsync(Eu, ">12.50 EUR");

        await company.Operator.RunAsync(Manual.Block(Page, "Price 11.25"));
        await company.SeeAsync(Us, ">11.25 EUR");
    }
}
