using System.IO.Hashing;
using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Cluster;

/// <summary>Numbers by which the same problem is recognized in other instances, and at other nodes.</summary>
internal static class ProblemCauses
{
    public static int[] Of(string[] causes) => [.. causes.Take(ReaderReport.MaxCauses).Select(Hash).Distinct().Order()];

    /// <summary>Without the words that have digits: times, ids and measurements differ between two reports of one problem.</summary>
    public static int OfText(string problem) => Hash(string.Join(' ', problem.Split(' ').Where(word => !word.Any(char.IsAsciiDigit))));

    private static int Hash(string text) => (int)(XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(text)) >> 33) | 1;
}
