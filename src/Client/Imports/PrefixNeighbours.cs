using System.Text;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>
/// Recognises the keys that a prefix includes by accident, such as <c>tenant/10/a</c> if the prefix is <c>tenant/1</c>. The input shows
/// what is meant: if one of its keys continues the last word of the prefix, as <c>sku17</c> does for <c>sku</c>, there are no neighbours.
/// </summary>
internal sealed class PrefixNeighbours(ReadOnlyMemory<byte> prefix)
{
    /// <summary>The bytes that follow the prefix in the keys of the input.</summary>
    private byte[] _separators = [];
    private bool _endsWithName = prefix.Span is [.., var last] && IsOfWord(last);

    public void AddInput(Key key)
    {
        if (_endsWithName && key.Span[prefix.Length..] is [var next, ..] && !_separators.AsSpan().Contains(next))
        {
            _endsWithName = !IsOfWord(next);
            _separators = [.. _separators, next];
        }
    }

    /// <summary>For a key with the prefix, after the whole input was added.</summary>
    public bool Include(Key key)
    {
        if (!_endsWithName || key.Span[prefix.Length..] is not [var next, .. var rest] || _separators.AsSpan().Contains(next))
        {
            return false;
        }

        // Beside shop/a, the key shop-eu/a has a longer name, whereas shop.json belongs to the shop.
        return IsOfWord(next) || ("-_. "u8.Contains(next) && rest.ContainsAny(_separators));
    }

    /// <summary>Throws <see cref="ArgumentException"/> if a key that would be deleted is a neighbour.</summary>
    public void ThrowIfIncluded(Key key)
    {
        if (Include(key))
        {
            var text = Encoding.UTF8.GetString(prefix.Span);
            var separator = _separators is [var first, ..] ? (char)first : '/';
            throw new ArgumentException(
                $"The prefix '{text}' also includes '{key}', which has a longer name and would be deleted. No key was deleted. "
                + $"End the prefix with a separator, as in '{text}{separator}'. If such keys are meant, delete them first.");
        }
    }

    private static bool IsOfWord(byte letter) => letter > 127 || char.IsAsciiLetterOrDigit((char)letter);
}
