using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Install.Tests.Tour;

/// <summary>The shell of one person or job, in a folder outside the checkout. It remembers what was exported.</summary>
internal sealed class Terminal(string directory, IReadOnlyDictionary<string, string> variables)
{
    private string _exports = "";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    /// <summary>Fails unless each command succeeds. Returns all that they printed.</summary>
    public async Task<string> RunAsync(params string[] commands)
    {
        var printed = "";
        foreach (var command in commands)
        {
            var (code, said) = await TryAsync(command);
            Assert.True(code == 0, $"'{command}' ended with {code}:\n{said}");
            printed += said;
            _exports += command.StartsWith("export ", StringComparison.Ordinal) ? $"{command}\n" : "";
        }

        return printed;
    }

    public async Task<(int Code, string Said)> TryAsync(string command)
    {
        await using var process = StartShell(command);
        var code = await process.WaitAsync(Stop);
        var said = $"{process.Output.Trim()}\n{process.Errors}".Trim();
        TestContext.Current.TestOutputHelper!.WriteLine(code == 0 ? said : $"{said}\n(exit code {code})");
        return (code, said);
    }

    /// <summary>Repeats a command until it succeeds and its output matches all these patterns.</summary>
    public Task SeeAsync(string command, params string[] patterns) => Eventually.TrueAsync(
        async () => await TryAsync(command) is (0, var said) && patterns.All(pattern => Regex.IsMatch(said, pattern)),
        $"the expected output of '{command}'", Stop);

    /// <summary>For a program that keeps running.</summary>
    public ChildProcess Start(string command) => StartShell($"exec env {command}");

    private ChildProcess StartShell(string command)
    {
        TestContext.Current.TestOutputHelper!.WriteLine($"{TimeProvider.System.GetUtcNow():T} $ {command}");

        // The switches of the runtime that test.sh sets are not what users have.
        const string Defaults = "unset DOTNET_TieredPGO DOTNET_TC_CallCountThreshold\n";
        var process = ChildProcess.StartFile("bash", ["-e", "-c", Defaults + _exports + command], variables, directory);
        process.Input.Close();
        return process;
    }
}
