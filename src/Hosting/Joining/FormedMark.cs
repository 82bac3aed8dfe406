using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// A file beside <c>hub.json</c> that says that this hub machine has had data. The only member of a hub has no peer to tell it so, and
/// would start a new, empty cluster on a new or unmounted disk.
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

    /// <summary>For the only member. Throws <see cref="ConfigurationException"/> if its data is gone.</summary>
    public void RequireData(string data)
    {
        if (!File.Exists(_path) || PreparedRestore.IsIn(data)
            || (Directory.Exists(data) && Directory.EnumerateDirectories(data, "db*").Any()))
        {
            return;
        }

        throw new ConfigurationException(
            KnownSettings.DataDirectory.Name, data,
            "it has no data, but this node is the only member of a hub that has run before. If a disk is missing, mount it. "
            + $"If the data is lost, stop the node, run 'qs restore BACKUP {RepeatAdvice.Quoted(data)}', and repeat quicksilver init. "
            + "A replica can supply the backup (backup.md#recover-from-the-loss-of-the-hub-majority). "
            + $"To start a new, empty cluster instead, delete {_path}.")
        {
            Cause = new DirectoryNotFoundException(),
        };
    }
}
