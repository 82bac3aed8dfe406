using System.Collections;

namespace Quicksilver.Model;

/// <summary>
/// Commands with the <see cref="Author"/> of each. It passes for a plain list on the way to the Raft log; code that makes a new list of commands uses the
/// methods here, or the names are lost.
/// Invariant: a name is never part of a command. The hub recognises a retry by the bytes, and a retry may take a route that drops the name.
/// </summary>
internal sealed class AuthoredCommands : IReadOnlyList<ReadOnlyMemory<byte>>
{
    private readonly IReadOnlyList<ReadOnlyMemory<byte>> _commands;
    private readonly string?[] _authors;

    private AuthoredCommands(IReadOnlyList<ReadOnlyMemory<byte>> commands, string?[] authors) => (_commands, _authors) = (commands, authors);

    public int Count => _commands.Count;

    public ReadOnlyMemory<byte> this[int index] => _commands[index];

    /// <param name="authors">One for each command, or one for all. Any other number, and names that are not valid, are ignored.</param>
    public static IReadOnlyList<ReadOnlyMemory<byte>> Of(IReadOnlyList<ReadOnlyMemory<byte>> commands, string?[]? authors) =>
        authors is not null && (authors.Length == 1 || authors.Length == commands.Count)
            ? new AuthoredCommands(commands, Array.ConvertAll(authors, static author => Author.IsValid(author) ? author : null))
            : commands;

    /// <summary>Null for a command without a name.</summary>
    public static string? AuthorOf(IReadOnlyList<ReadOnlyMemory<byte>> commands, int index) =>
        commands is AuthoredCommands { _authors: var authors } ? authors[authors.Length == 1 ? 0 : index] : null;

    /// <summary>For the commands of several lists in a row, the name of each; null if none has one.</summary>
    public static string?[]? AuthorsOf(IEnumerable<IReadOnlyList<ReadOnlyMemory<byte>>> lists) =>
        lists.Any(static list => list is AuthoredCommands) ? [.. lists.SelectMany(static list => list.Select((_, i) => AuthorOf(list, i)))] : null;

    /// <summary>Some of the commands, by their offset, with their names.</summary>
    public static IReadOnlyList<ReadOnlyMemory<byte>> Keep(IReadOnlyList<ReadOnlyMemory<byte>> commands, Func<int, bool> isKept)
    {
        var kept = Enumerable.Range(0, commands.Count).Where(isKept).ToArray();
        var some = Array.ConvertAll(kept, i => commands[i]);
        return commands is AuthoredCommands ? new AuthoredCommands(some, Array.ConvertAll(kept, i => AuthorOf(commands, i))) : some;
    }

    public IEnumerator<ReadOnlyMemory<byte>> GetEnumerator() => _commands.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
