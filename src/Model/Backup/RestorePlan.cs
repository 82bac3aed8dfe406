using System.Globalization;

namespace Quicksilver.Model;

/// <summary>What <c>qs restore</c> asks of the node that starts with its files (docs/internals/snapshot-format.md).</summary>
/// <param name="Revision">The last one to restore.</param>
/// <param name="IsCopy">The hub is to be another cluster, with a uuid of its own.</param>
internal readonly record struct RestorePlan(Revision Revision, bool IsCopy)
{
    /// <summary>
    /// In the plan itself, because a node that missed a separate file would replace the real hub.
    /// </summary>
    private const string CopyMark = " copy";

    /// <summary>Throws <see cref="FormatException"/>.</summary>
    public static RestorePlan Parse(string text)
    {
        var isCopy = text.EndsWith(CopyMark, StringComparison.Ordinal);
        return new(new(long.Parse(isCopy ? text[..^CopyMark.Length] : text, NumberStyles.None, CultureInfo.InvariantCulture)), isCopy);
    }

    public override string ToString() => Revision.Value.ToString(CultureInfo.InvariantCulture) + (IsCopy ? CopyMark : "");
}
