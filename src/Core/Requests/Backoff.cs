using System.Security.Cryptography;

namespace Quicksilver.Core;

/// <summary>The growing pause between two tries of one operation. Half of it is random, so that clients that failed together do not retry together.</summary>
/// <param name="first">The longest first pause; each next one is twice as long, up to <see cref="Max"/>.</param>
/// <param name="jitter">Shortens a pause; null for <see cref="Jittered"/>. A simulation must be able to repeat its pauses.</param>
internal sealed class Backoff(TimeSpan first, Func<TimeSpan, TimeSpan>? jitter = null)
{
    /// <summary>The longest pause, unless a node asks for a longer one.</summary>
    public static readonly TimeSpan Max = TimeSpan.FromMilliseconds(500);

    private TimeSpan _pause = first;

    /// <summary>50 to 100 % of a pause, rounded up to milliseconds: a timer does not wait for less.</summary>
    public static TimeSpan Jittered(TimeSpan pause) =>
        TimeSpan.FromMilliseconds(Math.Ceiling(pause.TotalMilliseconds * RandomNumberGenerator.GetInt32(500, 1_001) / 1_000));

    /// <summary>The pause before the next try; null where it would not fit into the time that is left.</summary>
    /// <param name="atLeast">What a node asked for; null where none did.</param>
    /// <param name="left">What is left of the operation's time.</param>
    public TimeSpan? Next(TimeSpan? atLeast, TimeSpan left)
    {
        var pause = (jitter ?? Jittered)(_pause);
        if (atLeast > pause)
        {
            // A node tells all its callers the same time.
            pause = atLeast.Value + (_pause - pause);
        }

        if (left <= pause)
        {
            return null;
        }

        _pause = _pause * 2 < Max ? _pause * 2 : Max;
        return pause;
    }
}
