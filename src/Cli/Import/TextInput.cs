using System.IO.Compression;
using System.Text;
using Quicksilver.Model;

namespace Quicksilver.Cli.Import;

/// <summary>
/// Looks at the first bytes of what is imported, once, and gives it as UTF-8 without a mark: gzip is unpacked, UTF-16 and UTF-32 are converted, as
/// Windows PowerShell and editors write them. What is neither text nor gzip is refused by its name.
/// </summary>
internal static class TextInput
{
    private static readonly (byte[] Mark, string Name, string Tool)[] Packed =
    [
        ([0x28, 0xB5, 0x2F, 0xFD], "compressed with zstd", "zstd -dc"), ([0xFD, (byte)'7', (byte)'z', (byte)'X', (byte)'Z'], "compressed with xz", "xz -dc"),
        ([.. "BZh"u8], "compressed with bzip2", "bzip2 -dc"), ([.. "PK\u0003\u0004"u8], "a zip archive", "unzip -p"),
    ];

    /// <summary>Or the runtime takes a gzip file that was cut for a whole one.</summary>
    static TextInput() => AppContext.SetSwitch("System.IO.Compression.UseStrictValidation", true);

    /// <summary>Throws <see cref="InvalidDataException"/> where it cannot be text.</summary>
    public static async Task<HeadStream> OpenAsync(Stream input, CancellationToken cancellation)
    {
        var head = await LookAsync(input, cancellation);
        if (head.Head.StartsWith((ReadOnlySpan<byte>)[0x1F, 0x8B]))
        {
            head = await LookAsync(new GZipStream(head, CompressionMode.Decompress), cancellation);
        }

        foreach (var (mark, name, tool) in Packed)
        {
            if (head.Head.StartsWith(mark))
            {
                throw new InvalidDataException($"The file is {name}. Nothing was imported. Unpack it first: {tool} FILE | qs import KEYSPACE -");
            }
        }

        if (TextFile.EncodingOf(head.Head) is not var (encoding, markBytes))
        {
            throw new InvalidDataException("The file is binary, not text. Nothing was imported. Import reads what export wrote: one JSON object per line.");
        }

        head.Skip(markBytes);
        return encoding is null ? head : await LookAsync(Encoding.CreateTranscodingStream(head, encoding, new UTF8Encoding(false)), cancellation);
    }

    private static async Task<HeadStream> LookAsync(Stream stream, CancellationToken cancellation)
    {
        var head = new HeadStream(stream);
        while (head.Head.Length < 4 && await head.LookAsync(cancellation))
        {
        }

        return head;
    }
}
