using System.Globalization;
using System.Text;

namespace Quicksilver.Policies;

/// <summary>
/// Reads a regular expression of ECMA-262 (with the flag <c>u</c>, as schemas have them) without what looks around or back. Throws
/// <see cref="FormatException"/> for anything else.
/// </summary>
internal sealed class PatternReader
{
    private const int MaxLetter = 0x10ffff;

    /// <summary>Most groups within each other.</summary>
    private const int MaxDepth = 50;

    private static readonly LetterRange[] Digits = [new('0', '9')];
    private static readonly LetterRange[] WordLetters = [new('0', '9'), new('A', 'Z'), new('_', '_'), new('a', 'z')];

    private static readonly LetterRange[] Spaces =
    [
        new('\t', '\r'), new(' ', ' '), new(0xa0, 0xa0), new(0x1680, 0x1680), new(0x2000, 0x200a), new(0x2028, 0x2029), new(0x202f, 0x202f), new(0x205f, 0x205f),
        new(0x3000, 0x3000), new(0xfeff, 0xfeff),
    ];

    private static readonly LetterRange[] LineEnds = [new('\n', '\n'), new('\r', '\r'), new(0x2028, 0x2029)];

    /// <summary>What means something else where it stands alone.</summary>
    private const string Syntax = "^$\\.*+?()[]{}|/-";

    private readonly string _pattern;
    private readonly int[] _letters;
    private int _next;

    private PatternReader(string pattern) => (_pattern, _letters) = (pattern, [.. pattern.EnumerateRunes().Select(rune => rune.Value)]);

    public static JsonPattern Read(string pattern)
    {
        var reader = new PatternReader(pattern);
        var steps = reader.ReadChoice(0);
        return reader._next == reader._letters.Length ? new([.. steps, new(PatternOp.Found)]) : throw reader.Wrong("has one ')' too many");
    }

    private FormatException Wrong(string what) => new($"the pattern '{Names.Shown(_pattern)}' in the schema {what}");

    private bool Sees(char letter) => _next < _letters.Length && _letters[_next] == letter;

    private bool Takes(char letter)
    {
        var isThere = Sees(letter);
        _next += isThere ? 1 : 0;
        return isThere;
    }

    private int Take() => _next < _letters.Length ? _letters[_next++] : throw Wrong("ends too early");

    private List<PatternStep> Join(params IEnumerable<IReadOnlyList<PatternStep>> parts)
    {
        var steps = new List<PatternStep>();
        foreach (var part in parts)
        {
            Add(steps, part);
        }

        return steps;
    }

    private void Add(List<PatternStep> steps, IReadOnlyList<PatternStep> part) =>
        steps.AddRange(steps.Count + part.Count < JsonPattern.MaxSteps ? part : throw Wrong($"needs more than {JsonPattern.MaxSteps} steps"));

    private static PatternStep Split(int next, int other) => new(PatternOp.Split, Next: next, Other: other);

    private static PatternStep Jump(int next) => Split(next, next);

    private List<PatternStep> ReadChoice(int depth)
    {
        if (depth > MaxDepth)
        {
            throw Wrong($"has more than {MaxDepth} groups within each other");
        }

        var choices = new List<List<PatternStep>> { ReadSequence(depth) };
        while (Takes('|'))
        {
            choices.Add(ReadSequence(depth));
        }

        var steps = choices[^1];
        foreach (var choice in Enumerable.Reverse(choices).Skip(1))
        {
            steps = Join([Split(1, choice.Count + 2)], choice, [Jump(steps.Count + 1)], steps);
        }

        return steps;
    }

    private List<PatternStep> ReadSequence(int depth)
    {
        var steps = new List<PatternStep>();
        while (_next < _letters.Length && !Sees('|') && !Sees(')'))
        {
            Add(steps, Takes('^') ? [new(PatternOp.Start)] : Takes('$') ? [new(PatternOp.End)] : Repeat(ReadItem(depth)));
        }

        return steps;
    }

    private List<PatternStep> ReadItem(int depth)
    {
        switch (Take())
        {
            case '(':
                if (Takes('?') && !Takes(':'))
                {
                    throw Wrong("looks around or names a group, which is not supported");
                }

                var group = ReadChoice(depth + 1);
                return Takes(')') ? group : throw Wrong("lacks a ')'");
            case '[':
                return Letter(ReadClass());
            case '\\':
                return Letter(ReadEscape());
            case '.':
                return Letter(AllBut(LineEnds));
            case '*' or '+' or '?' or '{' or '}' or ']':
                throw Wrong($"has '{(char)_letters[_next - 1]}' in the wrong place");
            case var letter:
                return Letter([new(letter, letter)]);
        }
    }

    private static List<PatternStep> Letter(LetterRange[] letters) => [new(PatternOp.Letter, letters)];

    private List<PatternStep> Repeat(List<PatternStep> item)
    {
        var (least, most) = (1, (int?)1);
        if (Takes('*'))
        {
            (least, most) = (0, null);
        }
        else if (Takes('+'))
        {
            (least, most) = (1, null);
        }
        else if (Takes('?'))
        {
            (least, most) = (0, 1);
        }
        else if (Takes('{'))
        {
            least = ReadNumber();
            most = !Takes(',') ? least : Sees('}') ? null : ReadNumber();
            if (!Takes('}') || most < least)
            {
                throw Wrong("has a wrong number of repetitions");
            }
        }
        else
        {
            return item;
        }

        // As few as possible, or as many: it is found all the same.
        Takes('?');
        List<PatternStep> optional = most is null ? [Split(1, item.Count + 2), .. item, Jump(-item.Count - 1)] : [Split(1, item.Count + 1), .. item];
        return Join([.. Enumerable.Repeat(item, least), .. Enumerable.Repeat(optional, most - least ?? 1)]);
    }

    private int ReadNumber()
    {
        var number = 0;
        for (var start = _next; _next < _letters.Length && _letters[_next] is >= '0' and <= '9'; _next++)
        {
            number = _next - start < 4 ? (number * 10) + _letters[_next] - '0' : throw Wrong($"needs more than {JsonPattern.MaxSteps} steps");
        }

        return _letters[_next - 1] is >= '0' and <= '9' ? number : throw Wrong("has a wrong number of repetitions");
    }

    private LetterRange[] ReadClass()
    {
        var isNegated = Takes('^');
        var letters = new List<LetterRange>();
        while (!Takes(']'))
        {
            var first = ReadClassItem();
            if (!Sees('-') || (_next + 1 < _letters.Length && _letters[_next + 1] == ']'))
            {
                letters.AddRange(first);
                continue;
            }

            Take();
            var last = ReadClassItem();
            letters.Add(first is [var from] && last is [var to] && from.From == from.To && to.From == to.To && from.From <= to.To
                ? new(from.From, to.To)
                : throw Wrong("has a wrong range of letters"));
        }

        return isNegated ? AllBut(letters) : [.. letters];
    }

    private LetterRange[] ReadClassItem() => Take() is var letter && letter == '\\' ? ReadEscape() : [new(letter, letter)];

    private LetterRange[] ReadEscape()
    {
        var letter = Take();
        switch (letter)
        {
            case 'd' or 'D':
                return letter == 'd' ? Digits : AllBut(Digits);
            case 'w' or 'W':
                return letter == 'w' ? WordLetters : AllBut(WordLetters);
            case 's' or 'S':
                return letter == 's' ? Spaces : AllBut(Spaces);
            case 'x' or 'u':
                letter = ReadHexadecimal(letter == 'x' ? 2 : 4);
                break;
            default:
                letter = letter switch
                {
                    't' => '\t', 'n' => '\n', 'v' => '\v', 'f' => '\f', 'r' => '\r',
                    < 128 when Syntax.Contains((char)letter, StringComparison.Ordinal) => letter,
                    _ => throw Wrong($"has '\\{new Rune(letter)}', which is not supported"),
                };
                break;
        }

        return [new(letter, letter)];
    }

    private int ReadHexadecimal(int digits)
    {
        var text = string.Concat(_letters.Skip(_next).Take(digits).Select(letter => new Rune(letter)));
        _next += digits;
        return text.Length == digits && int.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var letter) && Rune.IsValid(letter)
            ? letter
            : throw Wrong("has a wrong '\\x' or '\\u'");
    }

    private static LetterRange[] AllBut(IEnumerable<LetterRange> letters)
    {
        var others = new List<LetterRange>();
        var next = 0;
        foreach (var range in letters.OrderBy(range => range.From))
        {
            if (range.From > next)
            {
                others.Add(new(next, range.From - 1));
            }

            next = Math.Max(next, range.To + 1);
        }

        return next > MaxLetter ? [.. others] : [.. others, new(next, MaxLetter)];
    }
}
