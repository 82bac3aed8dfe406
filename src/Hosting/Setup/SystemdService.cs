using System.ComponentModel;
using System.Diagnostics;
using Quicksilver.Core;

namespace Quicksilver.Hosting;

/// <summary>
/// Starts a service of the unit of infra/systemd, and waits for it. Each step can be repeated. Throws
/// <see cref="SetupException"/>.
/// </summary>
internal sealed class SystemdService(string node, TextWriter output, TimeProvider time)
{
    public const string ProgramOfUnit = "ExecStart=/opt/quicksilver/Quicksilver.Orleans.Silo";

    /// <summary>A node that joins may restart once or twice. One that fails more often will not get ready by itself.</summary>
    private const int MaxRestarts = 5;

    private const string Heading = "# Written by quicksilver init or join. After a change, restart the service.";

    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan s_progress = TimeSpan.FromSeconds(10);

    public string Node => node;

    public string Unit => $"quicksilver@{node}";

    public string SettingsFile => SystemdHost.SettingsOf(node);

    public static string[] SettingsFiles =>
        Directory.Exists(SystemdHost.SettingsDirectory) ? Directory.GetFiles(SystemdHost.SettingsDirectory, "*.env") : [];

    /// <summary>The services of this machine that run, or that its next boot would start.</summary>
    public static async Task<List<SystemdService>> FindInUseAsync(TextWriter output, TimeProvider time)
    {
        var found = new List<SystemdService>();
        foreach (var file in (SystemdHost.IsRunning ? SettingsFiles : []).Order(StringComparer.Ordinal))
        {
            var service = new SystemdService(Path.GetFileNameWithoutExtension(file), output, time);
            if (await Systemctl.ShowAsync(service.Unit, "ActiveState") is "active" or "activating" or "deactivating"
                || (await RunAsync("systemctl", "is-enabled", service.Unit)).Text == "enabled")
            {
                found.Add(service);
            }
        }

        return found;
    }

    /// <summary>For a machine that has not joined before.</summary>
    public static void RequireNoneByHand()
    {
        if (Array.Find(SettingsFiles, file => !File.ReadLines(file).Contains(Heading)) is { } other)
        {
            throw new SetupException($"This machine has a node that was set up by hand. Stop it, and move {other} away first.");
        }
    }

    public static string FormatSettings(IReadOnlyDictionary<string, string> settings) =>
        settings.Aggregate(Heading, (text, setting) => SettingsText.SetVariable(text, new(setting.Key, setting.Value)))
        + (Environment.GetEnvironmentVariable("DOTNET_ROOT") is { Length: > 0 } runtime ? $"DOTNET_ROOT='{runtime}'\n" : "");

    public static IEnumerable<KeyValuePair<string, string?>> ReadSettings(string path) => ParseSettings(File.ReadLines(path));

    /// <summary>As for systemd, the last line with a name counts.</summary>
    public static IEnumerable<KeyValuePair<string, string?>> ParseSettings(IEnumerable<string> lines) =>
        lines.Reverse().Select(line => line.Split('=', 2, StringSplitOptions.TrimEntries))
            .Where(parts => parts is [[not ('#' or ';'), ..], _])
            .DistinctBy(parts => parts[0], StringComparer.OrdinalIgnoreCase)
            .Select(parts => KeyValuePair.Create(parts[0].Replace("__", ":", StringComparison.Ordinal), (string?)parts[1].Trim('\'', '"')));

    /// <summary>systemd also restarts the units that require this one.</summary>
    public async Task BeginRestartAsync()
    {
        await RunAsync("systemctl", "reset-failed", Unit);
        await RequireAsync("systemctl", "restart", "--no-block", Unit);
    }

    /// <summary>Starts the installed service, unless it runs.</summary>
    public async Task ResumeAsync()
    {
        await RunAsync("systemctl", "reset-failed", Unit);
        await RequireAsync("systemctl", "start", Unit);
    }

    /// <summary>There is no time limit, because the first copy of the data can take hours.</summary>
    /// <param name="http">The node's HTTP port.</param>
    /// <param name="files">Null for a node without TLS.</param>
    public async Task WaitUntilReadyAsync(string http, CertificateFiles? files)
    {
        using var transport = files is null ? null : new PeerTransport(files, time, static _ => { });
        using var client = HubHttp.Open(transport?.ForClient(static _ => null) ?? new());
        var told = time.GetTimestamp();
        HashSet<string> restartCounts = [];
        while (await FindNotReadyAsync(client, files is null ? "http" : "https", http) is { } reason)
        {
            if (KnownTexts.AwaitsMove(reason))
            {
                // The operator confirms a move after this command, when all members run at their new addresses.
                await output.WriteLineAsync($"{node} runs, but is {reason}");
                return;
            }

            restartCounts.Add(await Systemctl.ShowAsync(Unit, "NRestarts"));
            var hasStopped = (await RunAsync("systemctl", "is-active", Unit)).Text is "failed" or "inactive";
            if (hasStopped || restartCounts.Count > MaxRestarts)
            {
                throw new SetupException(
                    $"{Unit} {(hasStopped ? "has stopped" : "keeps failing")}. Mend the cause, and run 'systemctl restart {Unit}'. "
                    + $"Its log ends with:\n{await ReadLogAsync(Unit, 8)}", ExitCode.Error);
            }

            if (time.GetElapsedTime(told) >= s_progress)
            {
                // A node that waits for its name, its address or its clock has no open port, and says so only in its log.
                told = time.GetTimestamp();
                var why = reason.Length > 0
                    ? reason
                    : $"it does not answer at {http} yet. Its log ends with:\n{await ReadLogAsync(Unit, 2)}";
                await output.WriteLineAsync($"Waiting for {node}, which goes on if you press Ctrl-C: {why}");
            }

            await Task.Delay(s_pause, time);
        }

        await output.WriteLineAsync($"{node} is ready.");
    }

    public static async Task<string> ReadLogAsync(string unit, int lines) =>
        (await RunAsync("journalctl", "--unit", unit, "--lines", $"{lines}", "--output", "cat", "--no-pager")).Text;

    /// <summary>Null if the node is ready, and empty if it does not answer.</summary>
    private static async Task<string?> FindNotReadyAsync(HttpClient client, string scheme, string http)
    {
        try
        {
            using var response = await client.GetAsync(new Uri($"{scheme}://{http}{Health.ReadyPath}"));
            return response.IsSuccessStatusCode ? null : (await response.Content.ReadAsStringAsync()).Trim();
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            return "";
        }
    }

    public static async Task<string> RequireAsync(string program, params string[] arguments)
    {
        var (code, text) = await RunAsync(program, arguments);
        return code == 0 ? text : throw new SetupException(
            $"'{program} {string.Join(' ', arguments)}' has failed: {text}\nMend that, and repeat this command.", ExitCode.Error);
    }

    public static async Task<(int Code, string Text)> RunAsync(string program, params string[] arguments)
    {
        try
        {
            // By its full path: .NET would also look in the current directory, and the PATH of 'su' lacks the folders 'sbin'.
            string[] folders = ["/usr/sbin", "/usr/bin", "/sbin", "/bin"];
            var path = folders.Select(folder => Path.Combine(folder, program)).FirstOrDefault(File.Exists, $"/usr/bin/{program}");
            using var process = Process.Start(
                new ProcessStartInfo(path, arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
            var texts = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
            await process.WaitForExitAsync();
            return (process.ExitCode, string.Concat(texts).Trim());
        }
        catch (Win32Exception e)
        {
            return (-1, e.Message);
        }
    }
}
