using System.Text.RegularExpressions;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: a secured cluster of the last release gets limited certificates while it serves, by the grants that its logs name. Method: the
/// released <c>qs</c> writes through a region as an application, beside today's clients, from before the upgrade to after a failover.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed partial class LimitedUpgradeTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task After_the_logged_grants_no_call_fails_and_no_write_commits_twice()
    {
        using var old = new ReleasedBuild(Releases.Last);
        await using var mixed = await MixedCluster.StartAsync(old, replicas: 1, Stop, isSecured: true);
        var nodes = mixed.Cluster.Nodes;
        CertificateAuthority.Open(nodes.Certificates, TimeProvider.System).IssueApplication("shop", CertificateAuthority.DefaultLife).Dispose();
        await using var load = await mixed.LoadAsync(Stop);
        var (written, isEnough) = (0, false);
        var released = Task.Run(
            async () =>
            {
                string[] connection = ["--certificate", Path.Combine(nodes.Certificates, "shop.pem"), "--timeout", "90", "-g", nodes["eu-0"].Gateway];
                for (; !Volatile.Read(ref isEnough); Interlocked.Increment(ref written))
                {
                    await RunAsync(old.Start("qs", ["put", Load.OtherKeyspace, $"k{written}", "v", .. connection]));
                    await RunAsync(old.Start("qs", ["get", Load.OtherKeyspace, "k0", .. connection]));
                }
            },
            Stop);
        async Task ProgressAsync()
        {
            var before = Volatile.Read(ref written);
            await Eventually.TrueAsync(() => Volatile.Read(ref written) > before + 1 || released.IsCompleted, "released writes", Stop, ChildProcess.Limit);
            await (released.IsCompleted ? released : load.ProgressAsync(Stop));
        }

        Task QsAsync(params string[] args) => RunAsync(mixed.StartQs(null, "hub-0", [.. args, "--timeout", "60"]));
        try
        {
            foreach (var node in nodes.Hubs.Prepend("eu-0").ToList())
            {
                await mixed.ReplaceAsync(node, null, load, Stop);
            }

            await QsAsync("access", "certificates", "log");

            // A node names the first right that a call lacks.
            HashSet<string> done = [];
            for (var count = -1; count < done.Count;)
            {
                count = done.Count;
                await ProgressAsync();
                var logs = string.Concat(nodes.Layout.Nodes.Select(node => nodes.LogEnd(node.Node, 10_000)));
                foreach (var command in Advice().Matches(logs).Select(match => match.Groups[1].Value).Where(done.Add))
                {
                    TestContext.Current.TestOutputHelper!.WriteLine(command);
                    await QsAsync(command.Split(' '));
                }
            }

            Assert.Contains($"access grant region.eu --write {Load.OtherKeyspace}", done);
            await QsAsync("access", "certificates", "limited");
            await mixed.FinishAsync(load, Stop);
            await ProgressAsync();
            var leader = await mixed.Cluster.LeaderAsync(Stop);
            await nodes.KillAsync(leader, Stop);
            await ProgressAsync();
            mixed.Start(leader, null);
            await mixed.Cluster.ReadyAsync(Stop);
        }
        finally
        {
            Volatile.Write(ref isEnough, true);
            await released;
        }

        await mixed.EndAsync(load, Stop);
        await using var client = mixed.Cluster.Connect(ChildProcess.Limit);
        foreach (var (keyspace, expected) in new[] { (Load.Keyspace, load.Written), (Load.OtherKeyspace, written) })
        {
            var changes = 0;
            await foreach (var row in client.Keyspace(keyspace).ScanKeysAsync(cancellation: Stop))
            {
                changes += await client.Keyspace(keyspace).History.ListAsync(row.Key, Stop).CountAsync(Stop);
            }

            Assert.Equal(expected, changes);
        }
    }

    private static async Task RunAsync(ChildProcess qs)
    {
        await using (qs)
        {
            Assert.True(await qs.WaitAsync(Stop) == 0, qs.Errors);
        }
    }

    [GeneratedRegex(@"qs (access (add [\w.-]*\w|grant \S+ --\w+( [\w-]+)?))")]
    private static partial Regex Advice();
}
