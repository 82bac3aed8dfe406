using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>A change of a row of a keyspace of <see cref="KeptChanges"/>. Key and value are bytes as Latin-1.</summary>
/// <param name="Value">Null deletes the row.</param>
internal sealed record PolicyChange(string Key, string? Value);

/// <summary>
/// The file with the changes that a restore makes to one keyspace, in the directory that <c>qs restore</c> prepares: a line for each,
/// with its key and its value in base64.
/// </summary>
internal sealed record KeptChanges(KeyspaceName Keyspace, string FileName)
{
    /// <summary>See <see cref="KeptRevocations"/>.</summary>
    public static readonly KeptChanges Revocations = new(AccessRows.Keyspace, "revocations");

    /// <summary>The shard tables of the regions.</summary>
    public static readonly KeptChanges Layouts = new(ShardTable.Keyspace, "layouts");

    public static readonly IReadOnlyList<KeptChanges> All = [Revocations, Layouts];

    /// <summary>Replaces the file in a directory. Its content is durable on return.</summary>
    public void Write(string directory, IReadOnlyList<PolicyChange> changes)
    {
        var path = Path.Combine(directory, FileName);
        ServiceUser.Delete(path);
        if (changes.Count > 0)
        {
            using var file = ServiceUser.Use(path, () => new FileStream(
                path, FileMode.CreateNew, FileAccess.Write, FileShare.None, bufferSize: 0, FileOptions.WriteThrough));
            file.Write(Encoding.Latin1.GetBytes(string.Concat(changes.Select(LineOf))));
        }
    }

    private static string LineOf(PolicyChange change) =>
        change.Value is null ? $"{change.Key}\n" : $"{change.Key} {Convert.ToBase64String(Encoding.Latin1.GetBytes(change.Value))}\n";

    /// <summary>Empty if the directory has no such file. Throws <see cref="FormatException"/> and <see cref="IOException"/>.</summary>
    public List<PolicyChange> Read(string directory) => Path.Combine(directory, FileName) is var path && File.Exists(path)
        ? [.. File.ReadLines(path, Encoding.Latin1).Select(line => ChangeOf(line.Split(' ', 2)))]
        : [];

    private static PolicyChange ChangeOf(string[] words) =>
        new(words[0], words.Length == 1 ? null : Encoding.Latin1.GetString(Convert.FromBase64String(words[1])));
}
