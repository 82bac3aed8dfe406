using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: an operator with credentials can steer the hub during a rolling upgrade. Method: a secured cluster in which the replica and the
/// hub have different builds. The replica relays the order, and must read the hub's answer.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class MixedRelayTests
{
    private const string Replica = "eu-0";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_replica_of_each_build_relays_an_order_to_a_hub_of_the_other()
    {
        using var old = new ReleasedBuild(Releases.Last);
        using var files = new TempDirectory();
        await using var mixed = await MixedCluster.StartAsync(old, replicas: 1, Stop, isSecured: true);
        var (cluster, credentials) = (mixed.Cluster, files.Sub("operator.key"));
        await SucceedAsync(mixed.StartQs(old, "hub-0", "access", "add", "operator", "--maintain", "--output", credentials, "--timeout", "60"));

        await ReplaceAsync([Replica], build: null);
        await OrderAsync(build: null);

        await ReplaceAsync([Replica], old);
        await ReplaceAsync([.. cluster.Nodes.Hubs], build: null);
        await OrderAsync(old);

        async Task ReplaceAsync(string[] nodes, ReleasedBuild? build)
        {
            await Task.WhenAll(nodes.Select(node => cluster.Nodes.StopAsync(node, Stop)));
            Array.ForEach(nodes, node => mixed.Start(node, build));
            await cluster.ReadyAsync(Stop);
        }

        // An election or a replica that lacks the new principal can fail one attempt.
        async Task OrderAsync(ReleasedBuild? build)
        {
            string[] order = ["hub", "transfer", "--to", "hub-1", "--credentials", credentials, "--gateway", cluster.Nodes[Replica].Http];
            var errors = "";
            await Eventually.TrueAsync(
                async () =>
                {
                    await using var qs = build?.Start("qs", order) ?? ChildProcess.Start("Quicksilver.Cli", "qs", order);
                    var code = await qs.WaitAsync(Stop);
                    errors = qs.Errors;
                    return code == 0;
                },
                $"an order with {mixed}", Stop, found: () => errors);
        }
    }

    private static async Task SucceedAsync(ChildProcess qs)
    {
        await using (qs)
        {
            Assert.True(await qs.WaitAsync(Stop) == 0, qs.Errors);
        }
    }
}
