namespace Quicksilver.Core;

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

        // Root writes into the directories of other users, whose links must not lead it to the files of others.
        return !SystemdHost.IsLinuxRoot || IsEachLinkTrusted(link, OwnerOf(target.FullName)) ? target.FullName : path;
    }

    private static bool IsEachLinkTrusted(FileSystemInfo link, uint? ownerOfTarget) =>
        link.ResolveLinkTarget(returnFinalTarget: false) is not { } next
        || (OwnerOf(link.FullName) is { } owner && (owner == 0 || owner == ownerOfTarget) && IsEachLinkTrusted(next, ownerOfTarget));

    private static uint? OwnerOf(string path) => FileStatus.Of(path)?.User;
}
