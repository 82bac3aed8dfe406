using System.Buffers;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>Watches over HTTP: a line of JSON for each event, or server-sent events for a browser that asks for them.</summary>
internal sealed class WatchStreams(IApiClients node, AnswerMemory memory, IHostApplicationLifetime host, TimeProvider time)
{
    /// <summary>Events that follow at once go out together, up to this much: a client that reads slowly must not fill the memory.</summary>
    private const int MaxUnsentBytes = 64 * 1024;

    private int _open;

    public async Task RunAsync(HttpContext context, Parameters parameters, string keyspace, IQuicksilverClient client)
    {
        try
        {
            if (Interlocked.Increment(ref _open) > (node as IWatchedNode)?.MaxWatches / 2 && IsSecond(context.Request))
            {
                throw new QuicksilverException(QuicksilverErrorCode.Overloaded, "The node keeps its remaining watches for readers that have none.");
            }

            await StreamAsync(context, parameters, keyspace, client).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _open);
        }
    }

    /// <summary>True for the watch of a reader that has another one.</summary>
    public static bool IsSecond(HttpRequest request) => request.Headers[WatchHeaders.Stream] == WatchHeaders.Second;

    private async Task StreamAsync(HttpContext context, Parameters parameters, string keyspace, IQuicksilverClient client)
    {
        // Browsers continue by themselves, with this header, and repeat the address with the cursor that they began at.
        var first = parameters.Text("cursor");
        var isInitial = parameters.Flag("initial");
        if (isInitial && !string.IsNullOrEmpty(first))
        {
            throw new BadRequestException("A watch cannot both load the initial state and resume after a cursor. Leave out 'initial' or 'cursor'.");
        }

        var from = Parameters.ReadCursor(parameters.Header("Last-Event-ID") is { Length: > 0 } last ? last : first);
        var options = new WatchOptions
        {
            Prefixes = Parameters.ReadPrefixes(parameters.All("prefix")), From = from, WithInitialState = isInitial && from is null,
            WithAuthors = parameters.Flag("authors"), WithLargeValues = false,
            Trouble = isInitial && from is null ? RefuseUntilStarted(context) : null,
        };
        var wantsStaleness = parameters.Flag("stale");
        parameters.ThrowIfUnknown();
        node.OnWatch(context);
        var isForBrowsers = HttpRules.WantsEvents(context.Request);
        wantsStaleness |= !isForBrowsers && context.Request.Headers.ContainsKey(WatchHeaders.Stream);
        var described = wantsStaleness ? node as IWatchedNode : null;
        var unready = new UnreadyWatch(node as IWatchedNode, context, time);
        if (described is not null)
        {
            context.Response.Headers[WatchHeaders.Node] = described.Name;
            context.Response.Headers[WatchHeaders.Region] = described.Region;
            context.Response.Headers[WatchHeaders.Paused] = described.IsPaused ? "true" : null;
        }

        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, host.ApplicationStopping);
        var watch = client.Keyspace(keyspace).WatchAsync(options, stop.Token);
        var events = Pulse.OfAsync(watch, Pulse.PeriodFor(context.Request), time, stop.Token).GetAsyncEnumerator(stop.Token);
        await using var closing = events.ConfigureAwait(false);
        try
        {
            for (var (unsent, hasEvent) = (0L, false); ;)
            {
                var next = events.MoveNextAsync();
                if (unsent >= MaxUnsentBytes || (unsent > 0 && !next.IsCompleted))
                {
                    await context.Response.BodyWriter.FlushAsync(stop.Token).ConfigureAwait(false);
                    unsent = 0;
                }

                if (!await next.ConfigureAwait(false))
                {
                    break;
                }

                await node.CheckAsync(context).ConfigureAwait(false);

                using var share = memory.Take(events.Current);

                // Not before: whoever cannot watch hears it as an error, not as the end of a stream.
                if (!await StartAsync(context, isForBrowsers).ConfigureAwait(false))
                {
                    return;
                }

                var (output, told) = (context.Response.BodyWriter, events.Current);
                var why = told is null ? described?.FindStaleness(context) : null;
                unsent += told is null && why is null ? WritePulse(output, isForBrowsers, hasEvent)
                    : isForBrowsers ? await WriteEventAsync(context.Response, told, why).ConfigureAwait(false)
                    : WriteLine(output, told, why);
                hasEvent |= told is not null;
                if (unready.MustEndAfter(told))
                {
                    await output.FlushAsync(stop.Token).ConfigureAwait(false);
                    return;
                }

                if (share is not null)
                {
                    // Before the next page is read: a client that reads slowly holds one page, which is counted.
                    await output.FlushAsync(stop.Token).ConfigureAwait(false);
                    unsent = 0;
                }
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The client left, or the node stops: another one continues after the last cursor.
            if (!context.Response.HasStarted)
            {
                throw new QuicksilverException(QuicksilverErrorCode.Unavailable, "The node is shutting down. Continue the watch at another one.");
            }
        }
    }

    /// <summary>
    /// For a watch that loads the initial state. If the node cannot supply the first page, the caller gets that error, so that it
    /// can use another node or its own cache. Once the response has started, the watch waits.
    /// </summary>
    public static Action<QuicksilverException> RefuseUntilStarted(HttpContext context) => trouble =>
    {
        if (trouble.Code == QuicksilverErrorCode.Unavailable && !context.Response.HasStarted)
        {
            throw trouble;
        }
    };

    /// <summary>False where the headers are all that is wanted.</summary>
    private static async ValueTask<bool> StartAsync(HttpContext context, bool isForBrowsers)
    {
        if (!context.Response.HasStarted)
        {
            context.Response.ContentType = isForBrowsers ? HttpRules.Events : "application/x-ndjson";
            context.Response.Headers.CacheControl = "no-store";

            // A proxy that gathers responses, as nginx does, would hold the events back.
            context.Response.Headers["X-Accel-Buffering"] = "no";

            // From here on an error breaks the stream, and is not written behind events that wait to be sent.
            await context.Response.StartAsync(context.RequestAborted).ConfigureAwait(false);
        }

        return !HttpMethods.IsHead(context.Request.Method);
    }

    /// <summary>An empty line before the first ID makes some clients forget the one that they came with.</summary>
    private static long WritePulse(IBufferWriter<byte> output, bool isForBrowsers, bool hasEvent)
    {
        var pulse = !isForBrowsers ? "\n"u8 : hasEvent ? ServerEvents.Heartbeat : ":\n"u8;
        output.Write(pulse);
        return pulse.Length;
    }

    /// <summary>An event of the initial load has no ID: a browser that reconnects during the load starts it again.</summary>
    private static ValueTask<long> WriteEventAsync(HttpResponse response, WatchEvent? told, string? staleness) => ServerEvents.WriteAsync(
        response, output => WriteJson(output, told, staleness), name: told is null ? "stale" : null,
        id: told is null || told.Cursor == default ? null : told.Cursor.ToString());

    private static long WriteLine(IBufferWriter<byte> output, WatchEvent? told, string? staleness)
    {
        var written = WriteJson(output, told, staleness);
        output.Write("\n"u8);
        return written + 1;
    }

    /// <summary>Writes the event, or without one why the node is stale. Returns the number of bytes.</summary>
    private static long WriteJson(IBufferWriter<byte> output, WatchEvent? told, string? staleness)
    {
        using var json = new Utf8JsonWriter(output, JsonBytes.Options);
        json.WriteStartObject();
        if (told is null)
        {
            json.WriteString(WatchHeaders.StaleField, staleness);
        }
        else
        {
            JsonAnswers.Write(json, told);
        }

        json.WriteEndObject();
        json.Flush();
        return json.BytesCommitted;
    }
}
