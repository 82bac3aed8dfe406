using System.Text;
using Quicksilver.Cli.Import;
using Quicksilver.Core;

namespace Quicksilver.Cli.Apply;

/// <summary>Names the file or directory of a run in its marks, as <c>SCOPE:PATH</c>.</summary>
/// <param name="Scope">The length of the prefix, which the key itself has; and <c>f</c> for the flags of a file with settings.</param>
/// <param name="Repository">What paths are relative to, so that all checkouts agree. Null outside of a git repository.</param>
internal sealed record InputName(string Scope, string FullPath, string? Repository)
{
    /// <summary>This fits into the metadata beside the longest owner and note. A longer path is replaced by its hash.</summary>
    private const int MaxPathLength = 300;
    private const char Hashed = '#';

    public string Text
    {
        get
        {
            var path = Repository is null ? FullPath : Path.GetRelativePath(Repository, FullPath);
            var text = string.Join('/', path.Split(Path.DirectorySeparatorChar).Select(part => Uri.EscapeDataString(part)));
            return $"{Scope}:{(text.Length <= MaxPathLength ? text : Hashed + ApplyMark.HashOf(Encoding.UTF8.GetBytes(text)))}";
        }
    }

    public static InputName Of(string path, InputOptions options)
    {
        var full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        var repository = full;
        while (repository is not null && !Path.Exists(Path.Join(repository, ".git")))
        {
            repository = Path.GetDirectoryName(repository);
        }

        var part = options.Format is ImportFormat.Flags or ImportFormat.KvSetFlags ? "f" : "";
        return new($"{Encoding.UTF8.GetByteCount(options.Into)}{part}", full, repository);
    }

    public static string PathOf(string input) => Uri.UnescapeDataString(input.Split(':', 2)[^1]);

    /// <summary>For two inputs that have had the same key.</summary>
    public static bool HaveOnePrefix(string one, string other) =>
        one == other || one.Split(':')[0].TrimEnd('f') == other.Split(':')[0].TrimEnd('f');

    /// <summary>True if an input has the same prefix, and does not exist beside this one.</summary>
    public bool MayHaveBeen(string input)
    {
        if (!input.StartsWith($"{Scope}:", StringComparison.Ordinal) || input.Contains(Hashed))
        {
            return false;
        }

        // Any writer can make a mark, so it must not lead to a network share.
        var path = Path.Combine(Repository ?? "", PathOf(input).Replace('/', Path.DirectorySeparatorChar));
        return Path.GetPathRoot(path) != Path.GetPathRoot(FullPath) || !Path.Exists(path);
    }
}
