using System.Security.Cryptography.X509Certificates;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Scenarios.Tests.Table;

/// <summary>One credential of each kind.</summary>
/// <param name="Name">Of the certificate.</param>
/// <param name="Keys">The lines by which a principal has the key and the secret.</param>
internal sealed record Identity(string Name, string CertificateFile, string CredentialsFile, string Token, string Secret, string[] Keys)
{
    private const string Principal = "app";

    public string AuthorityFile => Path.Combine(Path.GetDirectoryName(CertificateFile)!, CertificateFiles.AuthorityFile);

    /// <summary>Set if callers are to use the token of an outside issuer, which is then also the token and the secret.</summary>
    public string? TokenFile { get; private init; }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static async Task<Identity> CreateAsync(TableCluster cluster, string name)
    {
        cluster.Authority.IssueApplication(name, CertificateAuthority.DefaultLife).Dispose();
        var authorities = new X509Certificate2Collection();
        authorities.ImportFromPemFile(cluster.PathOf("ca/ca.pem"));
        using var credentials = Credentials.Create(Principal, cluster[Node.Hub].Status.Cluster, authorities);
        var (file, secret) = (cluster.PathOf($"{name}.key"), StaticSecret.Create());
        await File.WriteAllTextAsync(file, credentials.ToString(), Stop);
        await File.WriteAllTextAsync(Path.ChangeExtension(file, "token"), cluster.Issuer.Sign(name), Stop);
        await File.WriteAllTextAsync(Path.ChangeExtension(file, "several"), cluster.Issuer.Sign("ada", "'roles':'staff'"), Stop);
        return new(
            name, cluster.PathOf($"ca/{name}.pem"), file, credentials.CreateToken(TimeProvider.System.GetUtcNow()), secret,
            [credentials.PublicKey, StaticSecret.KeyOf(secret)!]);
    }

    public Identity AsOutside(bool ofSeveral)
    {
        var file = Path.ChangeExtension(CredentialsFile, ofSeveral ? "several" : "token");
        var token = File.ReadAllText(file);
        return this with { TokenFile = file, Token = token, Secret = token };
    }

    /// <summary>Gives the principal exactly the keys, secrets and trust rules of these.</summary>
    public static async Task GrantAsync(TableCluster cluster, params Identity[] identities)
    {
        var rule = new AccessRule
        {
            Keys = [.. identities.SelectMany(identity => identity.Keys)],
            Grants = [new(AccessRight.Read, "*", default), new(AccessRight.Write, "*", default)],
        };
        static Mutation Put(string key, string row) => Mutation.Put(key, System.Text.Encoding.ASCII.GetBytes(row));
        Mutation[] rows =
        [
            Put(AccessRows.PrincipalPrefix + Principal, rule.ToString()), Put(AccessRows.IssuerPrefix + "idp", cluster.Issuer.Row),
            Put(AccessRows.TrustPrefix + Principal, string.Concat(identities.Select(identity => $"idp sub={identity.Name}\n"))),
            Put("principal/readers", "read *\n"), Put("trust/readers", "idp roles=staff\n"),
            Put("principal/oncall", "operate\n"), Put("trust/oncall", "idp sub=oncall\n"),
            Put("principal/writers", "write *\n"), Put("trust/writers", "idp roles=staff\n"),

            // These count only if certificates are limited.
            .. identities.Select(identity => Put(AccessRows.PrincipalPrefix + identity.Name, "read *\nwrite *\n")),

            // This rule ends together with the revoked identity.
            Put("principal/former", "read *\nwrite *\n"), Put("trust/former", $"idp roles={(identities.Length > 1 ? "staff" : "none")}\n"),
        ];
        await cluster.Admin.Keyspace(AccessRows.Keyspace.Value).CommitAsync([], rows, cancellation: Stop);
    }

    /// <summary>Revokes the certificate, and leaves the principal only the key and the secret of another identity.</summary>
    public async Task RevokeAsync(TableCluster cluster, Identity remaining)
    {
        using var certificate = X509Certificate2.CreateFromPem(await File.ReadAllTextAsync(CertificateFile, Stop));
        await cluster.Admin.Keyspace(AccessRows.Keyspace.Value).PutAsync(RevocationRows.Prefix + KeyId.Of(certificate), Name, cancellation: Stop);
        await GrantAsync(cluster, remaining);
    }

    /// <summary>For HTTPS to a node.</summary>
    public SocketsHttpHandler OpenHandler()
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(AuthorityFile);
        return new() { UseProxy = false, SslOptions = { CertificateChainPolicy = policy } };
    }
}
