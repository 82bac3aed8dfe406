using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replication;

/// <summary>Asks an upstream for pages while the disk has free space for them. Safe for concurrent use.</summary>
internal sealed partial class PageFetcher(NodeStore store, PullSpans spans, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan RoomPeriod = TimeSpan.FromMilliseconds(500);

    private bool _lacksRoom;

    public async Task<LogPage> PullAsync(ILogSource source, NextPageRequest request, CancellationToken cancellation)
    {
        await AwaitRoomAsync(cancellation).ConfigureAwait(false);
        using var traced = Traces.Guard(() => spans.Start(Traces.Pull, ActivityKind.Client, default));
        var span = traced.Span;
        try
        {
            var page = await source.NextAsync(request, cancellation).ConfigureAwait(false);
            spans.OnPulled(page, span);
            return page;
        }
        catch (Exception e) when (span.Fails(e))
        {
            throw;
        }
    }

    /// <summary>Nothing more is asked for while the disk has no room for it. The upstream is not to blame, so it hears nothing.</summary>
    private async Task AwaitRoomAsync(CancellationToken cancellation)
    {
        while (store.Disk.Problem is { } problem)
        {
            if (!Interlocked.Exchange(ref _lacksRoom, true))
            {
                LogNoRoom(problem, store.Path);
            }

            await Task.Delay(RoomPeriod, time, cancellation).ConfigureAwait(false);
        }

        if (Interlocked.Exchange(ref _lacksRoom, false))
        {
            LogRoom();
        }
    }

    [LoggerMessage(19, LogLevel.Error, "{Problem}. Its data directory is {Path}; replication is paused, reads continue")]
    private partial void LogNoRoom(string problem, string path);

    [LoggerMessage(20, LogLevel.Information, "The disk has free space again; replicating")]
    private partial void LogRoom();
}
