using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>Asks a hub member for certificates with the key of the caller's credentials. It is sent as JSON.</summary>
/// <param name="Names">Nodes of the caller's region, or the caller's own name. With none, the answer only describes the authority.</param>
/// <param name="Hosts">Addresses and names in each certificate.</param>
internal sealed record JoinRequest(IReadOnlyList<string> Names, IReadOnlyList<string> Hosts, int Days)
{
    public const string Path = "/certificates";

    /// <summary>For one node.</summary>
    public OwnKey? Key { get; init; }

    /// <summary>The start of the certificates that are renewed, which the new ones keep.</summary>
    public DateTimeOffset? ValidFrom { get; init; }

    /// <summary>The region whose nodes a principal may get certificates for; null for the principal of an application.</summary>
    public static string? RegionOf(string principal) =>
        principal.StartsWith($"{CertificateRow.Regions}.", StringComparison.Ordinal) ? principal[(CertificateRow.Regions.Length + 1)..] : null;
}

/// <param name="Certificates">The file of each name's certificate, in PEM.</param>
/// <param name="Authorities">The file <c>ca.pem</c>.</param>
/// <param name="Issuer">Changes when the authority that signs is renewed or replaced.</param>
internal sealed record JoinAnswer(IReadOnlyDictionary<string, string> Certificates, string Authorities, string Issuer);
