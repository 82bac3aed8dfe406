namespace Quicksilver.Model;

/// <summary>What one step of a pattern does.</summary>
internal enum PatternOp
{
    /// <summary>The pattern is found.</summary>
    Found = 0,

    /// <summary>Takes one of some letters.</summary>
    Letter = 1,

    /// <summary>Goes on at both steps that it names.</summary>
    Split = 2,

    /// <summary>Goes on only at the beginning of the text.</summary>
    Start = 3,

    /// <summary>Goes on only at the end of the text.</summary>
    End = 4,

    /// <summary>Goes on only if a <see cref="PatternLook"/> holds.</summary>
    Look = 5,

    /// <summary>Goes on only if it does not.</summary>
    LookNot = 6,
}

/// <summary>Letters from one code point to another, both included.</summary>
internal readonly record struct LetterRange(int From, int To);

/// <summary>One step. Where nothing else is said, the next one follows.</summary>
/// <param name="Letters">Of a letter: those that it takes.</param>
/// <param name="Next">Of a split: how far away it goes on. Of a look: which one.</param>
/// <param name="Other">Of a split: how far away it goes on as well.</param>
internal readonly record struct PatternStep(PatternOp Op, LetterRange[]? Letters = null, int Next = 0, int Other = 0);

/// <summary>
/// A regular expression of a schema. The engine of the framework is not used: what its next version finds could differ, and some expressions keep it busy
/// for ever. This one follows all ways through the expression at once (Thompson 1968), so its time grows with the text and with nothing else. Immutable.
/// </summary>
internal sealed class JsonPattern(PatternStep[] steps, PatternLook[] looks)
{
    /// <summary>Most steps: they are followed on the stack.</summary>
    public const int MaxSteps = 1_000;

    /// <summary>The same in a <see cref="FullSchema"/>.</summary>
    public const int MaxFullSteps = 4_000;

    public int StepCount => steps.Length + looks.Sum(look => look.Steps?.Length ?? 1);

    /// <summary>Whether the pattern is found anywhere in a JSON text, as it is written.</summary>
    /// <param name="work">Steps that may be taken. Below 0: they were not enough, and the answer is none.</param>
    public bool IsFoundIn(ReadOnlySpan<byte> text, ref int work)
    {
        if (looks.Length > 0)
        {
            return PatternLooks.IsFoundIn(steps, looks, text, ref work);
        }

        // To begin takes as long as there are steps, also where the text is empty.
        work -= steps.Length / 16;
        Span<int> seen = stackalloc int[steps.Length];
        Span<int> takers = stackalloc int[steps.Length];
        Span<int> open = stackalloc int[(2 * steps.Length) + 2];
        seen.Fill(-1);
        var letters = new JsonLetters(text);
        var takerCount = 0;
        for (var position = 0; work >= 0; position++)
        {
            var isEnd = !letters.Next(out var letter);

            // A way may begin at each letter, beside those that have begun.
            var openCount = 1;
            open[0] = 0;
            for (var i = 0; i < takerCount; i++)
            {
                open[openCount++] = takers[i];
            }

            takerCount = 0;
            while (openCount > 0)
            {
                var at = open[--openCount];
                if (seen[at] == position)
                {
                    continue;
                }

                seen[at] = position;
                var step = steps[at];
                work -= 1 + ((step.Letters?.Length ?? 0) / 16);
                switch (step.Op)
                {
                    case PatternOp.Found:
                        return true;
                    case PatternOp.Split:
                        open[openCount++] = at + step.Next;
                        open[openCount++] = at + step.Other;
                        break;
                    case PatternOp.Letter when !isEnd && Includes(step.Letters!, letter):
                        takers[takerCount++] = at + 1;
                        break;
                    case PatternOp.Start when position == 0:
                    case PatternOp.End when isEnd:
                        open[openCount++] = at + 1;
                        break;
                }
            }

            if (isEnd)
            {
                return false;
            }
        }

        return false;
    }

    public static bool Includes(LetterRange[] letters, int letter)
    {
        foreach (var range in letters)
        {
            if (letter >= range.From && letter <= range.To)
            {
                return true;
            }
        }

        return false;
    }
}
