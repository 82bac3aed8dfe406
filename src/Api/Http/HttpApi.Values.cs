using Microsoft.AspNetCore.Http;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <content>Values as bodies, which may be longer than what a node should have in memory for a request.</content>
internal sealed partial class HttpApi
{
    /// <summary>Writes a value, or the range of it that the request asks for.</summary>
    private static async Task WriteValueAsync(HttpContext context, Parameters parameters, Entry entry)
    {
        var response = context.Response;
        response.Headers.AcceptRanges = "bytes";
        ByteRange? range = null;

        // A range of a value that has changed since would be put behind the beginning of the old one.
        if (context.Request.Method == "GET" && parameters.Header("Range") is { } asked
            && (parameters.Header("If-Range") is not { } tag || tag == EntityTag.Of(entry).ToString()))
        {
            range = ByteRange.Parse(asked, entry.Length, out var isPossible);
            if (!isPossible)
            {
                response.Headers.ContentRange = $"bytes */{entry.Length}";
                await WriteAsync(context, new(StatusCodes.Status416RangeNotSatisfiable, Grpc.Core.StatusCode.OutOfRange, nameof(QuicksilverErrorCode.InvalidRequest), $"The value has {entry.Length} bytes, and none in this range."))
                    .ConfigureAwait(false);
                return;
            }
        }

        if (range is { } some)
        {
            response.StatusCode = StatusCodes.Status206PartialContent;
            response.Headers.ContentRange = $"bytes {some.Start}-{some.Start + some.Length - 1}/{entry.Length}";
        }

        response.ContentType = "application/octet-stream";
        response.ContentLength = range?.Length ?? entry.Length;
        if (context.Request.Method != "GET")
        {
            return;
        }

        if (!entry.IsLeftOut)
        {
            await response.BodyWriter.WriteAsync(range is { } part ? entry.Value.Slice((int)part.Start, (int)part.Length) : entry.Value, context.RequestAborted).ConfigureAwait(false);
            return;
        }

        var value = entry.OpenRead(range?.Start ?? 0, range?.Length);
        await using var closing = value.ConfigureAwait(false);
        await value.CopyToAsync(response.Body, context.RequestAborted).ConfigureAwait(false);
    }

    /// <summary>Sets a key to the body of a request. One that fits a row is read before anything is done, as it costs little.</summary>
    /// <param name="condition">Null where the options have all of it.</param>
    private static async Task<CommitResult> PutBodyAsync(HttpContext context, IQuicksilverClient client, IKeyspace keyspace, Key key, WriteOptions options, TagCondition? condition)
    {
        if (condition is null && context.Request.ContentLength <= Limits.MaxValueBytes && !RequestBody.IsGzip(context))
        {
            return await keyspace.PutAsync(key, await RequestBody.ReadAsync(context, Limits.MaxValueBytes).ConfigureAwait(false), options, context.RequestAborted).ConfigureAwait(false);
        }

        try
        {
            var body = RequestBody.Open(context, Limits.MaxLargeValueBytes);
            await using var closing = body.ConfigureAwait(false);
            return condition is null
                ? await keyspace.PutAsync(key, body, options, context.RequestAborted).ConfigureAwait(false)
                : await condition.PutAsync(client, keyspace, key, body, options, context.RequestAborted).ConfigureAwait(false);
        }
        catch (ValueTooLongException)
        {
            throw RequestBody.TooLarge($"more than {Limits.MaxLargeValueBytes} bytes", Limits.MaxLargeValueBytes);
        }
    }
}
