using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: an upgrade locks out no certificate, and its last step demands a mode for them. Method: a secured cluster of version 0.7 is
/// upgraded node by node, while the released <c>qs</c> writes through a region with a certificate that has no principal.
/// </summary>
[Collection(nameof(CompatibilityTests))]
public sealed class CertificateChoiceTests
{
    private const int ReleasedLevel = 9;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public async Task Full_certificates_work_throughout_and_the_hub_is_upgraded_only_after_a_choice()
    {
        using var old = new ReleasedBuild("08-7ce1909a");
        await using var mixed = await MixedCluster.StartAsync(old, replicas: 1, Stop, isSecured: true);
        var nodes = mixed.Cluster.Nodes;
        CertificateAuthority.Open(nodes.Certificates, TimeProvider.System).IssueApplication("shop", CertificateAuthority.DefaultLife).Dispose();
        await using var load = await mixed.LoadAsync(Stop);

        string[] shop = ["--certificate", Path.Combine(nodes.Certificates, "shop.pem"), "--timeout", "90", "-g", nodes["eu-0"].Gateway];
        Task WriteAsShopAsync() => SucceedAsync(old.Start("qs", ["put", Load.OtherKeyspace, "k", "v", .. shop]));
        foreach (var node in nodes.Hubs.Prepend("eu-0").ToList())
        {
            await mixed.ReplaceAsync(node, null, load, Stop);
            await WriteAsShopAsync();
        }

        var (code, said) = await mixed.Cluster.HubAsync("hub-0", [.. nodes.Hubs], Stop, "upgrade");
        Assert.Equal(1, code);
        Assert.Matches("(?s)run: qs access certificates limited\n.*run: qs access certificates all", said);
        Assert.Equal(ReleasedLevel, await LevelAsync(mixed));
        await WriteAsShopAsync();

        await SucceedAsync(mixed.StartQs(null, "hub-0", "access", "add", "shop", "--write", Load.OtherKeyspace, "--timeout", "60"));
        await SucceedAsync(mixed.StartQs(null, "hub-0", "access", "certificates", "limited", "--timeout", "60"));
        await mixed.FinishAsync(load, Stop);
        Assert.Equal(FeatureLevels.Supported, await LevelAsync(mixed));
        await WriteAsShopAsync();
        await using (var foreign = old.Start("qs", ["put", Load.Keyspace, "k", "v", .. shop]))
        {
            Assert.NotEqual(0, await foreign.WaitAsync(Stop));
        }

        await mixed.EndAsync(load, Stop);
    }

    private static async Task<int> LevelAsync(MixedCluster mixed) =>
        (await mixed.Cluster.StatusAsync(await mixed.Cluster.LeaderAsync(Stop), Stop)).FeatureLevel;

    private static async Task SucceedAsync(ChildProcess qs)
    {
        await using (qs)
        {
            Assert.True(await qs.WaitAsync(Stop) == 0, qs.Errors);
        }
    }
}
