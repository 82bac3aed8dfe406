using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>The two folders in which a service writes, and the drop-in that permits them. Throws <see cref="SetupException"/>.</summary>
internal sealed class ServiceFolders(string dataDirectory, string certificates)
{
    /// <summary>
    /// A repair or a restore removes the data directory, and the node cannot create it outside of its state directory. If the disk is not
    /// mounted, the folder stays missing, and the node waits.
    /// </summary>
    private const string Create =
        """-+/bin/sh -c '[ -e "$$1" ] || { mountpoint -q "$$0" && install -d -m 700 -o quicksilver -g quicksilver "$$1"; }'""";

    /// <summary>The drop-in records the mount point, because nothing else tells a missing disk from a removed folder.</summary>
    private const string DiskNote = "# The data is on the file system at ";

    private readonly string _data = Path.TrimEndingDirectorySeparator(Path.GetFullPath(dataDirectory, "/"));

    /// <summary>True if the data directory is there, and a node has used it.</summary>
    public bool HasRun => Storage.DataDirectory.WasTaken(_data);

    /// <summary>Null if the unit permits both folders already.</summary>
    public string? DropIn
    {
        get
        {
            if (Outside is not [_, ..] outside)
            {
                return null;
            }

            // Root creates nothing in a folder where the service could put a link.
            var data = ServiceUser.Resolve(_data).Path;
            var disk = MountPointOf(data);
            var step = outside.Contains(data) && !ServiceUser.Resolve(Path.GetDirectoryName(data) ?? "/").IsOfService
                ? $"ExecStartPre={Create} {UnitFile.Word(disk)} {UnitFile.Word(data)}\n"
                : "";
            return $"# quicksilver init, join and install rewrite this file.\n{DiskNote}{disk}\n"
                + $"[Unit]\nRequiresMountsFor={string.Join(' ', outside.Select(UnitFile.Word))}\n\n"
                + $"[Service]\n{step}ReadWritePaths={string.Join(' ', outside.Select(folder => UnitFile.Word($"-{folder}")))}\n";
        }
    }

    /// <summary>The folders that are not in the state directory, without their links.</summary>
    private List<string> Outside =>
    [
        .. new[] { _data, certificates }.Select(folder => ServiceUser.Resolve(folder).Path)
            .Where(folder => !IsIn(folder, ServiceUser.Resolve(SystemdHost.StateDirectory).Path)),
    ];

    public static string DropInFileOf(string node) =>
        $"{Path.GetDirectoryName(SystemdHost.UnitFile)}/quicksilver@{node}.service.d/quicksilver-folders.conf";

    /// <summary>Before a command reads the certificates, among which root may have put a file of its own.</summary>
    public static void PrepareCertificates(string folder)
    {
        RequireNoLink(folder, "Put the folder itself in its place.");
        if (ServiceUser.Resolve(folder).IsOfService)
        {
            ServiceFolder.Give(folder, withContents: true);
        }
    }

    /// <summary>Otherwise the node would get an empty folder on the disk of the system, and take its data for lost.</summary>
    public void RequireMounted(string node)
    {
        var file = DropInFileOf(node);
        var note = (File.Exists(file) ? File.ReadLines(file) : [])
            .FirstOrDefault(line => line.StartsWith(DiskNote, StringComparison.Ordinal));
        if (note?[DiskNote.Length..] is { } disk && IsIn(ServiceUser.Resolve(_data).Path, disk) && MountPointOf(disk) != disk && !HasRun)
        {
            throw new SetupException($"{node} has its data on the disk at {disk}, which is not mounted. Mount it, and repeat this command. "
                + $"If that disk is gone for good, choose another --{KnownSettings.DataDirectory.Name}.");
        }
    }

    public void RequireNoLink() => RequireNoLink(
        _data, $"If you have made that link, repeat this command with its target as --{KnownSettings.DataDirectory.Name}=PATH.");

    private static void RequireNoLink(string folder, string advice)
    {
        if (ServiceUser.Resolve(folder) is (var path, true) && RunningPrograms.WithoutLinks(path) != path)
        {
            throw new SetupException(
                $"{folder} leads through a link in a folder that the service can write, and root follows no such link. {advice}");
        }
    }

    /// <summary>The folders that <see cref="GiveToUserAsync"/> and a start of the unit would create, the deepest first.</summary>
    public List<string> FindMissing()
    {
        List<string> missing = [];
        foreach (var folder in Outside.Append(SystemdHost.StateDirectory))
        {
            for (var path = folder; !Path.Exists(path); path = Path.GetDirectoryName(path)!)
            {
                missing.Add(path);
            }
        }

        return missing;
    }

    /// <summary>Creates the user, and the folders that the node cannot create.</summary>
    public async Task GiveToUserAsync()
    {
        if (ServiceUser.FindIds() is null)
        {
            await SystemdService.RequireAsync(
                "useradd", "--system", "--user-group", "--home-dir", SystemdHost.StateDirectory, "--shell", "/usr/sbin/nologin",
                ServiceUser.Name);
        }

        foreach (var folder in Outside.Where(folder => !Directory.Exists(folder)))
        {
            PublicFiles.CreateDirectory(Path.GetDirectoryName(folder)!);
            PrivateFiles.CreateDirectory(folder);
        }

        ServiceFolder.Give(_data, withContents: true);
        ServiceFolder.Give(certificates, withContents: true);

        // What else an operator keeps there is not the node's.
        ServiceFolder.Give(SystemdHost.StateDirectory, withContents: false);
    }

    public static void DeleteIfEmpty(IEnumerable<string> folders)
    {
        foreach (var folder in folders)
        {
            try
            {
                ServiceUser.Use(Path.GetDirectoryName(folder)!, () => Directory.Delete(folder));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The folder is missing, has files, or is a mount point.
            }
        }
    }

    private static string MountPointOf(string folder) =>
        Directory.GetLogicalDrives().Where(mount => IsIn(folder, mount)).MaxBy(mount => mount.Length) ?? "/";

    private static bool IsIn(string path, string folder) => $"{path}/".StartsWith($"{folder.TrimEnd('/')}/", StringComparison.Ordinal);
}
