using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Core;

/// <summary>
/// The origin of a certificate and the time of its signing, which its serial number records. No right depends on them. The format is
/// in docs/internals/design/certificates.md.
/// </summary>
internal readonly record struct CertificateStamp(CertificateOrigin Origin, DateTimeOffset IssuedAt)
{
    private const int SerialBytes = 20, OriginOffset = 3, TimeOffset = 4;

    /// <summary>The first extensions of every certificate that any version has signed, in their order.</summary>
    private static readonly string[] s_ownExtensions = ["2.5.29.17", "2.5.29.19", "2.5.29.15", "2.5.29.37"];

    private static ReadOnlySpan<byte> Prefix => "QS1"u8;

    public byte[] NewSerialNumber()
    {
        var serial = RandomNumberGenerator.GetBytes(SerialBytes);
        Prefix.CopyTo(serial);
        serial[OriginOffset] = (byte)Origin;
        BinaryPrimitives.WriteUInt32BigEndian(serial.AsSpan(TimeOffset), uint.CreateSaturating(IssuedAt.ToUnixTimeSeconds()));
        return serial;
    }

    /// <summary>The origin is unspecified for a certificate of version 0.6 or earlier whose subject does not tell it.</summary>
    public static CertificateStamp Of(X509Certificate2 certificate)
    {
        var stamp = Read(certificate);
        if (CertificateFields.RenewsItself(certificate) && PeerName.Of(certificate) is { IsNode: true } name)
        {
            return stamp with { Origin = name.IsOfHub ? CertificateOrigin.HubMachine : CertificateOrigin.Token };
        }

        return CertificateFields.FindSource(certificate) is null || stamp.Origin == CertificateOrigin.Administrator
            ? stamp
            : stamp with { Origin = CertificateOrigin.Credentials };
    }

    private static CertificateStamp Read(X509Certificate2 certificate)
    {
        var serial = certificate.SerialNumberBytes.Span;
        if (serial.Length == SerialBytes && serial.StartsWith(Prefix))
        {
            var seconds = BinaryPrimitives.ReadUInt32BigEndian(serial[TimeOffset..]);
            return new((CertificateOrigin)serial[OriginOffset], DateTimeOffset.FromUnixTimeSeconds(seconds));
        }

        // Earlier versions drew 16 bytes, whose encoding can be a little shorter or longer.
        var start = new DateTimeOffset(certificate.NotBefore);
        var extensions = certificate.Extensions.Select(extension => extension.Oid?.Value).Take(s_ownExtensions.Length);
        return serial.Length is >= 13 and <= 17 && extensions.SequenceEqual(s_ownExtensions)
            ? new(CertificateOrigin.Unspecified, start + CertificateTerm.ClockSlack)
            : new(CertificateOrigin.OutsideTool, start);
    }
}
