using System.Security.Cryptography;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>etcd, the API server and the controllers of Kubernetes from conda-forge, on loopback. There is no kubelet: the status of a pod is what a test sets.</summary>
internal sealed class ControlPlane : IAsyncDisposable
{
    private const string Etcd = "3.4.16";

    /// <summary>The current context has no rights, so a command works only if this option reaches kubectl.</summary>
    private const string Context = "--context=admin";

    private readonly TempDirectory _directory = new();
    private readonly Stack<ChildProcess> _servers = [];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public string Directory => _directory.Path;

    public async Task StartAsync(string version)
    {
        await using (var install = ChildProcess.StartFile(
            "micromamba",
            ["create", "-q", "-y", "-p", _directory.Sub("programs"), "--override-channels", "-c", "conda-forge", $"kubernetes-server=={version}", $"kubernetes-client=={version}", $"etcd=={Etcd}"]))
        {
            var code = await install.WaitAsync(Stop);
            Assert.SkipWhen(code == 127, "This needs micromamba (from conda-forge), which installs the control plane of Kubernetes.");
            Assert.True(code == 0, install.Output + install.Errors);
        }

        var (store, peer, port, token) = ($"http://127.0.0.1:{Ports.Free()}", $"http://127.0.0.1:{Ports.Free()}", Ports.Free(), RandomNumberGenerator.GetHexString(32));
        using var key = RSA.Create(2048);
        File.WriteAllText(_directory.Sub("accounts.key"), key.ExportRSAPrivateKeyPem());
        File.WriteAllText(_directory.Sub("tokens"), $"{token},admin,admin,system:masters\n");
        foreach (var context in new[] { "admin", "guest" })
        {
            File.WriteAllText(_directory.Sub(context), $$"""
                apiVersion: v1
                kind: Config
                clusters: [{ name: test, cluster: { server: "https://127.0.0.1:{{port}}", certificate-authority: apiserver.crt } }]
                users: [{ name: admin, user: { token: "{{token}}" } }, { name: guest, user: { token: none } }]
                contexts: [{ name: admin, context: { cluster: test, user: admin } }, { name: guest, context: { cluster: test, user: guest } }]
                current-context: {{context}}
                """);
        }

        _servers.Push(Start("etcd", [$"--listen-client-urls={store}", $"--advertise-client-urls={store}", $"--listen-peer-urls={peer}"]));
        var api = Start(
            "kube-apiserver",
            [
                $"--etcd-servers={store}", "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", $"--secure-port={port}", "--endpoint-reconciler-type=none",
                "--cert-dir=.", "--token-auth-file=tokens", "--authorization-mode=RBAC", "--service-cluster-ip-range=10.0.0.0/24", "--disable-admission-plugins=ServiceAccount",
                "--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key", "--service-account-issuer=test",
            ]);
        _servers.Push(api);
        await Eventually.TrueAsync(
            async () =>
            {
                await using var probe = Run("kubectl", "get", "--raw=/readyz");
                return await probe.WaitAsync(Stop) == 0;
            },
            "the API server", Stop, ChildProcess.Limit, () => api.Errors);
        _servers.Push(Start("kube-controller-manager", ["--kubeconfig=admin", "--controllers=statefulset,disruption", "--leader-elect=false", "--secure-port=0"]));
    }

    /// <summary>Starts kubectl, or a script that passes its options to kubectl.</summary>
    public ChildProcess Run(string program, params string[] args) => Start(program, [Context, .. args]);

    public async Task<string> KubectlAsync(params string[] args)
    {
        await using var kubectl = Run("kubectl", args);
        Assert.True(await kubectl.WaitAsync(Stop) == 0, $"kubectl {string.Join(' ', args)}: {kubectl.Errors}");
        return kubectl.Output.Trim();
    }

    public async ValueTask DisposeAsync()
    {
        while (_servers.TryPop(out var server))
        {
            await server.DisposeAsync();
        }

        _directory.Dispose();
    }

    private ChildProcess Start(string program, string[] args) => ChildProcess.StartFile(
        program,
        args,
        new Dictionary<string, string>
        {
            ["PATH"] = $"{_directory.Sub("programs/bin")}:{Environment.GetEnvironmentVariable("PATH")}",
            ["KUBECONFIG"] = _directory.Sub("guest"),
            ["KUBECACHEDIR"] = _directory.Sub("cache"),
        },
        Directory);
}
