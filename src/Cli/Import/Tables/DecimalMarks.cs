using System.Buffers;
using System.Text.RegularExpressions;

namespace Quicksilver.Cli.Import;

/// <summary>
/// Collects what the cells of a column tell about its decimal mark. Readers reject <c>4,50</c>, so the only number that they could
/// misread is one like <c>1.299</c>.
/// </summary>
internal sealed partial class DecimalMarks
{
    /// <summary>No number of a table is longer.</summary>
    private const int MaxChars = 64;

    private static readonly SearchValues<char> s_ofNumbers = SearchValues.Create("0123456789.,+-eE '\u2019\u00A0\u202F");

    private bool _hasText;
    private bool _hasSureComma;
    private bool _hasSurePoint;

    /// <summary>The first row with a number like <c>4,50</c>; 0 if there is none.</summary>
    public long FirstComma { get; private set; }

    /// <summary>The first row with a number like <c>1.299</c>; 0 if there is none.</summary>
    public long FirstDoubtful { get; private set; }

    /// <summary>True if the column has only numbers, and a comma that cannot separate thousands.</summary>
    public bool HasDecimalCommas => _hasSureComma && !_hasText;

    /// <summary>True if each point in the column may separate thousands.</summary>
    public bool MayHaveThousands => FirstDoubtful > 0 && !_hasSurePoint;

    /// <summary>Rewrites a number that has a decimal comma. An empty cell stays empty. Returns null for other text.</summary>
    public static string? WithPoint(string cell)
    {
        var text = cell.Trim();
        return text.Length == 0 || (text.Length <= MaxChars && CommaNumber().IsMatch(text))
            ? string.Concat(text.Where(letter => char.IsAsciiLetterOrDigit(letter) || letter is ',' or '+' or '-')).Replace(',', '.')
            : null;
    }

    /// <summary>True for a number like <c>1.299</c>.</summary>
    public static bool IsDoubtful(ReadOnlySpan<char> text) => text is [_, .., '.', _, _, _] && Thousands().IsMatch(text);

    /// <summary>For a column whose mark the user has named.</summary>
    public void AddKnownComma() => _hasSureComma = true;

    /// <param name="isText">True if the file marks the cell as text. CSV must quote a comma, so that one counts anyway.</param>
    public void Add(string cell, long row, bool isText)
    {
        if (cell.Length > MaxChars || cell.AsSpan().ContainsAnyExcept(s_ofNumbers))
        {
            _hasText = true;
            return;
        }

        var text = cell.AsSpan().Trim();
        if (text.Contains(','))
        {
            var isNumber = CommaNumber().IsMatch(text);
            _hasText |= !isNumber;
            _hasSureComma = _hasSureComma || (isNumber && !Thousands().IsMatch(text));
            FirstComma = FirstComma == 0 && isNumber ? row : FirstComma;
        }
        else if (text.Contains('.'))
        {
            var isDoubtful = IsDoubtful(text);
            _hasSurePoint |= !isDoubtful && text.Count('.') == 1;
            FirstDoubtful = FirstDoubtful == 0 && isDoubtful && !isText ? row : FirstDoubtful;
        }
    }

    [GeneratedRegex(@"^[+-]?(?=,?[0-9])(?:[0-9]*|[1-9][0-9]{0,2}(?:[. '\u2019\u00A0\u202F][0-9]{3})+)(?:,[0-9]+)?(?:[eE][+-]?[0-9]+)?\z")]
    private static partial Regex CommaNumber();

    [GeneratedRegex(@"^[+-]?[1-9][0-9]{0,2}[.,][0-9]{3}\z")]
    private static partial Regex Thousands();
}
