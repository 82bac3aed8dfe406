using System.Globalization;
using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>Steps that may still be copied while the patterns of one schema are read: "(a{999}){0}" takes time and leaves no step.</summary>
internal sealed class PatternBudget(int steps)
{
    public long Left { get; set; } = steps;
}

/// <summary>
/// Reads a regular expression of ECMA-262 (with the flag <c>u</c>, as schemas have them) without backreferences and Unicode properties. Throws
/// <see cref="FormatException"/> for anything else. Only for a <see cref="FullSchema"/> it reads lookaround, named groups, and the punctuation that
/// annex B takes literally.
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
    private readonly PatternBudget? _budget;
    private readonly List<PatternLook> _looks = [];
    private int _next;

    // Within a lookahead, whose steps are followed from the end of the text.
    private bool _isBackward;

    private PatternReader(string pattern, PatternBudget? budget) =>
        (_pattern, _letters, _budget) = (pattern, [.. pattern.EnumerateRunes().Select(rune => rune.Value)], budget);

    private bool IsFull => _budget is not null;

    private int MaxSteps => IsFull ? JsonPattern.MaxFullSteps : JsonPattern.MaxSteps;

    /// <param name="budget">Of a <see cref="FullSchema"/>; null for the patterns of feature level 3.</param>
    public static JsonPattern Read(string pattern, PatternBudget? budget = null)
    {
        var reader = new PatternReader(pattern, budget);
        var steps = reader.ReadChoice(0);
        return reader._next == reader._letters.Length ? new([.. steps, new(PatternOp.Found)], [.. reader._looks]) : throw reader.Wrong("has one ')' too many");
    }

    private FormatException Wrong(string what) => new($"the pattern '{Names.Shown(_pattern)}' in the schema {what}");

    private bool Sees(char letter) => _next < _letters.Length && _letters[_next] == letter;

    /// <summary>A letter that is still to be read; -1 after the end.</summary>
    private int Peek(int ahead = 0) => _next + ahead < _letters.Length ? _letters[_next + ahead] : -1;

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

    private void Add(List<PatternStep> steps, IReadOnlyList<PatternStep> part)
    {
        if (_budget is not null && (_budget.Left -= 1 + part.Count) < 0)
        {
            throw new FormatException("the patterns of the schema have too many repetitions together");
        }

        steps.AddRange(steps.Count + part.Count < MaxSteps ? part : throw Wrong($"needs more than {MaxSteps} steps"));
    }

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

        var length = choices.Sum(choice => choice.Count + 2) - 2;
        var steps = new List<PatternStep>();
        foreach (var choice in choices.SkipLast(1))
        {
            Add(steps, [Split(1, choice.Count + 2), .. choice, Jump(length - steps.Count - choice.Count - 1)]);
        }

        Add(steps, choices[^1]);
        return steps;
    }

    private List<PatternStep> ReadSequence(int depth)
    {
        var steps = new List<PatternStep>();
        var items = new Stack<List<PatternStep>>();
        while (_next < _letters.Length && !Sees('|') && !Sees(')'))
        {
            items.Push(Takes('^') ? [new(PatternOp.Start)] : Takes('$') ? [new(PatternOp.End)] : Repeat(ReadItem(depth)));
            Add(steps, items.Peek());
        }

        return _isBackward ? [.. items.SelectMany(item => item)] : steps;
    }

    private List<PatternStep> ReadItem(int depth)
    {
        switch (Take())
        {
            case '(':
                return !Takes('?') || Takes(':') ? ReadGroup(depth)
                    : IsFull ? ReadSpecialGroup(depth)
                    : throw Wrong("looks around or names a group, which is not supported");
            case '[':
                return Letter(ReadClass());
            case '\\' when IsFull && Peek() is 'b' or 'B':
                return Look(new(null, false), isNegated: Take() == 'B');
            case '\\':
                return Letter(ReadEscape());
            case '.':
                return Letter(AllBut(LineEnds));
            case '}' or ']' when IsFull:
            case '{' when IsFull && !IsRepetition(Peek()):
                return Letter([new(_letters[_next - 1], _letters[_next - 1])]);
            case '*' or '+' or '?' or '{' or '}' or ']':
                throw Wrong($"has '{(char)_letters[_next - 1]}' in the wrong place");
            case var letter:
                return Letter([new(letter, letter)]);
        }
    }

    /// <summary>Whether a '{' before this letter starts a repetition. Engines disagree on "{,2}", so that is one, and is refused.</summary>
    private static bool IsRepetition(int letter) => letter is ',' or (>= '0' and <= '9');

    private List<PatternStep> ReadGroup(int depth)
    {
        var group = ReadChoice(depth + 1);
        return Takes(')') ? group : throw Wrong("lacks a ')'");
    }

    /// <summary>A lookahead, a lookbehind or a named group, after its "(?".</summary>
    private List<PatternStep> ReadSpecialGroup(int depth)
    {
        var isAhead = !Takes('<');
        if (Peek() is '=' or '!')
        {
            var (isNegated, wasBackward) = (Take() == '!', _isBackward);
            _isBackward = isAhead;
            var steps = ReadGroup(depth);
            _isBackward = wasBackward;
            return Look(new([.. steps, new(PatternOp.Found)], isAhead), isNegated);
        }

        var start = _next;
        while (Peek() is '$' or > 127 || JsonPattern.Includes(WordLetters, Peek()))
        {
            _next++;
        }

        return !isAhead && _next > start && Takes('>') ? ReadGroup(depth) : throw Wrong("has flags or an unknown kind of group after '(?', which is not supported");
    }

    private List<PatternStep> Look(PatternLook look, bool isNegated)
    {
        _looks.Add(look);
        return [new(isNegated ? PatternOp.LookNot : PatternOp.Look, Next: _looks.Count - 1)];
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
        else if ((!IsFull || IsRepetition(Peek(1))) && Takes('{'))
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
            number = _next - start < 4 ? (number * 10) + _letters[_next] - '0' : throw Wrong($"needs more than {MaxSteps} steps");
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
            if (IsFull && !(IsOneLetter(first) && IsOneLetter(last)))
            {
                // As in "[\w-.]": not a range.
                letters.AddRange([.. first, new('-', '-'), .. last]);
                continue;
            }

            letters.Add(first is [var from] && last is [var to] && from.From == from.To && to.From == to.To && from.From <= to.To
                ? new(from.From, to.To)
                : throw Wrong("has a wrong range of letters"));
        }

        return isNegated ? AllBut(letters) : [.. letters];
    }

    private static bool IsOneLetter(LetterRange[] letters) => letters is [var only] && only.From == only.To;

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
            case 'u' when IsFull:
                letter = ReadCodePoint();
                break;
            case 'c' when IsFull && Peek() is (>= 'a' and <= 'z') or (>= 'A' and <= 'Z'):
                letter = Take() % 32;
                break;
            case '0' when IsFull && !JsonPattern.Includes(Digits, Peek()):
            case 'b' when IsFull:
                letter = letter == 'b' ? '\b' : 0;
                break;
            case '_' or < '0' or (> '9' and < 'A') or (> 'Z' and < 'a') or > 'z' when IsFull:
                break;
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

    /// <summary>What follows "\u": digits in braces, four digits, or a surrogate pair.</summary>
    private int ReadCodePoint()
    {
        if (Takes('{'))
        {
            var digits = _letters.AsSpan(_next).IndexOf('}');
            var letter = digits is > 0 and <= 6 ? ReadHexadecimal(digits) : throw Wrong("has a wrong '\\x' or '\\u'");
            Take();
            return letter;
        }

        var unit = ReadHexadecimal(4);
        if (char.IsHighSurrogate((char)unit) && Peek() == '\\' && Peek(1) == 'u' && Peek(2) is 'd' or 'D' && Peek(3) is (>= 'c' and <= 'f') or (>= 'C' and <= 'F'))
        {
            _next += 2;
            return char.ConvertToUtf32((char)unit, (char)ReadHexadecimal(4));
        }

        return unit;
    }

    private int ReadHexadecimal(int digits)
    {
        var text = string.Concat(_letters.Skip(_next).Take(digits).Select(letter => new Rune(letter)));
        _next += digits;
        return text.Length == digits && int.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var letter)
            && (IsFull ? letter <= MaxLetter && text.All(char.IsAsciiHexDigit) : Rune.IsValid(letter))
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
