using Quicksilver.Cluster;
using Quicksilver.Local;
using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// Goal: the script that the manual tells people to run does what it says. Method: its commands as they stand there, on whatever page, without the build
/// that the script begins with, and with directory and ports of the test's own.
/// </summary>
[Collection(Alone.Name)]
public sealed class LocalClusterCommandTests
{
    private const string Script = "infra/local/cluster.sh ";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Explicit = true)]
    public Task The_documented_commands_start_a_cluster_restart_a_node_and_stop_it() => WorkAsync([]);

    [Fact(Explicit = true)]
    public async Task The_documented_commands_do_so_with_containers_of_the_image()
    {
        Assert.SkipWhen(Containers.Missing is not null, $"No container was started: this needs {Containers.Missing}.");
        await Containers.BuildAsync();
        await WorkAsync(["--image", Containers.Image]);
    }

    [Fact(Explicit = true)]
    public async Task Sharded_option_starts_a_region_of_three_owners_and_an_edge()
    {
        using var directory = new TempDirectory();
        var data = directory.Sub("cluster");
        try
        {
            await RunAsync(["up", "--sharded", "eu", "--hubs", "1", "--regions", "eu", "--data", data, "--base-port", $"{Ports.FreeRange(20)}"]);
            var inspector = new ClusterInspector(
                [LocalCluster.Open(data, TimeProvider.System)["eu-0"].Gateway], TimeProvider.System, Microsoft.Extensions.Logging.Abstractions.NullLoggerFactory.Instance)
            {
                Timeout = Eventually.Deadline,
            };
            var nodes = (await inspector.StatusAsync(Stop)).Nodes.Where(node => node.Shards?.ShardCount == 32);
            Assert.Equal([0, 21, 21, 22], nodes.Select(node => node.Shards!.Complete.Length).Order());
        }
        finally
        {
            await KillAllAsync(data);
        }
    }

    /// <param name="options">More options of the first command.</param>
    private static async Task WorkAsync(string[] options)
    {
        var documented = Document.All.SelectMany(page => page.Blocks()).Where(block => block.Language == "sh").SelectMany(block => block.Commands()).ToList();
        string[] commands = [.. new[] { "up", "restart hub-1", "down" }.Select(command => Script + command)];
        Assert.All(commands, command => Assert.Contains(command, documented));
        using var directory = new TempDirectory();
        var data = directory.Sub("cluster");
        try
        {
            var up = await RunAsync([.. Words(commands[0]), "--data", data, "--base-port", $"{Ports.FreeRange(20)}", .. options]);
            var cluster = LocalCluster.Open(data, TimeProvider.System);
            string[] names = [.. cluster.Layout.Nodes.Select(node => node.Node)];
            Assert.Equal(["eu-0", "hub-0", "hub-1", "hub-2", "us-0"], names.Order());
            Assert.All(names, name => Assert.Contains($"{name} ", up, StringComparison.Ordinal));
            Assert.All(names, name => Assert.True(cluster.IsRunning(name), name));
            var program = options.Length == 0 ? "Quicksilver.Orleans.Silo" : "podman";
            Assert.All(names, name => Assert.Equal(program, Path.GetFileName(File.ResolveLinkTarget($"/proc/{cluster[name].Pid}/exe", returnFinalTarget: false)!.FullName)));

            var before = cluster["hub-1"].Pid;
            await RunAsync([.. Words(commands[1]), "--data", data]);
            cluster = LocalCluster.Open(data, TimeProvider.System);
            Assert.NotEqual(before, cluster["hub-1"].Pid);
            Assert.All(names, name => Assert.True(cluster.IsRunning(name), name));

            await RunAsync([.. Words(commands[2]), "--data", data]);
            Assert.All(names, name => Assert.False(cluster.IsRunning(name), name));
        }
        finally
        {
            await KillAllAsync(data);
        }
    }

    /// <summary>They were ignored: who asked for more nodes got the old ones.</summary>
    [Fact]
    public async Task Options_that_an_existing_cluster_does_not_have_are_an_error()
    {
        using var directory = new TempDirectory();
        LocalCluster.Create(new() { Data = directory.Path }, TimeProvider.System);
        await using var process = ChildProcess.Start("LocalCluster", "LocalCluster", ["up", "--data", directory.Path, "--replicas-per-region", "3"]);
        Assert.Equal(2, await process.WaitAsync(Stop));
        Assert.Contains("has a cluster of other nodes: hub-0, ", process.Errors, StringComparison.Ordinal);
    }

    /// <summary>After a restart of the machine, the process id of a node can be anybody's.</summary>
    [Fact]
    public async Task A_process_that_only_has_the_id_of_a_node_is_left_alone()
    {
        using var directory = new TempDirectory();
        var created = LocalCluster.Create(new() { Data = directory.Path }, TimeProvider.System);
        await using var other = ChildProcess.StartFile("sleep", ["600"]);

        // It starts as env, which becomes sleep. During each change of program it has no arguments, like a node that ends.
        await Eventually.TrueAsync(() => File.ReadAllText($"/proc/{other.Id}/cmdline").Split('\0') is ["sleep", "600", ""], "the arguments of sleep", Stop);
        created.Layout.With(created["hub-0"] with { Pid = other.Id }).Save(directory.Path);
        var cluster = LocalCluster.Open(directory.Path, TimeProvider.System);
        Assert.False(cluster.IsRunning("hub-0"));
        await cluster.StopAsync("hub-0", Stop);
        Assert.Equal((false, 0), (other.HasExited, cluster["hub-0"].Pid));
    }

    /// <summary>Through a link, or after the directory was renamed, its nodes went on and were forgotten.</summary>
    [Fact]
    public async Task A_node_is_found_and_stopped_by_another_name_of_the_directory()
    {
        using var directory = new TempDirectory();
        var created = LocalCluster.Create(new() { Data = directory.Path }, TimeProvider.System);
        await using var node = ChildProcess.StartFile("sleep", ["600"]);
        created.Layout.With(created["hub-0"] with { Pid = node.Id, Configuration = "600" }).Save(directory.Path);
        var cluster = LocalCluster.Open(directory.Path, TimeProvider.System);
        Assert.True(cluster.IsRunning("hub-0"));
        await cluster.StopAsync("hub-0", Stop);
        await node.WaitAsync(Stop);
        Assert.Equal(0, cluster["hub-0"].Pid);
    }

    [Fact]
    public async Task Containers_without_a_program_that_runs_them_are_an_error_that_names_two()
    {
        using var directory = new TempDirectory();
        await using var process = ChildProcess.Start(
            "LocalCluster", "LocalCluster", ["up", "--data", directory.Sub("cluster"), "--image", "quicksilver"], new Dictionary<string, string> { ["PATH"] = directory.Path });
        Assert.Equal(1, await process.WaitAsync(Stop));
        Assert.Contains("--image needs podman or docker", process.Errors, StringComparison.Ordinal);
        Assert.False(Directory.Exists(directory.Sub("cluster")));
    }

    private static string[] Words(string command) => command[Script.Length..].Split(' ');

    private static async Task<string> RunAsync(string[] args)
    {
        await using var process = ChildProcess.Start("LocalCluster", "LocalCluster", args, Containers.Settings);
        var code = await process.WaitAsync(Stop);
        Assert.True(code == 0, $"{string.Join(' ', args)} ended with {code}: {process.Output}{process.Errors}");
        return process.Output;
    }

    /// <summary>The processes go on when the commands have ended, and must not go on when the test has.</summary>
    private static async Task KillAllAsync(string data)
    {
        if (File.Exists(Path.Combine(data, "cluster.json")))
        {
            var cluster = LocalCluster.Open(data, TimeProvider.System);
            await Task.WhenAll(cluster.Layout.Nodes.Where(node => cluster.IsRunning(node.Node)).Select(node => cluster.KillAsync(node.Node, CancellationToken.None)));
        }
    }
}
