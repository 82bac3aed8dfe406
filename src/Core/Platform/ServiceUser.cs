using System.Runtime.InteropServices;

namespace Quicksilver.Core;

/// <summary>
/// The user of the unit in infra/systemd. It can replace any name in its folders with a link, at any moment.
/// Invariant: root uses a path that leads through such a folder only with the rights of that user, so the kernel keeps a link from
/// leading further than the service itself could go. See docs/internals/design/joining.md.
/// </summary>
internal static class ServiceUser
{
    public const string Name = "quicksilver";

    private const int MaxLinks = 40;

    [ThreadStatic]
    private static bool t_isActing;

    /// <summary>Null if the machine has no such user.</summary>
    public static (uint User, uint Group)? FindIds()
    {
        var entry = new byte[128];
        var isFound = UserCalls.FindUser(Libc.PathOf(Name), entry, new byte[16384], 16384, out var found) == 0 && found != 0;

        // In struct passwd, the two IDs follow the pointers to the name and the password.
        return isFound ? (BitConverter.ToUInt32(entry, 2 * IntPtr.Size), BitConverter.ToUInt32(entry, (2 * IntPtr.Size) + 4)) : null;
    }

    /// <summary>
    /// Follows the links of a path up to the first folder that the service can write, and keeps the rest as it is.
    /// </summary>
    public static (string Path, bool IsOfService) Resolve(string path)
    {
        var (reached, links) = ("/", 0);
        var rest = new List<string>(Path.GetFullPath(path).Split('/', StringSplitOptions.RemoveEmptyEntries));
        while (rest.Count > 0)
        {
            var next = Path.GetFullPath(Path.Combine(reached, rest[0]));
            rest.RemoveAt(0);
            var status = FileStatus.Of(next);
            if (status is not { } entry || IsOfService(entry))
            {
                return (Path.Combine([next, .. rest]), status is not null);
            }

            if (entry.IsLink && new FileInfo(next).LinkTarget is { } target)
            {
                reached = ++links > MaxLinks ? throw new IOException($"'{path}' has a loop of links.") : target[0] == '/' ? "/" : reached;
                rest.InsertRange(0, target.Split('/', StringSplitOptions.RemoveEmptyEntries));
            }
            else
            {
                reached = next;
            }
        }

        return (reached, false);
    }

    private static bool IsOfService(FileStatus entry)
    {
        var isShared = entry is { IsDirectory: true, IsWritableByGroup: true, Group: not 0 };
        return (entry.IsDirectory || entry.IsLink) && (entry.User != 0 || isShared) && FindIds() is { } service
            && (entry.User == service.User || (isShared && entry.Group == service.Group));
    }

    /// <summary>
    /// A node that root has started on the service's data goes on as the service, because RocksDB opens its files by itself. The node
    /// then leaves no file that the service cannot use.
    /// </summary>
    public static void BecomeIfOwnerOf(string dataDirectory)
    {
        if (FindIdsFor(dataDirectory) is { } service && !UserCalls.Become(service.User, service.Group))
        {
            throw new IOException($"Cannot run as {Name}, who owns '{dataDirectory}': {Marshal.GetLastPInvokeErrorMessage()}");
        }
    }

    /// <summary>Null unless the process is root, and the path leads through a folder of the service.</summary>
    private static (uint User, uint Group)? FindIdsFor(string path) =>
        OperatingSystem.IsLinux() && UserCalls.GetUser() == 0 && Resolve(path).IsOfService ? FindIds() : null;

    /// <summary>Runs calls of the file system for one path, on this thread. A file that they open stays usable afterwards.</summary>
    /// <param name="calls">Must not load an assembly or start a thread: the service may be unable to read the program's folder.</param>
    public static T Use<T>(string path, Func<T> calls)
    {
        if (t_isActing || FindIdsFor(path) is not { } service)
        {
            return calls();
        }

        var groups = new uint[Math.Max(0, UserCalls.GetGroups(0, []))];
        _ = UserCalls.GetGroups(groups.Length, groups);
        var ownGroup = UserCalls.SetFileGroup(service.Group);
        try
        {
            t_isActing = true;
            _ = UserCalls.SetFileUser(service.User);

            // These calls report no error, but return the former ID.
            var isSet = UserCalls.SetFileUser(service.User) == service.User && UserCalls.SetFileGroup(service.Group) == service.Group;
            return isSet && (groups.Length == 0 || UserCalls.SetThreadGroups([]))
                ? calls()
                : throw new IOException($"Cannot use '{path}' with the rights of the user {Name}: {Marshal.GetLastPInvokeErrorMessage()}");
        }
        catch (UnauthorizedAccessException e)
        {
            throw new UnauthorizedAccessException(
                $"{e.Message} In a folder that the user {Name} can write, root has only the rights of that user. "
                + $"If the path has a link that you have made, name its target instead. If the file is the node's, give it to {Name}.", e);
        }
        finally
        {
            _ = UserCalls.SetFileUser(0);
            _ = UserCalls.SetFileGroup(ownGroup);
            _ = groups.Length == 0 || UserCalls.SetThreadGroups(groups);
            t_isActing = false;
        }
    }

    /// <inheritdoc cref="Use{T}"/>
    public static void Use(string path, Action calls) => Use(path, () =>
    {
        calls();
        return true;
    });

    public static FileStream OpenRead(string path) => Use(path, () => File.OpenRead(path));

    public static string ReadAllText(string path)
    {
        using var reader = new StreamReader(OpenRead(path));
        return reader.ReadToEnd();
    }

    public static void Delete(string path) => Use(path, () => File.Delete(path));
}
