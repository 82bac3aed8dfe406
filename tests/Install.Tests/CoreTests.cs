using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>
/// Goal: the package Core is small, and gives a table to applications that cannot have our version of Orleans. Method: each application
/// is published from the packages. It reads a key, and must see a change of that key.
/// </summary>
public sealed class CoreTests(Installation installation) : IDisposable
{
    private readonly HttpClient _http = new() { BaseAddress = new($"http://127.0.0.1:{Ports.Free()}") };

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Web_application_on_net_8_follows_a_table_and_reads_and_writes()
    {
        using var project = OutsideProject.Copy(installation, "tests/Install.Tests/Programs/Net8Web");
        Assert.DoesNotContain("warning", await project.PublishAsync());
        await CreatePricesAsync("net8-prices");
        await using var application = await StartAsync(project, "Net8Web", "--Keyspace=net8-prices");

        await AssertFollowsAsync("net8-prices");

        Assert.Equal(
            """
            runtime 8
            json 3
            session True False
            replace 1 1 1
            scan a=4
            scan c=5
            large True
            """,
            await _http.GetStringAsync("/calls", Stop));
        Assert.Equal(0, await application.SignalAsync(15, Stop));
    }

    [Fact]
    public async Task Grain_on_orleans_3_follows_a_table()
    {
        using var project = OutsideProject.Copy(installation, "tests/Install.Tests/Programs/Orleans3");
        await project.PublishAsync();
        Assert.Equal("3.6.2", DependencyFile.PackagesOf(project.Sub("out/Orleans3.deps.json"))["Microsoft.Orleans.Core"]);
        await CreatePricesAsync("orleans3-prices");
        await using var silo = await StartAsync(
            project, "Orleans3", "--Keyspace=orleans3-prices", $"--SiloPort={Ports.Free()}", $"--GatewayPort={Ports.Free()}");

        await AssertFollowsAsync("orleans3-prices");
    }

    [Fact]
    public async Task Native_program_follows_a_table_and_has_no_warning()
    {
        Needs.Program("gcc", "gcc");
        using var project = OutsideProject.Copy(installation, "tests/Install.Tests/Programs/NativeTable");
        var built = await project.PublishAsync();
        await CreatePricesAsync("native-prices");
        await using var program = installation.Start(
            project.Sub("out/NativeTable"), project.Sub("out"), installation.Http.Authority, "native-prices");
        await program.WaitForOutputAsync("native True, tea costs 300", Stop);

        await SetPriceAsync("native-prices", 350);

        await program.WaitForOutputAsync("tea costs 350", Stop);
        Assert.False(built.Contains("warning", StringComparison.Ordinal), built);
    }

    [Fact]
    public async Task Edge_proxy_gets_at_most_eight_assemblies_from_core_and_follows_its_tenants()
    {
        using var project = OutsideProject.Copy(installation, "samples/EdgeProxy");
        await project.PublishSampleAsync("EdgeProxy");
        var assemblies = Directory.GetFiles(project.Sub("out"), "*.dll").Select(path => Path.GetFileNameWithoutExtension(path))
            .Except(["EdgeProxy", "Yarp.ReverseProxy"]).ToList();
        Assert.Equal(["Quicksilver.Orleans.Core"], assemblies.Where(name => name.StartsWith("Quicksilver", StringComparison.Ordinal)));
        Assert.True(assemblies.Count <= 8, string.Join(' ', assemblies));

        // The sample has fixed keyspaces, and the released sample uses them too. So this test has a tenant of its own.
        var origin = $"http://127.0.0.1:{Ports.Free()}";
        await using var proxy = await StartAsync(project, "EdgeProxy", $"--DemoOrigin={origin}");
        _http.DefaultRequestHeaders.Host = "core.example";
        await installation.PutAsync("edge-tenants/core.example", $$"""{"origin":"{{origin}}/core"}""");
        await Eventually.TrueAsync(
            async () =>
            {
                using var response = await _http.GetAsync("/tea", Stop);
                return (await response.Content.ReadAsStringAsync(Stop)).Contains("The origin got /core/tea", StringComparison.Ordinal);
            },
            "the new tenant", Stop);
    }

    public void Dispose() => _http.Dispose();

    private async Task CreatePricesAsync(string keyspace)
    {
        await installation.PutAsync(keyspace);
        await SetPriceAsync(keyspace, 300);
    }

    private async Task<ChildProcess> StartAsync(OutsideProject project, string program, params string[] args)
    {
        var process = installation.Start(
            project.Sub($"out/{program}"), project.Sub("out"),
            [$"--urls={_http.BaseAddress}", $"--ConnectionStrings:quicksilver={installation.Http}", .. args]);
        await process.WaitForOutputAsync("Application started", Stop);
        return process;
    }

    private async Task AssertFollowsAsync(string keyspace)
    {
        Assert.Equal("300", await _http.GetStringAsync("/", Stop));
        await SetPriceAsync(keyspace, 350);
        await Eventually.TrueAsync(async () => await _http.GetStringAsync("/", Stop) == "350", "the new price", Stop);
    }

    /// <summary>Returns when the region has the price.</summary>
    private async Task SetPriceAsync(string keyspace, int cents)
    {
        var (path, json) = ($"{keyspace}/tea", $$"""{"cents":{{cents}}}""");
        await installation.PutAsync(path, json);
        await Eventually.TrueAsync(
            async () =>
            {
                using var response = await _http.GetAsync(new Uri(installation.Http, $"/v1/{path}"), Stop);
                return await response.Content.ReadAsStringAsync(Stop) == json;
            },
            "the price in the region", Stop);
    }
}
