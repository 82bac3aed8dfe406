using System.Text;
using System.Text.Unicode;
using Quicksilver.Core;

namespace Quicksilver.Cli.Import;

/// <summary>
/// Gives text in a single-byte encoding as UTF-8, unless it is UTF-8 already: the source of a nightly file can change its encoding.
/// That is decided at the first letter outside of ASCII, so a pipe does not wait for such a letter.
/// </summary>
internal sealed class SingleByteText(HeadStream file, Encoding named) : ForwardStream
{
    private const int MaxLookBytes = 16 << 20;

    private Stream? _rest;

    /// <summary>True for a single-byte encoding that includes ASCII.</summary>
    public static bool Reads(Encoding encoding)
    {
        byte[] ascii = [.. Enumerable.Range(0, 128).Select(code => (byte)code)];
        return encoding.IsSingleByte && Ascii.Equals(ascii, encoding.GetString(ascii));
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_rest is null && file is { Head: [], IsWhole: false })
        {
            await file.LookAsync(cancellationToken);
        }

        if (_rest is null && file.Head.IndexOfAnyExceptInRange((byte)0, (byte)127) is var other and not 0)
        {
            return await file.ReadAsync(other < 0 ? buffer : buffer[..Math.Min(other, buffer.Length)], cancellationToken);
        }

        _rest ??= await IsUtf8Async(cancellationToken) ? file : Encoding.CreateTranscodingStream(file, named, TextFile.StrictUtf8);
        return await _rest.ReadAsync(buffer, cancellationToken);
    }

    private async Task<bool> IsUtf8Async(CancellationToken cancellation)
    {
        while (!await file.LookWhileAsync(() => file.Head.Length < MaxLookBytes, TextInput.PipeWait, cancellation)
            && !file.Head.Contains((byte)'\n'))
        {
            await file.LookAsync(cancellation);
        }

        return !Letters().IsEmpty && Utf8.IsValid(Letters());
    }

    /// <summary>The head without a last letter, which may be incomplete.</summary>
    private ReadOnlySpan<byte> Letters() =>
        file.IsWhole ? file.Head : file.Head[..(file.Head.LastIndexOfAnyInRange((byte)0, (byte)127) + 1)];
}
