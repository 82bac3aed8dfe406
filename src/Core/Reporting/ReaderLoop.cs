using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;

namespace Quicksilver.Core;

/// <summary>Reports for all parts of a host that read one keyspace. It ends with the last of them. Safe for concurrent use.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A token source without a timer holds nothing.")]
internal sealed class ReaderLoop(TimeSpan period, TimeProvider time)
{
    private readonly object _gate = new();
    private readonly CancellationTokenSource _stop = new();
    private volatile StateReporter[] _parts = [];
    private volatile TaskCompletionSource _signal = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _news;

    // Written by the loop.
    private readonly ReportPace _pace = new(period, new(RandomNumberGenerator.GetInt32(int.MaxValue)));
    private readonly long _began = time.GetTimestamp();
    private volatile ReportSeries[] _series = [];

    public IReadOnlyList<StateReporter> Parts => _parts;

    public bool IsFailing => Array.Exists(_series, series => series.IsFailing);

    private TimeSpan Now => time.GetElapsedTime(_began);

    /// <summary>True if the first report of that copy has arrived or failed.</summary>
    public bool HasReported(string copy) => Array.Exists(_series, series => series.Copy == copy && series.HasReported);

    /// <summary>False if this reader is ending.</summary>
    public bool TryAdd(StateReporter part)
    {
        lock (_gate)
        {
            if (_stop.IsCancellationRequested)
            {
                return false;
            }

            part.Loop = this;
            _parts = [.. _parts, part];
            return true;
        }
    }

    public void Start()
    {
        // The loop outlives the scopes and the trace of its caller.
        using (ExecutionContext.IsFlowSuppressed() ? default(AsyncFlowControl?) : ExecutionContext.SuppressFlow())
        {
            _ = Task.Run(RunAsync);
        }
    }

    /// <summary>On the path of each change. Only the first news of a kind after a report wake the loop.</summary>
    public void Tell(ReaderNews news)
    {
        if ((Interlocked.Or(ref _news, (int)news) & (int)news) == 0)
        {
            _signal.TrySetResult();
        }
    }

    public void OnPartStopped()
    {
        lock (_gate)
        {
            if (Array.TrueForAll(_parts, part => part.IsStopped))
            {
                _ = _stop.CancelAsync();
            }
        }

        _signal.TrySetResult();
    }

    private async Task RunAsync()
    {
        try
        {
            while (true)
            {
                await ReportAsync().ConfigureAwait(false);
                await WaitAsync().ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException)
        {
            await RemoveStoppedAsync().ConfigureAwait(false);
        }
        finally
        {
            await _stop.CancelAsync().ConfigureAwait(false);
            Array.ForEach(_series, series => series.Dispose());
            Array.ForEach(_parts, part => part.OnEnded());
            _series = [];
        }
    }

    private async Task ReportAsync()
    {
        _stop.Token.ThrowIfCancellationRequested();
        var news = (ReaderNews)Interlocked.Exchange(ref _news, 0);
        var parts = _parts;
        await Task.WhenAll(parts.Select(part => part.RefreshAsync(_stop.Token))).ConfigureAwait(false);
        _stop.Token.ThrowIfCancellationRequested();

        var groups = ReaderParts.Group(parts);
        await AssignSeriesAsync(groups).ConfigureAwait(false);
        var pauses = await Task.WhenAll(groups.Zip(_series, (group, series) => series.ReportAsync(group, _stop.Token))).ConfigureAwait(false);
        var (least, most) = pauses.Length == 0 ? (period / 10, period) : (pauses.Min(one => one.Least), pauses.Min(one => one.Most));
        _pace.OnReported(Now, news, least, most, groups.Exists(group => group.IsUneven));
    }

    /// <summary>Gives each group a series, in the same order. A reader that has moved to another copy keeps its ID.</summary>
    private async Task AssignSeriesAsync(List<ReaderParts> groups)
    {
        var unused = new Queue<ReportSeries>(_series.Where(series => !groups.Exists(group => group.Copy == series.Copy)));
        _series =
        [
            .. groups.Select(group => Array.Find(_series, series => series.Copy == group.Copy)
                ?? (unused.TryDequeue(out var moved) ? moved : new(group, period, time))),
        ];
        foreach (var series in unused)
        {
            await series.LeaveNodeAsync().ConfigureAwait(false);
            series.Dispose();
        }
    }

    private async Task WaitAsync()
    {
        Task signal;
        do
        {
            Interlocked.Exchange(ref _signal, new(TaskCreationOptions.RunContinuationsAsynchronously));
            signal = _signal.Task;
            await RemoveStoppedAsync().ConfigureAwait(false);
            var left = _pace.Plan(Now, (ReaderNews)Volatile.Read(ref _news)) - Now;
            if (left <= TimeSpan.Zero)
            {
                return;
            }

            await signal.WaitAsync(left, time, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        while (signal.IsCompleted);
    }

    private async Task RemoveStoppedAsync()
    {
        var stopped = Array.FindAll(_parts, part => part.IsStopped);
        if (stopped.Length == 0)
        {
            return;
        }

        var groups = ReaderParts.Group(_parts);
        await AssignSeriesAsync(groups).ConfigureAwait(false);
        await Task.WhenAll(groups.Zip(_series, (group, series) => series.RemoveAsync(group, stopped))).ConfigureAwait(false);
        lock (_gate)
        {
            _parts = [.. _parts.Except(stopped)];
        }

        Array.ForEach(stopped, part => part.OnEnded());

        // Not at once: the other parts are usually about to stop too.
        Tell(ReaderNews.Rows);
    }
}
