using Microsoft.AspNetCore.Http;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>Asks every region which revision of a key it serves now: is a change everywhere?</summary>
internal sealed class Everywhere(OverviewFeed feed, IClusterView view, ClusterClients clients, TimeProvider time) : IRoutes
{
    public IEnumerable<Route> Routes => [Route.Events("/api/everywhere/{keyspace}/{key}", AdminOperation.SeeCluster, AnswerAsync)];

    private const int MaxAtOnce = 10;

    /// <summary>How long a region may take to answer, with connecting.</summary>
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(5);

    /// <summary>How long regions that have answered wait to be compared with the hub.</summary>
    private static readonly TimeSpan HubPatience = TimeSpan.FromSeconds(2);

    /// <param name="Revision">That last changed the key; null where it does not exist, or did not answer.</param>
    private sealed record Answer(Revision? Revision, string? Problem);

    private async Task AnswerAsync(RouteCall call)
    {
        var key = call.Target.Key is { Length: > 0 } bytes ? Key.From(bytes) : throw RouteCall.NotFound();
        if (call.Context.Features.Get<CallerIdentity>() is not null)
        {
            // The answer tells whether the key exists, and since when, so a node must let the person read it.
            var client = await clients.OpenAsync(call.Context, null, writes: 0).ConfigureAwait(false);
            var options = ReadOptions.Eventual with { WithLargeValues = false };
            await client.Keyspace(call.First).GetAsync(key, options, call.Cancellation).ConfigureAwait(false);
        }

        await RunAsync(call.Context, call.First, key).ConfigureAwait(false);
    }

    /// <summary>Sends one event for each region as it answers, the hub's first.</summary>
    private async Task RunAsync(HttpContext context, string keyspace, Key key)
    {
        // A name that cannot be is the caller's to hear of, before anybody is asked.
        _ = KeyspaceName.Parse(keyspace);
        var cancellation = context.RequestAborted;
        var overview = await feed.FindAsync(cancellation).ConfigureAwait(false)
            ?? throw new QuicksilverException(QuicksilverErrorCode.Unavailable, "No region is known yet, because no gateway has answered.");
        var stream = new EventStream(context);
        Answer? ofHub = null;
        if (overview.Hub is { Region: var hub })
        {
            var asked = AskAsync(hub, keyspace, key, cancellation);
            await Task.WhenAny(asked, Task.Delay(HubPatience, time, cancellation)).ConfigureAwait(false);
            ofHub = asked.IsCompletedSuccessfully ? await asked.ConfigureAwait(false) : new(null, "It did not answer in time.");
            await WriteAsync(stream, hub, ofHub, ofHub).ConfigureAwait(false);
        }

        using var writing = new SemaphoreSlim(1);
        await Parallel.ForEachAsync(
            overview.Regions.Select(region => region.Region), new ParallelOptions { MaxDegreeOfParallelism = MaxAtOnce, CancellationToken = cancellation }, async (region, stop) =>
            {
                var answer = await AskAsync(region, keyspace, key, stop).ConfigureAwait(false);
                await writing.WaitAsync(stop).ConfigureAwait(false);
                try
                {
                    await WriteAsync(stream, region, answer, ofHub).ConfigureAwait(false);
                }
                finally
                {
                    writing.Release();
                }
            }).ConfigureAwait(false);
        await stream.EndAsync().ConfigureAwait(false);
    }

    private async Task<Answer> AskAsync(RegionName region, string keyspace, Key key, CancellationToken cancellation)
    {
        try
        {
            // Without its value. The first key with a prefix is the one that is all of it.
            var options = new ScanOptions { Prefix = key.Memory, PageSize = 1, Read = ReadOptions.Eventual };
            await using var client = view.Connect(region, Deadline);
            var page = await client.Keyspace(keyspace).ScanKeysPageAsync(options, default, cancellation).ConfigureAwait(false);
            return new(page.Rows is [var row, ..] && row.Key == key ? row.Revision : null, null);
        }
        catch (QuicksilverException e)
        {
            return new(null, e.Message);
        }
    }

    private static Task WriteAsync(EventStream stream, RegionName region, Answer answer, Answer? ofHub) => stream.WriteAsync(json =>
    {
        json.WriteString("region", region.Value);
        json.WriteFigure("revision", answer.Revision?.Value);
        if (answer.Problem is not null || ofHub is null or { Problem: not null })
        {
            json.WriteNull("sameAsHub");
        }
        else
        {
            json.WriteBoolean("sameAsHub", answer.Revision == ofHub.Revision);
        }

        json.WriteString("problem", answer.Problem);
    });
}
