using System.Text;
using System.Text.Json;
using Quicksilver.Core;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Testing.Kubernetes;

/// <summary>
/// A Kubernetes with real kubelets, by <c>kube.sh</c>. Its machines are <c>node-1</c> and so on, each in its own zone. Commands run in
/// its network and in the root of the repository, and are cancelled by the token that started it.
/// </summary>
public sealed class KubeCluster : IAsyncDisposable
{
    /// <summary>Names an image of this build in buildah's store, so that none is built.</summary>
    public const string ImageVariable = "QS_IMAGE";

    /// <summary>The name under which <see cref="LoadBuildAsync"/> loads this build, with both tags.</summary>
    public const string ImageName = "localhost/quicksilver";

    public const string Tag = "test";

    /// <summary>The same image, for upgrades.</summary>
    public const string SecondTag = "second";

    /// <summary>The longest command is a rollout that waits for all pods.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(20);

    private static readonly string Script = Repository.PathOf("tests", "Testing", "Kubernetes", "kube.sh");

    private readonly TempDirectory _directory = new();
    private readonly Dictionary<string, string> _environment = new(HostPrograms.Runtime);
    private readonly CancellationToken _stop;
    private ChildProcess? _holder;

    private KubeCluster(CancellationToken stop) => _stop = stop;

    /// <summary>What is missing to run one, to complete "this needs"; null if nothing is.</summary>
    public static string? Missing
    {
        get
        {
            if (!Environment.IsPrivilegedProcess)
            {
                return Needs.Root;
            }

            if (!File.Exists("/sys/fs/cgroup/memory/memory.limit_in_bytes"))
            {
                return "cgroup v1 (the kernel parameter systemd.unified_cgroup_hierarchy=0)";
            }

            if (!File.Exists("/etc/debian_version") || !File.ReadAllText("/etc/debian_version").StartsWith("12.", StringComparison.Ordinal))
            {
                return "Debian 12, for its packages of containerd and runc";
            }

            if (Needs.Find("micromamba") is null)
            {
                return "micromamba (from conda-forge), which installs Kubernetes and Helm";
            }

            (string Program, string Package)[] programs = [("ip", "iproute2"), ("nft", "nftables"), ("openssl", "openssl"), ("buildah", "buildah")];
            return programs.Where(one => !File.Exists($"/usr/bin/{one.Program}") && !File.Exists($"/usr/sbin/{one.Program}"))
                .Select(one => Needs.Package(one.Package)).FirstOrDefault();
        }
    }

    /// <summary>Starts one, or skips the test with the reason.</summary>
    /// <param name="machines">1 to 9. Each has 12 volumes, and each volume serves one claim, once.</param>
    /// <param name="dnsSeconds">How long DNS caches a name. Most clusters have 30.</param>
    public static async Task<KubeCluster> StartAsync(CancellationToken stop, int machines = 3, int dnsSeconds = 30)
    {
        if (Missing is { } missing)
        {
            throw Needs.Skip(missing);
        }

        var cluster = new KubeCluster(stop);
        try
        {
            cluster._environment["KUBE_DIR"] = cluster.PathOf("kube");
            cluster._environment["KUBE_NODES"] = $"{machines}";
            cluster._environment["KUBE_DNS_SECONDS"] = $"{dnsSeconds}";
            cluster._environment["PATH"] = $"{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin:/sbin";
            await cluster.ScriptAsync("install");

            // In its own session, it survives a signal to the tests, and takes the cluster down when their process has ended.
            cluster._holder = ChildProcess.StartFile("setsid", [Script, "hold"], cluster._environment);
            await cluster._holder.WaitForOutputAsync("up\n", stop);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>A path for a file of the test, which is deleted with the cluster.</summary>
    public string PathOf(string name) => _directory.Sub(name);

    /// <summary>Returns the name of this build's image in buildah's store, and builds it if necessary.</summary>
    public static async Task<string> BuildImageAsync()
    {
        if (Environment.GetEnvironmentVariable(ImageVariable) is { Length: > 0 } image)
        {
            return image;
        }

        await Containers.BuildAsync();
        return Containers.Image;
    }

    /// <summary>Gives all machines the image of this build, as <see cref="ImageName"/> with both tags.</summary>
    public async Task LoadBuildAsync()
    {
        await LoadImageAsync(await BuildImageAsync(), $"{ImageName}:{Tag}");
        await TagImageAsync($"{ImageName}:{Tag}", $"{ImageName}:{SecondTag}");
    }

    /// <summary>Gives all running machines an image from buildah's store.</summary>
    /// <param name="asName">Its full name in the cluster; by default the same.</param>
    public async Task LoadImageAsync(string name, string? asName = null)
    {
        var archive = PathOf($"{Path.GetRandomFileName()}.tar");
        (await WaitAsync("buildah", ["push", "--quiet", name, $"docker-archive:{archive}:{asName ?? name}"], _stop)).OrThrow();
        await ScriptAsync("load", archive);
        File.Delete(archive);
    }

    public Task TagImageAsync(string loaded, string name) => ScriptAsync("tag", loaded, name);

    /// <summary>The machine, from 1, loses power.</summary>
    public Task StopMachineAsync(int machine) => ScriptAsync("stop", $"{machine}");

    public Task StartMachineAsync(int machine) => ScriptAsync("start", $"{machine}");

    /// <summary>A command under which a program is in the network of a machine.</summary>
    public string[] Under(int machine) => ["nsenter", "--target", File.ReadAllText(PathOf($"kube/node-{machine}.pid")).Trim(), "--net"];

    public Task<string> KubectlAsync(params string[] args) => RunAsync(["kubectl", .. args]);

    public Task<string> HelmAsync(params string[] args) => RunAsync(["helm", .. args]);

    public Task<KubeResult> TryKubectlAsync(params string[] args) => TryRunAsync(["kubectl", .. args]);

    public Task<KubeResult> TryHelmAsync(params string[] args) => TryRunAsync(["helm", .. args]);

    /// <summary>Runs a program of this machine in the cluster's network. Returns its output, or throws with it.</summary>
    public async Task<string> RunAsync(params string[] command) => (await TryRunAsync(command)).OrThrow();

    public Task<KubeResult> TryRunAsync(params string[] command) => WaitAsync(Script, ["run", .. command], _stop);

    /// <summary>Starts a program of this machine in the cluster's network. It ends with the cluster at the latest.</summary>
    public ChildProcess Start(params string[] command) => ChildProcess.StartFile(Script, ["run", .. command], _environment, Repository.Root);

    /// <summary>Writes each key of a secret to a file in a new directory, and returns that.</summary>
    public async Task<string> SaveSecretAsync(string space, string secret)
    {
        var directory = Directory.CreateDirectory(PathOf($"{secret}-{Path.GetRandomFileName()}")).FullName;
        using var data = JsonDocument.Parse(await KubectlAsync("-n", space, "get", "secret", secret, "-o", "jsonpath={.data}"));
        foreach (var item in data.RootElement.EnumerateObject())
        {
            // A key that others can read is refused.
            await using var file = PrivateFiles.Open(Path.Combine(directory, item.Name), new() { Mode = FileMode.Create, Access = FileAccess.Write });
            await file.WriteAsync(item.Value.GetBytesFromBase64(), _stop);
        }

        return directory;
    }

    /// <summary>The objects, statuses, last events and last log lines of a namespace. Works after a cancellation too.</summary>
    public async Task<string> DescribeAsync(string space, int lines = 20)
    {
        var text = new StringBuilder();
        text.AppendLine(await AskAsync("get", "pods,statefulsets,services,jobs,persistentvolumeclaims", "-o", "wide"));
        const string Statuses = "{{range .items}}{{if .data}}{{if .data.status}}{{.metadata.name}}: {{.data}} {{end}}{{end}}{{end}}";
        text.AppendLine(await AskAsync("get", "configmaps", "-o", $"go-template={Statuses}"));
        text.AppendJoin('\n', (await AskAsync("get", "events", "--sort-by=.lastTimestamp")).Split('\n').TakeLast(2 * lines)).AppendLine();
        foreach (var pod in (await AskAsync("get", "pods", "-o", "name")).Split('\n').Where(line => line.StartsWith("pod/", StringComparison.Ordinal)))
        {
            text.Append("--- ").AppendLine(pod).AppendLine(await AskAsync("logs", pod, "--all-containers", $"--tail={lines}"));
        }

        return text.ToString();

        async Task<string> AskAsync(params string[] args)
        {
            var result = await WaitAsync(Script, ["kubectl", "--request-timeout=10s", "-n", space, .. args], CancellationToken.None);
            return $"{result.Output}{result.Errors}".Trim();
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_holder is { } holder)
        {
            _holder = null;
            await using (holder)
            {
                holder.Input.Close();
                await holder.WaitAsync(CancellationToken.None);
            }
        }

        _directory.Dispose();
    }

    internal async Task ScriptAsync(params string[] args) => (await WaitAsync(Script, args, _stop)).OrThrow();

    private async Task<KubeResult> WaitAsync(string program, string[] args, CancellationToken stop)
    {
        await using var process = ChildProcess.StartFile(program, args, _environment, Repository.Root);
        process.Input.Close();
        var code = await process.WaitAsync(stop, Limit);
        return new($"{Path.GetFileName(program)} {string.Join(' ', args)}", code, process.Output, process.Errors);
    }
}
