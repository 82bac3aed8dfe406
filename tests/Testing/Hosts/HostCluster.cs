using System.Text.Json;
using System.Text.RegularExpressions;

namespace Quicksilver.Testing.Hosts;

/// <summary>
/// A cluster as an operator sets it up on several hosts: by default a hub of three, the region eu with two nodes and us with one. TLS everywhere.
/// Each host is a network namespace. One per process at a time; needs root.
/// </summary>
public sealed class HostCluster : IAsyncDisposable
{
    /// <summary>Exists, and <see cref="Credentials"/> may read and write it.</summary>
    public const string Keyspace = "hosts";

    /// <summary>Hosts for <see cref="ReplaceHubHosts"/> or <see cref="AddReplicaAsync"/>. Their places follow those of the nodes.</summary>
    private const int SparePlaces = 3;

    private static readonly string[] DefaultNames = ["hub-0", "hub-1", "hub-2", "eu-0", "eu-1", "us-0"];

    private readonly string _program;
    private readonly IReadOnlyList<string> _names;
    private readonly TempDirectory _directory = new();
    private readonly ServiceRules _rules = ServiceRules.OfUnit();
    private readonly List<Host> _hosts = [];
    private readonly List<MemoryDisk> _disks = [];
    private readonly Action<string> _say;
    private HostHttp? _http;

    /// <param name="say">Gets a line for each exit of a process that no caller asked for.</param>
    private HostCluster(HostNetwork network, string program, IReadOnlyList<string> names, Action<string> say) =>
        (Network, _program, _names, _say) = (network, program, names, say);

    private int FirstSparePlace => _names.Count;

    /// <summary>What is missing to run one, for people; null if nothing is.</summary>
    public static string? Missing => MemberNetwork.Missing;

    public HostNetwork Network { get; }

    /// <summary>The nodes of the cluster, hub members first.</summary>
    public IReadOnlyList<Host> Nodes { get; private set; } = [];

    public IReadOnlyList<Host> Hubs => [.. Nodes.Where(node => node.IsHub)];

    public IReadOnlyList<Host> Replicas => [.. Nodes.Where(node => !node.IsHub)];

    /// <summary>All hosts, also those that were replaced.</summary>
    public IReadOnlyList<Host> Hosts => _hosts;

    public Host this[string name] => Nodes.Single(node => node.Name == name);

    public HostHttp Http => _http ??= new(Certificate);

    /// <summary>The certificate of an application.</summary>
    public string Certificate => CertificateOf("admin");

    public string Authority => CertificateOf("ca");

    public string Credentials => PathOf("application.key");

    public string PathOf(string name) => _directory.Sub(name);

    private string CertificateOf(string name) => Path.Combine(PathOf("certificates"), $"{name}.pem");

    /// <summary>Makes the hosts and their certificates. No service runs yet.</summary>
    /// <param name="names">Of the nodes, as REGION-NUMBER, hub members first.</param>
    public static async Task<HostCluster> CreateAsync(Action<string> say, CancellationToken stop, IReadOnlyList<string>? names = null)
    {
        names ??= DefaultNames;
        var program = await HostPrograms.NodeAsync().WaitAsync(stop);
        var cluster = new HostCluster(new(await MemberNetwork.CreateAsync(names.Count + SparePlaces, stop)), program, names, say);
        try
        {
            await cluster.MakeCertificatesAsync(stop);
            cluster.Nodes = [.. names.Select(cluster.AddNode)];
            cluster.ConfigureHub();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>The first start of all services. Returns when the nodes are ready and have the keyspace and the credentials.</summary>
    public async Task StartAsync(CancellationToken stop)
    {
        foreach (var node in Nodes)
        {
            node.Service.Start();
        }

        await ReadyAsync(Nodes, stop);
        string[] patient = ["--timeout", "60"];

        // The scenarios also act with the certificates of regions.
        (await QsAsync(Hubs, ["access", "certificates", "all", .. patient], stop)).Success();
        (await QsAsync(Hubs, ["keyspace", "create", Keyspace, .. patient], stop)).Success();
        var key = await QsAsync(Hubs, ["access", "add", "application", "--read", Keyspace, "--write", Keyspace, .. patient], stop);
        await File.WriteAllTextAsync(Credentials, key.Success(), stop);
        if (OperatingSystem.IsLinux())
        {
            File.SetUnixFileMode(Credentials, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }
    }

    public Task<HostAnswer> ReadinessAsync(Host node) => Http.GetAsync(node, "/healthz/ready", TimeSpan.FromSeconds(3));

    /// <summary>Waits until nodes are ready; fails at once if a supervisor has given one up.</summary>
    public async Task ReadyAsync(IEnumerable<Host> nodes, CancellationToken stop)
    {
        foreach (var node in nodes)
        {
            HostAnswer? last = null;
            await Eventually.TrueAsync(
                async () => node.Service.Exits.Any(_rules.Final.Contains)
                    ? throw new InvalidOperationException(
                        $"{node} exited with {node.Service.Exits.Last()}: {node.Service.Log.LastOrDefault()}")
                    : (last = await ReadinessAsync(node)).IsOk,
                $"{node} to be ready", stop, ChildProcess.Limit, () => last);
        }
    }

    /// <summary>The member that leads the hub; waits for one.</summary>
    public async Task<Host> LeaderAsync(CancellationToken stop)
    {
        Host? leader = null;
        await Eventually.TrueAsync(
            async () =>
            {
                var metrics = await Task.WhenAll(Hubs.Select(hub => Http.GetAsync(hub, "/metrics", TimeSpan.FromSeconds(3))));
                var leaders = Hubs.Where((_, i) => metrics[i].Body.Split('\n').Any(IsOfLeader)).ToList();
                leader = leaders.FirstOrDefault();
                return leaders.Count == 1;
            },
            "one leader of the hub", stop);
        return leader!;

        static bool IsOfLeader(string line) => Regex.IsMatch(line, @"^quicksilver_raft_leader(\{.*\})? 1\b");
    }

    /// <summary>Starts <c>qs</c> with the certificate, and with the gateways of some nodes.</summary>
    public ChildProcess StartQs(IEnumerable<Host> gateways, IEnumerable<string> args) => ChildProcess.StartFile(
        HostPrograms.Qs, args,
        new Dictionary<string, string>(HostPrograms.Runtime)
        {
            ["QUICKSILVER_GATEWAY"] = string.Join(',', gateways.Select(node => node.Gateway)),
            ["QUICKSILVER_CERTIFICATE"] = File.Exists(Certificate) ? Certificate : "",
        },
        _directory.Path);

    public async Task<QsResult> QsAsync(IEnumerable<Host> gateways, string[] args, CancellationToken stop)
    {
        await using var qs = StartQs(gateways, args);
        return new(string.Join(' ', args), await qs.WaitAsync(stop), qs.Output, qs.Errors);
    }

    /// <summary>Writes a new backup. Returns its directory and its revision.</summary>
    public async Task<(string Path, long Revision)> BackUpAsync(CancellationToken stop)
    {
        var path = PathOf($"backup-{Directory.GetDirectories(_directory.Path, "backup-*").Length}");
        var written = (await QsAsync(Hubs, ["backup", path, "--json", "--timeout", "60"], stop)).Success();
        return (path, JsonSerializer.Deserialize<JsonElement>(written).GetProperty("revision").GetInt64());
    }

    /// <summary>
    /// Puts three new hosts with the same names and empty disks in the place of the hub's, and returns those. These keep their settings.
    /// Replicas use the new ones from their next start on.
    /// </summary>
    public IReadOnlyList<Host> ReplaceHubHosts()
    {
        var old = Hubs;
        Nodes = [.. old.Select((hub, i) => AddNode(hub.Name, FirstSparePlace + i)), .. Replicas];
        ConfigureHub();
        return old;
    }

    /// <summary>Adds a host with an empty disk to a region. Its service does not run yet.</summary>
    public async Task<Host> AddReplicaAsync(string name, CancellationToken stop)
    {
        var place = Math.Max(FirstSparePlace, _hosts.Max(host => host.Place) + 1);
        var node = AddNode(name, place);
        (await QsAsync([], ["certificates", "node", name, "--region", node.Region, "--host", node.Address], stop)).Success();
        Nodes = [.. Nodes, node];
        ConfigureHub();
        return node;
    }

    /// <summary>Gives a node that has never run a disk of a fixed size. <see cref="Host.LoseDisk"/> cannot be used then.</summary>
    public async Task LimitDiskAsync(Host node, long bytes, CancellationToken stop) => _disks.Add(await MemoryDisk.MountAsync(node.Data, bytes, stop));

    private async Task MakeCertificatesAsync(CancellationToken stop)
    {
        await MakeAsync("init", "hosts");
        foreach (var (place, name) in _names.Index())
        {
            var region = name.Split('-')[0];
            string[] spare = region == "hub" ? ["--host", Network.AddressOf(FirstSparePlace + place)] : [];
            await MakeAsync(["node", name, "--region", region, "--host", Network.AddressOf(place), .. spare]);
        }

        await MakeAsync("application", "admin");

        async Task MakeAsync(params string[] args) => (await QsAsync([], ["certificates", .. args], stop)).Success();
    }

    private Host AddNode(string name, int place)
    {
        var data = PathOf($"{name}.{place}");
        var settings = new Dictionary<string, string>(HostPrograms.Runtime)
        {
            ["DOTNET_ENVIRONMENT"] = "Production",
            ["Quicksilver__NodeId"] = name,
            ["Quicksilver__DataDirectory"] = data,
            ["Quicksilver__Address"] = Network.AddressOf(place),
            ["Quicksilver__Security__Certificate"] = CertificateOf(name),
        };
        var service = new Service([.. Network.Under(place), _program], settings, $"{data}.log", _rules, text => _say($"{name} {text}"));
        var node = new Host(name, place, Network.AddressOf(place), data, settings, service);
        _hosts.Add(node);
        settings["Quicksilver__Role"] = node.IsHub ? "hub" : "replica";
        settings["Quicksilver__Region"] = node.Region;
        return node;
    }

    private void ConfigureHub()
    {
        foreach (var node in Nodes)
        {
            node.Settings[node.IsHub ? "Quicksilver__Hub__Members" : "Quicksilver__Upstreams"] =
                string.Join(',', Hubs.Select(hub => node.IsHub ? $"{hub.Name}={hub.Address}:{Host.RaftPort}" : hub.Gateway));
        }
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            await Task.WhenAll(_hosts.Select(host => host.Service.KillAsync()));
            await Task.WhenAll(_disks.Select(disk => disk.DisposeAsync().AsTask()));
        }
        finally
        {
            _http?.Dispose();
            await Network.DisposeAsync();
            _directory.Dispose();
        }
    }
}
