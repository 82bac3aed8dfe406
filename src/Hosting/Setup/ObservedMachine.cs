using System.Security.Cryptography.X509Certificates;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>The files of a machine that has been set up before. They are the only record of its earlier choices.</summary>
/// <param name="Chain">Its certificate, followed by any intermediate authorities.</param>
/// <param name="Authorities">Empty if the file is missing.</param>
/// <param name="Hub">Null if the file is missing or corrupted.</param>
/// <param name="HasKey">True if the certificate is for <see cref="MachineLayout.NewestKey"/>.</param>
internal sealed record ObservedMachine(
    PeerName Name, X509Certificate2Collection Chain, X509Certificate2Collection Authorities, KnownHub? Hub, bool HasKey)
{
    public X509Certificate2 Certificate => Chain[0];

    public IReadOnlyList<KnownMember> Members => Hub?.Members ?? [];

    /// <summary>Null for a machine without a certificate.</summary>
    public static ObservedMachine? Read(MachineLayout layout)
    {
        var files = layout.Files;
        if (!File.Exists(files.Certificate) || PeerCertificate.ReadAll(files.Certificate) is not [var own, ..] chain
            || PeerName.Of(own) is not { IsNode: true } name)
        {
            return null;
        }

        using var key = File.Exists(layout.NewestKey) ? PeerCertificate.ReadPrivateKey(layout.NewestKey) : null;
        return new(
            name, chain, File.Exists(files.Authorities) ? PeerCertificate.ReadAll(files.Authorities) : [], layout.FindHub(),
            key is not null && CertificateFields.IsOf(own, key));
    }

    /// <summary>A sentence that says why the node cannot use its certificate; null if it can.</summary>
    public string? FindCertificateProblem(DateTimeOffset now)
    {
        if (!HasKey)
        {
            return "This machine has no certificate for its key.";
        }

        using var chain = NodeTrust.ChainOf([.. Chain.Skip(1)], Authorities, now);
        return chain.Build(Certificate)
            ? null
            : $"The certificate of this machine is not valid at {now:u}, or is not of an authority in its ca.pem.";
    }
}
