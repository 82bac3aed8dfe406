using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>The nodes whose last connection to this process had a revoked certificate. Safe for concurrent use.</summary>
internal sealed class RevokedCallers
{
    /// <summary>The status reports further ones as nodes that do not respond.</summary>
    public const int Max = 100;

    private readonly ConcurrentDictionary<NodeId, X509Certificate2> _nodes = new();

    public IEnumerable<KeyValuePair<NodeId, X509Certificate2>> Nodes => _nodes;

    /// <param name="certificate">Its holder has proven the key. It is copied.</param>
    public void OnRefused(X509Certificate2 certificate)
    {
        if (PeerName.Of(certificate) is { IsNode: true } peer && _nodes.Count < Max)
        {
            _nodes[peer.Name] = X509CertificateLoader.LoadCertificate(certificate.RawData);
        }
    }

    public void OnAdmitted(PeerName peer)
    {
        if (peer.IsNode)
        {
            _nodes.TryRemove(peer.Name, out _);
        }
    }
}
