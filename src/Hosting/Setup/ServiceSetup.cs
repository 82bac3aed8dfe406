using System.Globalization;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Makes systemd run a node with its present files, and takes only the steps that are due. Throws
/// <see cref="SetupException"/>.
/// </summary>
/// <param name="member">The node as it was before this command; null unless it was a hub member.</param>
internal sealed class ServiceSetup(string node, MachineLayout layout, LocalMember? member, SetupReport report, TimeProvider time)
{
    private readonly SystemdService _service = new(node, report.Output, time);

    private string Unit => _service.Unit;

    /// <summary>Before a command reads the certificates, among which root may have put a file of its own.</summary>
    public static void PrepareCertificates(MachineLayout layout)
    {
        RequireNoLink(layout.Certificates, "Put the folder itself in its place.");
        if (ServiceUser.Resolve(layout.Certificates).IsOfService)
        {
            ServiceFolder.Give(layout.Certificates, withContents: true);
        }
    }

    public static void RequireOwnData(PlannedNode planned) => RequireNoLink(
        DataOf(planned), $"If you have made that link, repeat this command with its target as --{KnownSettings.DataDirectory.Name}=PATH.");

    private static string DataOf(PlannedNode planned) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(planned.DataDirectory, "/"));

    private static void RequireNoLink(string folder, string advice)
    {
        if (ServiceUser.Resolve(folder) is (var path, true) && RunningPrograms.WithoutLinks(path) != path)
        {
            throw new SetupException($"{folder} leads through a link in a folder that the service can write, and root follows no such link. {advice}");
        }
    }

    public async Task StopAsync()
    {
        if (await IsActiveAsync())
        {
            await RequireSpareAsync();
            await SystemdService.RequireAsync("systemctl", "stop", Unit);
        }
    }

    /// <param name="program">The command that runs this program.</param>
    public async Task ApplyAsync(PlannedNode planned, string program)
    {
        var data = DataOf(planned);
        var dropIn = UnitFile.MakeDropIn([data, layout.Certificates]);
        var isActive = await IsActiveAsync();
        var mustStart = !isActive || File.Exists(layout.RestartMark) || await HasOtherSettingsAsync();
        if (mustStart || report.HasChanges)
        {
            await GiveFilesToUserAsync([data, layout.Certificates], mayBeOutside: dropIn is not null);
        }

        await InstallUnitAsync(program, dropIn);
        if ((await SystemdService.RunAsync("systemctl", "is-enabled", Unit)).Text != "enabled")
        {
            await SystemdService.RequireAsync("systemctl", "enable", Unit);
            report.AddChange("service enabled");
        }

        if (mustStart && isActive)
        {
            await RequireSpareAsync();
        }

        if (mustStart)
        {
            await SystemdService.RunAsync("systemctl", "reset-failed", Unit);
            await SystemdService.RequireAsync("systemctl", "restart", Unit);
            ServiceUser.Delete(layout.RestartMark);
            report.Say($"{(isActive ? "Restarted" : "Started")} the service {Unit}.");
            report.AddChange(isActive ? "service restarted" : "service started");
        }

        report.WriteWarnings();
        await _service.WaitUntilReadyAsync(planned.LocalHttp, layout.Files);
    }

    private async Task RequireSpareAsync()
    {
        if (member is not null && await new MajorityCheck(report.Output, time).FindObstacleAsync([member]) is { } obstacle)
        {
            throw new SetupException(
                $"The change is not in effect yet, because {obstacle} Then repeat this command. "
                + $"To restart regardless, run 'systemctl stop {Unit}' first.", ExitCode.Error);
        }
    }

    private async Task<bool> IsActiveAsync() => await Systemctl.ShowAsync(Unit, "ActiveState") == "active";

    /// <summary>True if an operator has edited a setting since the node started. A new comment is no reason for a restart.</summary>
    private async Task<bool> HasOtherSettingsAsync()
    {
        return int.TryParse(await Systemctl.ShowAsync(Unit, "MainPID"), CultureInfo.InvariantCulture, out var id)
            && ProcessFacts.FindStart(id) is { } start
            && File.GetLastWriteTimeUtc(RunningPrograms.WithoutLinks(_service.SettingsFile)) > start.Time
            && !SettingsIn(start.Variables).SetEquals(SettingsIn((await Systemctl.ReadListAsync(Unit, "Environment"))
                .Concat((await Systemctl.FindSettingsFilesAsync(Unit)).SelectMany(File.ReadLines))));

        static HashSet<KeyValuePair<string, string?>> SettingsIn(IEnumerable<string> lines) =>
            SystemdService.ParseSettings(lines)
                .Where(one => one.Key.StartsWith($"{Setting.Section}:", StringComparison.OrdinalIgnoreCase)).ToHashSet();
    }

    /// <param name="mayBeOutside">True if a folder lies outside the state directory, where the node cannot create it.</param>
    private static async Task GiveFilesToUserAsync(string[] folders, bool mayBeOutside)
    {
        if (ServiceUser.FindIds() is null)
        {
            await SystemdService.RequireAsync(
                "useradd", "--system", "--user-group", "--home-dir", SystemdHost.StateDirectory, "--shell", "/usr/sbin/nologin",
                ServiceUser.Name);
        }

        foreach (var folder in folders)
        {
            if (mayBeOutside && !Directory.Exists(folder))
            {
                PublicFiles.CreateDirectory(Path.GetDirectoryName(folder)!);
                PrivateFiles.CreateDirectory(folder);
            }

            ServiceFolder.Give(folder, withContents: true);
        }

        // What else an operator keeps there is not the node's.
        ServiceFolder.Give(SystemdHost.StateDirectory, withContents: false);
    }

    private async Task InstallUnitAsync(string program, string? dropIn)
    {
        var present = UnitFile.ReadInstalled() ?? UnitFile.Make(program);
        var former = UnitFile.FindProgram(present);
        var isOutdated = former == InvokedProgram.Resolved() || (IsPlainPath(former) && !File.Exists(former));
        var unit = UnitFile.Update(present, isOutdated ? program : null);
        if (UnitFile.FindProgram(unit) is { } kept && IsPlainPath(kept) && IsPlainPath(program) && FolderOf(kept) != FolderOf(program))
        {
            report.AddWarning($"The service runs {kept}. To run this program instead, set ExecStart={program} in {SystemdHost.UnitFile}, "
                + $"and run 'systemctl daemon-reload' and 'systemctl restart {Unit}'.");
        }

        var dropInFile = $"{Path.GetDirectoryName(SystemdHost.UnitFile)}/{Unit}.service.d/quicksilver-folders.conf";
        bool[] written = [Write(SystemdHost.UnitFile, unit), Write(dropInFile, dropIn)];
        if (written.Contains(true) || await Systemctl.ShowAsync(Unit, "NeedDaemonReload") == "yes")
        {
            await SystemdService.RequireAsync("systemctl", "daemon-reload");
            report.AddChange("unit");
        }

        static bool IsPlainPath(string? command) => command is ['/', ..] && !command.AsSpan().ContainsAny(' ', '%');

        static string? FolderOf(string file) => Path.GetDirectoryName(RunningPrograms.WithoutLinks(file));
    }

    /// <summary>Returns true if the file has changed. Null deletes it.</summary>
    private static bool Write(string path, string? text)
    {
        if ((File.Exists(path) ? File.ReadAllText(path) : null) == text)
        {
            return false;
        }

        if (text is null)
        {
            File.Delete(path);
            return true;
        }

        PublicFiles.CreateDirectory(Path.GetDirectoryName(path)!);
        PrivateFiles.Replace(path, text, isSecret: false);
        return true;
    }
}
