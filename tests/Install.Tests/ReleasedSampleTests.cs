using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>
/// Goal: programs that were written for the last release compile and work with today's packages. Method: the unchanged sources of its
/// samples are built against the packages, and must do what its manual shows.
/// </summary>
public sealed class ReleasedSampleTests(Installation installation) : IDisposable
{
    private readonly HttpClient _http = new() { BaseAddress = new($"http://127.0.0.1:{Ports.Free()}") };

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_shop_follows_its_settings_and_flags_and_keeps_its_last_valid_price()
    {
        using var project = await PublishAsync("Shop");
        await installation.PutAsync("shop");
        await installation.PutAsync("shop-flags");
        await installation.PutAsync("shop/.json", await File.ReadAllTextAsync(project.Sub("settings.json"), Stop));
        await using var shop = await StartAsync(project, "Shop", $"--ConnectionStrings:quicksilver={installation.Http}");
        await ShowsAsync("/", "Fresh coffee");

        await installation.PutAsync("shop/Shop/Banner", "Half price today");
        await ShowsAsync("/", "Half price today");
        await installation.PutAsync(
            "shop-flags/button",
            """{"enabled":true,"variants":[{"name":"a","configuration_value":"Order now"}],"allocation":{"default_when_enabled":"a"}}""");
        await ShowsAsync("/", "Order now");

        await installation.PutAsync("shop/Shop/Price", "13,50");
        await shop.WaitForOutputAsync("is not applied", Stop);
        await ShowsAsync("/", "12.5");
    }

    [Fact]
    public async Task The_grains_of_the_silo_read_and_follow_keys()
    {
        using var project = await PublishAsync("OrleansSilo");
        await installation.PutAsync("released-prices");
        await installation.PutAsync("released-prices/fruit/apple", "3");
        await using var silo = await StartAsync(
            project, "OrleansSilo", "--Keyspace=released-prices", $"--ConnectionStrings:quicksilver=Gateway={installation.Gateway}",
            $"--Silo:SiloPort={Ports.Free()}", $"--Silo:GatewayPort={Ports.Free()}");
        await ShowsAsync("/shelf/fruit", """{"fruit/apple":3}""");

        await installation.PutAsync("released-prices/fruit/apple", "4");

        await ShowsAsync("/shelf/fruit", """{"fruit/apple":4}""");
        await ShowsAsync("/price/fruit/apple", "4");
        Assert.Equal(0, await silo.SignalAsync(15, Stop));
    }

    [Fact]
    public async Task The_public_suffix_list_is_imported_and_looked_up()
    {
        Needs.PublicSuffixList();
        using var project = await PublishAsync("PublicSuffix");
        Task<string> RunAsync(params string[] args) =>
            installation.RunAsync(project.Sub("out/PublicSuffix"), project.Sub("out"), Stop, [.. args, "--gateway", installation.Gateway]);

        await RunAsync("import");

        await Eventually.TrueAsync(
            async () => await RunAsync("lookup", "www.example.co.uk") == "www.example.co.uk -> example.co.uk", "the domain", Stop);
    }

    [Fact]
    public async Task The_edge_proxy_follows_its_table_of_tenants()
    {
        using var project = await PublishAsync("EdgeProxy");
        var origin = $"http://127.0.0.1:{Ports.Free()}";
        await using var proxy = await StartAsync(
            project, "EdgeProxy", $"--DemoOrigin={origin}", $"--ConnectionStrings:quicksilver={installation.Http}");

        await installation.PutAsync("edge-tenants/127.0.0.1", $$"""{"origin":"{{origin}}/local"}""");

        await ShowsAsync("/tea", "The origin got /local/tea");
    }

    public void Dispose() => _http.Dispose();

    private async Task<OutsideProject> PublishAsync(string sample)
    {
        using var source = new TempDirectory();
        Releases.Extract(Releases.Names[^1], source.Path);
        var project = OutsideProject.Copy(installation, source.Sub($"samples/{sample}"));
        await project.PublishSampleAsync(sample);
        return project;
    }

    private async Task<ChildProcess> StartAsync(OutsideProject project, string sample, params string[] args)
    {
        var process = installation.Start(project.Sub($"out/{sample}"), project.Sub("out"), [$"--urls={_http.BaseAddress}", .. args]);
        await process.WaitForOutputAsync("Application started", Stop);
        return process;
    }

    private Task ShowsAsync(string path, string text) => Eventually.TrueAsync(
        async () =>
        {
            using var response = await _http.GetAsync(path, Stop);
            return response.IsSuccessStatusCode && (await response.Content.ReadAsStringAsync(Stop)).Contains(text, StringComparison.Ordinal);
        },
        $"'{text}' at {path}", Stop);
}
