namespace Quicksilver.Core;

/// <summary>
/// Measures the time since the snapshot of an embedded replica has last made progress. Only a snapshot that gets further than all
/// earlier ones does, or repeated failures would hold up a start for ever. For one caller.
/// </summary>
internal sealed class SnapshotClock(TimeProvider time)
{
    /// <summary>How often the caller should look at the replica.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromMilliseconds(100);

    private long? _progressAt;
    private long _mostBytes;
    private bool _wasInstalling;
    private int _installs;

    public TimeSpan SinceProgress => _progressAt is { } at ? time.GetElapsedTime(at) : TimeSpan.MaxValue;

    public void Observe((long ReceivedBytes, bool IsInstalling) snapshot)
    {
        _installs += snapshot.IsInstalling && !_wasInstalling ? 1 : 0;
        _wasInstalling = snapshot.IsInstalling;
        if (snapshot.ReceivedBytes > _mostBytes || (snapshot.IsInstalling && _installs == 1))
        {
            (_mostBytes, _progressAt) = (Math.Max(_mostBytes, snapshot.ReceivedBytes), time.GetTimestamp());
        }
    }
}
