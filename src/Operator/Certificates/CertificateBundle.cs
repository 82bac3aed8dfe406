using System.Security.Cryptography;
using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Operator;

/// <summary>
/// The files of one Secret: <c>NAME.pem</c> and <c>NAME.key</c> for each name, and <c>ca.pem</c>. All pods of a StatefulSet mount the
/// same Secret, so its certificates have one key: a single revocation then covers everything that one of the pods could read.
/// </summary>
/// <param name="Region">Null for an application.</param>
/// <param name="Holders">The nodes, or the application.</param>
internal sealed record CertificateBundle(string? Region, IReadOnlyList<string> Holders, IReadOnlyList<string> Hosts, TimeSpan Life)
{
    /// <summary>A file that says what the certificates were made from, and when they are to be renewed.</summary>
    public const string IssuedFile = HeldCertificate.OperatorFile;

    /// <summary>The authority with its key, for <c>Security:Authority</c>. It is never removed: a pod with that setting may still run.</summary>
    private const string AuthorityFile = "authority";

    /// <summary>Starts the <see cref="IssuedFile"/> if the key is that of credentials. It is revoked with them, so the authority makes a new one.</summary>
    public const string JoinedMark = HeldCertificate.JoinedOperatorMark;

    public bool HasAuthority { get; init; }

    /// <summary>Those of nodes that were scaled away stay, because such a node may still run.</summary>
    public static List<string> HoldersIn(IDictionary<string, byte[]> files) =>
        [.. files.Keys.Where(file => file.EndsWith(".key", StringComparison.Ordinal)).Select(file => file[..^4])];

    /// <summary>True if the files were made from something else, or half of their life is over.</summary>
    public static bool IsDue(IDictionary<string, byte[]> files, string origin, DateTimeOffset now) =>
        !files.TryGetValue(IssuedFile, out var issued) || Encoding.ASCII.GetString(issued).Split(' ') is not [var from, var until]
        || from != origin || !long.TryParse(until, out var seconds) || seconds <= now.ToUnixTimeSeconds();

    /// <summary>Null if the holder has no certificate, or a corrupted one, which a renewal repairs.</summary>
    public static CertificateTerm? FindTerm(IDictionary<string, byte[]> files, string holder)
    {
        try
        {
            return files.TryGetValue($"{holder}.pem", out var bytes)
                ? CertificateTerm.Of(Pem.RequireCertificates(Encoding.ASCII.GetString(bytes))[0])
                : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    public static string Hash(string text) => Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text)));

    /// <summary>Returns the files with what is missing or due, or null if they are up to date. A renewal keeps the key.</summary>
    public Dictionary<string, byte[]>? Update(IDictionary<string, byte[]> files, Authority authority, DateTimeOffset now)
    {
        string? Text(string name) => files.TryGetValue(name, out var bytes) ? Encoding.ASCII.GetString(bytes) : null;

        var origin = Hash($"{authority.Thumbprint} {authority.Chain} {authority.Cluster} {Life} {string.Join(' ', Hosts)}");
        var (isDue, present) = (IsDue(files, origin, now), HoldersIn(files));
        var signing = HasAuthority || files.ContainsKey(AuthorityFile) ? authority.WithKey : null;
        var toIssue = (isDue ? Holders.Union(present) : Holders.Except(present)).ToList();
        if (toIssue.Count == 0 && Text(CertificateFiles.AuthorityFile) == authority.Trusted && Text(AuthorityFile) == signing)
        {
            return null;
        }

        var updated = new Dictionary<string, byte[]>(files);
        void Set(string name, string text) => updated[name] = Encoding.ASCII.GetBytes(text);

        using var key = present.Count > 0 && Text(IssuedFile)?.StartsWith(JoinedMark, StringComparison.Ordinal) != true
            ? Pem.ReadKey(Text($"{present[0]}.key")!)
            : ECDsa.Create(ECCurve.NamedCurves.nistP256);
        foreach (var holder in toIssue)
        {
            var name = new PeerName(authority.Cluster, Region is null ? null : RegionName.Parse(Region), NodeId.Parse(holder));
            Set($"{holder}.pem", authority.Sign(name, key, Hosts, now, Life, FindTerm(files, holder)));
            Set($"{holder}.key", key.ExportPkcs8PrivateKeyPem() + "\n");
        }

        Set(CertificateFiles.AuthorityFile, authority.Trusted);
        if (signing is not null)
        {
            Set(AuthorityFile, signing);
        }

        if (isDue)
        {
            Set(IssuedFile, $"{origin} {(now + (Life / 2)).ToUnixTimeSeconds()}");
        }

        return updated;
    }
}
