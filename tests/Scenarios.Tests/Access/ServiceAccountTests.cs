using System.Security.Cryptography;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Quicksilver.Hosting;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: an application follows its settings with the tokens of a service account, through renewals and a rotation of the cluster's key.
/// Method: a real kube-apiserver on loopback, which gives its keys only for a token. Each token is bound to a Secret, and only the newest
/// is trusted, so the application must use it.
/// </summary>
public sealed class ServiceAccountTests(IssuerCluster cluster) : IClassFixture<IssuerCluster>
{
    private static readonly string s_programs = Repository.PathOf("artifacts", "apiserver");

    private readonly int _port = Ports.Free();
    private readonly int _etcd = Ports.FreeRange(2);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string Server => $"https://127.0.0.1:{_port}";

    private string Authority => cluster.PathOf("kube/apiserver.crt");

    [Fact(Explicit = true)]
    public async Task Application_follows_its_settings_through_renewals_and_a_key_rotation()
    {
        await InstallAsync();
        var (clients, peers) = ($"http://127.0.0.1:{_etcd}", $"http://127.0.0.1:{_etcd + 1}");
        await using var etcd = Start(
            "etcd", $"--data-dir={cluster.PathOf("etcd")} --listen-client-urls={clients} --advertise-client-urls={clients} "
            + $"--listen-peer-urls={peers} --initial-advertise-peer-urls={peers} --initial-cluster=default={peers}");
        var server = await StartServerAsync();
        try
        {
            await KubectlAsync("create serviceaccount checkout");
            await KubectlAsync("create serviceaccount node");
            await cluster.Live.StopAsync("eu");
            var keys = new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
            {
                ["Quicksilver:Role"] = "hub", ["Quicksilver:NodeId"] = "any", ["Quicksilver:DataDirectory"] = "unused",
                ["Quicksilver:Hub:Members"] = "any=127.0.0.1:1",
                ["Quicksilver:Discovery:Server"] = Server, ["Quicksilver:Discovery:Authorities"] = Authority,
                ["Quicksilver:Discovery:TokenFile"] = await SaveTokenAsync("node", ""),
            });
            var read = SettingsReader.Read(keys.Build(), environment: null).Nodes[0];
            cluster.Live.Change("eu", settings => settings with { Discovery = read.Discovery });
            await cluster.Live.StartAsync("eu", Stop);
            await cluster.QsAsync("keyspace create shop");
            await cluster.QsAsync($"access issuer add k8s {Server} --audience quicksilver --regions eu --keys-url {Server}/openid/v1/jwks");
            await RenewAsync(0);
            await cluster.QsAsync("access grant checkout --read shop");

            using var settings = (ConfigurationRoot)new ConfigurationBuilder().AddQuicksilverConfiguration("shop", options =>
            {
                options.StartTimeout = Eventually.Deadline;
                options.ConnectionString =
                    $"https://127.0.0.1:{cluster.Live.HttpPort("eu")};Token={cluster.PathOf("checkout")};Authority={cluster.Authorities}";
            }).Build();
            for (var round = 1; round <= 4; round++)
            {
                if (round == 4)
                {
                    await server.DisposeAsync();
                    server = await StartServerAsync();
                    await SaveTokenAsync("node", "");
                }

                await RenewAsync(round);
                await cluster.QsAsync($"access distrust checkout --issuer k8s --claim /kubernetes.io/secret/name=s{round - 1}");
                await cluster.QsAsync($"put shop Round {round}");
                await Eventually.TrueAsync(() => settings["Round"] == $"{round}", $"the change of round {round}", Stop);
            }

            Assert.Contains("rule of checkout: matches", await cluster.QsAsync($"access explain {cluster.PathOf("checkout")}"));
        }
        finally
        {
            await server.DisposeAsync();
        }
    }

    private async Task RenewAsync(int round)
    {
        await KubectlAsync($"create secret generic s{round}");
        await cluster.QsAsync(
            "access trust checkout --issuer k8s --claim sub=system:serviceaccount:default:checkout "
            + $"--claim /kubernetes.io/secret/name=s{round}");
        await SaveTokenAsync("checkout", $"--audience quicksilver --bound-object-kind Secret --bound-object-name s{round}");
    }

    private async Task<string> SaveTokenAsync(string account, string options)
    {
        File.Move(cluster.Save(await KubectlAsync($"create token {account} {options}")), cluster.PathOf(account), overwrite: true);
        return cluster.PathOf(account);
    }

    /// <summary>Each start has a new key, and knows no earlier one.</summary>
    private async Task<ChildProcess> StartServerAsync()
    {
        using var rsa = RSA.Create(2048);
        var key = cluster.Save(rsa.ExportRSAPrivateKeyPem());
        var server = Start(
            "kube-apiserver", $"--etcd-servers=http://127.0.0.1:{_etcd} --bind-address=127.0.0.1 --secure-port={_port} "
            + $"--advertise-address=127.0.0.1 --endpoint-reconciler-type=none --cert-dir={cluster.PathOf("kube")} "
            + $"--authorization-mode=RBAC --token-auth-file={cluster.Save("admin,admin,1,system:masters")} "
            + "--service-cluster-ip-range=10.96.0.0/16 "
            + $"--service-account-issuer={Server} --service-account-key-file={key} --service-account-signing-key-file={key}");
        await Eventually.TrueAsync(
            async () => server.HasExited
                ? throw new InvalidOperationException(server.Errors)
                : (await TryKubectlAsync("get --raw=/readyz")).Code == 0,
            "the API server", Stop);
        return server;
    }

    private async Task<string> KubectlAsync(string line)
    {
        var (code, text) = await TryKubectlAsync(line);
        Assert.True(code == 0, text);
        return text;
    }

    private async Task<(int Code, string Text)> TryKubectlAsync(string line)
    {
        await using var kubectl = Start(
            "kubectl", $"--kubeconfig=/dev/null --cache-dir={cluster.PathOf("cache")} --server={Server} --token=admin "
            + $"--certificate-authority={Authority} {line}");
        var code = await kubectl.WaitAsync(Stop);
        return (code, code == 0 ? kubectl.Output : kubectl.Errors);
    }

    private static ChildProcess Start(string program, string line) =>
        ChildProcess.StartFile(Path.Combine(s_programs, "bin", program), line.Split(' ', StringSplitOptions.RemoveEmptyEntries));

    private static async Task InstallAsync()
    {
        if (!File.Exists(Path.Combine(s_programs, "bin", "kube-apiserver")))
        {
            string[] packages = ["kubernetes-server==1.34.3", "kubernetes-client==1.34.3", "etcd==3.4.16"];
            await using var install = ChildProcess.StartFile(
                Needs.Find("micromamba") ?? throw Needs.Skip("micromamba"),
                ["create", "-q", "-y", "-p", s_programs, "--override-channels", "-c", "conda-forge", .. packages]);
            Assert.True(await install.WaitAsync(Stop) == 0, install.Errors);
        }
    }
}
