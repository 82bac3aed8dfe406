using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// A file beside <c>hub.json</c> that says that this hub machine has had data. Without it, members that all have new or unmounted disks
/// would start a new, empty cluster.
/// </summary>
internal sealed class FormedMark(string membersFile)
{
    private readonly string _path = $"{membersFile}.formed";

    public void Set()
    {
        if (!File.Exists(_path))
        {
            PrivateFiles.Replace(_path, "", isSecret: false);
        }
    }

    /// <summary>For the only member, which can tell that it would form a new hub before it has written anything.</summary>
    public void RequireData(string data)
    {
        if (!PreparedRestore.IsIn(data) && !(Directory.Exists(data) && Directory.EnumerateDirectories(data, "db*").Any()))
        {
            RequireNew(data);
        }
    }

    /// <summary>For a node that is about to form a hub. Throws <see cref="ConfigurationException"/> if the hub has run before.</summary>
    public void RequireNew(string data)
    {
        if (!File.Exists(_path))
        {
            return;
        }

        var advice = Directory.Exists(Path.Combine(data, BackupReader.RestoreDirectory))
            ? "its restore is unfinished, or this user cannot read it. Let qs restore finish, and then repeat init or join."
            : "no member has data, but this hub has run before. If a disk is missing, mount it. If the data is lost, stop one member, "
                + $"empty its data directory, and run 'qs restore BACKUP {Shell.Word(data)}' there. "
                + "Then repeat init or join on each member. "
                + "A replica can supply the backup (backup.md#recover-from-the-loss-of-the-hub-majority). "
                + $"To start a new, empty cluster instead, delete {_path} on each member.";
        throw new ConfigurationException(KnownSettings.DataDirectory.Name, data, advice) { Cause = new DirectoryNotFoundException() };
    }
}
