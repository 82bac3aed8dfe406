using System.Net;
using System.Net.Http.Json;
using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: <c>qs dashboard</c> runs with a token, and has its rights. Method: the program, at the HTTP port of a region.</summary>
public sealed class OwnDashboardTests(IssuerCluster cluster) : IClassFixture<IssuerCluster>
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_dashboard_with_a_token_does_what_its_principal_may_and_follows_a_change_of_rights()
    {
        string[] lines =
        [
            "keyspace create shop", "keyspace create hidden", "put shop open yes", "access trust own --issuer idp --claim sub=ada",
            "access grant own --read shop",
        ];
        foreach (var line in lines)
        {
            await cluster.QsAsync(line);
        }

        await using var qs = ChildProcess.Start("Quicksilver.Cli", "qs",
        [
            "dashboard", "--write", "--write-access", "--port", $"{Ports.Free()}", "-g", $"127.0.0.1:{cluster.Live.HttpPort("eu")}", "--no-browser",
            "--token-file", cluster.Save(cluster.Issuer.Sign("ada")), "--authorities", cluster.Authorities, "--timeout", "60",
        ]);
        await qs.WaitForOutputAsync("Ctrl-C", Stop);
        var address = new Uri(Regex.Match(qs.Output, @"http://\S+").Value);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = address };
        (await http.PostAsJsonAsync("/signin", new { ticket = address.Fragment[1..] }, Stop)).EnsureSuccessStatusCode().Dispose();

        await SeeAsync("/v1/shop/open", "^yes$");
        await SeeAsync("/api/keyspaces", "^(?!.*hidden).*shop");
        await SeeAsync("/api/overview", "needs the right --operate");

        await cluster.QsAsync("access grant own --maintain");
        await SeeAsync("/api/regions/hub", "leader");
        await SeeAsync("/api/everywhere/shop/open", "\"eu\".*\"sameAsHub\":true");
        await SeeAsync("/api/everywhere/hidden/open", "may not read");
        http.DefaultRequestHeaders.Add("X-Quicksilver-Dashboard", "1");
        using var resumed = await http.PostAsJsonAsync("/api/replication/resume", new { region = "eu" }, Stop);
        Assert.Equal(HttpStatusCode.NoContent, resumed.StatusCode);
        Assert.True(cluster.Log.Has("""{"by":"own/ada","asked":"resume","""));

        await cluster.QsAsync("access grant own --access");
        await SeeAsync("/api/access", "\"principals\":.*\"own\"");

        async Task SeeAsync(string path, string pattern)
        {
            var text = "";
            await Eventually.TrueAsync(
                async () =>
                {
                    using var answer = await http.GetAsync(path, Stop);
                    return Regex.IsMatch(text = await answer.Content.ReadAsStringAsync(Stop), pattern);
                },
                $"'{pattern}' at {path}", Stop, found: () => text);
        }
    }
}
