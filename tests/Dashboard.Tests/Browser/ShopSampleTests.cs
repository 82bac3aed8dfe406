using Quicksilver.Grains.Tests;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>Goal: the sample does what its README says. Method: its process and its commands, at a cluster in this process, seen in a real browser.</summary>
public sealed class ShopSampleTests(Browser browser)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task The_shop_follows_its_settings_its_flag_and_its_route()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        var address = $"http://127.0.0.1:{Ports.Free()}";
        var blocks = Document.All.Single(page => page.Path == "samples/Shop/README.md").Blocks().Where(block => block.Language == "sh").ToList();
        await RunAsync(blocks[0]);
        await cluster.QsAsync("hub", "put", "shop", "ReverseProxy/Clusters/warehouse/Destinations/main/Address", $"{address}/warehouses/north/");
        await cluster.LevelAsync("eu", Stop);
        await using var shop = ChildProcess.Start("Shop", "Shop", ["--urls", address, $"--ConnectionStrings:quicksilver=http://127.0.0.1:{cluster.HttpPort("eu")}"]);
        await shop.WaitForOutputAsync("Application started", Stop);

        using var http = new HttpClient();
        var users = new List<(string Name, string Page)>();
        for (var i = 0; i < 40; i++)
        {
            // One after the other: they share the cookie of the client.
            users.Add(($"u{i}", await http.GetStringAsync(new Uri($"{address}/sign-in?user=u{i}"), Stop)));
        }

        var withB = users.Where(user => user.Page.Contains("Add to cart", StringComparison.Ordinal)).ToList();
        Assert.InRange(withB.Count, 10, 30);

        var page = await browser.OpenAsync(new($"{address}/sign-in?user={withB[0].Name}"));
        await SeeAsync("Fresh coffee", "12.50 EUR", "Add to cart", "north warehouse");
        await RunAsync(blocks[1]);
        await SeeAsync("Half price today", "Buy now", "south warehouse");

        await cluster.QsAsync("us", "put", "shop", "Shop/Banner", "<b>only text</b>");
        await SeeAsync("<b>only text</b>");
        await cluster.StopAsync("eu");
        await page.ReloadAsync();
        await SeeAsync("<b>only text</b>", "south warehouse");
        await page.EndAsync();

        Task SeeAsync(params string[] texts) => Task.WhenAll(texts.Select(page.SeeAsync));

        async Task RunAsync(DocumentBlock block)
        {
            foreach (var words in block.Commands().Select(command => DocumentBlock.Words(command).ToArray()).Where(words => words[0] == "qs"))
            {
                var run = await cluster.QsAsync("hub", [.. words[1..].Select(Here)]);
                Assert.True(run.ExitCode == 0, run.Errors);
            }
        }

        string Here(string word) => word.StartsWith("samples/", StringComparison.Ordinal) ? Repository.PathOf(word) : word.Replace("http://127.0.0.1:5000", address, StringComparison.Ordinal);
    }
}
