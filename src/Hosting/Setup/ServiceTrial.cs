using System.Globalization;
using System.Net;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// Lets systemd run a <see cref="NodeTrial"/> once, with the unit, the drop-ins and the settings that the service will have. Throws
/// <see cref="SetupException"/>.
/// Invariant: it leaves only the service's user, and that user's ownership of the node's folders. It does not disturb a running node.
/// </summary>
/// <param name="program">The command that runs this program.</param>
internal sealed class ServiceTrial(MachineLayout layout, string program)
{
    private const string Work = "/run/quicksilver-trial";
    private const string Settings = $"{Work}/settings.env";
    private const string Output = $"{Work}/output";
    private const string Refusal = "quicksilver: ";

    /// <summary>The commands of an operator's drop-ins belong to real starts and stops, and may change a load balancer.</summary>
    private const string RunOnce = $"""
        [Service]
        Type=oneshot
        Restart=no
        TimeoutStartSec=2min
        ExecCondition=
        ExecStartPre=
        ExecStartPost=
        ExecStop=
        ExecStopPost=
        PIDFile=
        RuntimeDirectoryPreserve=yes
        StandardOutput=file:{Output}
        StandardError=inherit
        ExecStart=
        """;

    public async Task RunAsync(PlannedNode node)
    {
        var folders = new ServiceFolders(node.DataDirectory, layout.Certificates);
        folders.RequireNoLink();
        folders.RequireMounted(node.Member.Name);
        var (unit, missing) = ($"quicksilver-trial@{node.Member.Name}.service", folders.FindMissing());
        var file = $"/run/systemd/system/{unit}";
        try
        {
            await folders.GiveToUserAsync();
            PrivateFiles.CreateDirectory(Work);
            PrivateFiles.Replace(Settings, node.SettingsText, isSecret: true);
            PrivateFiles.Replace(Output, "", isSecret: true);
            string[] command = [program, NodeTrial.Command, UnitFile.Word(node.Member.Raft), .. await FindHeldPortsAsync(node)];
            var text = $"{CopyUnit(node.Member.Name)}\n{folders.DropIn}\n{RunOnce}\nExecStart={string.Join(' ', command)}\n";
            PrivateFiles.Replace(file, text, isSecret: false);

            // An interrupted trial may have left its failed unit, with the former text.
            await SystemdService.RunAsync("systemctl", "reset-failed", unit);
            if (await SystemdService.RunAsync("systemctl", "start", unit) is (not 0, var said))
            {
                throw await DescribeFailureAsync(unit, said);
            }
        }
        finally
        {
            File.Delete(file);
            await SystemdService.RunAsync("systemctl", "reset-failed", unit);
            Array.ForEach(Array.FindAll([Settings, Output], File.Exists), File.Delete);
            ServiceFolders.DeleteIfEmpty([Work, .. missing]);
        }
    }

    /// <summary>systemd ignores a section whose name begins with <c>X-</c>. So a trial affects no other unit.</summary>
    private string CopyUnit(string node)
    {
        var unit = UnitFile.ReadInstalled() is { Length: > 0 } present ? UnitFile.Update(present) : UnitFile.Make(program);
        string[] roots = ["/etc", "/run"];
        var dropIns = from root in roots
                      from instance in new[] { "", node }
                      let folder = $"{root}/systemd/system/quicksilver@{instance}.service.d"
                      where Directory.Exists(folder)
                      from file in Directory.GetFiles(folder, "*.conf")
                      where file != ServiceFolders.DropInFileOf(node)
                      select file;
        return string.Join('\n', dropIns.OrderBy(Path.GetFileName, StringComparer.Ordinal).Select(File.ReadAllText).Prepend(unit))
            .Replace("[Unit]", "[X-Unit]", StringComparison.Ordinal)
            .Replace(SystemdHost.SettingsOf("%i"), Settings, StringComparison.Ordinal);
    }

    /// <summary>The planned ports at which only the running node is in the way. Its settings may have been edited since.</summary>
    private static async Task<IEnumerable<string>> FindHeldPortsAsync(PlannedNode node)
    {
        var shown = await Systemctl.ShowAsync($"quicksilver@{node.Member.Name}", "MainPID");
        var listeners = int.TryParse(shown, CultureInfo.InvariantCulture, out var id) && id > 0 ? TcpListeners.Read(id) : [];
        return from planned in node.Endpoints
               let inTheWay = listeners.FindAll(one => one.Endpoint.Port == planned.Port && Overlap(one.Endpoint.Address, planned.Address))
               where inTheWay.Count > 0 && inTheWay.TrueForAll(one => one.IsOfProcess)
               select planned.Port.ToString(CultureInfo.InvariantCulture);

        static bool Overlap(IPAddress one, IPAddress other) =>
            one.MapToIPv6().Equals(other.MapToIPv6()) || new[] { one, other }.Intersect([IPAddress.Any, IPAddress.IPv6Any]).Any();
    }

    private async Task<SetupException> DescribeFailureAsync(string unit, string said)
    {
        const string Heading = "The service would not start, so its settings were not changed.";
        var output = (await File.ReadAllTextAsync(Output)).Trim();
        if (output.IndexOf(Refusal, StringComparison.Ordinal) is >= 0 and var start)
        {
            var code = int.Parse(await Systemctl.ShowAsync(unit, "ExecMainStatus"), CultureInfo.InvariantCulture);
            return new($"{Heading} {output[(start + Refusal.Length)..]}", code);
        }

        string[] places = program.StartsWith($"{ProgramFolder.UsualLocation}/", StringComparison.Ordinal)
            ? [ProgramFolder.UsualLocation]
            : [AppContext.BaseDirectory.TrimEnd('/'), Environment.ProcessPath!];
        if (Array.Find(places, SystemdHost.IsHiddenFromService) is { } hidden)
        {
            var move = hidden == ProgramFolder.UsualLocation ? "Run" : $"Move the program to {ProgramFolder.UsualLocation}, and run";
            return new($"A service cannot run the program in {hidden}. "
                + $"{move} 'chmod a+x /opt' and 'chmod -R a+rX {ProgramFolder.UsualLocation}'.");
        }

        var log = output.Length > 0 ? output : await SystemdService.ReadLogAsync(unit, 6);
        return new(
            $"{Heading} Check its unit and its drop-ins. A trial start has ended with:\n{(log.Length > 0 ? log : said)}", ExitCode.Error);
    }
}
