using System.Security.Cryptography.X509Certificates;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Whom a certificate is for: <c>quicksilver://CLUSTER/REGION/NODE</c> is a node, <c>quicksilver://CLUSTER/NAME</c> an application that is trusted
/// like one. It stands in the certificate as a URI; addresses and host names mean nothing.
/// </summary>
/// <param name="Cluster">Name of the authority's cluster, chosen when it was made.</param>
/// <param name="Region">Null for an application.</param>
/// <param name="Name">The node, or the application.</param>
internal sealed record PeerName(string Cluster, RegionName? Region, NodeId Name)
{
    public const string HubRegion = "hub";

    private const string Scheme = PeerUris.Scheme;

    public bool IsNode => Region is not null;

    /// <summary>True for a hub node and for the application <c>admin</c>, in every <see cref="CertificateMode"/>.</summary>
    public bool HasAllRights => IsNode ? IsOfHub : Name.Value == "admin";

    public bool IsOfHub => Region?.Value == HubRegion;

    /// <summary>The principal to which rights for this certificate are granted.</summary>
    public string Principal => Region is { } region ? $"{CertificateRow.Regions}.{region}" : Name.Value;

    /// <summary>Whether the owner may pull under a name: a node under its own, an application also under those that begin with it, <c>checkout-0</c> for <c>checkout</c>.</summary>
    public bool MayPullAs(NodeId child) => child == Name || (!IsNode && child.Value.StartsWith($"{Name}-", StringComparison.Ordinal));

    /// <summary>Reads a name; null where it is not one.</summary>
    public static PeerName? Parse(string text) => OfParts(PeerUris.PartsOf(text));

    /// <summary>The name in a certificate; null where it has none, or several.</summary>
    public static PeerName? Of(X509Certificate2 certificate) => OfParts(PeerUris.PartsOf(certificate));

    private static PeerName? OfParts(string[]? parts) => parts switch
    {
        [var cluster, var application] => new(cluster, null, NodeId.Parse(application)),
        [var cluster, var region, var node] => new(cluster, RegionName.Parse(region), NodeId.Parse(node)),
        _ => null,
    };

    /// <inheritdoc/>
    public override string ToString() => Region is { } region ? $"{Scheme}{Cluster}/{region}/{Name}" : $"{Scheme}{Cluster}/{Name}";
}
