using System.Security.Cryptography.X509Certificates;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// The texts that are to replace the files of a certificate.
/// Invariant: wherever <see cref="Install"/> is interrupted, a node can start with the old certificate or with the new one.
/// </summary>
/// <param name="Authorities">Null if that file stays.</param>
/// <param name="Key">Null if that file stays.</param>
internal sealed record RenewedFiles(string Certificate, string? Authorities = null, string? Key = null)
{
    /// <summary>Returns the certificate. Throws <see cref="IOException"/> unless it works now, and is what was asked for.</summary>
    /// <param name="name">Null if the hub chooses it.</param>
    /// <param name="keys">The <see cref="KeyId"/>s of the private keys that the caller has.</param>
    public X509Certificate2 Check(string? name, IEnumerable<string> keys, IEnumerable<string> hosts, DateTimeOffset now)
    {
        var signed = Pem.RequireCertificates(Certificate);
        using var chain = NodeTrust.ChainOf(signed, Pem.RequireCertificates(Authorities ?? ""), now);
        if (!chain.Build(signed[0]))
        {
            throw Unusable(ChainProblems.Of(chain, now));
        }

        if ((name is not null && PeerName.Of(signed[0])?.Name.Value != name) || !keys.Contains(KeyId.Of(signed[0])))
        {
            throw Unusable("it has another name or key");
        }

        return CertificateFields.FindMissingHosts(signed[0], hosts) is [var lost, ..]
            ? throw Unusable($"it lacks the host {lost}")
            : signed[0];
    }

    /// <summary>Throws <see cref="IOException"/> unless a running node can use it in place of its certificate.</summary>
    public void CheckReplaces(PeerCertificate current, DateTimeOffset now)
    {
        using var signed = Check(current.Name.Name.Value, [KeyId.Of(current.Own)], CertificateFields.HostsOf(current.Own), now);
        if (PeerName.Of(signed) != current.Name || signed.Subject != current.Own.Subject)
        {
            throw Unusable("it has another name");
        }

        // Each step of a change of authorities leaves one in common with the nodes that have not taken that step yet.
        if (current.ProblemOf(signed, Pem.ReadCertificates(Certificate), now) is not null
            && !PeerCertificate.IsIssuedBy(Pem.ReadCertificates(Authorities!), current.Own, current.Between, now))
        {
            throw Unusable("it comes with none of the authorities that are in use");
        }

        if (CertificateTerm.Of(signed) is var term && term.IsDueAt(now) && term.IssuedAt < CertificateTerm.Of(current.Own).IssuedAt)
        {
            throw Unusable($"it is dated {term.IssuedAt:u}, before the one in use, and it is {now:u}. Check the clocks");
        }
    }

    public void Install(CertificateFiles files)
    {
        if (Authorities is not null)
        {
            // The old certificate may still need an authority that is about to go.
            var leaving = PeerCertificate.FindAll(files.Authorities).ExceptBy(Pem.ReadCertificates(Authorities).Select(KeyId.Of), KeyId.Of);
            ReplaceIfChanged(files.Authorities, SigningAuthority.PemOf(leaving) + Authorities);
        }

        // Between the two renames, PeerCertificate finds the new key under its staged name.
        var keepsKey = Key is null || (Has(files.Key, Key) && !PrivateFiles.IsExposed(files.Key));
        var key = keepsKey ? null : PrivateFiles.Stage(files.Key, Key!, isSecret: true);
        PrivateFiles.Replace(files.Certificate, Certificate, isSecret: false);
        if (key is not null)
        {
            PrivateFiles.Commit(files.Key, key);
        }

        if (Authorities is not null)
        {
            ReplaceIfChanged(files.Authorities, Authorities);
        }
    }

    public override string ToString() => nameof(RenewedFiles);

    private static void ReplaceIfChanged(string file, string text)
    {
        if (!Has(file, text))
        {
            PrivateFiles.Replace(file, text, isSecret: false);
        }
    }

    private static bool Has(string file, string text) => File.Exists(file) && ServiceUser.ReadAllText(file) == text;

    private static IOException Unusable(string why) => new($"the new certificate is not used, because {why}");
}
