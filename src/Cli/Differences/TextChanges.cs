using DiffPlex;
using DiffPlex.Chunkers;

namespace Quicksilver.Cli.Differences;

/// <summary>The characters <c>[OldStart, OldEnd)</c> of one text became <c>[NewStart, NewEnd)</c> of the other.</summary>
internal readonly record struct TextChange(int OldStart, int OldEnd, int NewStart, int NewEnd);

/// <summary>Compares texts of any length in pieces, such as lines or words.</summary>
internal static class TextChanges
{
    /// <summary>The time of the library grows with the square of the pieces that differ, so it gets this many at a time.</summary>
    private const int WindowPieces = 5_000;

    /// <summary>All changes, in order. Those that are not asked for cost nothing.</summary>
    /// <param name="ends">The characters that end a piece.</param>
    public static IEnumerable<TextChange> Find(string before, string after, string ends)
    {
        for (int oldAt = 0, newAt = 0; !before.AsSpan(oldAt).SequenceEqual(after.AsSpan(newAt));)
        {
            var equal = before.AsSpan(oldAt, before.AsSpan(oldAt).CommonPrefixLength(after.AsSpan(newAt))).LastIndexOfAny(ends) + 1;
            var (old, fresh) = (Cut(before, oldAt + equal, ends), Cut(after, newAt + equal, ends));
            var chunker = new CustomFunctionChunker(text => Pieces(text, ends));
            var blocks = Differ.Instance.CreateDiffs(before[old[0]..old[^1]], after[fresh[0]..fresh[^1]], false, false, chunker).DiffBlocks;

            // The windows end at different places of the text, which looks like a change. The next ones cover the second half again.
            foreach (var block in blocks.TakeWhile((block, i) => i == 0 || block.DeleteStartA + block.InsertStartB < WindowPieces))
            {
                (oldAt, newAt) = (old[block.DeleteStartA + block.DeleteCountA], fresh[block.InsertStartB + block.InsertCountB]);
                yield return new(old[block.DeleteStartA], oldAt, fresh[block.InsertStartB], newAt);
            }
        }
    }

    private static string[] Pieces(string window, string ends)
    {
        var cuts = Cut(window, 0, ends);
        return [.. cuts.Zip(cuts.Skip(1), (start, end) => window[start..end])];
    }

    /// <summary>The start of each piece of a window, and the end of the last.</summary>
    private static List<int> Cut(string text, int at, string ends)
    {
        List<int> cuts = [at];
        while (at < text.Length && cuts.Count <= WindowPieces)
        {
            at = text.AsSpan(at).IndexOfAny(ends) is >= 0 and var end ? at + end + 1 : text.Length;
            cuts.Add(at);
        }

        return cuts;
    }
}
