using Quicksilver.Cluster.Tests;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>Goal: a dashboard that is upgraded before its nodes stays usable. Method: today's qs at a hub of version 0.3.</summary>
[Collection(nameof(CompatibilityTests))]
public sealed class ReleasedSignInTests
{
    [Fact(Explicit = true)]
    public async Task Sign_in_says_what_an_old_node_cannot_do_and_keys_still_work()
    {
        using var build = new ReleasedBuild("04-afb51be3");
        using var directory = new TempDirectory();
        var (stop, port, key, users) = (TestContext.Current.CancellationToken, Ports.Free(), new string('k', 32), directory.Sub("users"));
        await File.WriteAllTextAsync(users, $"ada {key}\n", stop);
        await using var cluster = await ProcessCluster.StartAsync(stop, hubs: 1, regions: [], under: _ => build.InPlaceOfNode);
        await using var qs = cluster.StartQs(
            "hub-0", "dashboard", "--port", $"{port}", "--users", users, "--issuer", "company", "--client-id", "dashboard");
        await qs.WaitForOutputAsync("redirect URI", stop);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new($"http://127.0.0.1:{port}") };

        using var refused = await http.GetAsync("/signin/start", stop);
        Assert.Contains("'hub-0' has version 0.3", await refused.Content.ReadAsStringAsync(stop), StringComparison.Ordinal);
        using var entered = await http.PostAsync("/signin", new StringContent($$"""{"ticket":"{{key}}"}"""), stop);
        Assert.Contains("ManageAccess", await http.GetStringAsync("/api/me", stop), StringComparison.Ordinal);
        Assert.Contains("principals", await http.GetStringAsync("/api/access", stop), StringComparison.Ordinal);
    }
}
