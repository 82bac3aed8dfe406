using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Joining;

/// <summary>
/// Machines in one network namespace, with a firewall that the test owns. Each is a folder with its own /etc/hosts, which is its only
/// resolver. The machine <c>a</c> has the name <c>a.test</c>.
/// </summary>
internal sealed class NamedMachines : IAsyncDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly Dictionary<string, ChildProcess> _nodes = [];
    private readonly ChildProcess _network = ChildProcess.StartFile(
        "unshare", ["--net", "sh", "-ec", "ip link set lo up; echo ready; exec cat"]);

    private NamedMachines()
    {
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public ChildProcess this[string machine] => _nodes[machine];

    public static async Task<NamedMachines> CreateAsync()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, $"This needs {Needs.Root}.");
        Needs.Program("nft", "nftables");
        Needs.Program("ip", "iproute2");
        Needs.Program("curl", "curl");
        var machines = new NamedMachines();
        await machines._network.WaitForOutputAsync("ready", Stop);
        return machines;
    }

    /// <param name="machines">Separated by spaces. Their running programs see the change too.</param>
    public void SetHosts(string machines, params string[] lines)
    {
        foreach (var home in machines.Split(' ').Select(machine => Directory.CreateDirectory(_directory.Sub(machine)).FullName))
        {
            File.WriteAllLines(Path.Combine(home, "hosts"), ["127.0.0.1 localhost", .. lines]);
            File.WriteAllText(Path.Combine(home, "nsswitch.conf"), "hosts: files\n");
        }
    }

    /// <param name="command">The arguments of <c>init</c> or <c>join</c>.</param>
    public static string Setup(string machine, string command) => $"\"$NODE\" {command} --address {machine}.test --directory node";

    public void Boot(string machine) => _nodes.Add(machine, Start(machine, "exec \"$NODE\" --config node/settings.json"));

    public async Task StopAsync(string machine)
    {
        _nodes.Remove(machine, out var node);
        await using var ended = node!;
        Assert.Equal(0, await ended.SignalAsync(15, Stop));
    }

    public async Task<string> RunAsync(string machine, string script) => (await TryAsync(machine, script)).Success();

    /// <summary>Repeats a script until it succeeds and prints a text.</summary>
    public async Task SeeAsync(string machine, string script, string text = "")
    {
        QsResult? last = null;
        await Eventually.TrueAsync(
            async () => (last = await TryAsync(machine, script)).Code == 0 && last.Output.Contains(text, StringComparison.Ordinal),
            $"'{text}' on {machine}", Stop, found: () => last);
    }

    public static Task SeeAsync(ChildProcess process, string text) => Eventually.TrueAsync(
        () => (process.Output + process.Errors).Contains(text, StringComparison.Ordinal), text, Stop, found: () => process.Errors);

    public Task SeeReadinessAsync(string machine, string text) => SeeAsync(
        machine,
        $"cd node/certificates; curl -s --noproxy '*' --cacert ca.pem -E node.pem --key node.key https://{machine}.test:8080/healthz/ready",
        text);

    public ChildProcess Start(string machine, string script)
    {
        const string Prelude = """
            mount --bind hosts /etc/hosts; mount --bind nsswitch.conf /etc/nsswitch.conf; qs() { "$QS" "$@" --timeout 30; }
            """;
        Dictionary<string, string> variables = new(HostPrograms.Runtime)
        {
            ["HOME"] = _directory.Sub(machine), ["QUICKSILVER_LOGIN"] = "", ["XDG_CONFIG_HOME"] = "",
            ["NODE"] = HostPrograms.Node, ["QS"] = HostPrograms.Qs,
        };
        return ChildProcess.StartFile(
            "nsenter", ["--net", "--target", $"{_network.Id}", "unshare", "--mount", "bash", "-ec", $"{Prelude}\n{script}"], variables,
            _directory.Sub(machine));
    }

    private async Task<QsResult> TryAsync(string machine, string script)
    {
        await using var shell = Start(machine, script);
        return new(script, await shell.WaitAsync(Stop), shell.Output, shell.Errors);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var (machine, node) in _nodes)
        {
            TestContext.Current.TestOutputHelper?.WriteLine($"{machine}:\n{string.Join('\n', node.Errors.Split('\n').TakeLast(8))}");
            await node.DisposeAsync();
        }

        await _network.DisposeAsync();
        _directory.Dispose();
    }
}
