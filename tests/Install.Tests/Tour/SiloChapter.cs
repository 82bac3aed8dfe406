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
        await company.KeepAsync("silo", company.OpenTerminal().Start(manual.Command(Page, "Quicksilver:Credentials")), "Now listening");
        await company.SeeAsync($"{Site}/shelf/fruit", "{}");

        await company.Operator.RunAsync(manual.Command(Page, "qs put"));
        await company.SeeAsync($"{Site}/shelf/fruit", """{"fruit/apple":"3"}""");
        await ReadAsync();
    }

    public async Task ReadAsync() => Assert.Equal("3", await company.GetAsync($"{Site}/price/fruit/apple"));
}
