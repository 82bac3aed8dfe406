using System.Text;
using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Recognises the keys that a prefix includes by accident, such as <c>tenant/10/a</c> if the prefix is <c>tenant/1</c>. The input shows
/// what is meant: if one of its keys continues the last word of the prefix, as <c>sku17</c> does for <c>sku</c>, there are no neighbours.
/// </summary>
internal sealed class PrefixNeighbours(ReadOnlyMemory<byte> prefix)
{
    /// <summary>What follows the prefix in the keys of the input.</summary>
    private readonly List<byte[]> _separators = [];
    private bool _endsWithName = prefix.Span is [.., var last] && IsOfWord(last);

    /// <summary>These separate the parts of a key, but also occur within names, such as shop-eu or shop.com.au.</summary>
    private static ReadOnlySpan<byte> Joiners => "-_. "u8;

    public void AddInput(Key key)
    {
        var rest = key.Span[prefix.Length..];
        if (_endsWithName && !rest.IsEmpty && !IsOfInput(SeparatorOf(rest)))
        {
            _endsWithName = !IsOfWord(rest[0]);
            _separators.Add(SeparatorOf(rest).ToArray());
        }
    }

    /// <summary>For a key with the prefix, after the whole input was added.</summary>
    public bool Include(Key key)
    {
        var rest = key.Span[prefix.Length..];
        if (!_endsWithName || rest.IsEmpty)
        {
            return false;
        }

        if (!Joiners.Contains(rest[0]))
        {
            // Beside shop.com/a, the key shop.com:8443/a has a longer name. No name continues with a slash.
            return IsOfWord(rest[0]) || (rest[0] != '/' && _separators.Count > 0 && !IsOfInput(rest[..1]));
        }

        // Beside shop.json and shop/a, the key shop.eu/a still has a longer name.
        return !IsOfInput(SeparatorOf(rest))
            || _separators.Exists(other => !Joiners.Contains(other[0]) && key.Span[prefix.Length..].Contains(other[0]));
    }

    /// <summary>Throws <see cref="ArgumentException"/> if a key that would be deleted is a neighbour.</summary>
    public void ThrowIfIncluded(Key key)
    {
        if (Include(key))
        {
            var text = Encoding.UTF8.GetString(prefix.Span);
            var separator = _separators is [var first, ..] ? Encoding.ASCII.GetString(first) : "/";
            throw new ArgumentException(
                $"The prefix '{text}' also includes '{key}', which has a longer name and would be deleted. No key was deleted. "
                + $"End the prefix with a separator, as in '{text}{separator}'. If such keys are meant, delete them first.");
        }
    }

    private bool IsOfInput(ReadOnlySpan<byte> separator)
    {
        foreach (var known in _separators)
        {
            if (separator.SequenceEqual(known))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>A doubled joiner, as in app__port, is a separator of its own.</summary>
    private static ReadOnlySpan<byte> SeparatorOf(ReadOnlySpan<byte> rest) =>
        rest is [var first, var second, ..] && first == second && Joiners.Contains(first) ? rest[..2] : rest[..1];

    public static bool IsOfName(byte letter) => IsOfWord(letter) || Joiners.Contains(letter);

    public static bool IsOfWord(byte letter) => letter > 127 || char.IsAsciiLetterOrDigit((char)letter);
}
