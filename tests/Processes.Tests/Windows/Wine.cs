using Quicksilver.Testing;

namespace Quicksilver.Processes.Tests;

/// <summary>
/// A Windows of its own under Wine, with programs of this repository published for win-x64 with their runtime. They and their working directory are
/// in a folder whose name is not ASCII.
/// </summary>
public sealed class Wine : IAsyncLifetime
{
    private readonly TempDirectory _directory = new();
    private readonly HashSet<string> _published = [];
    private bool _isStarted;

    /// <summary>The working directory of every program.</summary>
    public string Home => _directory.Sub("Jürgen");

    private Dictionary<string, string> Variables => new()
    {
        ["WINEPREFIX"] = _directory.Sub("prefix"),
        ["WINEDEBUG"] = "-all",

        // Wine would offer to download its own .NET Framework and browser.
        ["WINEDLLOVERRIDES"] = "mscoree=b;mshtml=",

        // File names are UTF-8; programs get the code pages of an American Windows.
        ["LC_ALL"] = "C.UTF-8",
        ["DISPLAY"] = "",

        // Under Wine 8 the runtime otherwise crashes when it frees a dynamic method.
        ["DOTNET_EnableWriteXorExecute"] = "0",
    };

    public ValueTask InitializeAsync() => default;

    /// <summary>Publishes the projects in these folders, unless that is done. Skips the test if Wine is not installed.</summary>
    public async Task PrepareAsync(CancellationToken stop, params string[] projects)
    {
        if (!_isStarted)
        {
            await using var version = ChildProcess.StartFile("wine", ["--version"], Variables);
            Assert.SkipWhen(await version.WaitAsync(stop) == 127, "Wine is not installed: apt-get install --no-install-recommends wine wine64");
            Directory.CreateDirectory(Home);
            _isStarted = true;

            // By a shell, without our pipes: Wine's services inherit them, and would keep the output of the first program open.
            await RunAsync(
                "sh", ["-c", "mkdir \"$WINEPREFIX\" && wineserver --persistent >/dev/null 2>&1 && WINEDLLOVERRIDES=mscoree,mshtml= wine wineboot --init >/dev/null 2>&1"], stop);
        }

        foreach (var project in projects.Where(project => !_published.Contains(project)))
        {
            // With artifacts of its own: a restore for another platform would change those of the running tests.
            await RunAsync(
                "dotnet",
                [
                    "publish", Repository.PathOf(project), "-c", "Release", "-r", "win-x64", "--self-contained", "-o", Path.Combine(Home, Path.GetFileName(project)),
                    $"-p:ArtifactsPath={Repository.PathOf("artifacts", "win-x64")}", "-p:RunAnalyzers=false", "-p:PublishReadyToRun=false", "-nodeReuse:false",
                ],
                stop);
            _published.Add(project);
        }
    }

    /// <summary>Starts a published program.</summary>
    public ChildProcess Start(string executable, IEnumerable<string> args) =>
        ChildProcess.StartFile("wine", [PathOf(executable), .. args], Variables, Home);

    /// <summary>Runs a line of <c>bash</c>, in which <c>qs</c> is the Windows program. Returns its output; fails unless it exits with 0.</summary>
    public Task<string> ShellAsync(string line, CancellationToken stop) =>
        RunAsync("bash", ["-o", "pipefail", "-c", $"qs() {{ wine '{PathOf("qs")}' \"$@\"; }}; {line}"], stop);

    private string PathOf(string executable) => Directory.GetFiles(Home, $"{executable}.exe", SearchOption.AllDirectories).Single();

    private async Task<string> RunAsync(string program, string[] args, CancellationToken stop)
    {
        await using var process = ChildProcess.StartFile(program, args, Variables, Home);
        var code = await process.WaitAsync(stop, TimeSpan.FromMinutes(15));
        Assert.True(code == 0, $"{program} {string.Join(' ', args)} ended with {code}:\n{process.Output}\n{process.Errors}");
        return process.Output.Trim();
    }

    public async ValueTask DisposeAsync()
    {
        if (_isStarted)
        {
            // Ends the processes of this prefix only.
            await RunAsync("sh", ["-c", "wineserver --kill; wineserver --wait"], CancellationToken.None);
        }

        _directory.Dispose();
    }
}
