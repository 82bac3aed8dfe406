using System.Globalization;
using System.Text;

namespace Quicksilver.Core;

/// <summary>
/// The name in the change log of a writer with a certificate: <c>cert:admin</c>, or <c>cert:dashboard/ada</c> for a user of that application. It gives and
/// takes no right. No principal has a name of this form.
/// </summary>
internal static class Author
{
    private const string Prefix = "cert:";

    /// <summary>What is kept of the name of a certificate however long that of its user is.</summary>
    private const int MinCertificateLength = 12;

    /// <summary>Cut to <see cref="Names.MaxLength"/>: clients cannot read a longer name.</summary>
    public static string Of(PeerName certificate, string? user = null)
    {
        var name = user is null
            ? Prefix + certificate.Name.Value
            : $"{Prefix}{Cut(certificate.Name.Value, Math.Max(MinCertificateLength, Names.MaxLength - Prefix.Length - 1 - user.Length))}/{user}";
        return Cut(name, Names.MaxLength);
    }

    /// <summary><c>shop-editors/ada</c>, for a user of an outside issuer. Only the part before the slash has rights.</summary>
    /// <param name="escapedUser">Has only printable ASCII.</param>
    public static string OfUser(string principal, string escapedUser) => Cut($"{principal}/{escapedUser}", Names.MaxLength);

    /// <summary>The user of a writer's name, as another principal.</summary>
    public static string As(string principal, string? writer) => Cut(principal + UserOf(writer), Names.MaxLength);

    /// <summary><c>blog+shop/ada</c>, for a write that needed several principals. If that is too long, only the first is named.</summary>
    public static string OfSet(string set, string writer) =>
        PrincipalSet.Shown(set) + UserOf(writer) is { Length: <= Names.MaxLength } all
            ? all
            : As(PrincipalSet.NamesOf(set).FirstOrDefault(""), writer);

    /// <summary>With its slash; empty for none.</summary>
    private static string UserOf(string? writer) => writer?.Split('/', 2) is [_, var user] ? $"/{user}" : "";

    /// <summary>True for a name that <see cref="OfUser"/> makes for a principal.</summary>
    public static bool IsUserOf(ReadOnlySpan<byte> writer, ReadOnlySpan<byte> principal) =>
        writer.StartsWith(principal) && writer[principal.Length..] is [(byte)'/', ..];

    /// <summary>For people: without its escapes, unless they stand for characters that cannot be seen or would break a line.</summary>
    public static string Shown(string writer) => Uri.UnescapeDataString(writer) is var text && !text.Any(IsUnseen) ? text : writer;

    private static bool IsUnseen(char letter) => char.GetUnicodeCategory(letter)
        is UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator;

    /// <summary>The user of a writer's name, as <see cref="Shown"/>; null for none.</summary>
    public static string? ShownUserOf(string? writer) => UserOf(writer) is ['/', .. var user] ? Shown(user) : null;

    /// <summary>For a filter of the audit: the name of a principal also selects its users, and that of a user all their writes.</summary>
    public static bool Matches(ReadOnlySpan<byte> writer, ReadOnlySpan<byte> name)
    {
        var principals = IsPrincipal(writer) ? PrincipalOf(writer) : writer;
        for (var start = 0; start <= principals.Length;)
        {
            var rest = principals[start..];
            var one = rest.IndexOf((byte)PrincipalSet.And) is >= 0 and var end ? rest[..end] : rest;
            if (name.StartsWith(one) && name[one.Length..] is var user && (user.IsEmpty || user.SequenceEqual(writer[principals.Length..])))
            {
                return true;
            }

            start += one.Length + 1;
        }

        if (!writer.Contains((byte)'/'))
        {
            return writer.SequenceEqual(name);
        }

        var (text, wanted) = (Encoding.UTF8.GetString(writer), Shown(Encoding.UTF8.GetString(name)));
        return Shown(text) == wanted || ShownUserOf(text) == wanted;
    }

    /// <summary>The name of a principal without that of its user.</summary>
    public static ReadOnlySpan<byte> PrincipalOf(ReadOnlySpan<byte> writer) =>
        writer.IndexOf((byte)'/') is >= 0 and var slash ? writer[..slash] : writer;

    public static bool IsOfCertificate(string name) => name.Length > Prefix.Length && name.StartsWith(Prefix, StringComparison.Ordinal);

    private static string Cut(string text, int length) => text.Length > length ? text[..length] : text;

    /// <summary>Whether a name from another process may go into the log.</summary>
    public static bool IsValid(string? name) => name is { Length: <= Names.MaxLength }
        && (IsOfCertificate(name) || (name.Split('/', 2) is [var principal, _] && Names.IsValid(principal)))
        && !name.AsSpan().ContainsAnyExceptInRange('!', '~');

    /// <summary>True if a writer's name is that of a principal, whose rights are judged.</summary>
    public static bool IsPrincipal(ReadOnlySpan<byte> writer) => !writer.IsEmpty && !writer.StartsWith("cert:"u8);
}
