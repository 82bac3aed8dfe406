namespace Quicksilver.Install.Tests.Tour;

/// <summary>The sample with a silo, on the oldest supported version of Orleans, reads and follows prices in its grains.</summary>
internal sealed class SiloChapter(Company company)
{
    private const string Page = "docs/orleans.md";
    private const string Site = "http://127.0.0.1:5010";

    public async Task RunAsync()
    {
        var manual = company.Manual;
        company.CopySample("OrleansSilo");
        await company.Operator.RunAsync(manual.Command(Page, "qs keyspace create"), manual.Command(Page, "qs access add"));
        await company.KeepAsync("silo", company.OpenTerminal().Start(manual.Command(Page, "Credentials=")), "Now listening");
        await company.SeeAsync($"{Site}/shelf/fruit", "{}");

        await company.Operator.RunAsync(manual.Command(Page, "qs put"));
        await company.SeeAsync($"{Site}/shelf/fruit", """{"fruit/apple":3}""");
        await ReadAsync();
        await StopBadPriceAsync();
        await ReadAsync();
    }

    /// <summary>The silo is the only reader of the keyspace, and has started before it is staged.</summary>
    private async Task StopBadPriceAsync()
    {
        var manual = company.Manual;
        await company.Operator.RunAsync(manual.Command(Page, "qs rollout set"));
        await company.Operator.SeeAsync(manual.Command(Page, "qs readers"), "prices.ring1", " healthy");

        await company.Operator.RunAsync(manual.Command(Page, "apple three"));
        var (code, said) = await company.Operator.TryAsync(manual.Command(Page, "qs rollout wait"));
        Assert.True(code == 4 && said.Contains("fruit/apple", StringComparison.Ordinal), said);
        Assert.DoesNotContain("three", await company.Operator.RunAsync("qs history prices.ring2 fruit/apple"), StringComparison.Ordinal);
        await company.SeeAsync($"{Site}/shelf/fruit", """{"fruit/apple":3}""");
        await company.Operator.RunAsync(manual.Block(Page, "qs rollout discard"));
    }

    public async Task ReadAsync() => Assert.Equal("3", await company.GetAsync($"{Site}/price/fruit/apple"));
}
