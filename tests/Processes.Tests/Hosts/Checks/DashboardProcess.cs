using System.Net.Http.Json;
using System.Text.Json;
using Quicksilver.Cluster;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary><c>qs dashboard</c> with the gateways of all nodes, and a user who is signed in.</summary>
internal sealed class DashboardProcess(ChildProcess process) : IAsyncDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    /// <summary>What the page shows.</summary>
    /// <param name="Problems">Text and suggested command of each.</param>
    internal sealed record Overview(string Headline, IReadOnlyList<string> Problems)
    {
        public bool SaysInSync => Headline.Contains("in sync", StringComparison.Ordinal);

        public override string ToString() => $"'{Headline}' {string.Join(" | ", Problems)}";
    }

    /// <summary>Returns when it reports that all regions are in sync.</summary>
    public static async Task<DashboardProcess> StartAsync(HostRun run)
    {
        var process = run.Cluster.StartQs(run.Cluster.Nodes, ["dashboard", "--no-browser", "--json"]);
        var dashboard = new DashboardProcess(process);
        try
        {
            await process.WaitForOutputAsync("}", run.Stop);
            var address = new Uri(JsonSerializer.Deserialize<JsonElement>(process.Output).GetProperty("address").GetString()!);
            dashboard._http.BaseAddress = address;
            using var signIn = await dashboard._http.PostAsJsonAsync("/signin", new { ticket = address.Fragment[1..] }, run.Stop);
            signIn.EnsureSuccessStatusCode();
            Overview? last = null;
            await Poll.UntilAsync(
                async () => (last = await dashboard.ReadAsync(run.Stop)).SaysInSync, "a healthy dashboard",
                Limits.GiveUp, () => last, run.Stop);
            return dashboard;
        }
        catch
        {
            await dashboard.DisposeAsync();
            throw;
        }
    }

    public async Task<Overview> ReadAsync(CancellationToken stop)
    {
        var json = await _http.GetFromJsonAsync<JsonElement>("/api/overview", stop);
        var problems = json.GetProperty("problems").EnumerateArray()
            .Select(problem => $"{problem.GetProperty("text")} [{problem.GetProperty("command")}]");
        return new(json.GetProperty("headline").GetString()!, [.. problems]);
    }

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return process.DisposeAsync();
    }
}
