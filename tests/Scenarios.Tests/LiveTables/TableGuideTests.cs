using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Scenarios.Tests.Readers;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: the code of docs/tables.md works. Method: it runs word for word, and alone because it has the default time limits.</summary>
[Collection(Alone.Name)]
public sealed class TableGuideTests(SharedCluster shared)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_application_of_the_package_page_blocks_the_users_of_its_list()
    {
        using var directory = new TempDirectory();
        await File.WriteAllTextAsync(directory.Sub("blocked.txt"), "mallory\n", Stop);
        await shared.Cluster.RunAsync("keyspace create blocked", $"import blocked {directory.Sub("blocked.txt")} --format list");
        await shared.Cluster.LevelAsync("eu", Stop);
        var connection = $"--ConnectionStrings:quicksilver={shared.Cluster.UrlOf("eu")}";
        string[] args = [connection, "--urls=http://127.0.0.1:0", "--Logging:LogLevel:Default=None"];

        // snippet: a block list
        var builder = WebApplication.CreateBuilder(args);
        builder.AddQuicksilverClient().AddTable<string>("blocked");
        var app = builder.Build();
        app.MapGet("/{user}", (string user, ITable<string> blocked) => blocked.Current.ContainsKey(user) ? "Blocked" : "Hello");
        await app.StartAsync(Stop);
        // end snippet

        await using var running = app;
        using var browser = new HttpClient { BaseAddress = new(app.Urls.Single()) };
        Assert.Equal("Blocked", await browser.GetStringAsync("/mallory", Stop));
        Assert.Equal("Hello", await browser.GetStringAsync("/ada", Stop));
    }

    [Fact]
    public async Task The_application_of_the_guide_reads_its_tenants_and_its_own_write()
    {
        await shared.Cluster.RunAsync("keyspace create tenants");
        string[] args = [$"--ConnectionStrings:quicksilver={shared.Cluster.UrlOf("eu")}", "--urls=http://127.0.0.1:0", "--Logging:LogLevel:Default=None"];

        // snippet: a table
        var builder = WebApplication.CreateBuilder(args);
        builder.AddQuicksilverClient().AddTable<Tenant>("tenants");
        var app = builder.Build();
        app.MapGet("/{host}", (string host, ITable<Tenant> tenants) => tenants.Current.GetValueOrDefault(host)?.Origin);
        await app.StartAsync(Stop);
        // end snippet
        await using var running = app;
        var (client, table, cancellation) = (app.Services.GetRequiredService<IQuicksilverClient>(), app.Services.GetRequiredService<ITable<Tenant>>(), Stop);
        var heard = new TaskCompletionSource<(string, Tenant?)>();
        void Rebuild(string key, Tenant? tenant) => heard.SetResult((key, tenant));

        // snippet: listening to a table
        using var subscription = table.OnChange(change =>
        {
            foreach (var key in change.Keys)
            {
                Rebuild(key, change.Current.GetValueOrDefault(key));  // null if the key was deleted
            }
        });
        // end snippet

        // snippet: the own write in a table
        var put = await client.Keyspace("tenants").PutJsonAsync("blog.example", new Tenant("http://10.0.0.8"));
        var state = await table.WaitForAsync(put.Revision, cancellation);
        // end snippet

        // snippet: a table without a host
        await using var blogs = await client.Keyspace("tenants").OpenTableAsync<Tenant>(new() { Prefix = "blog." });
        // end snippet
        using var http = new HttpClient();
        Assert.Equal("http://10.0.0.8", await http.GetStringAsync($"{app.Urls.Single()}/blog.example", Stop));
        Assert.Equal(("blog.example", state["blog.example"]), await heard.Task);
        Assert.Single(blogs.Current);
        await FindByOriginAsync(args);
        await StartFromFileAsync();
    }

    [Fact]
    public async Task A_route_finds_its_cluster_in_a_second_table_and_in_the_same_one()
    {
        await shared.Cluster.RunAsync("keyspace create proxy");
        await using var client = shared.Cluster.Connect("eu");
        var (keys, cancellation) = (client.Keyspace("proxy"), Stop);
        await using var routes = await keys.OpenTableAsync<string>(new() { Prefix = "routes/" }, Stop);
        await using var clusters = await keys.OpenTableAsync<string>(new() { Prefix = "clusters/" }, Stop);
        var commit = await keys.CommitAsync([], [Mutation.Put("routes/shop", "clusters/7"), Mutation.Put("clusters/7", "http://10.0.0.7")]);
        await routes.WaitForAsync(commit.Revision, Stop);

        // snippet: one table catches up with another
        var known = routes.Current;
        var name = known["routes/shop"];
        if (!clusters.Current.TryGetValue(name, out var origin))
        {
            origin = (await clusters.WaitForAsync(known.Revision, cancellation)).GetValueOrDefault(name);
        }
        // end snippet

        // snippet: one table over two prefixes
        await using var both = await client.Keyspace("proxy").OpenTableAsync<string>();
        var state = both.Current;
        var exact = state[state["routes/shop"]];
        // end snippet
        Assert.Equal(("http://10.0.0.7", "http://10.0.0.7"), (origin, exact));
    }

    private static async Task FindByOriginAsync(string[] args)
    {
        var builder = WebApplication.CreateBuilder(args);

        // snippet: table index
        var byOrigin = new TableIndex<Tenant, string>(tenant => tenant.Origin);
        builder.AddQuicksilverClient().AddTable<Tenant>("tenants", table => table.Indexes.Add(byOrigin));
        var app = builder.Build();
        app.MapGet("/hosts", (string origin, ITable<Tenant> tenants) => tenants.Current.Find(byOrigin, origin).Select(row => row.Key));
        // end snippet

        await using var running = app;
        await app.StartAsync(Stop);
        using var http = new HttpClient { BaseAddress = new(app.Urls.Single()) };
        Assert.Equal("""["blog.example"]""", await http.GetStringAsync("/hosts?origin=http://10.0.0.8", Stop));
        Assert.Equal("[]", await http.GetStringAsync("/hosts?origin=http://10.0.0.9", Stop));
    }

    /// <summary>The second start has no node.</summary>
    private async Task StartFromFileAsync()
    {
        using var directory = new TempDirectory();
        await using var path = new NodePath(shared.Cluster, "eu");
        var cacheDirectory = directory.Path;
        for (var start = 0; start < 2; start++)
        {
            var builder = Host.CreateEmptyApplicationBuilder(new() { Args = [$"--ConnectionStrings:quicksilver={path.Address.Url}"] });

            // snippet: table cache file
            builder.AddQuicksilverClient().AddTable<Tenant>("tenants", table => table.CacheFile = Path.Combine(cacheDirectory, "tenants"));
            // end snippet

            using var host = builder.Build();
            await host.StartAsync(Stop);
            Assert.Equal("http://10.0.0.8", host.Services.GetRequiredService<ITable<Tenant>>().Current["blog.example"].Origin);
            await host.StopAsync(Stop);
            path.Close();
        }
    }

    // snippet: the value of a table
    public sealed record Tenant(string Origin);
    // end snippet
}
