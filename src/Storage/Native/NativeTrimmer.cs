using Quicksilver.Model;

namespace Quicksilver.Storage;

/// <summary>
/// Returns free native memory to the system whenever the process has grown by a step. glibc keeps a freed block for the threads of the
/// arena that it came from. Many threads fill the block cache in turn, so each arena would grow to the size of that cache.
/// </summary>
internal sealed class NativeTrimmer : IDisposable
{
    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(1);

    private readonly long _stepBytes;
    private readonly ITimer _timer;

    /// <summary>The least resident memory since the last trim.</summary>
    private long _leastBytes = Environment.WorkingSet;

    public NativeTrimmer(long stepBytes, TimeProvider time)
    {
        _stepBytes = stepBytes;
        _timer = time.CreateTimer(_ => TrimIfGrown(), null, s_period, s_period);
    }

    public void Dispose() => _timer.Dispose();

    private void TrimIfGrown()
    {
        var resident = Environment.WorkingSet;
        if (resident - _leastBytes < _stepBytes)
        {
            _leastBytes = Math.Min(_leastBytes, resident);
            return;
        }

        ThisProcess.ReturnFreeNativeMemory();
        _leastBytes = Environment.WorkingSet;
    }
}
