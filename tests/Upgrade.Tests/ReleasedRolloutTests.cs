using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Processes.Tests;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: the issuers and rollouts of a released build continue. Method: a secured hub of today's build, as a process, on the data that
/// <c>Released/add.sh</c> wrote. The hub is the first ring, and the issuer is gone, so the node has only the keys that the release stored.
/// </summary>
public sealed class ReleasedRolloutTests
{
    private const string Hub = "hub-0";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static TheoryData<string> Builds => [.. ReleasedBuild.Names.Where(ReleasedBuild.HasRollouts)];

    [Theory]
    [MemberData(nameof(Builds))]
    public async Task A_token_is_accepted_a_running_rollout_finishes_and_a_held_one_resumes(string name)
    {
        using var build = ReleasedBuild.DataOf(name);
        await using var cluster = await ReleasedFeatureTests.StartAsync(nodes =>
        {
            build.CopyStagedData(Path.GetDirectoryName(nodes.DataOf(Hub))!);

            // The roster names two replicas that are not in the recording, and the hub would wait for their versions.
            File.Delete(Path.Combine(nodes.DataOf(Hub), "nodes"));
            return Task.CompletedTask;
        });
        await File.WriteAllTextAsync(cluster.Sub("token"), TokenOf(build), Stop);
        var options = new QuicksilverClientOptions
        {
            Deadline = Eventually.Deadline, Gateways = { cluster.Nodes[Hub].Http },
            TokenFile = cluster.Sub("token"), Authorities = Path.Combine(cluster.Nodes.Certificates, "ca.pem"),
        };
        await using var job = new QuicksilverClient(options, TimeProvider.System, NullLoggerFactory.Instance);
        await using var admin = cluster.Connect(Eventually.Deadline);
        var rollouts = new RolloutClient(admin);

        Assert.Equal(("new", "old"), (await PriceAsync(job, "running"), await PriceAsync(job, "held")));
        Assert.Equal("old", await PriceAsync(admin, "running.ring2"));
        Assert.Equal(RolloutPhase.Held, (await rollouts.ReadAsync("held", ReadOptions.Linearizable, Stop)).Phase);

        // One step at the baseline, and one at today's level.
        await PassRingAsync(1);
        Assert.Null((await rollouts.ReadAsync("running", ReadOptions.Linearizable, Stop)).Plan!.IsStrict);
        await RaiseLevelAsync(cluster, admin);
        await rollouts.FollowAsync("running", Stop).FirstAsync(state => state.Plan!.IsStrict == true, Stop).AsTask()
            .WaitAsync(Eventually.Deadline, Stop);
        await PassRingAsync(2);
        Assert.Equal("new", await PriceAsync(admin, "running.stable"));

        Assert.Null((await rollouts.OrderAsync("held", new(OrderKind.Resume), Stop)).Refusal);
        await Eventually.TrueAsync(async () => await PriceAsync(job, "held") == "new", "the resumed change", Stop);

        async Task PassRingAsync(int ring)
        {
            var state = await rollouts.ReadAsync("running", ReadOptions.Linearizable, Stop);
            Assert.Equal((RolloutPhase.Baking, ring), (state.Phase, state.Ring));
            Assert.Null((await rollouts.OrderAsync("running", RolloutDecisions.Skip(state), Stop)).Refusal);
        }
    }

    [Theory(Explicit = true)]
    [MemberData(nameof(Builds))]
    public async Task A_restore_keeps_the_trust_rules_and_takes_the_running_rollout_back(string name)
    {
        using var build = ReleasedBuild.DataOf(name);
        await using var cluster = await ReleasedFeatureTests.StartAsync(async nodes =>
        {
            await using var qs = ChildProcess.Start(
                "Quicksilver.Cli", "qs", ["restore", build.Feature("staged-backup"), nodes.DataOf(Hub)]);
            Assert.True(await qs.WaitAsync(Stop) == 0, qs.Errors);
        });
        await using var admin = cluster.Connect(Eventually.Deadline);

        foreach (var keyspace in new[] { "running", "held" })
        {
            await Eventually.AnswerAsync(
                () => new RolloutClient(admin).ReadAsync(keyspace, ReadOptions.Linearizable, Stop), $"a hold of {keyspace}", Stop,
                state => state.Phase == RolloutPhase.Held);
            Assert.Equal(("old", "new"), (await PriceAsync(admin, keyspace), await PriceAsync(admin, $"{keyspace}.next")));
        }

        var rule = await admin.Keyspace(AccessRows.Keyspace.Value).GetAsync($"{AccessRows.TrustPrefix}job", cancellation: Stop);
        Assert.Equal("company sub=job", rule!.Text.Trim());
    }

    /// <summary>A secured hub needs a certificate mode first.</summary>
    private static async Task RaiseLevelAsync(ProcessCluster cluster, QuicksilverClient admin)
    {
        await using var hub = cluster.Administrator;
        Assert.Contains("qs access certificates", await hub.UpgradeAsync(Eventually.Deadline, Stop), StringComparison.Ordinal);
        await admin.Keyspace(AccessRows.Keyspace.Value).PutAsync(CertificateRow.Key, "all", cancellation: Stop);
        await using var qs = cluster.StartQs(Hub, "hub", "upgrade", "--timeout", "60");
        Assert.True(await qs.WaitAsync(Stop) == 0, qs.Errors);
        Assert.Matches("plan of 'held' is now strict(?s:.*)plan of 'running' is now strict", qs.Errors);
    }

    private static async Task<string> PriceAsync(QuicksilverClient client, string keyspace) =>
        (await client.Keyspace(keyspace).GetAsync("price", ReadOptions.Linearizable, Stop))!.Text;

    private static string TokenOf(ReleasedBuild build)
    {
        using var key = RSA.Create();
        key.ImportFromPem(File.ReadAllText(build.Feature("issuer.key")));
        var end = TimeProvider.System.GetUtcNow().AddHours(1).ToUnixTimeSeconds();
        string[] parts =
            ["""{"alg":"RS256","kid":"1"}""", $$"""{"iss":"https://issuer.example","sub":"job","aud":"quicksilver","exp":{{end}}}"""];
        var text = string.Join('.', parts.Select(part => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(part))));
        var signature = key.SignData(Encoding.ASCII.GetBytes(text), HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        return $"{text}.{Base64Url.EncodeToString(signature)}";
    }
}
