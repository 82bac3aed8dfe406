using System.Buffers;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Api;

/// <summary>OFREP's server-sent events. They tell a provider to evaluate again, and contain no name or value of a flag.</summary>
internal sealed class FlagEvents(IHostApplicationLifetime host, TimeProvider time)
{
    /// <summary>A provider with a stream does not poll, and a time window opens without a write.</summary>
    private static readonly TimeSpan MaxSilence = TimeSpan.FromMinutes(1);

    /// <summary>How long a provider keeps the stream of a hidden tab. Over HTTP/1.1 it takes one of six connections.</summary>
    public const int HiddenTabSeconds = 5;

    /// <summary>After a stream that could not stay open, the browser connects again, and so polls.</summary>
    private const int PollMilliseconds = 3_000;

    private readonly BrowserStreams _browsers = new();

    public async Task RunAsync(HttpContext context, FlagCaller caller, FlagRoute route)
    {
        var isKept = _browsers.TryKeep(context);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, host.ApplicationStopping);
        var response = context.Response;
        Key[] prefixes = route.Prefixes.Contains("") ? [] : [.. route.Prefixes.Select(Key.From)];
        var options = new WatchOptions { Prefixes = prefixes, WithLargeValues = false };
        var watch = caller.Client.Keyspace(route.Keyspace).WatchAsync(options, stop.Token);
        var unready = new UnreadyWatch(context.RequestServices.GetService<IApiNode>() as IWatchedNode, context, time);
        long? told = null;
        try
        {
            await foreach (var next in Pulse.OfAsync(watch, Pulse.PeriodFor(context.Request), time, stop.Token).ConfigureAwait(false))
            {
                var rights = await caller.FindRightsAsync().ConfigureAwait(false);
                if (!response.HasStarted)
                {
                    response.ContentType = HttpRules.Events;
                    response.Headers["X-Accel-Buffering"] = "no";
                    if (HttpMethods.IsHead(context.Request.Method))
                    {
                        return;
                    }
                }

                // The first one covers what changed between the provider's evaluation and this request, or while it was disconnected.
                var isDue = told is not { } last || time.GetElapsedTime(last) >= MaxSilence || Affects(next, rights.Evaluates);
                told = isDue && (next is not null || told is not null) ? time.GetTimestamp() : told;

                if (isDue)
                {
                    // The provider sends the tag with its evaluation, which may reach a node that lags.
                    var json = $$"""{"type":"refetchEvaluation","etag":"{{caller.Client.Session}}"}""";
                    await ServerEvents.WriteAsync(response, output => Encoding.UTF8.GetBytes(json, output)).ConfigureAwait(false);
                }
                else
                {
                    response.BodyWriter.Write(ServerEvents.Heartbeat);
                }

                await response.BodyWriter.FlushAsync(stop.Token).ConfigureAwait(false);
                if (unready.MustEndAfter(next))
                {
                    return;
                }

                if (!isKept)
                {
                    await response.WriteAsync($"retry: {PollMilliseconds}\n\n", stop.Token).ConfigureAwait(false);
                    return;
                }
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            if (!response.HasStarted)
            {
                throw new QuicksilverException(QuicksilverErrorCode.Unavailable, "The node is shutting down. Use another one.");
            }
        }
    }

    private static bool Affects(WatchEvent? next, AccessScope scope) => next switch
    {
        null or WatchEvent.Progress => false,
        WatchEvent.Changed changed => changed.Changes.Any(change => change switch
        {
            Change.Put put => scope.Include(put.Key.Span),
            Change.Deleted deleted => scope.Include(deleted.Key.Span),
            Change.PrefixDeleted deleted => scope.Overlaps(deleted.Prefix.Span),
            _ => true,
        }),
        _ => true,
    };
}
