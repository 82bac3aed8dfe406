namespace System.Security.Cryptography.X509Certificates;

/// <summary>The loader of .NET 9, over the constructors of .NET 8.</summary>
internal static class X509CertificateLoader
{
    public static X509Certificate2 LoadCertificate(ReadOnlySpan<byte> data) => X509Certificate2.GetCertContentType(data) == X509ContentType.Cert
        ? new(data)
        : throw new CryptographicException("The data is not a certificate.");

    public static X509Certificate2 LoadPkcs12(byte[] data, string? password) => new(data, password);
}
