using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;

namespace Quicksilver.Core;

/// <summary>
/// The URIs by which a certificate names a node, <c>quicksilver://CLUSTER/REGION/NODE</c>, or an application,
/// <c>quicksilver://CLUSTER/NAME</c>.
/// </summary>
internal static class PeerUris
{
    public const string Scheme = "quicksilver://";

    // In a subject alternative name (RFC 5280, GeneralName): uniformResourceIdentifier [6].
    private static readonly Asn1Tag s_uri = new(TagClass.ContextSpecific, 6);

    /// <summary>The two or three parts of a name; null if the text is not a name.</summary>
    public static string[]? PartsOf(string text) =>
        text.StartsWith(Scheme, StringComparison.Ordinal) && text[Scheme.Length..].Split('/') is { Length: 2 or 3 } parts
        && Array.TrueForAll(parts, Names.IsValid)
            ? parts
            : null;

    /// <summary>The parts of the name in a certificate; null if it has no name, or several.</summary>
    public static string[]? PartsOf(X509Certificate2 certificate) =>
        In(certificate)?.Select(PartsOf).OfType<string[]>().ToList() is [var only] ? only : null;

    /// <summary>All URIs with the scheme, valid or not; null if the extension is corrupted.</summary>
    public static List<string>? In(X509Certificate2 certificate)
    {
        try
        {
            var found = new List<string>();
            foreach (var extension in certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>())
            {
                var names = new AsnReader(extension.RawData, AsnEncodingRules.DER).ReadSequence();
                while (names.HasData)
                {
                    if (names.PeekTag() == s_uri)
                    {
                        found.Add(names.ReadCharacterString(UniversalTagNumber.IA5String, s_uri));
                    }
                    else
                    {
                        names.ReadEncodedValue();
                    }
                }
            }

            return found.FindAll(uri => uri.StartsWith(Scheme, StringComparison.Ordinal));
        }
        catch (AsnContentException)
        {
            return null;
        }
    }
}
