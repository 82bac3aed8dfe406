using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// Gives a folder to the <see cref="ServiceUser"/>, which is the one step that needs the rights of root there.
/// Invariant: each entry is opened without following a link, and is checked and changed through that descriptor.
/// </summary>
internal static class ServiceFolder
{
    /// <summary>Does nothing if the folder or the user does not exist. Throws <see cref="IOException"/>.</summary>
    public static void Give(string folder, bool withContents)
    {
        if (ServiceUser.FindIds() is not { } service)
        {
            return;
        }

        var entry = Open("/");
        try
        {
            foreach (var name in ServiceUser.Resolve(folder).Path.Split('/', StringSplitOptions.RemoveEmptyEntries))
            {
                using var parent = entry;
                entry = parent is null ? null : Open($"{PathOf(parent)}/{name}");
            }

            if (entry is not null && FileStatus.Of(NumberOf(entry)) is { IsDirectory: true })
            {
                Give(entry, folder, service, withContents, mayBeLinked: false);
            }
        }
        finally
        {
            entry?.Dispose();
        }
    }

    /// <summary>If the kernel lets users link to the files of others, the service could remove the link while root counts the names.</summary>
    private static bool AreHardLinksProtected => File.ReadAllText("/proc/sys/fs/protected_hardlinks").Trim() == "1";

    /// <param name="mayBeLinked">True if the service can write the folder that has this entry.</param>
    private static void Give(SafeFileHandle entry, string shown, (uint User, uint Group) service, bool withContents, bool mayBeLinked)
    {
        if (FileStatus.Of(NumberOf(entry)) is not { } status)
        {
            return;
        }

        // The contents are first, so that the service cannot change a folder of root while it is read.
        foreach (var path in status.IsDirectory && withContents ? List(entry) : [])
        {
            using var child = Open(path);
            if (child is not null)
            {
                var isOpen = status.User != 0 || status.IsWritableByGroup;
                Give(child, Path.Combine(shown, Path.GetFileName(path)), service, withContents, mayBeLinked: isOpen);
            }
        }

        if ((status.User, status.Group) != service
            && (status.IsDirectory || (status is { IsRegular: true, Names: 1 } && (!mayBeLinked || AreHardLinksProtected)))
            && UserCalls.ChangeOwner(NumberOf(entry), Libc.PathOf(""), service.User, service.Group, FileStatus.EmptyPath) != 0)
        {
            throw new IOException($"Cannot give '{shown}' to the user {ServiceUser.Name}: {Marshal.GetLastPInvokeErrorMessage()}");
        }
    }

    private static string[] List(SafeFileHandle folder)
    {
        try
        {
            return Directory.GetFileSystemEntries(PathOf(folder));
        }
        catch (DirectoryNotFoundException)
        {
            // A running node has deleted it.
            return [];
        }
    }

    /// <summary>Opens the last name itself, even if it is a link. Null if it is gone, or its parent is not a folder.</summary>
    private static SafeFileHandle? Open(string path)
    {
        const int OnlyPath = 0x200000, CloseOnExec = 0x80000, NoEntry = 2, NoFolder = 20, Loop = 40;
        var descriptor = Libc.Open(Libc.PathOf(path), OnlyPath | CloseOnExec | (UserCalls.IsArm ? 0x8000 : 0x20000));
        return descriptor >= 0 ? new SafeFileHandle(descriptor, ownsHandle: true)
            : Marshal.GetLastPInvokeError() is NoEntry or NoFolder or Loop ? null
            : throw new IOException($"Cannot open '{Path.GetFileName(path)}': {Marshal.GetLastPInvokeErrorMessage()}");
    }

    private static int NumberOf(SafeFileHandle entry) => (int)entry.DangerousGetHandle();

    private static string PathOf(SafeFileHandle folder) => FormattableString.Invariant($"/proc/self/fd/{NumberOf(folder)}");
}
