using System.Security.Cryptography.X509Certificates;
using static System.IO.Path;

namespace Quicksilver.Core;

/// <summary>What a certificate and the files around it tell of how it was made. A file that cannot be read counts as missing.</summary>
/// <param name="path">The certificate's file; null if it is on another machine.</param>
internal sealed class HeldCertificate(X509Certificate2 certificate, string? path)
{
    /// <summary>The operator puts this file into each of its Secrets.</summary>
    public const string OperatorFile = "issued";

    /// <summary>Starts the <see cref="OperatorFile"/> if the hub has signed the certificates.</summary>
    public const string JoinedOperatorMark = "joined-";

    private readonly PeerName? _name = PeerName.Of(certificate);

    public string Name => _name?.Name.Value ?? "";

    public string Cluster => _name?.Cluster ?? "";

    public string Principal => _name?.Principal ?? "";

    public string? Region => _name?.Region?.Value;

    public string[] Hosts => CertificateFields.HostsOf(certificate);

    public string? Path { get; } = path is null ? null : GetFullPath(path);

    public string? Directory => GetDirectoryName(Path);

    public CertificateOrigin Origin => (CertificateStamp.Of(certificate).Origin, Read(Beside(OperatorFile))) switch
    {
        (CertificateOrigin.Unspecified or CertificateOrigin.Credentials, { Length: > 0 } issued) =>
            issued.StartsWith(JoinedOperatorMark, StringComparison.Ordinal) ? CertificateOrigin.JoinedOperator : CertificateOrigin.Operator,
        (CertificateOrigin.Unspecified, _) when Name == "admin" && File.Exists(Beside("gateways")) => CertificateOrigin.Administrator,
        var (stamped, _) => stamped,
    };

    public bool IsBesideAuthority => File.Exists(Beside(CertificateFiles.AuthorityKeyFile));

    public string? AuthorityFile => FindNote(CertificateNotes.Authority) ?? Beside(CertificateFiles.AuthorityFile);

    /// <summary>The directory of <c>quicksilver init</c> or <c>join</c>; null if it is unknown, as for a copy of the file.</summary>
    public string? MachineDirectory => GetDirectoryName(AuthorityFile) is { } certificates && File.Exists(Combine(certificates, "hub.json"))
        ? GetDirectoryName(certificates)
        : null;

    /// <summary>True if systemd runs the machine's node. Any other machine has its settings in its directory.</summary>
    public bool IsOfService =>
        MachineDirectory == SystemdHost.StateDirectory && !File.Exists(Combine(SystemdHost.StateDirectory, "settings.json"));

    public string? FindNote(string name) => CertificateNotes.Find(Read(Path), name);

    /// <summary>An authority of its chain that ends no later than the certificate, and has not been renewed or replaced.</summary>
    public X509Certificate2? FindEndingAuthority()
    {
        try
        {
            var chain = Pem.ReadCertificates(Read(Path));
            var known = chain.Concat(Pem.ReadCertificates(Read(AuthorityFile))).ToList();
            return chain.Select(signed => known.Where(one => one.Subject == signed.Issuer).MaxBy(one => one.NotAfter))
                .LastOrDefault(issuer => issuer?.NotAfter <= certificate.NotAfter);
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private string? Beside(string name) => Directory is null ? null : Combine(Directory, name);

    private static string Read(string? file)
    {
        try
        {
            // A pipe would block, because it has been read already.
            return File.Exists(file) && !FileKind.IsSpecial(file) ? ServiceUser.ReadAllText(file) : "";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
