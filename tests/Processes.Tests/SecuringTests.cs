using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: a running cluster gets TLS without a call that fails. Method: the steps of the manual, with its commands, on a cluster of processes under writers
/// and readers; first of applications without a certificate, then of some with one. The fast test of it has its nodes in one process, in Scenarios.Tests.
/// </summary>
public sealed class SecuringTests
{
    private const string Page = "docs/security.md";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task The_documented_steps_secure_a_cluster_under_load_without_a_failed_call()
    {
        await using var cluster = await ProcessCluster.StartAsync(Stop, regions: ["eu"]);
        var commands = Document.Read(Page).Blocks().Where(block => block is { Heading: "Make the certificates", Language: "sh" })
            .SelectMany(block => block.Commands()).ToList();
        Assert.NotEmpty(commands);
        foreach (var command in commands)
        {
            using var output = new MemoryStream();
            await using var errors = new StringWriter();
            Assert.True(await QsCommand.RunAsync([.. command.Split(' ').Skip(1), "--directory", cluster.Nodes.Certificates], output, errors) == 0, $"{command}: {errors}");
        }

        await using (var open = new Callers(cluster, "open"))
        {
            await open.Load.ProgressAsync(50, Stop);
            await RestartAllAsync(cluster, "allow", open.Load);
            await open.Load.StopAsync();
        }

        await using (var secured = new Callers(cluster, "secured"))
        {
            await secured.Load.ProgressAsync(50, Stop);
            await RestartAllAsync(cluster, "refuse", secured.Load);
            await secured.Load.StopAsync();
        }

        await cluster.EqualAsync(Stop);
        var options = new QuicksilverClientOptions { Deadline = TimeSpan.FromSeconds(3) };
        options.Gateways.Add(cluster.Nodes["eu-0"].Gateway);
        await using var stranger = new QuicksilverClient(options, TimeProvider.System, NullLoggerFactory.Instance);
        var refused = await Assert.ThrowsAsync<QuicksilverException>(async () => await stranger.Keyspace("flags").GetAsync("k0", cancellation: Stop));
        Assert.Contains("certificate of its cluster", refused.Message, StringComparison.Ordinal);
    }

    /// <summary>All that the tests of faults promise holds with TLS, too: they run once more, in a process of their own.</summary>
    [Fact(Explicit = true)]
    public async Task Faults_of_a_secured_cluster_break_no_promise()
    {
        await using var tests = ChildProcess.Start(
            "Processes.Tests", "Processes.Tests", ["-noColor", "-class", typeof(ClusterScenarioTests).FullName!], new Dictionary<string, string> { ["QUICKSILVER_TEST_TLS"] = "1" });
        Assert.True(await tests.WaitAsync(Stop, TimeSpan.FromMinutes(15)) == 0, tests.Output + tests.Errors);
        Assert.DoesNotContain("Total: 0", tests.Output, StringComparison.Ordinal);
    }

    private static async Task RestartAllAsync(ProcessCluster cluster, string plain, Load load)
    {
        foreach (var node in cluster.Nodes.Layout.Nodes.Select(node => node.Node).ToList())
        {
            await cluster.Nodes.StopAsync(node, Stop);
            cluster.Nodes.Secure(node, plain);
            cluster.Start(node);
            await cluster.ReadyAsync(Stop);
            await load.ProgressAsync(20, Stop);
        }
    }

    /// <summary>One writer and reader for the hub, and one for the region. A call that fails ends the test.</summary>
    private sealed class Callers : IAsyncDisposable
    {
        private readonly QuicksilverClient[] _clients;

        public Callers(ProcessCluster cluster, string name)
        {
            // The machine may do something else: what counts is that no call is refused.
            var patience = TimeSpan.FromSeconds(60);
            _clients = [cluster.Connect(patience), cluster.Connect(patience, "eu-0", "hub-0")];
            Load = new(_clients.Length, async (caller, number) =>
            {
                var client = _clients[caller];
                if (number == 0)
                {
                    await client.Catalog.CreateAsync($"{name}-{caller}", cancellation: Stop);
                }

                var keyspace = client.Keyspace($"{name}-{caller}");
                await keyspace.PutAsync("k", $"{number}", cancellation: Stop);
                Assert.Equal($"{number}", (await keyspace.GetAsync("k", cancellation: Stop))?.Text);
            });
        }

        public Load Load { get; }

        public async ValueTask DisposeAsync()
        {
            await Load.DisposeAsync();
            foreach (var client in _clients)
            {
                await client.DisposeAsync();
            }
        }
    }
}
