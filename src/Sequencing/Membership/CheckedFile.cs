using System.Text;
using Quicksilver.Core;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>A small text file of the Raft directory: a heading, a body of lines, and a last line with the hash of both.</summary>
internal static class CheckedFile
{
    private const string HashPrefix = "hash ";

    /// <summary>Durable on return.</summary>
    public static void Write(string path, string heading, string body)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        var text = $"{heading}\n{body}";
        DurableFile.Replace(path, Encoding.ASCII.GetBytes(text + HashLineOf(text)));
    }

    /// <summary>The body; null if the file is corrupted.</summary>
    public static string? Read(string path, string heading)
    {
        if (new FileInfo(path).Length > MembershipText.MaxBytes)
        {
            return null;
        }

        var text = File.ReadAllText(path);
        var hash = text.LastIndexOf(HashPrefix, StringComparison.Ordinal);
        return hash > heading.Length && text.StartsWith($"{heading}\n", StringComparison.Ordinal) && text[hash..] == HashLineOf(text[..hash])
            ? text[(heading.Length + 1)..hash]
            : null;
    }

    private static string HashLineOf(string text) => $"{HashPrefix}{ChainHash.DigestOf(Encoding.ASCII.GetBytes(text))}\n";
}
