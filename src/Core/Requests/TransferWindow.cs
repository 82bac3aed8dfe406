namespace Quicksilver.Core;

/// <summary>
/// How many requests of a long transfer are in flight: as many as fill the link, and no more, because other calls wait behind them.
/// It doubles with each round trip until answers queue, and halves while they are late. Not thread-safe.
/// </summary>
internal sealed class TransferWindow(int max)
{
    /// <summary>An answer that takes this much longer than the quickest one has waited in a queue.</summary>
    private static readonly TimeSpan Queued = TimeSpan.FromMilliseconds(150);

    /// <summary>No round trip takes so long: one request fills such a link, and a second would only come closer to its timeout.</summary>
    private static readonly TimeSpan Slow = TimeSpan.FromSeconds(2);

    private TimeSpan _quickest = TimeSpan.MaxValue;
    private double _size = 1;

    public int Size => (int)_size;

    /// <summary>The answers from now on have another size, and cannot be compared with the earlier ones.</summary>
    public void ForgetTimes() => _quickest = TimeSpan.MaxValue;

    /// <param name="took">From the request to the arrival of its answer.</param>
    public void OnAnswer(TimeSpan took)
    {
        _quickest = took < _quickest ? took : _quickest;
        var waited = took - _quickest;
        _size = took >= Slow ? 1 : Math.Clamp(_size + (waited < Queued ? 1 : waited < 2 * Queued ? 0 : -0.5), 1, max);
    }
}
