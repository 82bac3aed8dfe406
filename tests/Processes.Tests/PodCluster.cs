using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// A hub of three and a region of one in containers of the image, as the chart has them: names, disks and certificates stay, and each
/// pod has an address of its own, which after it another has. Names are in a file that all containers see and that changes with the addresses;
/// one without a pod is in it no more.
/// </summary>
internal sealed class PodCluster : IAsyncDisposable
{
    /// <summary>Fewer than two for each pod, so that a node comes to an address at which others knew another.</summary>
    private const int Places = 6;

    private const string Members = "hub-0=hub-0.hub:32000,hub-1=hub-1.hub:32000,hub-2=hub-2.hub:32000";

    private static readonly TimeSpan ReadyLimit = TimeSpan.FromSeconds(90);

    private readonly TempDirectory _directory = new();
    private readonly MemberNetwork _network;
    private readonly Lock _gate = new();
    private readonly Queue<int> _free = new(Enumerable.Range(0, Places));
    private readonly List<Pod> _pods =
    [
        .. Hubs.Select(hub => new Pod(hub, "hub", ["Role=hub", $"Hub__Members={Members}"])),
        new("eu-0", "eu", ["Role=replica", "Region=eu", $"Upstreams={string.Join(',', GatewaysOf([.. Hubs]))}"]),
    ];

    private PodCluster(MemberNetwork network) => _network = network;

    /// <param name="service">The headless service, which is the second part of the pod's host name, and the region of its node.</param>
    private sealed class Pod(string name, string service, string[] settings)
    {
        public string Name => name;

        public string Service => service;

        public string[] Settings => settings;

        public string Host => $"{name}.{service}";

        /// <summary>Its place in the network; null while there is no such pod.</summary>
        public int? Place { get; set; }

        public bool IsDeleted { get; set; }

        /// <summary>The container, and those that follow it where it ends by itself.</summary>
        public Task Containers { get; set; } = Task.CompletedTask;

        /// <summary>What the last container that has ended has said.</summary>
        public string Said { get; set; } = "";
    }

    public static IReadOnlyList<string> Hubs { get; } = ["hub-0", "hub-1", "hub-2"];

    /// <summary>How often a container ended by itself, and was started again.</summary>
    public int Restarts { get; private set; }

    /// <summary>How long it took until all were ready for the first time.</summary>
    public TimeSpan Took { get; private set; }

    public static async Task<PodCluster> StartAsync(CancellationToken stop)
    {
        await Containers.BuildAsync();
        var cluster = new PodCluster(await MemberNetwork.CreateAsync(Places, stop));
        var start = TimeProvider.System.GetTimestamp();
        try
        {
            await cluster.PrepareAsync();
            await Task.WhenAll(cluster._pods.Select(cluster.StartAsync));
            await cluster.ReadyAsync(stop);
            cluster.Took = TimeProvider.System.GetElapsedTime(start);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Gateways by name, as in the settings of applications.</summary>
    public static IReadOnlyList<string> GatewaysOf(params string[] pods) => [.. pods.Select(pod => $"{pod}.{pod[..pod.IndexOf('-', StringComparison.Ordinal)]}:30000")];

    private string Sub(params string[] parts) => Path.Combine([_directory.Path, .. parts]);

    private string Certificate => Sub("certificates", "admin.pem");

    private async Task PrepareAsync()
    {
        var authority = CertificateAuthority.Create(Sub("certificates"), "pods", TimeProvider.System);
        authority.IssueApplication("admin", CertificateAuthority.DefaultLife).Dispose();
        foreach (var pod in _pods)
        {
            authority.IssueNode(pod.Name, pod.Service, [], CertificateAuthority.DefaultLife).Dispose();
            Directory.CreateDirectory(Sub("data", pod.Name));
        }

        await File.WriteAllTextAsync(Sub("nsswitch.conf"), "hosts: files\n");
        Publish();
        await using var chown = ChildProcess.StartFile("chown", ["--recursive", Containers.User, Sub("data"), Sub("certificates")]);
        Assert.Equal(0, await chown.WaitAsync(CancellationToken.None));
    }

    /// <summary>Writes where the pods are. In place and always of one length: the file is mounted, and read at any moment.</summary>
    private void Publish()
    {
        var lines = _pods.Select(pod => $"{(pod.Place is { } place ? _network.AddressOf(place) : "#"),-16}{pod.Host}\n");
        using var file = File.OpenHandle(Sub("hosts"), FileMode.OpenOrCreate, FileAccess.Write);
        RandomAccess.Write(file, Encoding.ASCII.GetBytes($"127.0.0.1       localhost\n{string.Concat(lines)}"), 0);
    }

    private async Task StartAsync(Pod pod)
    {
        int place;
        lock (_gate)
        {
            place = _free.Dequeue();
        }

        await _network.PlugAsync(place, isIn: true, CancellationToken.None);
        lock (_gate)
        {
            pod.Place = place;
            pod.IsDeleted = false;
            Publish();
            pod.Containers = RunAsync(pod);
        }
    }

    /// <summary>Starts its container whenever it has ended, as Kubernetes does, until the pod is deleted.</summary>
    private async Task RunAsync(Pod pod)
    {
        var address = _network.AddressOf(pod.Place!.Value);
        string[] settings =
        [
            .. pod.Settings, $"NodeId={pod.Name}", $"Address={address}", "DataDirectory=/data/node", $"Security__Certificate=/etc/quicksilver/{pod.Name}.pem",
        ];
        string[] volumes =
        [
            $"{Sub("data", pod.Name)}:/data", $"{Sub("certificates")}:/etc/quicksilver:ro",
            $"{Sub("hosts")}:/etc/hosts:ro", $"{Sub("nsswitch.conf")}:/etc/nsswitch.conf:ro",
        ];
        string[] command =
        [
            "run", "--rm", "--name", ContainerOf(pod), "--hostname", pod.Name, "--network", $"ns:{_network.NamespaceOf(pod.Place.Value)}", "--no-hosts",
            "--read-only", "--cap-drop", "ALL", "--security-opt", "no-new-privileges", .. volumes.SelectMany(volume => (string[])["--volume", volume]),
            .. settings.SelectMany(setting => (string[])["--env", $"Quicksilver__{setting}"]), Containers.Image,
        ];
        while (true)
        {
            await using var container = ChildProcess.StartFile("podman", command, Containers.Settings);
            var code = await container.WaitAsync(CancellationToken.None, Timeout.InfiniteTimeSpan);
            pod.Said = $"{pod.Name} at {address} ended with {code}:\n{container.Output}{container.Errors}";
            await File.AppendAllTextAsync(Sub($"{pod.Name}.log"), pod.Said);
            if (pod.IsDeleted)
            {
                return;
            }

            Restarts++;
            TestContext.Current.TestOutputHelper?.WriteLine(pod.Said);
        }
    }

    private static string ContainerOf(Pod pod) => $"quicksilver-test-{Environment.ProcessId}-{pod.Name}";

    /// <summary>Deletes pods, all at once, and starts the next ones of their names, each when the last has ended.</summary>
    /// <param name="inOrder">Whether the nodes have time to stop; else they are lost with their machines, and nobody hears from them again.</param>
    public Task DeleteAsync(IReadOnlyCollection<string> pods, bool inOrder = true) => Task.WhenAll(_pods.Where(pod => pods.Contains(pod.Name)).Select(async pod =>
    {
        if (!inOrder)
        {
            await _network.PlugAsync(pod.Place!.Value, isIn: false, CancellationToken.None);
        }

        await EndAsync(pod, inOrder);
        await _network.PlugAsync(pod.Place!.Value, isIn: false, CancellationToken.None);
        lock (_gate)
        {
            _free.Enqueue(pod.Place!.Value);
            pod.Place = null;
            Publish();
        }

        await StartAsync(pod);
    }));

    private static async Task EndAsync(Pod pod, bool inOrder)
    {
        pod.IsDeleted = true;
        await Containers.PodmanAsync([.. inOrder ? (string[])["stop", "--time", "60"] : ["kill"], ContainerOf(pod)]);
        await pod.Containers;
    }

    /// <summary>Waits until all pods are ready, by the probe of the chart.</summary>
    public async Task ReadyAsync(CancellationToken stop)
    {
        using var handler = new HttpClientHandler { ServerCertificateCustomValidationCallback = static (_, _, _, _) => true };
        using var http = new HttpClient(handler) { Timeout = TimeSpan.FromSeconds(2) };
        foreach (var pod in _pods)
        {
            await Eventually.TrueAsync(
                async () =>
                {
                    try
                    {
                        using var answer = await http.GetAsync(new Uri($"https://{_network.AddressOf(pod.Place!.Value)}:8080/healthz/ready"), stop);
                        return answer.IsSuccessStatusCode;
                    }
                    catch (Exception e) when (e is HttpRequestException or TaskCanceledException && !stop.IsCancellationRequested)
                    {
                        return false;
                    }
                },
                $"{pod.Name} being ready", stop, ReadyLimit, () => pod.Said);
        }
    }

    private ClusterInspector Inspector => new([.. Gateways], TimeProvider.System, NullLoggerFactory.Instance) { Certificate = Certificate };

    /// <summary>Where the gateways are now: this process does not know the names.</summary>
    private IEnumerable<string> Gateways => _pods.Select(pod => $"{_network.AddressOf(pod.Place!.Value)}:30000");

    /// <summary>The hub node that leads.</summary>
    public async Task<string> LeaderAsync(CancellationToken stop)
    {
        NodeStatus? leader = null;
        await Eventually.TrueAsync(
            async () => (leader = (await Inspector.StatusAsync(stop)).Nodes.FirstOrDefault(node => node.RaftRole == RaftRole.Leader)) is not null, "a leader", stop);
        return leader!.Node.Value;
    }

    /// <summary>Waits until all nodes could be compared at one position, and fails where they differ.</summary>
    public async Task EqualAsync(CancellationToken stop)
    {
        Verification? verification = null;
        await Eventually.TrueAsync(
            async () =>
            {
                verification = await Inspector.VerifyAsync(stop);
                return verification.Different.Count > 0 || (verification.IsEqual && verification.Nodes.Count == _pods.Count);
            },
            "equal nodes", stop, found: () => verification);
        Assert.True(verification!.IsEqual, string.Join("; ", verification.Nodes));
    }

    /// <summary>A client over the gateways of this moment.</summary>
    public QuicksilverClient Connect()
    {
        var options = new QuicksilverClientOptions { Deadline = TimeSpan.FromSeconds(30), Certificate = Certificate };
        foreach (var gateway in Gateways)
        {
            options.Gateways.Add(gateway);
        }

        return new(options, TimeProvider.System, NullLoggerFactory.Instance);
    }

    /// <summary>Starts an application, which knows nodes by their names only.</summary>
    public PodWriter StartWriter(string keyspace, string name, IEnumerable<string> gateways)
    {
        var program = Repository.PathOf("artifacts", "bin", "SteadyWriter", new DirectoryInfo(AppContext.BaseDirectory).Name, "SteadyWriter");
        var names = $"mount --bind {Sub("hosts")} /etc/hosts && mount --bind {Sub("nsswitch.conf")} /etc/nsswitch.conf && exec \"$0\" \"$@\"";
        return new(name, ChildProcess.StartFile("unshare", ["--mount", "sh", "-c", names, program, keyspace, name, Certificate, .. gateways]));
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_pods.Where(pod => !pod.Containers.IsCompleted).Select(pod => EndAsync(pod, inOrder: false)));
        await _network.DisposeAsync();
        _directory.Dispose();
    }
}
