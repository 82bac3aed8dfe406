using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: programs that were written for Consul work with the Consul port. Method: Traefik and Consul from conda-forge, on loopback, with their update checks and
/// usage reports turned off.
/// </summary>
public sealed partial class ConsulClientsTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    internal static async Task<string> InstallAsync(string name, string version)
    {
        var directory = Repository.PathOf("artifacts", "tools", $"{name}-{version}");
        var program = Path.Combine(directory, "bin", name);
        if (!File.Exists(program))
        {
            await using var install = ChildProcess.StartFile(
                Needs.Find("micromamba") ?? throw Needs.Skip($"micromamba (from conda-forge), which installs {name}"),
                ["create", "-q", "-y", "-p", directory, "--override-channels", "-c", "conda-forge", $"{name}=={version}"]);
            Assert.True(await install.WaitAsync(Stop) == 0, install.Output + install.Errors);
        }

        return program;
    }

    [Fact(Explicit = true)]
    public async Task Traefik_follows_a_put_and_a_prefix_delete_and_starts_with_the_hub_down()
    {
        var program = await InstallAsync("traefik", "3.7.1");
        var secured = new AuditedCluster();
        await secured.InitializeAsync();
        await using var running = secured;
        async Task<string> QsAsync(string line)
        {
            var run = await secured.Cluster.QsAsync("hub", [.. line.Split(' '), "--certificate", secured.Certificate]);
            Assert.True(run.ExitCode == 0, run.Errors);
            return run.Output.Trim();
        }

        // Traefik answers these routes itself.
        async Task AddRouteAsync(string name)
        {
            await QsAsync($"put routes traefik/http/routers/{name}/service ping@internal");
            await QsAsync($"put routes traefik/http/routers/{name}/rule Path(`/{name}`)");
        }

        await QsAsync("keyspace create routes");
        await QsAsync("access add traefik --read routes/traefik/");
        var (secret, web) = (await QsAsync("access secret add traefik"), Ports.Free());
        await AddRouteAsync("first");
        await secured.Cluster.LevelAsync("eu", Stop);
        ChildProcess Start() => ChildProcess.StartFile(program,
        [
            "--global.checknewversion=false", "--global.sendanonymoususage=false", $"--entrypoints.web.address=127.0.0.1:{web}", "--ping.entrypoint=web",
            "--ping.manualrouting=true", $"--providers.consul.endpoints=127.0.0.1:{secured.Cluster.ConsulPort("eu")}", $"--providers.consul.token={secret}",
            $"--providers.consul.tls.ca={secured.PathOf("ca/ca.pem")}",
        ]);

        await using (var traefik = Start())
        {
            await SeeAsync(traefik, web, "first", HttpStatusCode.OK);
            await SeeAsync(traefik, web, "second", HttpStatusCode.NotFound);
            await AddRouteAsync("second");
            await SeeAsync(traefik, web, "second", HttpStatusCode.OK);
            await QsAsync("delete routes --prefix traefik/http/routers/first/ --yes");
            await SeeAsync(traefik, web, "first", HttpStatusCode.NotFound);
        }

        await secured.Cluster.StopAsync("hub");
        await using var again = Start();
        await SeeAsync(again, web, "second", HttpStatusCode.OK);
    }

    /// <summary>Within less than the 15 s of Traefik's queries, so that a change must have ended one.</summary>
    internal static async Task SeeAsync(ChildProcess traefik, int port, string route, HttpStatusCode status)
    {
        using var client = new ConsulClient(port);
        await Eventually.TrueAsync(() => IsUpAsync(client, "/"), "Traefik", Stop, found: () => traefik.Output + traefik.Errors);
        await Eventually.TrueAsync(
            async () => (await client.SendAsync(HttpMethod.Get, $"/{route}")).Status == status, $"{status} for /{route}", Stop, TimeSpan.FromSeconds(12), () => traefik.Output + traefik.Errors);
    }

    private static async Task<bool> IsUpAsync(ConsulClient client, string target)
    {
        try
        {
            return (await client.SendAsync(HttpMethod.Get, target)).Status < HttpStatusCode.InternalServerError;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    [Fact(Explicit = true)]
    public async Task Answers_equal_those_of_Consul_apart_from_indexes()
    {
        var (program, port) = (await InstallAsync("consul", "1.7.3"), Ports.Free());
        var environment = new Dictionary<string, string> { ["CHECKPOINT_DISABLE"] = "1" };
        await using var agent = ChildProcess.StartFile(program,
        [
            "agent", "-dev", "-node=oracle", "-bind=127.0.0.1", "-client=127.0.0.1", $"-http-port={port}", "-dns-port=-1", "-grpc-port=-1", $"-server-port={Ports.Free()}",
            $"-serf-lan-port={Ports.Free()}", $"-serf-wan-port={Ports.Free()}", "-hcl=disable_update_check = true", "-hcl=disable_anonymous_signature = true",
        ], environment);
        await using var cluster = await LiveCluster.StartAsync(Stop, change: settings => LiveCluster.WithConsul(settings, "kv"));
        await using var client = cluster.Connect("hub");
        await client.Catalog.CreateAsync("kv", cancellation: Stop);
        await cluster.LevelAsync("eu", Stop);
        using ConsulClient real = new(port), ours = new(cluster.ConsulPort("eu"));
        await Eventually.TrueAsync(() => IsUpAsync(real, "/v1/kv/a"), "Consul", Stop, found: () => agent.Output + agent.Errors);

        string[] paths = ["", "a", "a/", "a/b", "a/b/", "a/e", "ab", "bytes", "gr%C3%BC%C3%9F%20%2B%3F", "none", "none/"];
        string[] queries = ["", "raw", "recurse", "recurse=false", "recurse&raw", "keys", "keys&recurse", "keys&separator=/", "keys&separator=b/", "separator=/", "stale&other", "index=0"];
        async Task CompareAsync()
        {
            foreach (var target in paths.SelectMany(_ => queries, (path, query) => $"{path}?{query}").Concat(["a?index=x", "a?index=1&wait=5", "a?index=999999&wait=50ms"]))
            {
                Assert.Equal((target, Comparable(await real.GetAsync(target))), (target, Comparable(await ours.GetAsync(target))));
            }
        }

        await CompareAsync();
        (string Key, byte[]? Value)[] steps =
        [
            ("a", [49]), ("a/", []), ("a/b", [50]), ("a/b/c", [51]), ("a/b/d/e", [52]), ("a/e", []), ("ab", [53]), ("bytes", [0, 255, 10]), ("grüß +?", [54]), ("a/b", null), ("a", null),
        ];
        foreach (var (key, value) in steps)
        {
            // Both end a blocked query with the same answer. A step without a value deletes a prefix.
            var blocked = await Task.WhenAll(new[] { real, ours }.Select(async one => one.GetAsync($"?recurse&index={(await one.GetAsync("?recurse")).Index}")));
            var address = $"/v1/kv/{Uri.EscapeDataString(key).Replace("%2F", "/", StringComparison.Ordinal)}";
            await (value is null ? real.SendAsync(HttpMethod.Delete, $"{address}?recurse") : real.SendAsync(HttpMethod.Put, address, value));
            await client.Keyspace("kv").CommitAsync([], [value is null ? Mutation.DeletePrefix(key) : Mutation.Put(key, value)], cancellation: Stop);
            Assert.Equal(Comparable(await blocked[0]), Comparable(await blocked[1]));
            await CompareAsync();
        }

        await using var get = ChildProcess.StartFile(program, ["kv", "get", $"-http-addr=127.0.0.1:{cluster.ConsulPort("eu")}", "grüß +?"], environment);
        Assert.Equal((0, "6"), (await get.WaitAsync(Stop), get.Output.Trim()));
    }

    /// <summary>Without the numbers of indexes, the words of errors, and the white space that Consul adds in development mode.</summary>
    private static string Comparable(ConsulAnswer answer) => answer.Status == HttpStatusCode.BadRequest ? "400"
        : $"{(int)answer.Status} {answer.Index > 0} {(answer.Body.StartsWith('[') ? Indexes().Replace(JsonNode.Parse(answer.Body)!.ToJsonString(), "") : answer.Body)}";

    [GeneratedRegex("""(?<="(Create|Modify)Index":)\d+""")]
    private static partial Regex Indexes();
}
