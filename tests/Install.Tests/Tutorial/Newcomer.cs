using Quicksilver.Install.Tests.Tour;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests.Tutorial;

/// <summary>A reader of the tutorial, who has a clone, an empty home for .NET's tools, and free ports.</summary>
internal sealed class Newcomer : IAsyncDisposable
{
    private readonly TempDirectory _home = new();
    private readonly Dictionary<string, string> _variables;
    private readonly Manual _manual;
    private readonly string _clone;
    private string _directory;
    private ChildProcess? _cluster;
    private ChildProcess? _application;

    /// <param name="restored">NuGet's cache, which must have no package of this product.</param>
    public Newcomer(string clone, string restored, Manual manual)
    {
        (_clone, _manual, _directory) = (clone, manual, _home.Path);
        var (gateway, http) = (Ports.FreeRange(3), Ports.FreeRange(3));
        manual.Differ("CLONE", clone);
        manual.Differ("127.0.0.1:30002", $"127.0.0.1:{gateway + 2}");
        manual.Differ("127.0.0.1:8081", $"127.0.0.1:{http + 1}");
        manual.Differ("127.0.0.1:5000", $"127.0.0.1:{Ports.Free()}");
        manual.Differ("siloPort: 11111, gatewayPort: 11112", $"siloPort: {Ports.Free()}, gatewayPort: {Ports.Free()}");
        _variables = new()
        {
            ["PATH"] = $"{_home.Sub(".dotnet/tools")}:{Environment.GetEnvironmentVariable("PATH")}",
            ["DOTNET_CLI_HOME"] = _home.Path,
            ["DOTNET_GENERATE_ASPNET_CERTIFICATE"] = "false",
            ["DOTNET_ADD_GLOBAL_TOOLS_TO_PATH"] = "false",
            ["DOTNET_CLI_TELEMETRY_OPTOUT"] = "1",
            ["MSBUILDDISABLENODEREUSE"] = "1",
            ["NUGET_PACKAGES"] = restored,
            ["QUICKSILVER_GATEWAY"] = $"127.0.0.1:{gateway}",
            ["Quicksilver__Development__DataDirectory"] = _home.Sub("data"),
            ["Quicksilver__Development__GatewayPort"] = $"{gateway}",
            ["Quicksilver__Development__HttpPort"] = $"{http}",
            ["Quicksilver__Development__SiloPort"] = $"{Ports.FreeRange(3)}",
            ["Quicksilver__Development__RaftPort"] = $"{Ports.Free()}",
            ["Quicksilver__Development__DashboardPort"] = $"{Ports.Free()}",
        };
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async Task FollowAsync(TutorialStep step)
    {
        if (step.Introduction.StartsWith("Stop the application with Ctrl-C", StringComparison.Ordinal))
        {
            await InterruptAsync(_application!);
        }
        else if (step.Introduction.StartsWith("Stop the cluster with Ctrl-C", StringComparison.Ordinal))
        {
            await InterruptAsync(_cluster!);
        }

        if (step.File is not null)
        {
            await File.WriteAllLinesAsync(Path.Combine(_directory, step.File), step.Block.Lines.Select(_manual.Localize), Stop);
            return;
        }

        var isInClone = step.Block.Heading.StartsWith("1.", StringComparison.Ordinal);
        var commands = step.Block.Commands().Select(_manual.Localize).ToList();
        for (var i = 0; i < commands.Count; i++)
        {
            await TypeAsync(commands[i], isInClone, i == commands.Count - 1 ? step.Output : null);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync(_application);
        await KillAsync(_cluster);
        _home.Dispose();
    }

    private async Task TypeAsync(string command, bool isInClone, string? output)
    {
        var terminal = new Terminal(isInClone ? _clone : _directory, _variables);
        switch (command.Split(' '))
        {
            case ["cd", var folder]:
                _directory = Path.Combine(_directory, folder);
                break;
            case ["dotnet", "run", ..] when isInClone:
                _cluster = terminal.Start($"setsid {command}");
                await _cluster.WaitForOutputAsync("Quicksilver development cluster is ready", Stop);
                break;
            case ["dotnet", "run", ..]:
                await KillAsync(_application);
                _application = terminal.Start($"setsid {command}");
                await _application.WaitForOutputAsync("Application started", Stop);
                Assert.DoesNotMatch(@"warning [A-Z]+\d+:", _application.Output);
                break;
            case ["curl", ..]:
                // A person types more slowly than a change travels.
                var page = "";
                await Eventually.TrueAsync(
                    async () => (page = await terminal.RunAsync($"{command} --silent --show-error")) == output,
                    $"'{output}' from '{command}'", Stop, found: () => page);
                break;
            case ["qs", ..]:
                // The page shows what qs prints at a terminal, which script provides.
                var printed = await terminal.RunAsync($"script --quiet --return --command \"{command} --timeout 60\" /dev/null");
                Assert.EndsWith(output ?? "", printed, StringComparison.Ordinal);
                Assert.DoesNotContain("warning", printed, StringComparison.Ordinal);
                break;
            default:
                Assert.Null(output);
                await terminal.RunAsync(command);
                break;
        }
    }

    /// <summary>Ctrl-C goes to the whole process group: to <c>dotnet run</c>, and to the program that it has started.</summary>
    private static async Task InterruptAsync(ChildProcess group)
    {
        await SignalAsync(group, "INT");
        Assert.Equal(0, await group.WaitAsync(Stop));
    }

    private static async Task KillAsync(ChildProcess? group)
    {
        if (group is null)
        {
            return;
        }

        if (!group.HasExited)
        {
            await SignalAsync(group, "KILL");
        }

        await group.DisposeAsync();
    }

    private static async Task SignalAsync(ChildProcess group, string signal)
    {
        await using var kill = ChildProcess.StartFile("bash", ["-c", $"kill -{signal} -- -{group.Id}"]);
        await kill.WaitAsync(CancellationToken.None);
    }
}
