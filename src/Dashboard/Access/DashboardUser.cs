using System.Security.Cryptography;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Somebody who can sign in to the dashboard.</summary>
public sealed class DashboardUser
{
    /// <summary>Shorter keys could be guessed.</summary>
    private const int MinKeyLength = 32;

    /// <summary>Throws <see cref="FormatException"/> for a name or key that cannot be used.</summary>
    /// <param name="name">What is logged with his changes: lower-case letters, digits, <c>.</c>, <c>_</c> and <c>-</c>.</param>
    /// <param name="key">What he signs in with, at least 32 characters.</param>
    public DashboardUser(string name, string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        Name = Names.IsValid(name) ? name : throw new FormatException($"'{Names.Shown(name)}' is not the name of a user: lower-case letters, digits, '.', '_' and '-' are possible.");
        Key = key.Length >= MinKeyLength ? key : throw new FormatException($"The key of '{name}' has {key.Length} characters; it must have at least {MinKeyLength}.");
    }

    public string Name { get; }

    internal string Key { get; }

    /// <summary>A user with a new key of 256 random bits.</summary>
    public static DashboardUser Create(string name) => new(name, NewKey());

    /// <summary>
    /// Reads a file with one user a line, his name and his key with a space between them. Throws <see cref="IOException"/> or <see cref="FormatException"/>.
    /// </summary>
    public static IReadOnlyList<DashboardUser> ReadFile(string path)
    {
        var users = Parse(
            TextFile.Parse(path, isStrict: false, text => text),
            (line, problem) => throw new FormatException($"Line {line} of '{path}' {problem}."));
        return users.Count > 0 ? users : throw new FormatException($"'{path}' has no user. Write a line 'NAME KEY' for each.");
    }

    /// <param name="onInvalid">Gets the number of each invalid line, and the end of a sentence that says why.</param>
    internal static List<DashboardUser> Parse(string text, Action<int, string> onInvalid)
    {
        var users = new List<DashboardUser>();
        var number = 0;
        foreach (var line in text.Split('\n'))
        {
            number++;
            var words = line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
            if (words is [] || words[0][0] == '#')
            {
                continue;
            }

            // Nothing of the line is quoted: with the two words swapped, the name is a key.
            var problem = words is not [var name, var key] ? "is not 'NAME KEY'"
                : !Names.IsValid(name) ? "starts with what is not the name of a user: lower-case letters, digits, '.', '_' and '-' are possible"
                : key.Length < MinKeyLength ? $"has a key of {key.Length} characters; it must have at least {MinKeyLength}"
                : key.Contains(TextFile.Undecodable) ? "is not valid UTF-8"
                : null;
            if (problem is null)
            {
                users.Add(new(words[0], words[1]));
            }
            else
            {
                onInvalid(number, problem);
            }
        }

        return users;
    }

    /// <summary>256 random bits, as text that fits into an address.</summary>
    public static string NewKey() => System.Buffers.Text.Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(32));
}
