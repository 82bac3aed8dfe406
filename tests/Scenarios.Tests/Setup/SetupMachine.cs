using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>A folder with a loopback address, on which <c>init</c>, <c>join</c>, <c>qs</c> and the node run in this process.</summary>
internal sealed class SetupMachine(string address) : IAsyncDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly LogLines _log = new();
    private NodeHost? _node;

    public string Address => address;

    /// <summary>Another node that the same user has set up on the same computer.</summary>
    public SetupMachine? SharesUserOf { get; init; }

    public NodeSettings Settings => SettingsReader.Read(SettingsFile.Read(PathOf("settings.json")).Values, "Production").Nodes[0];

    public PeerCertificate Certificate =>
        PeerCertificate.Load(CertificateFiles.Of(PathOf("certificates/node.pem")), TimeProvider.System.GetUtcNow());

    public IEnumerable<string> Hosts => CertificateFields.HostsOf(Certificate.Own).Order(StringComparer.Ordinal);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public string PathOf(string file) => _directory.Sub(file);

    public async Task<(int Code, string Said)> TryAsync(string command)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "This needs Linux, where all of 127.0.0.0/8 is loopback.");
        await using var said = new StringWriter();
        string[] args = [.. command.Split(' ', StringSplitOptions.RemoveEmptyEntries), "--directory", _directory.Path];
        var login = (SharesUserOf ?? this).PathOf("login.json");
        var code = await MachineSetup.RunAsync(args, said, said, name => name == AdminContext.LoginVariable ? login : null);
        return (code, said.ToString().Trim());
    }

    /// <summary>Runs a command that must report a change.</summary>
    public async Task<string> ChangeAsync(string command)
    {
        var (code, said) = await TryAsync(command);
        Assert.True(code == 0 && said.Split('\n')[^1].StartsWith("Changed: ", StringComparison.Ordinal), said);
        return said;
    }

    /// <summary>Runs a command that must succeed without writing a file, and say so.</summary>
    public async Task<string> KeepAsync(string command)
    {
        var before = Files();
        var (code, said) = await TryAsync(command);
        Assert.True(code == 0 && said.EndsWith("\nNothing was changed.", StringComparison.Ordinal), said);
        Assert.Equal(before, Files());
        return said;
    }

    /// <summary>Runs a command that must be refused without writing a file.</summary>
    public async Task<string> RefuseAsync(string command, string pattern)
    {
        var before = Files();
        var (code, said) = await TryAsync(command);
        Assert.True(code == ExitCode.Configuration && System.Text.RegularExpressions.Regex.IsMatch(said, pattern), said);
        Assert.Equal(before, Files());
        return said;
    }

    public async Task<string> QsAsync(string command)
    {
        string[] gateway = command.Contains("--gateway", StringComparison.Ordinal) ? [] : ["--gateway", Settings.GatewayText];
        var run = await QsRun.StartAsync(
            [.. command.Split(' '), .. gateway, "--certificate", PathOf("admin/admin.pem"), "--timeout", "60"]);
        Assert.True(run.ExitCode == 0, run.Errors);
        return run.Output;
    }

    /// <summary>Returns <c>join TOKEN</c>.</summary>
    public async Task<string> InviteAsync(string options) => $"join {(await QsAsync($"invite {options}")).Split(' ')[2]}";

    /// <summary>Runs the first command of qs that a message quotes, and returns its output without the program's name.</summary>
    public async Task<string> FollowAsync(string advice) =>
        (await QsAsync(advice.Split("'qs ")[1].Split('\'')[0])).Trim().Replace("quicksilver join", "join", StringComparison.Ordinal);

    /// <summary>Sets the machine up at its address, and starts the node.</summary>
    public async Task<string> SetUpAsync(string command)
    {
        var said = await ChangeAsync($"{command} --address {address}");
        await RestartAsync();
        await Eventually.TrueAsync(IsReadyAsync, $"{address} ready", Stop, found: () => _node!.NotReady);
        return said;

        // A member that learns of its removal ends, and its supervisor starts it again.
        async Task<bool> IsReadyAsync()
        {
            await (_node!.Fault.IsCompleted ? RestartAsync() : Task.CompletedTask);
            return _node!.NotReady is null;
        }
    }

    public async Task RestartAsync()
    {
        await StopAsync();
        using var limit = new CancellationTokenSource(Eventually.Deadline);
        _node = await NodeHost.StartAsync(Settings, TimeProvider.System, logging => logging.AddProvider(_log), limit.Token);
    }

    /// <summary>Runs a node that does not get ready, until it has logged a text.</summary>
    public async Task RunUntilAsync(string text)
    {
        using var stop = new CancellationTokenSource();
        var starting = NodeHost.StartAsync(Settings, TimeProvider.System, logging => logging.AddProvider(_log), stop.Token);
        await Eventually.TrueAsync(
            () => _log.Lines.Any(line => line.Contains(text, StringComparison.Ordinal)), text, Stop,
            found: () => _log.Lines.LastOrDefault());
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => starting);
    }

    /// <summary>Makes this machine a copy of a stopped one.</summary>
    public void CopyFrom(SetupMachine original)
    {
        foreach (var file in Directory.GetFiles(original._directory.Path, "*", SearchOption.AllDirectories))
        {
            var copy = new FileInfo(PathOf(Path.GetRelativePath(original._directory.Path, file)));
            copy.Directory!.Create();
            File.Copy(file, copy.FullName);
        }

        var settings = PathOf("settings.json");
        File.WriteAllText(
            settings, File.ReadAllText(settings).Replace(original._directory.Path, _directory.Path, StringComparison.Ordinal));
    }

    public async Task StopAsync()
    {
        await (_node?.DisposeAsync() ?? ValueTask.CompletedTask);
        _node = null;
    }

    /// <summary>Waits until this node has all that another one has now.</summary>
    public Task CatchUpAsync(SetupMachine hub)
    {
        var wanted = hub._node!.Status.Position;
        return Eventually.TrueAsync(
            () => _node!.Status.Position is var own && own.History == wanted.History && own.Covers(wanted), $"{address} caught up", Stop,
            found: () => string.Join('\n', _log.Lines.TakeLast(5)));
    }

    /// <summary>Without the files that a running node writes.</summary>
    private string[] Files() =>
    [
        .. from folder in new[] { _directory.Path, PathOf("certificates"), PathOf("admin") }
           where Directory.Exists(folder)
           from file in Directory.GetFiles(folder).Order(StringComparer.Ordinal)
           where _node is null || !file.Contains("hub.json", StringComparison.Ordinal)
           select $"{file} {File.GetLastWriteTimeUtc(file):O} {KeyId.Of(File.ReadAllText(file))}",
    ];

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _directory.Dispose();
    }
}
