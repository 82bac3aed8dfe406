using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// <c>quicksilver uninstall</c>. Throws <see cref="SetupException"/>.
/// Invariant: the programs go last, so that the command can be repeated. Data is deleted only with the rights of the service's user.
/// </summary>
internal sealed class Uninstaller(TextWriter output, TimeProvider time)
{
    public const string Help = """
        Stops the nodes of this machine, and removes their services and both programs. Their settings, certificates and data stay,
        so a later init or join brings the same nodes back.

        Usage:
          sudo quicksilver uninstall

        Options:
          --delete-data  Also deletes the settings, the certificates and the data, with the authority's key on a hub machine
          --force        Stops a hub member even if a hub of three or more members then loses its majority
        """;

    private const string DeleteData = "--delete-data";
    private const string Force = "--force";

    private readonly MachineLayout _layout = new(SystemdHost.StateDirectory, isService: true);

    /// <param name="login">See <see cref="AdminContext.FindLoginPath"/>.</param>
    public async Task RunAsync(string[] args, string? login)
    {
        if (args[1..].Except([DeleteData, Force]).Any())
        {
            throw new SetupException($"uninstall takes no arguments but {DeleteData} and {Force}.");
        }

        if (!SystemdHost.IsLinuxRoot)
        {
            throw new SetupException("Only root can uninstall. Repeat this command with sudo.");
        }

        using var held = ArchiveInstaller.Lock();
        var services = await SystemdService.FindInUseAsync(output, time);
        if (!args.Contains(Force))
        {
            await RequireSpareAsync(services);
        }

        foreach (var service in services)
        {
            await SystemdService.RequireAsync("systemctl", "disable", "--now", service.Unit);
            await SystemdService.RunAsync("systemctl", "reset-failed", service.Unit);
            await output.WriteLineAsync($"Stopped and disabled the service {service.Unit}.");
        }

        var nodes = SystemdService.SettingsFiles.Order(StringComparer.Ordinal)
            .Select(file => Path.GetFileNameWithoutExtension(file)).ToList();
        await RemoveUnitAsync(nodes);
        nodes.ForEach(SayWhatClusterNeeds);
        if (args.Contains(DeleteData))
        {
            DeleteFiles(nodes, login);
        }
        else if (nodes.Count > 0)
        {
            string[] kept = [SystemdHost.SettingsDirectory, _layout.Certificates, .. nodes.Select(DataOf)];
            await output.WriteLineAsync($"Kept the settings, certificates and data in {string.Join(", ", kept.Where(Path.Exists))}. "
                + $"To delete them, run 'sudo FOLDER/quicksilver uninstall {DeleteData}' with an unpacked archive.");
        }

        File.Delete(LocalNode.UsualFile);
        new ProgramFolder("/", output).Remove();
    }

    private async Task RequireSpareAsync(List<SystemdService> services)
    {
        List<LocalMember> running = [];
        foreach (var service in services)
        {
            try
            {
                if (await Systemctl.ShowAsync(service.Unit, "MainPID") != "0"
                    && (await InstalledNode.ReadAsync(service, ProgramFolder.UsualLocation, [])).Member is { } member)
                {
                    running.Add(member);
                }
            }
            catch (SetupException)
            {
                await output.WriteLineAsync($"The hub's majority was not checked, because the settings of {service.Node} cannot be used.");
            }
        }

        if (await new MajorityCheck(output, time) { Action = "the removal" }.FindObstacleAsync(running) is { } obstacle)
        {
            throw new SetupException($"Nothing was removed, because {obstacle} To uninstall regardless, add {Force}.", ExitCode.Error);
        }
    }

    private async Task RemoveUnitAsync(List<string> nodes)
    {
        var dropIns = nodes.ConvertAll(ServiceFolders.DropInFileOf);
        dropIns.ForEach(file => UnitFile.Write(file, null));
        ServiceFolders.DeleteIfEmpty(dropIns.Select(file => Path.GetDirectoryName(file)!));
        if (UnitFile.ReadInstalled() is { } unit && !UnitFile.IsUnedited(unit))
        {
            await output.WriteLineAsync($"Kept {SystemdHost.UnitFile}, because it has been edited.");
        }
        else
        {
            UnitFile.Write(SystemdHost.UnitFile, null);
        }

        if (SystemdHost.IsRunning)
        {
            await SystemdService.RequireAsync("systemctl", "daemon-reload");
        }
    }

    private void SayWhatClusterNeeds(string node)
    {
        var isHub = _layout.ReadSettings(node).GetValueOrDefault(KnownSettings.Role.Key) == "hub";
        if (!isHub || _layout.FindHub()?.Members.Count != 1)
        {
            output.WriteLine($"If the cluster still expects {node} and it will not return, "
                + $"run 'qs {(isHub ? "hub remove" : "node retire")} {node}' on {(isHub ? "another" : "a")} hub machine.");
        }
    }

    private string DataOf(string node) =>
        _layout.ReadSettings(node).GetValueOrDefault(KnownSettings.DataDirectory.Key, _layout.DataOf(node));

    private void DeleteFiles(List<string> nodes, string? login)
    {
        // The settings go last, because they name the data directories.
        foreach (var data in nodes.Select(DataOf).Where(Directory.Exists))
        {
            if (Storage.DataDirectory.WasTaken(data) || PreparedRestore.IsIn(data) || !MachineLayout.HasData(data))
            {
                Delete(data);
            }
            else
            {
                output.WriteLine($"Kept {data}, because no node has used it.");
            }
        }

        if (_layout.AdministratorOf(login) is { Gateways: [_, ..] } admin && admin.MembersFiles.Contains(_layout.MembersFile))
        {
            ServiceUser.Use(admin.Directory, () => Directory.Delete(admin.Directory, recursive: true));
            output.WriteLine($"Deleted {admin.Directory}.");
        }

        if (Directory.Exists(_layout.Certificates))
        {
            Delete(_layout.Certificates);
        }

        foreach (var file in nodes.Select(SystemdHost.SettingsOf))
        {
            File.Delete(file);
            output.WriteLine($"Deleted {file}.");
        }

        // What else an operator keeps there stays, such as a backup.
        ServiceFolders.DeleteIfEmpty([SystemdHost.SettingsDirectory, SystemdHost.StateDirectory]);
    }

    /// <summary>The folder may be a mount point, which then stays empty.</summary>
    private void Delete(string folder)
    {
        if (!ServiceUser.Resolve(folder).IsOfService)
        {
            output.WriteLine($"Kept {folder}, because it does not belong to the user {ServiceUser.Name}.");
            return;
        }

        ServiceUser.Use(folder, () =>
        {
            foreach (var entry in new DirectoryInfo(folder).GetFileSystemInfos())
            {
                if (entry is not DirectoryInfo directory)
                {
                    entry.Delete();
                }
                else if (entry.Name != "lost+found")
                {
                    directory.Delete(recursive: true);
                }
            }
        });
        ServiceFolders.DeleteIfEmpty([Path.TrimEndingDirectorySeparator(folder)]);
        output.WriteLine($"Deleted {folder}.");
    }
}
