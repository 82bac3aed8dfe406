using System.CommandLine;
using Quicksilver.Local;

var data = new Option<string>("--data") { Description = "Directory of the cluster.", DefaultValueFactory = _ => ".quicksilver-local" };
var hubs = new Option<int>("--hubs") { Description = "Hub nodes, 1, 3 or 5.", DefaultValueFactory = _ => 3 };
var regions = new Option<string>("--regions") { Description = "Regions, with commas; ap:eu is a region ap that pulls from eu.", DefaultValueFactory = _ => "eu,us" };
var replicas = new Option<int>("--replicas-per-region") { Description = "Replicas of each region.", DefaultValueFactory = _ => 1 };
var sharded = new Option<string?>("--sharded") { Description = "A region to shard. It gets at least four nodes: the last one is an edge, the others are owners." };
var basePort = new Option<int>("--base-port") { Description = "First of the ports used, four per node.", DefaultValueFactory = _ => ClusterOptions.DefaultBasePort };
var tls = new Option<bool>("--tls") { Description = "Gives all nodes certificates, and refuses connections without one." };
var image = new Option<string?>("--image") { Description = "Starts the nodes as containers of this image, with podman or docker, instead of as processes of this build." };
var executable = new Option<string?>("--executable") { Description = "Starts the nodes of a new cluster from this program, such as another release." };
var name = new Argument<string>("node") { Description = "Name of the node, for example hub-0." };
var timeout = TimeSpan.FromSeconds(60);

var up = new Command("up", "Starts a cluster, or what of it does not run, and returns when all nodes are ready.") { hubs, regions, replicas, sharded, data, basePort, tls, image, executable };
up.SetAction(async (parsed, cancellation) =>
{
    var directory = parsed.GetRequiredValue(data);
    var wanted = new ClusterOptions
    {
        Hubs = parsed.GetValue(hubs),
        Regions = parsed.GetRequiredValue(regions).Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries),
        ReplicasPerRegion = parsed.GetValue(replicas),
        Sharded = parsed.GetValue(sharded),
        Data = directory,
        BasePort = parsed.GetValue(basePort),
        Tls = parsed.GetValue(tls),
        Image = parsed.GetValue(image),
        Executable = parsed.GetValue(executable) is { } program ? Path.GetFullPath(program) : null,
    };
    var exists = File.Exists(Path.Combine(directory, "cluster.json"));
    var cluster = exists ? LocalCluster.Open(directory, TimeProvider.System) : LocalCluster.Create(wanted, TimeProvider.System);
    if (exists && parsed.GetValue(tls) && cluster.Layout.Nodes.Any(node => node.Certificate is null))
    {
        throw new ArgumentException($"{directory} has a cluster without certificates. Stop it and delete the directory, or use another one (--data).");
    }

    if (exists && wanted.Image is not null && cluster.Layout.Nodes.Any(node => node.Image != wanted.Image))
    {
        throw new ArgumentException($"{directory} has a cluster that was not started from {wanted.Image}. Stop it and delete the directory, or use another one (--data).");
    }

    if (exists && new Option[] { hubs, regions, replicas, sharded }.Any(option => parsed.GetResult(option) is { Implicit: false })
        && !Names(ClusterLayout.Plan(wanted)).SequenceEqual(Names(cluster.Layout)))
    {
        throw new ArgumentException(
            $"{directory} has a cluster of other nodes: {string.Join(", ", cluster.Layout.Nodes.Select(node => node.Node))}. Stop it and delete the directory, or use another one (--data).");
    }

    foreach (var node in cluster.Layout.Nodes.Where(node => !cluster.IsRunning(node.Node)))
    {
        cluster.Start(node.Node);
    }

    await cluster.ReadyAsync(cluster.Layout.Nodes.Select(node => node.Node), timeout, cancellation);
    foreach (var node in cluster.Layout.Nodes)
    {
        Console.WriteLine($"{node.Node,-8} {node.Role,-8} {node.Region,-8} gateway {node.Gateway}  http {node.Http}  pid {node.Pid}");
    }

    if (wanted.Sharded is { } region)
    {
        Console.WriteLine(await ShardedRegion.SetAsync(cluster, region, timeout, cancellation));
    }

    if (cluster.Layout.Nodes.Any(node => node.Certificate is not null))
    {
        Console.WriteLine($"qs needs --certificate {cluster.Administrator}");
    }
});

var down = new Command("down", "Stops all nodes of a cluster. The data stays.") { data };
down.SetAction(async (parsed, cancellation) =>
{
    var cluster = LocalCluster.Open(parsed.GetRequiredValue(data), TimeProvider.System);
    await Task.WhenAll(cluster.Layout.Nodes.Reverse().Select(node => cluster.StopAsync(node.Node, cancellation)));
});

var restart = new Command("restart", "Stops a node, where it runs, and starts it.") { name, data };
restart.SetAction(async (parsed, cancellation) =>
{
    var cluster = LocalCluster.Open(parsed.GetRequiredValue(data), TimeProvider.System);
    var node = parsed.GetRequiredValue(name);
    await cluster.StopAsync(node, cancellation);
    cluster.Start(node);
    await cluster.ReadyAsync([node], timeout, cancellation);
});

static IEnumerable<(string Node, string? Upstream)> Names(ClusterLayout layout) => layout.Nodes.Select(node => (node.Node, node.Upstream));

var root = new RootCommand("Runs a Quicksilver cluster as separate processes on this machine.") { up, down, restart };
try
{
    return await root.Parse(args).InvokeAsync(new() { EnableDefaultExceptionHandler = false });
}
catch (Exception e) when (e is ArgumentException or InvalidOperationException or TimeoutException or IOException)
{
    Console.Error.WriteLine($"cluster: {e.Message}");
    return e is ArgumentException ? 2 : 1;
}
