using Microsoft.Extensions.Logging;
using Quicksilver.Hosting;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Real nodes in this process, set up by <c>init</c> and <c>join</c>. A machine is the last byte of its address.</summary>
/// <param name="network">The second byte. Each test has its own, because the nodes use their default ports.</param>
internal sealed class JoinedNodes(int network) : IAsyncDisposable
{
    /// <summary>The machine of hub-0, on which <c>qs</c> runs.</summary>
    public const int First = 1;

    private readonly TempDirectory _directory = new();
    private readonly SortedDictionary<int, NodeHost> _running = [];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public NodeHost this[int machine] => _running[machine];

    public string AsAdmin => $"--certificate {PathOf(First, "admin/admin.pem")} --gateway {AddressOf(First)}:30000";

    public string AddressOf(int machine) => $"127.{network}.0.{machine}";

    public string PathOf(int machine, string file = "") => Path.Combine(_directory.Sub($"machine-{machine}"), file);

    /// <summary>The node is ready on return.</summary>
    public async Task SetUpAsync(int machine, string command)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "This needs Linux, where all of 127.0.0.0/8 is loopback.");
        await using var said = new StringWriter();
        string[] args = [.. command.Split(' '), "--address", AddressOf(machine), "--directory", PathOf(machine)];
        Assert.True(await MachineSetup.RunAsync(args, said, said, _ => PathOf(machine, "login.json")) == 0, said.ToString());
        await StartAsync(machine);
        await ReadyAsync(machine);
    }

    public async Task JoinAsync(int machine, string invite) =>
        await SetUpAsync(machine, $"join {(await QsAsync(invite)).Output.Split(' ')[2]}");

    public async Task StartAsync(int machine)
    {
        var settings = SettingsReader.Read(SettingsFile.Read(PathOf(machine, "settings.json")).Values, "Production").Nodes[0];
        await Eventually.EndAsync(
            async end => _running[machine] = await NodeHost.StartAsync(
                settings with { HotRows = LiveCluster.HotRows, Patience = Eventually.Deadline }, TimeProvider.System,
                logging => logging.SetMinimumLevel(LogLevel.None), end),
            $"the start of machine {machine}", Stop);
    }

    public async Task StopAsync(int machine)
    {
        await _running[machine].DisposeAsync();
        _running.Remove(machine);
    }

    public Task ReadyAsync(int machine) =>
        Eventually.TrueAsync(() => this[machine].NotReady is null, $"a ready machine {machine}", Stop, found: () => this[machine].NotReady);

    public Task RevokedAsync(int machine) => Eventually.TrueAsync(
        () => this[machine].NotReady?.Contains("is revoked", StringComparison.Ordinal) == true, $"a revoked machine {machine}", Stop,
        found: () => this[machine].Status.State);

    /// <summary>Returns the options with which <c>qs</c> acts as a new principal, through the HTTP port.</summary>
    public async Task<string> AddPersonAsync()
    {
        var file = PathOf(First, "ada.key");
        await File.WriteAllTextAsync(file, (await QsAsync("access add ada --access --maintain --operate")).Output, Stop);
        return $"--credentials {file} --gateway {AddressOf(First)}:8080";
    }

    public Task<QsRun> TryAsync(string command, string? caller = null) =>
        QsRun.StartAsync($"{command} {caller ?? AsAdmin} --timeout 60".Split(' '));

    public async Task<QsRun> QsAsync(string command)
    {
        var run = await TryAsync(command);
        Assert.True(run.ExitCode == 0, $"{command}: {run.Errors}");
        return run;
    }

    public Task HealthyAsync() =>
        Eventually.AnswerAsync(() => TryAsync("status"), "a healthy cluster", Stop, status => status.ExitCode == 0);

    /// <summary>Waits until the warnings of <c>qs status</c> have a text, and returns them.</summary>
    public async Task<QsRun> StatusAsync(string text, string? caller = null)
    {
        QsRun? last = null;
        await Eventually.TrueAsync(
            async () => (last = await TryAsync("status", caller)).Errors.Contains(text, StringComparison.Ordinal), text, Stop,
            found: () => last?.Errors);
        TestContext.Current.TestOutputHelper?.WriteLine(last!.Errors);
        return last!;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_running.Values.Select(node => node.DisposeAsync().AsTask()));
        _directory.Dispose();
    }
}
