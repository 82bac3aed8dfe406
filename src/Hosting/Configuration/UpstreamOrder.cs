using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Hosting;

/// <summary>The order in which a region prefers its upstreams.</summary>
internal static class UpstreamOrder
{
    /// <param name="isSpread">
    /// False for the order of the list. True for one that depends on the region, by rendezvous hashing: regions with the same list prefer
    /// each upstream equally often, and those of a failed one spread over the others. All nodes of one region have the same order.
    /// </param>
    public static List<string> Of(List<string> upstreams, RegionName region, bool isSpread) => !isSpread ? upstreams :
    [
        .. upstreams.OrderBy(upstream =>
            BinaryPrimitives.ReadUInt64BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes($"{region} {GatewayAddress.Parse(upstream)}")))),
    ];
}
