using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Joining;

/// <summary>
/// Empty machines that have the two programs. Each is a loopback address with a home directory, and is known by its address in the
/// guide, 10.A.0.B. In place of systemd, the command that <c>init</c> or <c>join</c> has printed starts the node.
/// </summary>
internal sealed class Machines : IAsyncDisposable
{
    private const string StartLine = "Start the node with:\n";

    private readonly TempDirectory _directory = new();
    private readonly Dictionary<string, string> _commands = [];
    private readonly Dictionary<string, ChildProcess> _nodes = [];
    private readonly int _network;

    /// <param name="network">The second byte of the addresses. Each test has its own, because the nodes use their default ports.</param>
    public Machines(int network)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "This needs Linux, where all of 127.0.0.0/8 is loopback.");
        _network = network;
        Directory.CreateDirectory(_directory.Sub("bin"));
        File.CreateSymbolicLink(_directory.Sub("bin/quicksilver"), HostPrograms.Node);
        File.CreateSymbolicLink(_directory.Sub("bin/qs"), HostPrograms.Qs);
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>A command under which every shell starts, such as <c>env NAME=VALUE</c>.</summary>
    public IReadOnlyList<string> Under { get; init; } = [];

    /// <summary>Puts the real addresses into a text of the guide.</summary>
    public string Localize(string text) => text.Replace("10.0.0.", $"127.{_network}.0.").Replace("10.1.0.", $"127.{_network}.1.");

    public string PathOf(string machine, string file = "") => Path.Combine(_directory.Sub(machine.Replace('.', '-')), file);

    public string LogOf(string machine) => _nodes[machine].Errors;

    /// <summary>
    /// Runs a line of a shell, which must succeed. If it sets up a node that does not run yet, that node is ready on return.
    /// </summary>
    public async Task<string> RunAsync(string machine, string command)
    {
        var output = (await TryAsync(machine, command)).Success();
        if (output.Split(StartLine) is [_, var rest] && !_nodes.ContainsKey(machine))
        {
            _commands[machine] = rest.Split('\n')[0];
            await StartAsync(machine);
        }

        return output;
    }

    public async Task<QsResult> TryAsync(string machine, string command)
    {
        const string Functions = "quicksilver() { command quicksilver \"$@\" --directory node; }; qs() { command qs \"$@\" --timeout 60; }";
        await using var shell = Start(machine, $"{Functions}; {Localize(command)}");
        return new(command, await shell.WaitAsync(Stop), shell.Output, shell.Errors);
    }

    /// <param name="invitation">The options of <c>qs invite</c>.</param>
    public async Task JoinAsync(string machine, string invitation, string at) =>
        await RunAsync(machine, (await RunAsync(at, $"qs invite {invitation}")).Trim().Replace(" ADDRESS", $" {machine}"));

    /// <summary>Repeats a command until its result is as wanted.</summary>
    public async Task SeeAsync(string machine, string command, Func<QsResult, bool> isWanted)
    {
        QsResult? last = null;
        await Eventually.TrueAsync(
            async () => isWanted(last = await TryAsync(machine, command)), command, Stop, 2 * Eventually.Deadline, () => last);
    }

    public Task StartAsync(params string[] machines)
    {
        Array.ForEach(machines, machine => _nodes[machine] = Start(machine, $"exec {_commands[machine]}"));
        return Task.WhenAll(machines.Select(machine => _nodes[machine].WaitForOutputAsync("is ready", Stop)));
    }

    /// <summary>Starts the nodes of machines whose files the test has put in place.</summary>
    public Task BootAsync(params string[] machines)
    {
        Array.ForEach(machines, machine => _commands[machine] = "quicksilver --config node/settings.json");
        return StartAsync(machines);
    }

    public async Task KillAsync(params string[] machines)
    {
        foreach (var machine in machines)
        {
            _nodes.Remove(machine, out var node);
            await node!.KillAsync(Stop);
            await node.DisposeAsync();
        }
    }

    /// <summary>Kills the nodes, and deletes all files of their machines.</summary>
    public async Task LoseAsync(params string[] machines)
    {
        await KillAsync(machines);
        Array.ForEach(machines, machine => Directory.Delete(PathOf(machine), recursive: true));
    }

    private ChildProcess Start(string machine, string line)
    {
        var home = Directory.CreateDirectory(PathOf(machine)).FullName;
        Dictionary<string, string> variables = new(HostPrograms.Runtime)
        {
            ["HOME"] = home, ["QUICKSILVER_LOGIN"] = "", ["XDG_CONFIG_HOME"] = "",
            ["PATH"] = $"{_directory.Sub("bin")}:{Environment.GetEnvironmentVariable("PATH")}",
        };
        string[] command = [.. Under, "bash", "-ec", line];
        return ChildProcess.StartFile(command[0], command[1..], variables, home);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var (machine, node) in _nodes)
        {
            TestContext.Current.TestOutputHelper?.WriteLine($"{machine}:\n{string.Join('\n', node.Errors.Split('\n').TakeLast(8))}");
            await node.DisposeAsync();
        }

        _directory.Dispose();
    }
}
