using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a running cluster gets TLS without a call that fails. Method: certificates as the manual makes them, and each node restarted with
/// <c>Security:Plain</c> at first allowed and then refused, under writers and readers. Processes.Tests has the same test.
/// </summary>
public sealed class SecuringTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Fact(Explicit = true)]
    public async Task A_cluster_is_secured_node_by_node_under_load_without_a_failed_call()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop, hubs: 3);
        string[] nodes = ["eu", "us", .. cluster.Hubs];
        var commands = Document.Read("docs/security.md").Blocks()
            .Where(block => block is { Heading: "Make the certificates", Language: "sh" })
            .SelectMany(block => block.Commands()).ToList();
        Assert.NotEmpty(commands);

        // The regions have other names here.
        foreach (var command in commands.Concat(["qs certificates node eu --region eu", "qs certificates node us --region us"]))
        {
            var run = await QsRun.StartAsync([.. command.Split(' ').Skip(1), "--directory", _directory.Sub("ca")]);
            Assert.True(run.ExitCode == 0, $"{command}: {run.Errors}");
        }

        await using (var open = new Callers(cluster, "open", certificate: null))
        {
            await RestartAllAsync(allowsPlain: true, open.Load);
        }

        await using (var secured = new Callers(cluster, "secured", _directory.Sub("ca/checkout.pem")))
        {
            await RestartAllAsync(allowsPlain: false, secured.Load);
        }

        await using var stranger = cluster.Connect("eu", TimeSpan.FromSeconds(3));
        QuicksilverException? refused = null;
        await Eventually.TrueAsync(
            async () =>
            {
                // He hears why when the other side has answered, for which a busy machine may need more than his time.
                refused = await Assert.ThrowsAsync<QuicksilverException>(async () => await stranger.Keyspace("open-0").GetAsync("k", cancellation: Stop));
                return refused.Message.Contains("certificate of its cluster", StringComparison.Ordinal);
            },
            "a refusal that says what is missing", Stop, found: () => refused);

        async Task RestartAllAsync(bool allowsPlain, Load load)
        {
            await load.ProgressAsync(50, Stop);
            foreach (var node in nodes)
            {
                await cluster.StopAsync(node);
                cluster.Change(node, settings => settings with { Certificate = CertificateFiles.Of(_directory.Sub($"ca/{node}.pem")), AllowsPlain = allowsPlain });
                await cluster.StartAsync(node, Stop);
                await cluster.LevelAsync(node, Stop);
                await load.ProgressAsync(20, Stop);
            }

            await load.StopAsync();
        }
    }

    /// <summary>One writer and reader for the hub, and one for a region. A call that fails ends the test.</summary>
    private sealed class Callers : IAsyncDisposable
    {
        private readonly QuicksilverClient[] _clients;

        public Callers(LiveCluster cluster, string name, string? certificate)
        {
            _clients = [Connect(cluster.Hubs), Connect(["eu", cluster.Hubs[0]])];
            Load = new(_clients.Length, async (caller, number) =>
            {
                var client = _clients[caller];
                if (number == 0)
                {
                    await client.Catalog.CreateAsync($"{name}-{caller}", cancellation: Stop);
                }

                var keyspace = client.Keyspace($"{name}-{caller}");
                await keyspace.PutAsync("k", $"{number}", cancellation: Stop);
                Entry? read;
                try
                {
                    read = await keyspace.GetAsync("k", cancellation: Stop);
                }
                catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.NotYet && caller == 1)
                {
                    // A region that lags while the hub elects a leader says so after four seconds, which a busy machine may need for that.
                    read = await keyspace.GetAsync("k", ReadOptions.Linearizable, Stop);
                }

                Assert.Equal($"{number}", read?.Text);
            });

            QuicksilverClient Connect(IEnumerable<string> nodes)
            {
                // The machine may do something else: what counts is that no call is refused.
                var options = new QuicksilverClientOptions { Deadline = TimeSpan.FromSeconds(60), Certificate = certificate };
                foreach (var node in nodes)
                {
                    options.Gateways.Add(cluster.Gateway(node));
                }

                return new(options, TimeProvider.System, NullLoggerFactory.Instance);
            }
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
