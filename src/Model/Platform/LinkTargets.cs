namespace Quicksilver.Model;

/// <summary>Finds the file that is replaced when a program writes to a symbolic link.</summary>
internal static class LinkTargets
{
    /// <summary>The regular file behind all links, or else the path itself.</summary>
    public static string ToWrite(string path)
    {
        var link = new FileInfo(path);
        if (link.LinkTarget is null || link.ResolveLinkTarget(returnFinalTarget: true) is not { Exists: true } target
            || FileKind.IsSpecial(path))
        {
            return path;
        }

        // Root writes into the directory of the node's user, whose links must not lead it to the files of others.
        return !SystemdHost.IsLinuxRoot || IsEachLinkTrusted(link, OwnerOf(target.FullName)) ? target.FullName : path;
    }

    private static bool IsEachLinkTrusted(FileSystemInfo link, uint? ownerOfTarget) =>
        link.ResolveLinkTarget(returnFinalTarget: false) is not { } next
        || (OwnerOf(link.FullName) is { } owner && (owner == 0 || owner == ownerOfTarget) && IsEachLinkTrusted(next, ownerOfTarget));

    private static uint? OwnerOf(string path)
    {
        const int CurrentDirectory = -100, DoNotFollow = 0x100, WantUser = 0x8, UserOffset = 20;
        var status = new byte[256];
        try
        {
            return Libc.Status(CurrentDirectory, Libc.PathOf(path), DoNotFollow, WantUser, status) == 0
                ? BitConverter.ToUInt32(status, UserOffset)
                : null;
        }
        catch (EntryPointNotFoundException)
        {
            // musl before 1.2.5 has no statx.
            return null;
        }
    }
}
