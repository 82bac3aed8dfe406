using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// <c>quicksilver install</c>, and the first step of <c>init</c> and <c>join</c>. Throws <see cref="SetupException"/>.
/// Invariant: a node is stopped only when the new files are complete, and its files are replaced only when it has stopped, because .NET
/// loads an assembly at its first use.
/// </summary>
internal sealed class ArchiveInstaller(TextWriter output, TimeProvider time)
{
    public const string Help = """
        Installs or upgrades both programs in /opt/quicksilver, and puts them on the PATH. It restarts the nodes of this machine
        whose services run or are enabled, and waits until they are ready. Their settings and data stay.

        Usage:
          sudo FOLDER/quicksilver install    FOLDER is the unpacked archive of the version that you want

        Options:
          --force    Restarts a hub member even if a hub of three or more members then loses its majority

        The command can be repeated after an interruption. docs/upgrade.md has the whole procedure.
        """;

    private const string LockFile = "/run/quicksilver-install.lock";

    private readonly ProgramFolder _folder = new("/", output);

    public bool HasChangedPrograms => _folder.HasChanged;

    public async Task InstallAsync(string[] args)
    {
        if (args is not ([_] or [_, "--force"]))
        {
            throw new SetupException(
                "install takes no arguments but --force. Unpack the archive, and run 'sudo FOLDER/quicksilver install'.");
        }

        var archive = FindUnpacked() ?? throw new SetupException(
            $"The program in {AppContext.BaseDirectory} is not a newly unpacked archive. Unpack the archive outside of "
            + $"{_folder.Location}, and run 'sudo FOLDER/quicksilver install'.");
        if (!SystemdHost.IsLinuxRoot)
        {
            throw new SetupException($"Only root can install. Run 'sudo {archive.Root}/quicksilver install'.");
        }

        var nodes = new List<InstalledNode>();
        using (Lock())
        {
            var services = await SystemdService.FindInUseAsync(output, time);
            foreach (var service in services)
            {
                nodes.Add(await InstalledNode.ReadAsync(service, archive, _folder.Location));
            }

            await PlaceAsync(archive, services, nodes, isForced: args is [_, _]);
            await UnitFile.UpdateInstalledAsync(nodes, output);
            if (nodes.Find(node => node.Folders is not null) is { } joined && LocalNode.Find(LocalNode.UsualFile) is null)
            {
                new LocalNode(joined.Service.Node, joined.Member is not null, joined.Gateway, joined.Http).Save();
            }
        }

        foreach (var node in nodes)
        {
            await node.Service.WaitUntilReadyAsync(node.Http, node.Certificate);
        }

        if (nodes.Count == 0)
        {
            await output.WriteLineAsync("No node was started, because no service quicksilver@NAME runs or is enabled.");
        }
    }

    /// <summary>Returns the installed program; null if this process does not run from an unpacked archive. It restarts no node.</summary>
    public async Task<string?> InstallForSetupAsync()
    {
        if (FindUnpacked() is not { } archive)
        {
            if (ArchiveFolder.Find(AppContext.BaseDirectory) is not null)
            {
                // The archive may have been unpacked or moved to its final place by hand.
                _folder.Link();
            }

            return null;
        }

        using var held = Lock();
        if (await SystemdService.FindInUseAsync(output, time) is [var service, ..] && !archive.IsInstalledIn(_folder.Location))
        {
            throw new SetupException($"This machine has the service {service.Unit}, with another build than this archive. To upgrade it, "
                + $"run 'sudo {archive.Root}/quicksilver install'. To keep its build, repeat this command with the installed quicksilver.");
        }

        await PlaceAsync(archive, [], [], isForced: false);
        return _folder.Node;
    }

    private ArchiveFolder? FindUnpacked()
    {
        var location = RunningPrograms.WithoutLinks(_folder.Location);
        var archive = ArchiveFolder.Find(AppContext.BaseDirectory);
        if (archive?.Root.StartsWith($"{location}/", StringComparison.Ordinal) == true)
        {
            throw new SetupException($"The archive is unpacked inside {_folder.Location}, which each installation replaces. "
                + $"Move {archive.Root} to your home directory, and repeat this command from there.");
        }

        return archive?.Root == location ? null : archive;
    }

    public static FileStream Lock()
    {
        try
        {
            return PrivateFiles.Open(LockFile, new() { Mode = FileMode.OpenOrCreate, Access = FileAccess.Write, Share = FileShare.None });
        }
        catch (IOException e)
        {
            throw new SetupException($"{e.Message} If another installation is running, wait until it ends.", ExitCode.Error);
        }
    }

    /// <param name="isForced">True if the restart may cost the hub its majority.</param>
    private async Task PlaceAsync(ArchiveFolder archive, List<SystemdService> services, List<InstalledNode> nodes, bool isForced)
    {
        try
        {
            if (archive.IsInstalledIn(_folder.Location))
            {
                await output.WriteLineAsync($"This archive is already installed in {_folder.Location}.");
                await StartAsync(services);
            }
            else
            {
                _folder.Stage(archive);
                await RequireSafeRestartAsync(archive, nodes, isForced);
                await ReplaceAsync(services);
            }
        }
        finally
        {
            _folder.CleanUp();
        }

        _folder.Link();
    }

    private async Task RequireSafeRestartAsync(ArchiveFolder archive, List<InstalledNode> nodes, bool isForced)
    {
        List<LocalMember> running = [];
        foreach (var node in nodes)
        {
            // A stopped node passes, so that a cluster of any age can be upgraded while all its nodes are stopped.
            if (await Systemctl.ShowAsync(node.Service.Unit, "MainPID") == "0")
            {
                continue;
            }

            if (await new VersionCheck(output, time).FindObstacleAsync(node.Gateway, node.Certificate) is { } cause)
            {
                throw new SetupException($"Nothing was installed, because {cause}", ExitCode.Error);
            }

            running.AddRange(node.Member is { } member && !isForced ? [member] : []);
        }

        if (await new MajorityCheck(output, time).FindObstacleAsync(running) is { } obstacle)
        {
            throw new SetupException($"Nothing was installed, because {obstacle} To install regardless, "
                + $"run 'sudo {archive.Root}/quicksilver install --force' on this machine.", ExitCode.Error);
        }
    }

    private async Task ReplaceAsync(List<SystemdService> services)
    {
        if (RunningPrograms.Find(_folder.Location, services.ConvertAll(service => service.Unit)) is [_, ..] others)
        {
            throw new SetupException($"Nothing was installed, because these processes run from {_folder.Location}: "
                + $"{string.Join(", ", others)}. Stop them or wait until they end, and repeat this command.", ExitCode.Error);
        }

        await new PausedRestart(services, output, time).RunAsync(_folder.Replace);
    }

    private static async Task StartAsync(List<SystemdService> services)
    {
        foreach (var service in services)
        {
            await service.ResumeAsync();
        }
    }
}
