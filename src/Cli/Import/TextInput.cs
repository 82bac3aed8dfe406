using System.IO.Compression;
using System.Text;
using Quicksilver.Core;

namespace Quicksilver.Cli.Import;

/// <summary>
/// Gives what is imported as UTF-8 without a mark. It unpacks gzip, and converts the encoding that a byte-order mark or the user names.
/// What is neither text nor gzip is refused by its name.
/// </summary>
internal static class TextInput
{
    public const string EncodingAdvice = "name its encoding, as in --encoding windows-1252";

    /// <summary>How long a pipe may take to show more of its start, before that start is examined.</summary>
    public static readonly TimeSpan PipeWait = TimeSpan.FromMilliseconds(250);

    private static readonly (byte[] Mark, string Name, string Tool)[] Packed =
    [
        ([0x28, 0xB5, 0x2F, 0xFD], "compressed with zstd", "zstd -dc"), ([0xFD, (byte)'7', (byte)'z', (byte)'X', (byte)'Z'], "compressed with xz", "xz -dc"),
        ([.. "BZh"u8], "compressed with bzip2", "bzip2 -dc"), ([.. "PK\u0003\u0004"u8], "a zip archive", "unzip -p"),
    ];

    /// <summary>Or the runtime takes a gzip file that was cut for a whole one.</summary>
    static TextInput() => AppContext.SetSwitch("System.IO.Compression.UseStrictValidation", true);

    /// <summary>Throws <see cref="InvalidDataException"/> where it cannot be text.</summary>
    public static Task<HeadStream> OpenAsync(Stream input, CancellationToken cancellation) => OpenAsync(input, null, cancellation);

    /// <summary>A file is read to its end first, so that no part is imported of one that is in another encoding. A pipe cannot be.</summary>
    /// <param name="assumed">The encoding of a file without a byte-order mark; null for UTF-8.</param>
    public static async Task<HeadStream> OpenAsync(Stream input, Encoding? assumed, CancellationToken cancellation)
    {
        if (input.CanSeek)
        {
            var start = input.Position;
            await ThrowIfInvalidAsync(await DecodeAsync(input, assumed, cancellation), cancellation);
            input.Position = start;
        }

        return await DecodeAsync(input, assumed, cancellation);
    }

    private static async Task<HeadStream> DecodeAsync(Stream input, Encoding? assumed, CancellationToken cancellation)
    {
        var isPipe = !input.CanSeek;
        var head = await LookAsync(input, isPipe, cancellation);
        var isGzip = head.Head.StartsWith((ReadOnlySpan<byte>)[0x1F, 0x8B]);
        if (isGzip)
        {
            head = await LookAsync(new GZipStream(head, CompressionMode.Decompress), isPipe, cancellation);
        }

        if (IsWorkbook(head.Head))
        {
            throw new InvalidDataException("The file is a workbook. Nothing was imported. Save its sheet as 'CSV UTF-8', and import that.");
        }

        foreach (var (mark, name, tool) in Packed)
        {
            if (head.Head.StartsWith(mark))
            {
                throw new InvalidDataException($"The file is {name}. Nothing was imported. Unpack it first: {tool} FILE | qs import KEYSPACE -");
            }
        }

        var marked = TextFile.MarkedEncodingOf(head.Head);
        head.Skip(marked?.Preamble.Length ?? 0);
        try
        {
            head = (marked ?? assumed) switch
            {
                null or UTF8Encoding => head,
                var other when SingleByteText.Reads(other) => await LookAsync(new SingleByteText(head, other), isPipe, cancellation),
                var other => await LookAsync(Encoding.CreateTranscodingStream(head, other, TextFile.StrictUtf8), isPipe, cancellation),
            };
        }
        catch (DecoderFallbackException e)
        {
            throw Undecodable(e);
        }

        head.MayBeCut = isPipe && !isGzip;
        return marked is null && head.Head.Contains((byte)0)
            ? throw new InvalidDataException($"The file is {TextFile.NotText}. Save it as UTF-8 text. Nothing was imported. "
                + "To import UTF-16 as it is, add --encoding utf-16le or --encoding utf-16be")
            : head;
    }

    private static async Task ThrowIfInvalidAsync(Stream text, CancellationToken cancellation)
    {
        const int BufferBytes = 64 * 1024;
        var (bytes, letters) = (new byte[BufferBytes], new char[TextFile.StrictUtf8.GetMaxCharCount(BufferBytes)]);
        var decoder = TextFile.StrictUtf8.GetDecoder();
        for (var (line, read) = (1L, 1); read > 0; line += bytes.AsSpan(0, read).Count((byte)'\n'))
        {
            try
            {
                read = await text.ReadAsync(bytes, cancellation);
            }
            catch (DecoderFallbackException e)
            {
                throw Undecodable(e);
            }
            catch (InvalidDataException e)
            {
                throw new InvalidDataException("The file is truncated or corrupted gzip. Copy it again. Nothing was imported.", e);
            }

            try
            {
                _ = decoder.GetChars(bytes, 0, read, letters, 0, flush: read == 0);
            }
            catch (DecoderFallbackException e)
            {
                line += bytes.AsSpan(0, Math.Clamp(e.Index, 0, read)).Count((byte)'\n');
                throw new InvalidDataException(
                    $"Line {line} is not valid UTF-8 text. Save the file as UTF-8. Nothing was imported. "
                    + $"To import it as it is, {EncodingAdvice}", e);
            }
        }
    }

    private static InvalidDataException Undecodable(DecoderFallbackException cause) => new(
        "The file is truncated, or is not text in the encoding that was named for it. Save it as UTF-8. Nothing was imported. "
        + "A byte-order mark names the encoding, or else --encoding.", cause);

    /// <summary>By the names of the first files in the archives of Excel and LibreOffice.</summary>
    private static bool IsWorkbook(ReadOnlySpan<byte> head) => head.StartsWith("PK\u0003\u0004"u8)
        && (head.IndexOf("[Content_Types].xml"u8) > 0 || head.IndexOf("xl/"u8) > 0 || head.IndexOf("opendocument.spreadsheet"u8) > 0);

    private static async Task<HeadStream> LookAsync(Stream stream, bool isPipe, CancellationToken cancellation)
    {
        var head = new HeadStream(stream, isPipe);
        while (head.Head.Length < 4 && !head.Head.Contains((byte)'\n') && await head.LookAsync(cancellation))
        {
        }

        return head;
    }
}
