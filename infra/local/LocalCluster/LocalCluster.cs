using System.Net.Sockets;
using System.Text.Json;
using Quicksilver.Model;

namespace Quicksilver.Local;

/// <summary>
/// A cluster of separate processes on this machine, one per node, as in production: hub nodes, and
/// regions that pull from them. The processes go on when this object is gone; <see cref="Open"/> finds them again.
/// </summary>
public sealed class LocalCluster
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(25);

    private readonly Lock _gate = new();
    private readonly TimeProvider _time;

    private LocalCluster(string data, ClusterLayout layout, TimeProvider time)
    {
        Data = Path.GetFullPath(data);
        Layout = layout;
        _time = time;
    }

    public string Data { get; }

    public ClusterLayout Layout { get; private set; }

    public IEnumerable<string> Hubs => Layout.Nodes.Where(node => node.Role == "hub").Select(node => node.Node);

    public ClusterNode this[string node] => Layout.Nodes.FirstOrDefault(other => other.Node == node)
        ?? throw new ArgumentException($"There is no node '{node}'; there are {string.Join(", ", Layout.Nodes.Select(other => other.Node))}.");

    /// <summary>Makes the directories and configurations of a cluster; starts nothing.</summary>
    public static LocalCluster Create(ClusterOptions options, TimeProvider time)
    {
        var layout = ClusterLayout.Plan(options);
        if (options.Image is not null)
        {
            NodeContainer.ThrowIfMissing();
        }

        Directory.CreateDirectory(options.Data);
        var cluster = new LocalCluster(options.Data, layout, time);
        foreach (var node in layout.Nodes)
        {
            if (options.Tls)
            {
                cluster.Secure(node.Node);
            }
            else
            {
                cluster.WriteConfiguration(node);
            }
        }

        cluster.Layout.Save(cluster.Data);
        return cluster;
    }

    /// <summary>A cluster that was made before, running or not.</summary>
    public static LocalCluster Open(string data, TimeProvider time) => new(data, ClusterLayout.Load(data), time);

    /// <summary>The directory with a node's data.</summary>
    public string DataOf(string node) => Path.Combine(Data, "data", node);

    public bool IsRunning(string node) => IsRunning(this[node]);

    /// <summary>By what it was started with: the directory may have another name since.</summary>
    private bool IsRunning(ClusterNode node) => NodeProcess.IsRunning(node.Pid, node.Configuration ?? ConfigurationOf(node.Node));

    /// <summary>The process of a node, for signals; 0 for none.</summary>
    private int ProcessOf(string node) => this[node] is var known && IsRunning(known) ? known.Pid : 0;

    /// <summary>The directory with the cluster's authority and what it made.</summary>
    public string Certificates => Path.Combine(Data, "certificates");

    /// <summary>The certificate of whoever uses a cluster with TLS from this machine.</summary>
    public string Administrator => Path.Combine(Certificates, "admin.pem");

    /// <summary>Gives a node a certificate, from its next start on.</summary>
    /// <param name="plain">What the node does with connections without TLS: <c>refuse</c> or <c>allow</c>.</param>
    public void Secure(string node, string plain = "refuse")
    {
        lock (_gate)
        {
            var authority = Directory.Exists(Certificates) ? CertificateAuthority.Open(Certificates, _time) : CertificateAuthority.Create(Certificates, "local", _time);
            if (!File.Exists(Administrator))
            {
                authority.IssueApplication("admin", CertificateAuthority.DefaultLife).Dispose();
            }

            authority.IssueNode(node, this[node].Region, [], CertificateAuthority.DefaultLife).Dispose();
            Layout = Layout.With(this[node] with { Certificate = Path.Combine(Certificates, $"{node}.pem") });
            WriteConfiguration(this[node], plain);
            Layout.Save(Data);
        }
    }

    private string ConfigurationOf(string node) => Path.Combine(Data, "config", $"{node}.json");

    private void WriteConfiguration(ClusterNode node, string plain = "refuse")
    {
        var settings = new Dictionary<string, object>
        {
            ["Role"] = node.Role,
            ["NodeId"] = node.Node,
            ["Region"] = node.Region,
            ["DataDirectory"] = DataOf(node.Node),
            ["Ports"] = new Dictionary<string, int>
            {
                ["Gateway"] = ClusterLayout.Port(node.Gateway), ["Silo"] = ClusterLayout.SiloPort(node), ["Http"] = ClusterLayout.Port(node.Http),
            },
        };
        if (ClusterLayout.Address(node.Gateway) is var address and not ClusterLayout.Loopback)
        {
            settings["Address"] = address;
            settings["AllowInsecure"] = true;
        }

        if (node.Certificate is not null)
        {
            settings["Security"] = new Dictionary<string, string> { ["Certificate"] = node.Certificate, ["Plain"] = plain };
        }

        var hubs = Layout.Nodes.Where(other => other.Role == "hub");
        if (node.Role == "hub")
        {
            settings["Hub"] = new Dictionary<string, object> { ["Members"] = hubs.Select(hub => $"{hub.Node}={hub.Raft}").ToArray() };
        }
        else
        {
            settings["Upstreams"] = Layout.Nodes.Where(other => other.Region == node.Upstream).Select(other => other.Gateway).ToArray();
        }

        Directory.CreateDirectory(Path.GetDirectoryName(ConfigurationOf(node.Node))!);
        File.WriteAllText(ConfigurationOf(node.Node), JsonSerializer.Serialize(new Dictionary<string, object> { ["Quicksilver"] = settings }, Indented));
    }

    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true };

    /// <summary>
    /// Puts a hub node of another name, on ports of its own, into the place of one that does not run. Starts nothing, and tells nobody:
    /// the configurations of the others name the old one on.
    /// </summary>
    /// <param name="basePort">First of four free ports.</param>
    public void Replace(string old, string node, int basePort)
    {
        if (IsRunning(old))
        {
            throw new InvalidOperationException($"Node '{old}' is running.");
        }

        lock (_gate)
        {
            Layout = Layout.Replace(old, node, basePort);
            WriteConfiguration(this[node]);
            Layout.Save(Data);
        }
    }

    /// <summary>Starts a node that does not run. Does not wait for it.</summary>
    public void Start(string node) => Start(node, []);

    /// <summary>Starts a node by a command that becomes the program named after it, as <c>env NAME=VALUE</c> does.</summary>
    public void Start(string node, IEnumerable<string> under)
    {
        lock (_gate)
        {
            var planned = this[node];
            if (IsRunning(planned))
            {
                throw new InvalidOperationException($"Node '{node}' is running already, as process {planned.Pid}.");
            }

            Launch(planned, under);
        }
    }

    /// <summary>Starts a node again that does not run, as a supervisor does. Nobody else can start it between the look and the start.</summary>
    public void StartAgain(string node, IEnumerable<string> under)
    {
        lock (_gate)
        {
            // Another may have been put into its place since whoever asks has looked.
            if (Layout.Nodes.FirstOrDefault(other => other.Node == node) is { } planned && !IsRunning(planned))
            {
                Launch(planned, under);
            }
        }
    }

    private void Launch(ClusterNode planned, IEnumerable<string> under)
    {
        var configuration = ConfigurationOf(planned.Node);
        string[] command = [.. under, .. planned.Image is null ? [planned.Executable ?? SiloExecutable, "--config", configuration] : NodeContainer.Prepare(planned, Data, configuration)];
        Record(planned with { Pid = NodeProcess.Start(command[0], command[1..], planned.Log), Configuration = configuration });
    }

    /// <summary>Ends a node with SIGKILL, as a crash does.</summary>
    public async Task KillAsync(string node, CancellationToken cancellation)
    {
        var ending = this[node];
        if (this[node].Image is not null)
        {
            NodeContainer.Kill(this[node]);
        }
        else
        {
            var running = ProcessOf(node);
            NodeProcess.Resume(running);
            NodeProcess.Kill(running);
        }

        await GoneAsync(ending, StopTimeout, cancellation);
    }

    /// <summary>Ends a node with SIGTERM; with SIGKILL where it does not end in time.</summary>
    public async Task StopAsync(string node, CancellationToken cancellation)
    {
        var ending = this[node];
        NodeProcess.Terminate(ProcessOf(node));
        if (!await GoneAsync(ending, StopTimeout, cancellation))
        {
            await KillAsync(node, cancellation);
        }
    }

    /// <summary>Stops the world for a node (SIGSTOP) until it is resumed.</summary>
    public void Pause(string node) => NodeProcess.Pause(ProcessOf(node));

    public void Resume(string node) => NodeProcess.Resume(ProcessOf(node));

    /// <summary>
    /// Waits until nodes are ready. Throws where one ends instead, with the end of its log, and <see cref="TimeoutException"/>.
    /// </summary>
    /// <param name="isSupervised">True if the caller starts a node again that has ended, so that the wait goes on.</param>
    public async Task ReadyAsync(IEnumerable<string> nodes, TimeSpan timeout, CancellationToken cancellation, bool isSupervised = false)
    {
        // Its own node on its own machine, known by its port.
        using var handler = new HttpClientHandler { ServerCertificateCustomValidationCallback = static (_, _, _, _) => true };
        using var http = new HttpClient(handler) { Timeout = TimeSpan.FromSeconds(2) };
        var start = _time.GetTimestamp();
        foreach (var node in nodes)
        {
            while (!await IsReadyAsync(http, node, cancellation))
            {
                if (!IsRunning(node) && !isSupervised)
                {
                    throw new InvalidOperationException($"Node '{node}' ended instead of getting ready. Its log ends with:\n{LogEnd(node)}");
                }

                if (_time.GetElapsedTime(start) > timeout)
                {
                    throw new TimeoutException($"Node '{node}' is not ready after {timeout.TotalSeconds:0} s. Its log ends with:\n{LogEnd(node)}");
                }

                await Task.Delay(TimeSpan.FromMilliseconds(50), _time, cancellation);
            }
        }
    }

    private async Task<bool> IsReadyAsync(HttpClient http, string node, CancellationToken cancellation)
    {
        try
        {
            using var answer = await http.GetAsync(new Uri($"{(this[node].Certificate is null ? "http" : "https")}://{this[node].Http}/healthz/ready"), cancellation);
            return answer.IsSuccessStatusCode;
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or TaskCanceledException && !cancellation.IsCancellationRequested)
        {
            // A node that ends while it is asked shows in different ways.
            return false;
        }
    }

    /// <summary>The last lines of a node's log.</summary>
    public string LogEnd(string node, int lines = 15) =>
        File.Exists(this[node].Log) ? string.Join('\n', File.ReadLines(this[node].Log).TakeLast(lines)) : "(no log)";

    private async Task<bool> GoneAsync(ClusterNode ending, TimeSpan timeout, CancellationToken cancellation)
    {
        var start = _time.GetTimestamp();
        while (IsRunning(ending))
        {
            if (_time.GetElapsedTime(start) > timeout)
            {
                return false;
            }

            await Task.Delay(TimeSpan.FromMilliseconds(10), _time, cancellation);
        }

        lock (_gate)
        {
            // A supervisor may have started the next one already.
            if (this[ending.Node] is var known && known.Pid == ending.Pid)
            {
                Record(known with { Pid = 0 });
            }
        }

        return true;
    }

    private void Record(ClusterNode node)
    {
        lock (_gate)
        {
            Layout = Layout.With(node);
            Layout.Save(Data);
        }
    }

    /// <summary>The silo of the same build as this program.</summary>
    private static string SiloExecutable
    {
        get
        {
            var configuration = new DirectoryInfo(AppContext.BaseDirectory).Name;
            var path = Path.Combine(AppContext.BaseDirectory, "..", "..", "Quicksilver.Silo", configuration, "Quicksilver.Orleans.Silo");
            return File.Exists(path) ? Path.GetFullPath(path) : throw new InvalidOperationException($"The silo is not built: {path} is missing. Run 'dotnet build Quicksilver.Orleans.sln -c {configuration}'.");
        }
    }
}
