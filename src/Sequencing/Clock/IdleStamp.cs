using Microsoft.Extensions.Logging;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>
/// Members keep the last minutes of their log for conditions and operation ids, by the time of the last entry. So when writes have ended,
/// the leader appends one entry that changes nothing but that time. Owns one loop.
/// </summary>
internal sealed class IdleStamp(NodeStore store, ISequencer sequencer, ILogClock clock, TimeProvider time, ILogger logger)
    : IAsyncDisposable
{
    private readonly BackgroundLoop _loop = new(LoopKind.IdleStamp, TimeSpan.FromSeconds(1), time, logger);
    private readonly long _startedAt = time.GetTimestamp();

    // The time of a state that needs no entry.
    private LogTime _settled;

    public void Start() => _loop.Start(store.Loops, StepAsync);

    internal async Task StepAsync(CancellationToken cancellation)
    {
        if (sequencer.Leadership.IsLeader && IsDue())
        {
            // Every version applies it, it takes no revision, and it passes a full disk. If it fails, it is due again.
            var command = new ByteWriter();
            CommandWriter.WriteRaiseFeatureLevel(command, default, EntryApplier.FirstFeatureLevel);
            await sequencer.CommitAsync([command.WrittenMemory], cancellation).ConfigureAwait(false);
        }
    }

    private bool IsDue()
    {
        using var view = store.AcquireView();
        var last = view.Progress.LogTime;
        if (last == _settled || time.GetElapsedTime(_startedAt) < IdleClock.StartGrace || clock.Now <= last.Add(ConditionWindow.MinAge))
        {
            return false;
        }

        _settled = ConditionWindow.FirstByAge(view) > view.Position.Revision ? last : _settled;
        return last != _settled;
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();
}
