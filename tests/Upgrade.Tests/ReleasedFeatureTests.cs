using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Processes.Tests;
using Quicksilver.Core;
using Quicksilver.Local;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// Goal: rights, guards and large values that a released build has written work as before, in its data directory and in its backup.
/// Method: a secured hub of one of today's build, as a process, because only a secured node checks rights. <c>Released/add.sh</c> wrote
/// the data.
/// </summary>
public sealed class ReleasedFeatureTests
{
    private const string Hub = "hub-0";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static TheoryData<string> Builds => [.. ReleasedBuild.Names.Where(ReleasedBuild.HasFeatures)];

    [Theory]
    [MemberData(nameof(Builds))]
    public async Task Data_of_a_released_build_keeps_its_rights_guards_and_large_values(string name)
    {
        using var build = name == Releases.Last ? new ReleasedBuild(name) : ReleasedBuild.DataOf(name);
        await using var cluster = await StartAsync(nodes =>
        {
            build.CopyData(Path.GetDirectoryName(nodes.DataOf(Hub))!);
            return Task.CompletedTask;
        });

        await AssertCompleteAsync(build, cluster.Nodes);
        if (ReleasedBuild.HasShards(name))
        {
            await AssertSecretReadsReplacedValuesAsync(build, cluster.Nodes);
        }

        if (name == Releases.Last)
        {
            // The released qs gets through today's TLS, and understands the rejection by a guard.
            await using var qs = build.Start(
                "qs", "put", "shop", "open", "", "--gateway", cluster.Nodes[Hub].Gateway, "--certificate", cluster.Nodes.Administrator,
                "--timeout", "60");
            Assert.True(await qs.WaitAsync(Stop) == 7, qs.Errors);
        }
    }

    [Theory]
    [MemberData(nameof(Builds))]
    public async Task Backup_of_a_released_build_restores_with_its_rights_guards_and_large_values(string name)
    {
        using var build = ReleasedBuild.DataOf(name);
        await using var cluster = await StartAsync(async nodes =>
        {
            await using var qs = ChildProcess.Start("Quicksilver.Cli", "qs", ["restore", build.Feature("backup"), nodes.DataOf(Hub)]);
            Assert.True(await qs.WaitAsync(Stop) == 0, qs.Errors);
        });

        await AssertCompleteAsync(build, cluster.Nodes);
    }

    internal static Task<ProcessCluster> StartAsync(Func<LocalCluster, Task> fill) => ProcessCluster.StartAsync(
        Stop, hubs: 1, regions: [], prepare: nodes =>
        {
            nodes.Secure(Hub);
            return fill(nodes);
        });

    private static async Task AssertSecretReadsReplacedValuesAsync(ReleasedBuild build, LocalCluster nodes)
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(Path.Combine(nodes.Certificates, "ca.pem"));
        using var http = new HttpClient(new SocketsHttpHandler
        {
            UseProxy = false,
            SslOptions =
            {
                // The certificates of a local cluster name no host.
                CertificateChainPolicy = policy,
                RemoteCertificateValidationCallback = (_, _, _, errors) => errors == SslPolicyErrors.RemoteCertificateNameMismatch,
            },
        });
        http.DefaultRequestHeaders.Authorization = new("Bearer", (await File.ReadAllTextAsync(build.Feature("checkout.secret"), Stop)).Trim());
        var history = JsonNode.Parse(await http.GetStringAsync($"https://{nodes[Hub].Http}/v1/shop/price?history", Stop))!;
        Assert.Equal(["2", "1"], history["versions"]!.AsArray().Select(version => ((string)version!["value"]!).TrimStart('0')));
    }

    private static async Task AssertCompleteAsync(ReleasedBuild build, LocalCluster nodes)
    {
        var inspector = new ClusterInspector([nodes[Hub].Gateway], TimeProvider.System, NullLoggerFactory.Instance)
        {
            Certificate = nodes.Administrator, Timeout = Eventually.Deadline,
        };
        var verification = await Eventually.AnswerAsync(
            () => inspector.VerifyAsync(Stop), "the state hash of the hub", Stop, seen => seen.Nodes is [{ Problem: null }]);
        var hub = verification.Nodes[0];
        Assert.Equal(build.VerifiedAlone, new(hub.Position.Revision, hub.Chain.ToString(), hub.State.ToString(), hub.Rows));

        // The cluster had no certificates when it issued these credentials, so they lack its authority.
        var credentials = build.Feature("checkout.key");
        await File.AppendAllTextAsync(credentials, await File.ReadAllTextAsync(Path.Combine(nodes.Certificates, "ca.pem"), Stop), Stop);
        var options = new QuicksilverClientOptions { Deadline = Eventually.Deadline, Credentials = credentials };
        options.Gateways.Add(nodes[Hub].Http);
        await using var checkout = new QuicksilverClient(options, TimeProvider.System, NullLoggerFactory.Instance);
        var shop = checkout.Keyspace("shop");

        var large = await File.ReadAllBytesAsync(build.Feature("large.bin"), Stop);
        Assert.True(large.Length > Limits.MaxValueBytes);
        Assert.Equal(large, (await shop.GetAsync("large/first", cancellation: Stop))?.Value.ToArray());
        Assert.Equal(large, (await shop.GetAsync("large/second", cancellation: Stop))?.Value.ToArray());

        // The principal may write below cart/ only, and the guard rejects empty values.
        Assert.Equal(CommitStatus.Committed, (await shop.PutAsync("cart/1", "book", cancellation: Stop)).Status);
        var denied = await Assert.ThrowsAsync<QuicksilverException>(async () => await shop.PutAsync("price", "0", cancellation: Stop));
        Assert.Equal(QuicksilverErrorCode.AccessDenied, denied.Code);
        var guarded = await Assert.ThrowsAsync<QuicksilverException>(async () => await shop.PutAsync("cart/1", "", cancellation: Stop));
        Assert.Equal(QuicksilverErrorCode.GuardRefused, guarded.Code);
    }
}
