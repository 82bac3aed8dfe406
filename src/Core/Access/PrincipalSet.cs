namespace Quicksilver.Core;

/// <summary>
/// How a request names a caller with several principals, in place of one name: <c>blog@RULE,shop@RULE</c>. Each principal has the
/// <see cref="CredentialId"/> of its trust rule, so the node that judges can leave out those whose rule was removed.
/// </summary>
internal static class PrincipalSet
{
    /// <summary>Between the names in messages and in the audit.</summary>
    public const char And = '+';

    public const string NeedsLevel =
        "This write needs the rights of several principals together, which the hub does not combine yet. "
        + "Split the write, or upgrade the hub and run qs hub upgrade";

    /// <summary>False also for the name of a writer, such as <c>shop/ada@example.com</c>.</summary>
    public static bool Is(string principal) => principal.Contains('@') && !principal.Contains('/');

    public static bool Is(ReadOnlySpan<byte> principal) => principal.Contains((byte)'@') && !principal.Contains((byte)'/');

    /// <summary>What a request names as its principal and credential. One member stands for itself, which all versions know.</summary>
    public static (string Principal, string Credential) Of(IReadOnlyList<(string Principal, string Credential)> members)
    {
        if (members is [var only])
        {
            return only;
        }

        var set = string.Join(',', members.Select(member => $"{member.Principal}@{member.Credential}"));
        return (set, CredentialId.Of(set));
    }

    /// <summary>None for a text that is not a set.</summary>
    public static (string Principal, string Credential)[] MembersOf(string set) =>
        [.. set.Split(',').Select(member => member.Split('@')).Where(parts => parts.Length == 2).Select(parts => (parts[0], parts[1]))];

    /// <param name="principal">A set, or one name.</param>
    public static string[] NamesOf(string principal) =>
        Is(principal) ? Array.ConvertAll(MembersOf(principal), member => member.Principal) : [principal];

    /// <summary>For people: <c>blog+shop</c>, or the one name.</summary>
    public static string Shown(string principal) => Is(principal) ? string.Join(And, NamesOf(principal)) : principal;
}
