using System.Net;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests;

/// <summary>
/// Goal: the grains of an application's own silo read and follow keys. Method: a copy of the sample, published from the packages with
/// several versions of Orleans, beside the development cluster.
/// </summary>
public sealed class OrleansSampleTests(Installation installation)
{
    public static TheoryData<string> Versions => [Pin.Orleans.Oldest!, "10.3.1", Pin.Orleans.Newest];

    [Fact]
    public void Copy_of_the_sample_asks_for_the_packages_of_this_build() => Assert.Contains(
        $"<QuicksilverVersion>{Release.Version}<", File.ReadAllText(Repository.PathOf("samples", "OrleansSilo", "OrleansSilo.csproj")));

    [Theory(Explicit = true)]
    [MemberData(nameof(Versions))]
    public async Task Grains_of_the_sample_read_and_follow_keys(string orleans)
    {
        var stop = TestContext.Current.CancellationToken;
        using var project = OutsideProject.Copy(installation, "samples/OrleansSilo");
        await project.PublishAsync($"-p:OrleansVersion={orleans}");
        Assert.Equal(orleans, DependencyFile.PackagesOf(project.Sub("out/OrleansSilo.deps.json"))["Microsoft.Orleans.Core"]);
        var keyspace = $"prices-{orleans.Replace('.', '-')}";
        await installation.PutAsync(keyspace);
        using var http = new HttpClient { BaseAddress = new($"http://127.0.0.1:{Ports.Free()}") };
        await using var silo = installation.Start(
            project.Sub("out/OrleansSilo"), installation.Sub(), $"--urls={http.BaseAddress}", $"--Keyspace={keyspace}",
            $"--ConnectionStrings:quicksilver=Gateway={installation.Gateway}", $"--Silo:SiloPort={Ports.Free()}", $"--Silo:GatewayPort={Ports.Free()}");
        await silo.WaitForOutputAsync("Application started", stop);
        Task ShelfHasAsync(string json) => Eventually.TrueAsync(
            async () => await (await http.GetAsync("/shelf/fruit", stop)).Content.ReadAsStringAsync(stop) == json, json, stop);

        await installation.PutAsync($"{keyspace}/tea/green", "9");
        await installation.PutAsync($"{keyspace}/fruit/apple", "3");
        await ShelfHasAsync("""{"fruit/apple":3}""");
        Assert.Equal("3", await http.GetStringAsync("/price/fruit/apple", stop));
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync("/price/fruit/pear", stop)).StatusCode);

        await installation.PutAsync($"{keyspace}/fruit/apple", "4");
        await ShelfHasAsync("""{"fruit/apple":4}""");
        Assert.Equal(0, await silo.SignalAsync(15, stop));
        Assert.DoesNotContain("fail:", silo.Output);
    }
}
