using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Finds the <see cref="NodeStatus.AccessEnds"/> of a node. It is thread-safe.</summary>
internal sealed class AccessEndCheck(NodeContext node, TimeProvider time)
{
    private volatile Known? _known;

    private sealed record Known(AccessPolicy Policy, List<(string Principal, LogTime Expires)> Limited);

    /// <param name="transport">Null without TLS.</param>
    public AccessEnd[] Find(PeerTransport? transport)
    {
        var certificates = (transport?.FindEndingCallers() ?? []).Select(one => new AccessEnd(one.Application, one.End, IsOfCertificate: true));
        var rights =
            from one in node.Role == NodeRole.Hub ? FindLimited() : []
            let left = one.Expires.Value - node.Clock.Now.Value
            where left > 0 && left < CertificateEnd.Notice.TotalMilliseconds
            select new AccessEnd(one.Principal, time.GetUtcNow().AddMilliseconds(left), IsOfCertificate: false);
        return [.. Earliest(certificates), .. Earliest(rights)];
    }

    private static IEnumerable<AccessEnd> Earliest(IEnumerable<AccessEnd> ends) => ends.OrderBy(one => one.End).Take(AccessEnd.MaxListed);

    private List<(string Principal, LogTime Expires)> FindLimited()
    {
        try
        {
            using var view = node.Store.AcquireView();
            if (node.Store.Access.StoredIn(view) is not { } policy)
            {
                return [];
            }

            if (_known is not { } known || known.Policy != policy)
            {
                var limited =
                    from row in policy.Rows
                    where row.Value.Expires != LogTime.None && row.Key.StartsWith(AccessPolicy.PrincipalPrefix, StringComparison.Ordinal)
                    select (row.Key[AccessPolicy.PrincipalPrefix.Length..], row.Value.Expires);
                _known = known = new(policy, [.. limited]);
            }

            return known.Limited;
        }
        catch (Exception e) when (e is StorageException or ObjectDisposedException)
        {
            // The status of a node that is corrupted or stopped is still wanted.
            return [];
        }
    }
}
