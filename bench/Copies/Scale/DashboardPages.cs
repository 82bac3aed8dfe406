using System.Text.RegularExpressions;
using PuppeteerSharp;
using Quicksilver.Testing;
using static Quicksilver.Copies.ScaleCluster;

namespace Quicksilver.Copies;

/// <summary>Measures how long pages take to open. The dashboards of two checkouts show the same cluster, and take turns.</summary>
internal sealed class DashboardPages(string earlier, string directory, int pairs, CancellationToken stop)
{
    private const int Keys = 100_000;
    private const int Regions = 330;
    private const int WarmUpPairs = 10;

    public async Task RunAsync()
    {
        await using var browser = await Chromium.LaunchAsync();
        await MeasureKeysAsync(browser);
        await MeasureRegionsAsync(browser);
    }

    private async Task MeasureKeysAsync(IBrowser browser)
    {
        await using var cluster = await StartAsync();
        await cluster.QsAsync(["import", Keyspace, "-"], input: file => FarJobs.Rows.Write(file, 0, Keys));

        // An earlier dashboard searches only the first half of the keys.
        var key = Enumerable.Range(0, Keys).Select(i => JsonRows.Key(i)).Order(StringComparer.Ordinal).ElementAt(Keys / 4);
        const string HasValues = "document.querySelector('main tbody')?.textContent.includes('origins.example')";
        const string HasEditor = """
            [...document.querySelectorAll('main *')].some(one => `${one.shadowRoot?.textContent ?? one.value}`.includes('origins.example'))
            """;
        await CompareAsync(
            browser, cluster,
            new View("list of keyspaces", "/keyspaces", "document.querySelector('main tbody a')"),
            new View("list of keys", $"/keyspaces/{Keyspace}/keys?prefix=host/", HasValues),
            new View("search for a name", $"/keyspaces/{Keyspace}/keys?find={key}", HasValues),
            new View("one key", $"/keyspaces/{Keyspace}/key/{key}", HasEditor),
            new View("audit", "/audit", "document.querySelector('main tbody')?.textContent.includes('host/')"));
    }

    private async Task MeasureRegionsAsync(IBrowser browser)
    {
        await using var cluster = await StartAsync();
        List<Leaves.Leaf> regions = [];
        try
        {
            await ManyRegions.StartAsync(regions, Regions, cluster.Gateway, directory, stop);
            var isShown = $"document.querySelector('#regions')?.textContent === '{Regions} regions'";
            await CompareAsync(browser, cluster, new View($"overview of {Regions} regions", "/", isShown));
        }
        finally
        {
            await Task.WhenAll(regions.Select(region => region.DisposeAsync().AsTask()));
        }
    }

    private async Task<ScaleCluster> StartAsync()
    {
        var cluster = new ScaleCluster(Repository.PathOf(), directory, [], stop, hasTls: false);
        await cluster.StartAsync(Hub);
        await cluster.QsAsync(["keyspace", "create", Keyspace]);
        return cluster;
    }

    private async Task CompareAsync(IBrowser browser, ScaleCluster cluster, params View[] views)
    {
        await using var current = StartDashboard(Repository.PathOf(), cluster);
        await using var other = StartDashboard(earlier, cluster);
        Tab[] tabs = [await SignInAsync(browser, current), await SignInAsync(browser, other)];
        foreach (var view in views)
        {
            List<double[]> times = [];
            for (var pair = 0; pair < WarmUpPairs + pairs; pair++)
            {
                var first = pair % 2;
                times.Add(new double[2]);
                times[^1][first] = await OpenAsync(tabs[first], view);
                times[^1][1 - first] = await OpenAsync(tabs[1 - first], view);
            }

            double Quartile(int quartile, Func<double[], double> of) => times.Skip(WarmUpPairs).Select(of).Order().ElementAt(pairs * quartile / 4);
            double Ratio(int quartile) => Quartile(quartile, pair => pair[0] / pair[1]);
            Console.WriteLine(
                $"{view.Name}: {Quartile(2, pair => pair[0]):0} ms, earlier {Quartile(2, pair => pair[1]):0} ms, "
                + $"ratio {Ratio(2):0.00} (quartiles {Ratio(1):0.00} to {Ratio(3):0.00})");
        }
    }

    private static ChildProcess StartDashboard(string checkout, ScaleCluster cluster) => ChildProcess.StartFile(
        QsOf(checkout), ["dashboard", "--write", "--no-browser", "--gateway", cluster.Gateway],
        new Dictionary<string, string> { ["QUICKSILVER_LOGIN"] = "off" });

    private async Task<Tab> SignInAsync(IBrowser browser, ChildProcess dashboard)
    {
        await dashboard.WaitForOutputAsync("/#", stop);
        var address = Regex.Match(dashboard.Output, @"(http\S+)#\S+");
        var page = await (await browser.CreateBrowserContextAsync()).NewPageAsync();
        await page.SetViewportAsync(new() { Width = 1440, Height = 900 });
        await page.GoToAsync(address.Value);
        await page.WaitForSelectorAsync("header nav");
        await page.GoToAsync("about:blank");
        return new(page, address.Groups[1].Value);
    }

    /// <summary>Returns the milliseconds from the start of the navigation until the content has been laid out.</summary>
    private async Task<double> OpenAsync(Tab tab, View view)
    {
        var script = await tab.Page.EvaluateExpressionOnNewDocumentAsync($$"""
            window.shownAt = new Promise(function look(resolve) {
                if ({{view.IsShown}}) {
                    document.body.getBoundingClientRect();
                    resolve(performance.now());
                } else {
                    setTimeout(() => look(resolve));
                }
            });
            """);
        await tab.Page.GoToAsync($"{tab.Root}#{view.Address}");
        var time = await tab.Page.EvaluateExpressionAsync<double>("shownAt").WaitAsync(TimeSpan.FromMinutes(1), stop);
        await tab.Page.RemoveScriptToEvaluateOnNewDocumentAsync(script.Identifier);
        await tab.Page.GoToAsync("about:blank");

        // Requests that the page has left behind must not slow the other dashboard down.
        await Task.Delay(150, stop);
        return time;
    }

    private sealed record Tab(IPage Page, string Root);

    /// <param name="IsShown">A script that is true once the page shows its content.</param>
    private sealed record View(string Name, string Address, string IsShown);
}
