using System.Net;
using Quicksilver.Testing;
using Xunit.v3;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: the first commands of the manual do what it says. Method: the real executables, with what the manual types; one cluster at a time, on ports
/// of its own.
/// </summary>
[TestMethodOrderer(typeof(UnorderedTestMethodOrderer))]
public sealed class DevelopmentClusterTests(DevelopmentProcess cluster) : IClassFixture<DevelopmentProcess>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Health_and_metrics_answer_on_loopback()
    {
        await cluster.StartAsync(Stop);
        using var http = new HttpClient();
        foreach (var region in new[] { "hub", "eu", "us" })
        {
            await Eventually.TrueAsync(
                async () => (await http.GetAsync(new Uri(cluster.Http(region), "/healthz/ready"), Stop)).StatusCode == HttpStatusCode.OK, $"{region} ready", Stop);
            Assert.Equal("live\n", await http.GetStringAsync(new Uri(cluster.Http(region), "/healthz/live"), Stop));
            var metrics = await http.GetStringAsync(new Uri(cluster.Http(region), "/metrics"), Stop);
            Assert.Contains($"quicksilver_revision{{", metrics, StringComparison.Ordinal);
            Assert.Contains("\norleans_", metrics, StringComparison.Ordinal);
            Assert.Contains($"node=\"{region}-0\"", metrics, StringComparison.Ordinal);
            foreach (var other in new[] { "hub", "eu", "us" }.Where(other => other != region))
            {
                Assert.DoesNotContain($"node=\"{other}-0\"", metrics, StringComparison.Ordinal);
            }
        }

        var listeners = Listeners(cluster.Process.Id);
        Assert.True(listeners.Count >= 10, $"{listeners.Count} listeners");
        Assert.All(listeners, address => Assert.True(IPAddress.IsLoopback(address), $"{address}"));
    }

    [Fact]
    [Trait(Tier.Name, Tier.Quick)]
    public async Task The_quick_start_of_the_readme_prints_what_it_shows()
    {
        await using var empty = new DevelopmentProcess();
        await empty.StartAsync(Stop);
        await new ReadmeTour(empty).RunAsync(Document.Read("README.md"), Stop);
    }

    [Fact]
    public async Task The_tour_works_ctrl_c_ends_with_zero_and_the_data_is_there_again()
    {
        Needs.PublicSuffixList();
        Assert.NotEmpty(ReadmeTour.Pages);
        foreach (var page in ReadmeTour.Pages)
        {
            await cluster.StartAsync(Stop);
            Assert.Contains("keyspace create flags", cluster.Process.Output, StringComparison.Ordinal);
            Assert.Contains($"put flags checkout on --gateway {cluster.Gateway("us")}", cluster.Process.Output, StringComparison.Ordinal);
            Assert.Contains($"get flags checkout --gateway {cluster.Gateway("eu")}", cluster.Process.Output, StringComparison.Ordinal);
            await new ReadmeTour(cluster).RunAsync(page, Stop);
            await using (var client = cluster.Connect("us", TimeSpan.FromSeconds(30)))
            {
                await client.Catalog.CreateAsync("flags", cancellation: Stop);
                await client.Keyspace("flags").PutAsync("kept", "yes", cancellation: Stop);
            }

            Assert.Equal(0, await cluster.Process.SignalAsync(2, Stop));
            if (page == ReadmeTour.Pages[0])
            {
                await cluster.StartAsync(Stop);
                await using var client = cluster.Connect("hub", TimeSpan.FromSeconds(30));
                Assert.Equal("yes", (await client.Keyspace("flags").GetAsync("kept", cancellation: Stop))?.Text);
                Assert.Equal(0, await cluster.Process.SignalAsync(15, Stop));
            }

            // The next page begins with an empty cluster.
            cluster.DeleteData();
        }
    }

    /// <summary>What else a start is refused for is told to the caller in the same way: <c>StartTests</c>.</summary>
    [Fact]
    public async Task Production_without_configuration_ends_with_two_and_one_message()
    {
        await using var process = DevelopmentProcess.StartSilo([], new Dictionary<string, string> { ["DOTNET_ENVIRONMENT"] = "Production" });
        Assert.Equal(2, await process.WaitAsync(Stop));
        Assert.Contains("environment Production", Assert.Single(process.Errors.Split('\n', StringSplitOptions.RemoveEmptyEntries)), StringComparison.Ordinal);
    }

    /// <summary>Addresses on which a process listens, from the kernel's tables.</summary>
    private static List<IPAddress> Listeners(int pid)
    {
        var sockets = Directory.EnumerateFiles($"/proc/{pid}/fd")
            .Select(fd => new FileInfo(fd).LinkTarget ?? "")
            .Where(target => target.StartsWith("socket:[", StringComparison.Ordinal))
            .Select(target => target[8..^1]).ToHashSet();
        return
        [
            .. new[] { "/proc/net/tcp", "/proc/net/tcp6" }
                .SelectMany(table => File.ReadLines(table).Skip(1))
                .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
                .Where(fields => fields[3] == "0A" && sockets.Contains(fields[9]))
                .Select(fields => Address(fields[1].Split(':')[0])),
        ];
    }

    private static IPAddress Address(string hex)
    {
        var bytes = Convert.FromHexString(hex);
        for (var i = 0; i < bytes.Length; i += 4)
        {
            Array.Reverse(bytes, i, 4);
        }

        return new(bytes);
    }
}
