namespace Quicksilver.Model;

/// <summary>A condition on a position in the text.</summary>
/// <param name="Steps">What must end at the position; null for a word boundary.</param>
/// <param name="IsAhead">Whether the steps are written backwards, and are followed from the end of the text.</param>
internal readonly record struct PatternLook(PatternStep[]? Steps, bool IsAhead);

/// <summary>
/// Finds a pattern that has lookahead, lookbehind or word boundaries, without backtracking: one pass over the text for each of them notes at which positions
/// it holds.
/// </summary>
internal static class PatternLooks
{
    /// <param name="looks">Each refers only to earlier ones.</param>
    /// <param name="work">Steps that may be taken. Below 0: they were not enough, and the answer means nothing.</param>
    public static bool IsFoundIn(PatternStep[] steps, PatternLook[] looks, ReadOnlySpan<byte> text, ref int work)
    {
        work -= 4 + (text.Length / 4) + (looks.Length / 4);
        var letters = new List<int>();
        for (var reader = new JsonLetters(text); reader.Next(out var letter);)
        {
            letters.Add(letter);
        }

        var holds = new bool[looks.Length][];
        for (var i = 0; i < looks.Length && work >= 0; i++)
        {
            holds[i] = looks[i].Steps is { } inner ? FindEnds(inner, looks[i].IsAhead, letters, holds, ref work) : FindBoundaries(letters, ref work);
        }

        return work >= 0 && FindEnds(steps, isBackward: false, letters, holds, ref work).AsSpan().Contains(true);
    }

    private static bool[] FindBoundaries(List<int> letters, ref int work)
    {
        bool IsWord(int at) => at >= 0 && at < letters.Count && letters[at] < 128 && (letters[at] == '_' || char.IsAsciiLetterOrDigit((char)letters[at]));
        work -= 2 + (letters.Count / 4);
        return [.. Enumerable.Range(0, letters.Count + 1).Select(position => IsWord(position - 1) != IsWord(position))];
    }

    /// <summary>For each position, whether a match ends there.</summary>
    private static bool[] FindEnds(PatternStep[] steps, bool isBackward, List<int> letters, bool[][] holds, ref int work)
    {
        work -= 4 + (steps.Length / 16);
        var ends = new bool[letters.Count + 1];
        var seen = new int[steps.Length];
        var (open, takers) = (new Stack<int>(), new Stack<int>());
        for (var round = 1; round <= ends.Length && work >= 0; round++, (open, takers) = (takers, open))
        {
            var position = isBackward ? ends.Length - round : round - 1;
            var letter = round == ends.Length ? -1 : letters[isBackward ? position - 1 : position];
            for (open.Push(0); open.TryPop(out var at);)
            {
                if (seen[at] == round)
                {
                    continue;
                }

                seen[at] = round;
                var step = steps[at];
                work -= 1 + ((step.Letters?.Length ?? 0) / 16);
                switch (step.Op)
                {
                    case PatternOp.Found:
                        ends[position] = true;
                        break;
                    case PatternOp.Split:
                        open.Push(at + step.Next);
                        open.Push(at + step.Other);
                        break;
                    case PatternOp.Letter when JsonPattern.Includes(step.Letters!, letter):
                        takers.Push(at + 1);
                        break;
                    case PatternOp.Start when position == 0:
                    case PatternOp.End when position == letters.Count:
                    case PatternOp.Look when holds[step.Next][position]:
                    case PatternOp.LookNot when !holds[step.Next][position]:
                        open.Push(at + 1);
                        break;
                }
            }
        }

        return ends;
    }
}
