using System.Globalization;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Makes systemd run a node with its present files, and takes only the steps that are due. Throws
/// <see cref="SetupException"/>.
/// </summary>
internal sealed class ServiceSetup(string node, MachineLayout layout, SetupReport report, TimeProvider time)
{
    /// <summary>The variables that a node reads. systemd sets others, such as the PATH.</summary>
    private static readonly string[] s_prefixes = [$"{Setting.Section}:", $"{LogSettings.SectionName}:", "OTEL_", "DOTNET_"];

    private readonly SystemdService _service = new(node, report.Output, time);

    private string Unit => _service.Unit;

    public async Task StopAsync()
    {
        if (await IsActiveAsync())
        {
            await SystemdService.RequireAsync("systemctl", "stop", Unit);
        }
    }

    /// <param name="program">The command that runs this program.</param>
    public async Task ApplyAsync(PlannedNode planned, string program)
    {
        var folders = new ServiceFolders(planned.DataDirectory, layout.Certificates);
        var isActive = await IsActiveAsync();
        var mustStart = !isActive || File.Exists(layout.RestartMark) || await HasOtherSettingsAsync();
        folders.RequireNoLink();
        await folders.GiveToUserAsync();
        await InstallUnitAsync(program, folders.DropIn);
        new LocalNode(node, planned.IsHub, planned.LocalGateway, planned.LocalHttp).Save();
        if ((await SystemdService.RunAsync("systemctl", "is-enabled", Unit)).Text != "enabled")
        {
            await SystemdService.RequireAsync("systemctl", "enable", Unit);
            report.AddChange("service enabled");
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

    /// <summary>Before any file is written, because a running member would load a certificate that lacks its present address.</summary>
    /// <param name="listed">The member as it was before this command.</param>
    /// <param name="restarts">True if the changes of this command need a restart.</param>
    public async Task RequireSpareAsync(KnownMember listed, bool restarts)
    {
        if (!await IsActiveAsync() || !(restarts || File.Exists(layout.RestartMark) || await HasOtherSettingsAsync()))
        {
            return;
        }

        // Behind NAT, the node listens on all addresses.
        var gateway = GatewayAddress.Parse(listed.Gateway);
        var local = PortCheck.HasAddress(gateway.Host) ? listed.Gateway : FormattableString.Invariant($"127.0.0.1:{gateway.Port}");
        if (await new MajorityCheck(report.Output, time).FindObstacleAsync([new(NodeId.Parse(node), local, layout.Files)]) is { } obstacle)
        {
            throw new SetupException(
                $"The node was not changed, because {obstacle} Then repeat this command. "
                + $"To restart regardless, run 'systemctl stop {Unit}' first.", ExitCode.Error);
        }
    }

    private async Task<bool> IsActiveAsync() => await Systemctl.ShowAsync(Unit, "ActiveState") == "active";

    /// <summary>True if an operator has edited a variable since the node started. A new comment is no reason for a restart.</summary>
    private async Task<bool> HasOtherSettingsAsync()
    {
        if (!int.TryParse(await Systemctl.ShowAsync(Unit, "MainPID"), CultureInfo.InvariantCulture, out var id)
            || ProcessFacts.FindStart(id) is not { } start
            || File.GetLastWriteTimeUtc(RunningPrograms.WithoutLinks(_service.SettingsFile)) <= start.Time)
        {
            return false;
        }

        var running = SystemdService.ParseSettings(start.Variables).ToList();
        var wanted = SystemdService.ParseSettings((await Systemctl.ReadListAsync(Unit, "Environment"))
            .Concat((await Systemctl.FindSettingsFilesAsync(Unit)).SelectMany(File.ReadLines))).ToList();
        return wanted.Except(running).Any() || running.Except(wanted).Any(
            removed => Array.Exists(s_prefixes, prefix => removed.Key.StartsWith(prefix, StringComparison.OrdinalIgnoreCase)));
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

        bool[] written = [UnitFile.Write(SystemdHost.UnitFile, unit), UnitFile.Write(ServiceFolders.DropInFileOf(node), dropIn)];
        if (written.Contains(true) || await Systemctl.ShowAsync(Unit, "NeedDaemonReload") == "yes")
        {
            await SystemdService.RequireAsync("systemctl", "daemon-reload");
            report.AddChange("unit");
        }

        static bool IsPlainPath(string? command) => command is ['/', ..] && !command.AsSpan().ContainsAny(' ', '%');

        static string? FolderOf(string file) => Path.GetDirectoryName(RunningPrograms.WithoutLinks(file));
    }
}
