using System.Text.RegularExpressions;
using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: "docker compose up" gives a cluster that a browser and qs can use, with the data of the released file.
/// Method: Docker Compose builds the Dockerfile and runs it with Podman. The browser and qs use the published ports.
/// </summary>
public sealed partial class ComposeTests : IAsyncDisposable
{
    private const string Image = "localhost/quicksilver:compose-tests";

    private readonly ComposeHost _host = new(Stop);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Up_serves_a_browser_and_qs_and_keeps_the_data_of_the_released_file()
    {
        await _host.StartAsync();
        await UseStandInsAsync();
        await _host.FillBuildCacheAsync();
        await WriteWithReleasedFileAsync();

        await using (var up = _host.StartCompose("up"))
        {
            await up.WaitForOutputAsync("The dashboard is at", Stop);
            await up.WaitForOutputAsync("eu-0 is ready", Stop);
            Assert.Equal("released", await QsAsync("get old key --gateway 127.0.0.1:30001"));
            await CheckNodesAsync();
            await WriteInBrowserAsync(up.Output, 8090, "first");
            Assert.Contains("hub-0", await QsAsync("status --gateway 127.0.0.1:30001"), StringComparison.Ordinal);
            await FollowGuideAsync();

            // The address is still on the screen.
            TestContext.Current.TestOutputHelper!.WriteLine(up.Output + up.Errors);
            Assert.InRange(up.Output.AsSpan(Address().Match(up.Output).Index).Count('\n'), 1, 20);
            await up.SignalAsync(2, Stop);
            Assert.Equal("0\n0\n0", await _host.ComposeAsync("ps --all --format {{.ExitCode}}"));
        }

        // After a reboot, containers start in any order. Podman gives each a new IP address.
        foreach (var service in new[] { "dashboard", "eu", "hub" })
        {
            await _host.ComposeAsync($"up -d --no-deps {service}");
        }

        await CheckNodesAsync();
        await WriteInBrowserAsync(await _host.ComposeAsync("logs dashboard"), 8090, "second");
        await _host.ComposeAsync("up -d --no-deps --force-recreate hub");
        await CheckNodesAsync();
        await WriteInBrowserAsync(await _host.ComposeAsync("logs dashboard"), 8090, "third");
        await ChangePortsAsync();
    }

    private async Task UseStandInsAsync()
    {
        await BaseImageStandIns.BuildAsync();
        _host.Variables["COMPOSE_FILE"] = "compose.yaml:" + _host.Write("stand-ins.yaml", $$"""
            services:
              hub:
                image: {{Image}}
                build:
                  network: host
                  args: { SDK_IMAGE: "{{BaseImageStandIns.Sdk}}", RUNTIME_IMAGE: "{{BaseImageStandIns.Runtime}}" }
              eu: { image: "{{Image}}" }
              dashboard: { image: "{{Image}}" }
            """);
    }

    /// <summary>Leaves its containers running, as a user would.</summary>
    private async Task WriteWithReleasedFileAsync()
    {
        using var release = new TempDirectory();
        Releases.Extract(Releases.Last, release.Path);
        var file = release.Sub("infra/compose/compose.yaml");
        _host.Variables["QUICKSILVER_IMAGE"] = Image;
        await _host.ComposeAsync($"-f {file} up -d");
        await QsAsync("keyspace create old");
        await QsAsync("put old key released --gateway 127.0.0.1:30001");
    }

    private async Task WriteInBrowserAsync(string log, int port, string value)
    {
        var address = new Uri(Address().Matches(log)[^1].Value);
        Assert.Equal($"127.0.0.1:{port}", address.Authority);
        await using var browser = await Chromium.LaunchAsync(_host.Wrap);
        var page = await BrowserPage.OpenAsync(browser, address, Stop);
        await page.SeeAsync("in sync");
        await page.GoAsync("/keyspaces/old/key/key");
        await page.TypeAsync("Value as Text", value);
        await page.ClickAsync("Save");
        await page.SeeAsync("Saved as revision");
        Assert.Equal(value, await QsAsync("get old key"));

        // These pages connect to the addresses that the nodes announce.
        await page.GoAsync("/regions/eu");
        await page.SeeAsync("eu-0");
        await page.GoAsync("/verify");
        await page.SeeAsync("Verify that all nodes have the same data");
        await page.RunAsync("document.querySelector('main button.main').click()");
        await page.SeeAsync("All 2 nodes have the same data.");
    }

    private async Task CheckNodesAsync()
    {
        await QsAsync("put old probe value --gateway 127.0.0.1:30001");
        await _host.RetryAsync(HostPrograms.Qs, "status");
        Assert.Contains("equal: 2 nodes", await QsAsync("verify"), StringComparison.Ordinal);
    }

    private async Task FollowGuideAsync()
    {
        const string Program = "docker compose ";
        var commands = Document.Read("docs/compose.md").Blocks().SelectMany(block => block.Lines)
            .Where(line => line.StartsWith($"{Program}exec ", StringComparison.Ordinal));
        foreach (var command in commands)
        {
            await _host.ComposeAsync(command[Program.Length..]);
        }

        Assert.Equal("on", await QsAsync("get flags checkout"));
        Assert.Contains("equal: 2 nodes", await _host.ComposeAsync("exec eu qs verify"), StringComparison.Ordinal);
    }

    private async Task ChangePortsAsync()
    {
        _host.Variables["QUICKSILVER_HUB_HTTP_PORT"] = "9080";
        _host.Variables["QUICKSILVER_EU_HTTP_PORT"] = "9081";
        _host.Variables["QUICKSILVER_DASHBOARD_PORT"] = "9090";
        await using var up = _host.StartCompose("up");
        await up.WaitForOutputAsync("The dashboard is at", Stop);
        await CheckNodesAsync();
        await WriteInBrowserAsync(up.Output, 9090, "fourth");
        await _host.RunAsync(Needs.Program("curl", "curl"), "-fsS --fail-early http://127.0.0.1:908[0-1]/healthz/ready");

        var published = (await _host.ComposeAsync("ps --format '{{range .Publishers}}{{.URL}}:{{.PublishedPort}} {{end}}'"))
            .Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal);
        Assert.Equal(["127.0.0.1:30000", "127.0.0.1:30001", "127.0.0.1:9080", "127.0.0.1:9081", "127.0.0.1:9090"], published);
    }

    private Task<string> QsAsync(string line) => _host.RunAsync(HostPrograms.Qs, $"{line} --timeout 60");

    [GeneratedRegex(@"(?<=The dashboard is at )\S+")]
    private static partial Regex Address();

    public ValueTask DisposeAsync() => _host.DisposeAsync();
}
