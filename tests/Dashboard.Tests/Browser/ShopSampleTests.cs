using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>Goal: the sample does what its README says. Method: its process and its commands, at a cluster in this process, seen in a real browser.</summary>
public sealed class ShopSampleTests(Browser browser)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static List<DocumentBlock> Blocks =>
        [.. Document.All.Single(page => page.Path == "samples/Shop/README.md").Blocks().Where(block => block.Language == "sh")];

    [Fact(Explicit = true)]
    public async Task The_shop_follows_its_settings_its_flag_and_its_route()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        var address = $"http://127.0.0.1:{Ports.Free()}";
        await RunAsync(cluster, Blocks[0], address);
        await cluster.QsAsync("hub", "put", "shop", "ReverseProxy/Clusters/warehouse/Destinations/main/Address", $"{address}/warehouses/north/");
        await using var shop = await StartShopAsync(cluster, "eu", address);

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
        await RunAsync(cluster, Blocks[1], address);
        await SeeAsync("Half price today", "Buy now", "south warehouse");

        await cluster.QsAsync("us", "put", "shop", "Shop/Banner", "<b>only text</b>");
        await SeeAsync("<b>only text</b>");
        await cluster.StopAsync("eu");
        await page.ReloadAsync();
        await SeeAsync("<b>only text</b>", "south warehouse");
        await page.EndAsync();

        Task SeeAsync(params string[] texts) => Task.WhenAll(texts.Select(page.SeeAsync));
    }

    [Fact(Explicit = true)]
    public async Task A_bad_price_stops_at_the_canary_and_its_correction_reaches_both_regions()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        var (eu, us) = ($"http://127.0.0.1:{Ports.Free()}", $"http://127.0.0.1:{Ports.Free()}");
        await RunAsync(cluster, Blocks[0], eu);
        await using var canary = await StartShopAsync(cluster, "eu", eu);
        await using var other = await StartShopAsync(cluster, "us", us);
        await RunAsync(cluster, Blocks[3], eu);
        await Eventually.TrueAsync(
            async () => (await cluster.QsAsync("hub", "readers", "shop")).Output is var readers
                && readers.Contains("shop.ring1", StringComparison.Ordinal) && readers.Contains("shop.ring2", StringComparison.Ordinal),
            "a reader in each ring", Stop);

        var (put, wait) = (ArgumentsOf(Blocks[4], eu)[0], ArgumentsOf(Blocks[4], eu)[1]);
        Assert.Equal(0, (await cluster.QsAsync("hub", put)).ExitCode);
        using var http = new HttpClient();
        await SeeAsync(eu, "1.25");
        var held = await cluster.QsAsync("hub", wait);
        Assert.NotEqual(0, held.ExitCode);
        Assert.Contains("Failing health checks: price.", held.Errors, StringComparison.Ordinal);
        await SeeAsync(eu, "12.50");
        var history = (await cluster.QsAsync("us", "history", "shop.ring2", "Shop/Price")).Output;
        Assert.Contains("12.5", history, StringComparison.Ordinal);
        Assert.DoesNotMatch(@"(?<![\d:])1\.25", history);

        await RunAsync(cluster, Blocks[5], eu);
        await Task.WhenAll(SeeAsync(eu, "11.25"), SeeAsync(us, "11.25"));

        Task SeeAsync(string shop, string price) => Eventually.TrueAsync(
            async () => (await http.GetStringAsync(new Uri(shop), Stop)).Contains($">{price} EUR", StringComparison.Ordinal),
            $"{price} at {shop}", Stop);
    }

    private static async Task<ChildProcess> StartShopAsync(LiveCluster cluster, string region, string address)
    {
        await cluster.LevelAsync(region, Stop);
        var shop = ChildProcess.Start(
            "Shop", "Shop", ["--urls", address, $"--ConnectionStrings:quicksilver=http://127.0.0.1:{cluster.HttpPort(region)}"]);
        try
        {
            await shop.WaitForOutputAsync("Application started", Stop);
            return shop;
        }
        catch
        {
            await shop.DisposeAsync();
            throw;
        }
    }

    private static async Task RunAsync(LiveCluster cluster, DocumentBlock block, string address)
    {
        foreach (var arguments in ArgumentsOf(block, address))
        {
            var run = await cluster.QsAsync("hub", arguments);
            Assert.True(run.ExitCode == 0, run.Errors);
        }
    }

    /// <summary>Of each command of <c>qs</c>, for a shop at this address.</summary>
    private static List<string[]> ArgumentsOf(DocumentBlock block, string address)
    {
        var commands = block.Commands().Select(command => DocumentBlock.Words(command).ToArray()).Where(words => words[0] == "qs");
        return [.. commands.Select(words => words[1..].Select(Here).ToArray())];

        string Here(string word) => word.StartsWith("samples/", StringComparison.Ordinal)
            ? Repository.PathOf(word)
            : word.Replace("http://127.0.0.1:5000", address, StringComparison.Ordinal);
    }
}
