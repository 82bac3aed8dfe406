using System.Globalization;
using System.IO.Hashing;
using System.Text;
using Quicksilver.Model;

namespace Quicksilver.Hosting.Membership;

/// <summary>
/// What a node adds to its row in the membership table, so that two clusters can share a store. It is kept behind the host name, the only free text that all
/// of Orleans' providers store. Rows of version 0.1 have none.
/// </summary>
/// <param name="History">Of the node's data when it wrote the row.</param>
/// <param name="Upstreams">A hash of the setting. A node without data knows no cluster yet, and takes nodes with the same upstreams for its neighbours.</param>
internal sealed record RowLabel(ClusterUuid Cluster, HistoryId History, uint Upstreams)
{
    private const string Mark = "qs2";

    /// <summary>The column has 150 characters in a database.</summary>
    private const int MaxHostLength = 60;

    public static uint HashOf(IEnumerable<string> upstreams) =>
        XxHash32.HashToUInt32(Encoding.UTF8.GetBytes(string.Join(',', upstreams.Order(StringComparer.Ordinal))));

    public string ToHostName(string host) =>
        string.Create(CultureInfo.InvariantCulture, $"{host[..Math.Min(host.Length, MaxHostLength)]} {Mark} {Cluster} {History} {Upstreams:x8}");

    /// <summary>Null if the row has no label. Later versions may add fields at the end.</summary>
    public static RowLabel? Of(MembershipEntry row) =>
        row.HostName?.Split(' ') is [_, Mark, var id, var history, var hash, ..] && ClusterUuid.TryParse(id, out var cluster)
        && UInt128.TryParse(history, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var bits)
        && uint.TryParse(hash, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var upstreams)
            ? new(cluster, new((ulong)(bits >> 64), (ulong)bits), upstreams)
            : null;
}
