using System.Buffers;
using System.Net.ServerSentEvents;
using Microsoft.AspNetCore.Http;

namespace Quicksilver.Api;

/// <summary>Writes server-sent events. The caller flushes the response, so that events which follow at once go out together.</summary>
internal static class ServerEvents
{
    /// <summary>A comment, which <see cref="SseFormatter"/> cannot write.</summary>
    public static ReadOnlySpan<byte> Heartbeat => ":\n\n"u8;

    /// <summary>Returns the number of bytes.</summary>
    /// <param name="name">Null for an event without a name.</param>
    public static async ValueTask<long> WriteAsync(
        HttpResponse response, Action<IBufferWriter<byte>> writeData, string? name = null, string? id = null)
    {
        // The body as a stream would flush each event, and the formatter would keep its buffers while it waits for a slow client.
        using var formatted = new MemoryStream();
        SseItem<Action<IBufferWriter<byte>>>[] one = [new(writeData, name) { EventId = id }];
        await SseFormatter.WriteAsync(one.ToAsyncEnumerable(), formatted, static (item, output) => item.Data(output)).ConfigureAwait(false);
        response.BodyWriter.Write(formatted.GetBuffer().AsSpan(0, (int)formatted.Length));
        return formatted.Length;
    }
}
