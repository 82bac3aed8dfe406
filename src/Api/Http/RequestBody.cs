using System.Buffers;
using System.Text;
using System.Text.Unicode;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Net.Http.Headers;
using Quicksilver.Core;

namespace Quicksilver.Api;

/// <summary>
/// The body of a request, as its headers say that it is meant. Invariant: a body is understood or refused with <see cref="BadRequestException"/>; none is
/// dropped, and no wrapping is taken for its content.
/// </summary>
internal static class RequestBody
{
    /// <summary>Enough for what libraries send where they have nothing to send.</summary>
    private const int MaxEmptyBytes = 32;

    /// <summary>The server reads so much of a body that is refused. Beyond its limit it closes the connection, and the sender may miss the answer.</summary>
    private const int MinServerBytes = 1024 * 1024;

    /// <summary>All of it. One that is too large ends in 413, before memory is taken for it.</summary>
    /// <param name="max">Bytes, after decoding.</param>
    public static async Task<ReadOnlyMemory<byte>> ReadAsync(HttpContext context, int max)
    {
        if (IsGzip(context))
        {
            var body = Open(context, max);
            await using var closing = body.ConfigureAwait(false);
            return await ReadStartAsync(body, max + 1, context.RequestAborted).ConfigureAwait(false);
        }

        Limit(context, max);
        var reader = context.Request.BodyReader;
        while (true)
        {
            var read = await reader.ReadAsync(context.RequestAborted).ConfigureAwait(false);
            if (read.Buffer.Length > max)
            {
                // The server reads the rest then, and keeps the connection, on which the next request may be already.
                reader.AdvanceTo(read.Buffer.End);
                throw TooLarge($"more than {max} bytes", max);
            }

            if (read.IsCompleted)
            {
                var body = read.Buffer.ToArray();
                reader.AdvanceTo(read.Buffer.End);
                return body;
            }

            reader.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }
    }

    /// <summary>For one that should not be in memory as a whole. The caller disposes it.</summary>
    /// <param name="max">Bytes, after decoding. The caller counts those of a body that is neither encoded nor says its length.</param>
    public static Stream Open(HttpContext context, int max)
    {
        var isGzip = IsGzip(context);
        Limit(context, max);
        return isGzip ? new GzipBody(context.Request.Body, max) : new Plain(context.Request);
    }

    /// <summary>The first bytes of a stream; fewer than asked for only where it has ended.</summary>
    public static async Task<ReadOnlyMemory<byte>> ReadStartAsync(Stream body, int count, CancellationToken cancellation)
    {
        var bytes = new ArrayBufferWriter<byte>();
        while (bytes.WrittenCount < count)
        {
            var room = bytes.GetMemory();
            var read = await body.ReadAsync(room[..Math.Min(room.Length, count - bytes.WrittenCount)], cancellation).ConfigureAwait(false);
            if (read == 0)
            {
                break;
            }

            bytes.Advance(read);
        }

        return bytes.WrittenMemory;
    }

    /// <summary>JSON as UTF-8 without a byte order mark.</summary>
    public static async Task<ReadOnlyMemory<byte>> ReadJsonAsync(HttpContext context, int max) =>
        ToUtf8(await ReadAsync(context, max).ConfigureAwait(false), context.Request.ContentType);

    private static ReadOnlyMemory<byte> ToUtf8(ReadOnlyMemory<byte> body, string? type)
    {
        // Whatever the charset says: libraries name ISO-8859-1 by default, and real text in such a charset is hardly ever valid UTF-8.
        if (Utf8.IsValid(body.Span) && !body.Span.Contains((byte)0))
        {
            return body.Span.StartsWith(Encoding.UTF8.Preamble) ? body[Encoding.UTF8.Preamble.Length..] : body;
        }

        var encoding = TextFile.MarkedEncodingOf(body.Span)
            ?? EncodingOf(MediaTypeHeaderValue.TryParse(type, out var parsed) && parsed.Charset.Length > 0
                ? HeaderUtilities.RemoveQuotes(parsed.Charset).ToString()
                : "utf-8");
        try
        {
            if (encoding.GetString(body.Span) is var text && !text.Contains('\0'))
            {
                return Encoding.UTF8.GetBytes(text.TrimStart('\uFEFF'));
            }
        }
        catch (DecoderFallbackException)
        {
            // The same advice as for zeros, which no JSON has.
        }

        throw new BadRequestException($"The body is not text in {encoding.WebName}. Send it as UTF-8, or name its charset in Content-Type.");
    }

    private static Encoding EncodingOf(string name)
    {
        try
        {
            return CodePagesEncodingProvider.Instance.GetEncoding(name, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback)
                ?? Encoding.GetEncoding(name, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            throw new BadRequestException($"The charset '{name}' is not supported. Send the body as UTF-8.", StatusCodes.Status415UnsupportedMediaType);
        }
    }

    /// <summary>For a request that takes no body. An empty object counts as none: some libraries cannot send less.</summary>
    /// <param name="advice">What the sender may have wanted, as a sentence.</param>
    public static async ValueTask ThrowIfAnyAsync(HttpContext context, string advice = "Send it without one.")
    {
        if (context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: false })
        {
            return;
        }

        try
        {
            if (Encoding.UTF8.GetString((await ReadJsonAsync(context, MaxEmptyBytes).ConfigureAwait(false)).Span).Trim() is "" or "{}" or "null" or "\"\"")
            {
                return;
            }
        }
        catch (Exception e) when (e is BadRequestException or BadHttpRequestException { StatusCode: StatusCodes.Status413PayloadTooLarge })
        {
            // Whatever else is wrong with it, it should not be there.
        }

        throw new BadRequestException($"This request takes no body, and it has one. {advice}");
    }

    /// <summary>Throws for every other wrapping.</summary>
    public static bool IsGzip(HttpContext context)
    {
        var headers = context.Request.Headers;
        if (context.Request.ContentLength == 0)
        {
            return false;
        }

        // The server removes the chunks, and would leave any other coding in place.
        if (headers.TransferEncoding.Count > 0 && Codings(headers.TransferEncoding.ToString()) is not ["chunked"])
        {
            throw new BadRequestException("Transfer-Encoding can only be 'chunked'. To compress a body, use 'Content-Encoding: gzip'.", StatusCodes.Status501NotImplemented);
        }

        if (context.Request.ContentType?.StartsWith("multipart/form-data", StringComparison.OrdinalIgnoreCase) == true)
        {
            throw new BadRequestException(
                "The body is a form (multipart/form-data). Send the content itself as the body: with curl, -T FILE or --data-binary @FILE instead of -F.", StatusCodes.Status415UnsupportedMediaType);
        }

        switch (headers.ContentEncoding.Count == 0 ? [] : Codings(headers.ContentEncoding.ToString()))
        {
            case []:
                return false;
            case ["gzip" or "x-gzip"]:
                return true;
            default:
                context.Response.Headers.AcceptEncoding = "gzip";
                throw new BadRequestException(
                    $"Content-Encoding '{headers.ContentEncoding}' is not supported. Use gzip, or leave the header out to store the bytes as they are.", StatusCodes.Status415UnsupportedMediaType);
        }
    }

    /// <summary>Without those that change nothing. Many programs name their charset here.</summary>
    private static string[] Codings(string header) =>
    [
        .. header.ToLowerInvariant().Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Where(static coding => coding is not ("identity" or "none" or "binary" or "utf-8" or "utf8" or "us-ascii" or "iso-8859-1")),
    ];

    private static void Limit(HttpContext context, int max)
    {
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            // It counts the frames of chunks too.
            limit.MaxRequestBodySize = Math.Max(2L * max, MinServerBytes);
        }

        if (context.Request.ContentLength > max)
        {
            throw TooLarge($"{context.Request.ContentLength} bytes", max);
        }
    }

    public static BadRequestException TooLarge(string size, int max) => new($"The body has {size}; the limit is {max}.", StatusCodes.Status413PayloadTooLarge);

    /// <summary>With what its header says of its length: so a node can refuse at once what the hub does not take.</summary>
    private sealed class Plain(HttpRequest request) : ForwardStream
    {
        public override long? KnownLength => request.ContentLength;

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => request.Body.ReadAsync(buffer, cancellationToken);
    }
}
