using System.Net;

namespace Quicksilver.Samples.EdgeProxy;

/// <summary>Finds an address in many ranges with one binary search. It never changes.</summary>
internal sealed class AddressSet(IReadOnlyList<AddressRange> ranges)
{
    // The families are separate, because a range such as ::/8 has the numbers of all IPv4 addresses.
    private readonly SortedRanges _ipv4 = Merge(ranges.Where(range => range.IsIPv4));
    private readonly SortedRanges _ipv6 = Merge(ranges.Where(range => !range.IsIPv4));

    public bool Contains(IPAddress address)
    {
        var (isIPv4, number, _) = AddressRange.Around(address, hostBits: 0);
        var (firsts, lasts) = isIPv4 ? _ipv4 : _ipv6;
        var found = lasts.BinarySearch(number);
        var next = found < 0 ? ~found : found;
        return next < firsts.Count && firsts[next] <= number;
    }

    private static SortedRanges Merge(IEnumerable<AddressRange> ranges)
    {
        List<UInt128> firsts = [], lasts = [];
        foreach (var range in ranges.OrderBy(range => range.First))
        {
            if (lasts.Count > 0 && range.First <= lasts[^1])
            {
                lasts[^1] = UInt128.Max(lasts[^1], range.Last);
            }
            else
            {
                firsts.Add(range.First);
                lasts.Add(range.Last);
            }
        }

        return new(firsts, lasts);
    }

    /// <summary>Invariant: the ranges do not overlap, so both lists ascend.</summary>
    private sealed record SortedRanges(List<UInt128> Firsts, List<UInt128> Lasts);
}
