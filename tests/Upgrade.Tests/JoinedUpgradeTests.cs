using System.Text.Json.Nodes;
using Quicksilver.Core;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: a region that has joined with the last release, and has limited certificates, is upgraded without a failed call. Its machines
/// keep their keys, which the released <c>qs</c> still revokes with their credentials. Method: the released programs, under load.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class JoinedUpgradeTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task A_joined_region_is_upgraded_under_load_and_its_machines_keep_their_keys()
    {
        using var old = new ReleasedBuild(Releases.Last);
        using var files = new TempDirectory();
        await using var mixed = await MixedCluster.StartAsync(old, replicas: 2, Stop, isSecured: true);
        var nodes = mixed.Cluster.Nodes;
        string[] region = ["eu-0", "eu-1"];
        await using var load = await mixed.LoadAsync(Stop);
        await SetAsync("hub-0", "Authority", Path.Combine(nodes.Certificates, "ca.pem"));
        await QsAsync(old, "access", "certificates", "limited");
        await File.WriteAllTextAsync(files.Sub("eu.key"), await QsAsync(old, "access", "add", "region.eu"), Stop);
        List<string> keys = [];
        foreach (var node in region)
        {
            keys.Add(await JoinAsync(old, node));
            await SetAsync(node, "Certificate", files.Sub($"{node}/{node}.pem"));
        }

        Assert.Equal(keys[0], await JoinAsync(null, "eu-0"));
        foreach (var node in region.Concat(nodes.Hubs).ToList())
        {
            await mixed.ReplaceAsync(node, null, load, Stop);
        }

        await mixed.FinishAsync(load, Stop);
        Assert.Equal(keys[0], await JoinAsync(null, "eu-0"));
        Assert.Equal(keys[1], await JoinAsync(old, "eu-1"));
        await mixed.ReplaceAsync("eu-0", null, load, Stop);
        await mixed.EndAsync(load, Stop);

        await QsAsync(old, "access", "remove", "region.eu");
        var revoked = await QsAsync(old, "certificates", "revoked");
        Assert.All(keys, key => Assert.Contains(key, revoked, StringComparison.Ordinal));

        Task<string> QsAsync(ReleasedBuild build, params string[] args) =>
            RunAsync(mixed.StartQs(build, "hub-0", [.. args, "--timeout", "60"]));

        async Task SetAsync(string node, string setting, string value)
        {
            var file = Path.Combine(nodes.Data, "config", $"{node}.json");
            var settings = JsonNode.Parse(await File.ReadAllTextAsync(file, Stop))!;
            settings["Quicksilver"]!["Security"]![setting] = value;
            await File.WriteAllTextAsync(file, settings.ToJsonString(), Stop);
            await mixed.ReplaceAsync(node, old, load, Stop);
        }

        async Task<string> JoinAsync(ReleasedBuild? build, string node)
        {
            string[] args =
            [
                "certificates", "join", node, "--credentials", files.Sub("eu.key"), "--directory", files.Sub(node),
                "--gateway", nodes["hub-0"].Http, "--timeout", "60",
            ];
            await RunAsync(build?.Start("qs", args) ?? ChildProcess.Start("Quicksilver.Cli", "qs", args));
            return KeyId.Of(
                PeerCertificate.Load(CertificateFiles.Of(files.Sub($"{node}/{node}.pem")), TimeProvider.System.GetUtcNow()).Own);
        }
    }

    private static async Task<string> RunAsync(ChildProcess qs)
    {
        await using (qs)
        {
            Assert.True(await qs.WaitAsync(Stop) == 0, qs.Errors);
            return qs.Output;
        }
    }
}
