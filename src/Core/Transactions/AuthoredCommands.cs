using System.Collections;
using System.Diagnostics.CodeAnalysis;

namespace Quicksilver.Core;

/// <summary>
/// Commands with the <see cref="Author"/> or the <see cref="CredentialId"/> of each. It passes for a plain list on the way to
/// the Raft log; code that makes a new list of commands uses the methods here, or these are lost.
/// Invariant: neither is ever part of a command. The hub recognises a retry by the bytes, and a retry may take a route that drops them.
/// </summary>
internal sealed class AuthoredCommands : IReadOnlyList<ReadOnlyMemory<byte>>
{
    private readonly IReadOnlyList<ReadOnlyMemory<byte>> _commands;
    private readonly string?[]? _authors;
    private readonly string?[]? _credentials;

    private AuthoredCommands(IReadOnlyList<ReadOnlyMemory<byte>> commands, string?[]? authors, string?[]? credentials) =>
        (_commands, _authors, _credentials) = (commands, authors, credentials);

    public int Count => _commands.Count;

    public ReadOnlyMemory<byte> this[int index] => _commands[index];

    /// <param name="authors">One for each command, or one for all. Any other number, and names that are not valid, are ignored.</param>
    /// <param name="credentials">One for each command, or one for all. Any other number is ignored.</param>
    public static IReadOnlyList<ReadOnlyMemory<byte>> Of(
        IReadOnlyList<ReadOnlyMemory<byte>> commands, string?[]? authors, string?[]? credentials = null)
    {
        bool Fits([NotNullWhen(true)] string?[]? names) => names is not null && (names.Length == 1 || names.Length == commands.Count);
        authors = Fits(authors) ? Array.ConvertAll(authors, static author => Author.IsValid(author) ? author : null) : null;
        credentials = Fits(credentials) ? credentials : null;
        return authors is null && credentials is null ? commands : new AuthoredCommands(commands, authors, credentials);
    }

    /// <summary>Null for a command without a name.</summary>
    public static string? AuthorOf(IReadOnlyList<ReadOnlyMemory<byte>> commands, int index) =>
        At((commands as AuthoredCommands)?._authors, index);

    /// <summary>Null for a command that is not a principal's.</summary>
    public static string? CredentialOf(IReadOnlyList<ReadOnlyMemory<byte>> commands, int index) =>
        At((commands as AuthoredCommands)?._credentials, index);

    /// <summary>For the commands of several lists in a row, the name of each; null if none has one.</summary>
    public static string?[]? AuthorsOf(IEnumerable<IReadOnlyList<ReadOnlyMemory<byte>>> lists) =>
        Join(lists, static list => (list as AuthoredCommands)?._authors);

    /// <summary>As <see cref="AuthorsOf"/>, for the credentials.</summary>
    public static string?[]? CredentialsOf(IEnumerable<IReadOnlyList<ReadOnlyMemory<byte>>> lists) =>
        Join(lists, static list => (list as AuthoredCommands)?._credentials);

    /// <summary>Some of the commands, by their offset, with their names and credentials.</summary>
    public static IReadOnlyList<ReadOnlyMemory<byte>> Keep(IReadOnlyList<ReadOnlyMemory<byte>> commands, Func<int, bool> isKept)
    {
        var kept = Enumerable.Range(0, commands.Count).Where(isKept).ToArray();
        var some = Array.ConvertAll(kept, i => commands[i]);
        string?[]? Select(string?[]? names) => names is null ? null : Array.ConvertAll(kept, i => At(names, i));
        return commands is AuthoredCommands all ? new AuthoredCommands(some, Select(all._authors), Select(all._credentials)) : some;
    }

    private static string? At(string?[]? names, int index) => names?[names.Length == 1 ? 0 : index];

    private static string?[]? Join(
        IEnumerable<IReadOnlyList<ReadOnlyMemory<byte>>> lists, Func<IReadOnlyList<ReadOnlyMemory<byte>>, string?[]?> namesOf) =>
        lists.Any(list => namesOf(list) is not null) ? [.. lists.SelectMany(list => list.Select((_, i) => At(namesOf(list), i)))] : null;

    public IEnumerator<ReadOnlyMemory<byte>> GetEnumerator() => _commands.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
