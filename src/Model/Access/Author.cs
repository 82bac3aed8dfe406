namespace Quicksilver.Model;

/// <summary>
/// The name in the change log of a writer with a certificate: <c>cert:admin</c>, or <c>cert:dashboard/ada</c> for a user of that application. It gives and
/// takes no right. No principal has a name of this form.
/// </summary>
internal static class Author
{
    /// <summary>From this feature level on, Raft entries have such names.</summary>
    public const int FeatureLevel = 4;

    private const string Prefix = "cert:";

    /// <summary>What is kept of the name of a certificate however long that of its user is.</summary>
    private const int MinCertificateLength = 12;

    /// <summary>Cut to <see cref="Names.MaxLength"/>: released clients cannot read a longer name.</summary>
    public static string Of(PeerName certificate, string? user = null)
    {
        var name = user is null
            ? Prefix + certificate.Name.Value
            : $"{Prefix}{Cut(certificate.Name.Value, Math.Max(MinCertificateLength, Names.MaxLength - Prefix.Length - 1 - user.Length))}/{user}";
        return Cut(name, Names.MaxLength);
    }

    private static string Cut(string text, int length) => text.Length > length ? text[..length] : text;

    /// <summary>Whether a name from another process may go into the log.</summary>
    public static bool IsValid(string? name) => name is { Length: <= Names.MaxLength } && name.Length > Prefix.Length && name.StartsWith(Prefix, StringComparison.Ordinal)
        && !name.AsSpan().ContainsAnyExceptInRange('!', '~');

    /// <summary>True if a writer's name is that of a principal, whose rights are judged.</summary>
    public static bool IsPrincipal(ReadOnlySpan<byte> writer) => !writer.IsEmpty && !writer.StartsWith("cert:"u8);
}
