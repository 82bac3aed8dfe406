using System.Net;
using Quicksilver.Cli;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a probe protects a program that reports nothing itself. Method: a Traefik in each of two rings reads the Consul port of a secured
/// cluster, and <c>qs rollout probe</c> asks the first one for a route with curl.
/// </summary>
public sealed class ProbedRolloutTests
{
    private const string Rule = "traefik/http/routers/shop/rule";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task A_bad_route_never_reaches_the_second_ring_and_a_good_one_does()
    {
        var curl = Needs.Find("curl") ?? throw Needs.Skip("curl");
        var program = await ConsulClientsTests.InstallAsync("traefik", "3.7.1");
        await using var secured = new AuditedCluster();
        await secured.InitializeAsync();
        var cluster = secured.Cluster;
        await QsAsync("keyspace create routes");
        await QsAsync("put routes traefik/http/routers/shop/service ping@internal");
        await QsAsync($"put routes {Rule} Path(`/shop`)");
        var credentials = await QsAsync("access add traefik --read routes/traefik/");
        await File.WriteAllTextAsync(secured.PathOf("traefik.key"), credentials.Output, Stop);
        var secret = (await QsAsync("access secret add traefik")).Output.Trim();
        await QsAsync("rollout set routes --ring eu --ring us --bake 10 --quiet 0");
        await Task.WhenAll(cluster.LevelAsync("eu", Stop), cluster.LevelAsync("us", Stop));

        var (firstPort, secondPort) = (Ports.Free(), Ports.Free());
        await using var first = StartTraefik("eu", firstPort);
        await using var second = StartTraefik("us", secondPort);
        await ConsulClientsTests.SeeAsync(first, firstPort, "shop", HttpStatusCode.OK);
        await ConsulClientsTests.SeeAsync(second, secondPort, "shop", HttpStatusCode.OK);
        await using var probe = ChildProcess.Start("Quicksilver.Cli", "qs",
        [
            "rollout", "probe", "routes", "--every", "1", "--prefix", "traefik/", "--credentials", secured.PathOf("traefik.key"),
            "--gateway", secured.HttpPort("eu"), "--", curl, "-fsS", "--noproxy", "*", $"http://127.0.0.1:{firstPort}/shop",
        ]);
        await Eventually.TrueAsync(
            async () => (await QsAsync("readers routes --json")).Output.Contains("\"healthy\"", StringComparison.Ordinal),
            "the first report", Stop, found: () => probe.Output + probe.Errors);

        var start = TimeProvider.System.GetTimestamp();
        await QsAsync($"put routes.next {Rule} Path(`/shpo`)");
        var held = await QsAsync("rollout wait routes", ExitCodes.ConditionFailed).WaitAsync(Eventually.Deadline, Stop);
        Assert.Contains("1 of 1 readers of ring 1 failed in region eu", held.Errors, StringComparison.Ordinal);
        await ConsulClientsTests.SeeAsync(first, firstPort, "shop", HttpStatusCode.OK);
        var took = TimeProvider.System.GetElapsedTime(start);
        TestContext.Current.TestOutputHelper!.WriteLine($"The route was back after {took.TotalSeconds:0.0} s. {held.Errors}");
        Assert.InRange(took.TotalSeconds, 0, 60);
        Assert.DoesNotContain("shpo", (await QsAsync($"history routes.ring2 {Rule}")).Output, StringComparison.Ordinal);

        await QsAsync($"put routes.next {Rule} Path(`/shop`)||Path(`/cart`)");
        await QsAsync("rollout resume routes");
        await ConsulClientsTests.SeeAsync(first, firstPort, "cart", HttpStatusCode.OK);
        await ConsulClientsTests.SeeAsync(second, secondPort, "cart", HttpStatusCode.NotFound);
        await Eventually.TrueAsync(
            async () => (await QsAsync($"get routes.ring2 {Rule}")).Output.Contains("cart", StringComparison.Ordinal),
            "the second ring", Stop);
        await ConsulClientsTests.SeeAsync(second, secondPort, "cart", HttpStatusCode.OK);

        async Task<QsRun> QsAsync(string line, int code = ExitCodes.Ok)
        {
            var run = await cluster.QsAsync("hub", [.. line.Split(' '), "--certificate", secured.Certificate]);
            Assert.True(run.ExitCode == code, $"{line}: {run.Errors}");
            return run;
        }

        ChildProcess StartTraefik(string region, int port) => ChildProcess.StartFile(program,
        [
            "--global.checknewversion=false", "--global.sendanonymoususage=false", $"--entrypoints.web.address=127.0.0.1:{port}",
            "--ping.entrypoint=web", "--ping.manualrouting=true", $"--providers.consul.endpoints=127.0.0.1:{cluster.ConsulPort(region)}",
            $"--providers.consul.token={secret}", $"--providers.consul.tls.ca={secured.PathOf("ca/ca.pem")}",
        ]);
    }
}
