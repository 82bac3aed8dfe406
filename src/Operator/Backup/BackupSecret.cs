using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Operator;

/// <summary>
/// The content of the backup job's Secret. The job uses the certificate if there is one, and otherwise the credentials. It learns which
/// from three keys that <c>_backup.tpl</c> makes into variables, so a change needs no Helm.
/// </summary>
internal sealed class BackupSecret(IDictionary<string, byte[]> files)
{
    private const string Mount = "/etc/quicksilver";
    public const string Application = "backup";
    private const string CredentialsFile = "credentials";

    public IDictionary<string, byte[]> Files => files;

    public bool HasCertificate => files.ContainsKey($"{Application}.pem");

    /// <summary>Null if there are none that can be read. Owned by the caller.</summary>
    public Credentials? OpenCredentials()
    {
        try
        {
            return files.TryGetValue(CredentialsFile, out var bytes) ? Credentials.Parse(Encoding.ASCII.GetString(bytes)) : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    public static BackupSecret Of(Credentials? credentials) => new(credentials is null ? [] : new Dictionary<string, byte[]>
    {
        [CredentialsFile] = Encoding.ASCII.GetBytes(credentials.ToString()),
        ["credentials-path"] = Encoding.ASCII.GetBytes($"{Mount}/{CredentialsFile}"),
        ["port"] = Encoding.ASCII.GetBytes($"{NodePorts.Http}"),
    });

    /// <summary>With a certificate that is made or renewed if necessary.</summary>
    /// <param name="credentials">Are kept until the nodes accept them.</param>
    /// <param name="region">Makes it that of a node, whose own region trusts it even if certificates are limited.</param>
    public BackupSecret WithCertificate(Credentials? credentials, Authority authority, TimeSpan life, DateTimeOffset now, string region) =>
        OfCertificate(new CertificateBundle(region, [Application], [], life).Update(files, authority, now) ?? new(files), credentials);

    /// <param name="next">Has the certificate, and is changed.</param>
    public static BackupSecret OfCertificate(Dictionary<string, byte[]> next, Credentials? credentials)
    {
        next.Remove("credentials-path");
        next["certificate-path"] = Encoding.ASCII.GetBytes($"{Mount}/{Application}.pem");
        next["port"] = Encoding.ASCII.GetBytes($"{NodePorts.Gateway}");
        if (credentials is not null)
        {
            next[CredentialsFile] = Encoding.ASCII.GetBytes(credentials.ToString());
        }

        return new(next);
    }

    public bool IsSameAs(BackupSecret other) => files.Count == other.Files.Count
        && files.All(file => other.Files.TryGetValue(file.Key, out var bytes) && bytes.AsSpan().SequenceEqual(file.Value));
}
