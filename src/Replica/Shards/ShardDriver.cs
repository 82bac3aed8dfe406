using Microsoft.Extensions.Logging;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>Takes the steps of the <see cref="ShardMover"/>, and keeps the links to the owners open. Owns one loop, from <see cref="Start"/> to <see cref="DisposeAsync"/>.</summary>
internal sealed partial class ShardDriver(NodeStore store, ShardMover mover, IValueSources sources, TimeProvider time, ILogger<ShardDriver> logger) : IAsyncDisposable
{
    /// <summary>Between two looks at the table.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(200);

    /// <summary>The pause between two passes that leave stubs doubles up to this.</summary>
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(15);

    /// <summary>A step is followed by a rest as long as itself, up to this, so that reads get the processor.</summary>
    private static readonly TimeSpan MaxRest = TimeSpan.FromMilliseconds(50);

    /// <summary>Between two questions for the table while the disk is low.</summary>
    private static readonly TimeSpan AskPeriod = TimeSpan.FromSeconds(1);

    private readonly BackgroundLoop _loop = new(LoopKind.Shards, MaxPause, time, logger);
    private readonly ILogger _logger = logger;
    private TimeSpan _pause = Period;
    private string? _reported;
    private bool _isWorking;
    private long _askedAt;

    public void Start() => _loop.Start(store.Loops, TimeSpan.Zero, StepAsync);

    /// <returns>The time until the next one.</returns>
    private async ValueTask<TimeSpan> StepAsync(CancellationToken stop)
    {
        if (time.GetElapsedTime(_askedAt) >= AskPeriod)
        {
            await mover.AskForTableAsync(stop).ConfigureAwait(false);
            _askedAt = time.GetTimestamp();
        }

        var map = PrepareReads();
        var begun = time.GetTimestamp();
        var result = await mover.StepAsync(stop).ConfigureAwait(false);
        Report(result, map);
        if (result == MoveResult.Working)
        {
            return time.GetElapsedTime(begun) is var worked && worked < MaxRest ? worked : MaxRest;
        }

        _pause = result == MoveResult.Idle ? Period : 2 * _pause < MaxPause ? 2 * _pause : MaxPause;
        return _pause;
    }

    private ShardMap PrepareReads()
    {
        using var view = store.AcquireView();
        var map = store.Shards.Of(view);
        if (map.Revision != Revision.None)
        {
            sources.KeepLinks(map.Table.Current.Nodes.Union(map.Table.Next?.Nodes ?? []).Where(owner => owner != map.Node));
        }

        if (view.Progress.HasStubs)
        {
            store.Cache.Reopen();
        }

        return map;
    }

    private void Report(MoveResult result, ShardMap map)
    {
        if (result == MoveResult.Working && !_isWorking)
        {
            LogBegun(map.Revision);
        }
        else if (result == MoveResult.Idle && _isWorking && mover.Problem is null && !map.IsEarly)
        {
            LogSettled(map.Revision);
        }

        _isWorking = result != MoveResult.Idle;
        var problem = mover.Problem ?? store.Cache.Problem;
        if (problem is not null && _reported is null)
        {
            LogProblem(problem);
        }

        _reported = problem;
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    [LoggerMessage(1, LogLevel.Information, "Checking all rows against the shard table of revision {Table}")]
    private partial void LogBegun(Revision table);

    [LoggerMessage(2, LogLevel.Information, "All rows agree with the shard table of revision {Table}")]
    private partial void LogSettled(Revision table);

    [LoggerMessage(3, LogLevel.Warning, "This node has a problem with its shards or its cache: {Problem}. It keeps serving, and retries. See 'qs region shard status'")]
    private partial void LogProblem(string problem);
}
