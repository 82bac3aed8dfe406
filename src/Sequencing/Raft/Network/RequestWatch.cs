using System.Net.Sockets;
using Quicksilver.Model;

namespace Quicksilver.Sequencing;

/// <summary>
/// Gives a connection up when the request on it stands still: an answer that does not come, or the rest of a request. There is one
/// request at a time.
/// </summary>
internal sealed class RequestWatch : IDisposable
{
    private readonly Lock _gate = new();
    private readonly Socket _socket;
    private readonly RaftPatience _patience;
    private readonly TimeProvider _time;
    private readonly Action _giveUp;
    private readonly ITimer _timer;

    // The timer is not touched by each request: one that was set goes off, and finds out what there is to wait for.
    private bool _isSet;
    private bool _isWaiting;
    private bool _isVote;
    private long _bytes;
    private long _begun;
    private long _moved;
    private ulong? _acknowledged;
    private TimeSpan _roundTrip;

    /// <param name="roundTrip">As far as it is known yet.</param>
    /// <param name="giveUp">Called once at most, on a thread of the pool.</param>
    public RequestWatch(Socket socket, RaftPatience patience, TimeSpan roundTrip, TimeProvider time, Action giveUp)
    {
        (_socket, _patience, _roundTrip, _time, _giveUp) = (socket, patience, roundTrip, time, giveUp);
        _timer = time.CreateTimer(_ => Look(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>From the first byte of a small request to its answer: the shortest lately.</summary>
    public TimeSpan RoundTrip
    {
        get
        {
            lock (_gate)
            {
                return _roundTrip;
            }
        }
    }

    private TimeSpan Period => _patience.ElectionTimeout / 8;

    /// <summary>Waits for the answer to a request, or for the rest of one.</summary>
    /// <param name="bytes">That are sent now; more may follow.</param>
    public void Wait(int bytes, bool isVote)
    {
        lock (_gate)
        {
            _bytes += bytes;
            if (_isWaiting)
            {
                return;
            }

            (_isWaiting, _isVote, _acknowledged) = (true, isVote, null);
            _begun = _moved = _time.GetTimestamp();
            if (!_isSet)
            {
                _isSet = true;
                _timer.Change(Period, Timeout.InfiniteTimeSpan);
            }
        }
    }

    /// <summary>It has come.</summary>
    public void End()
    {
        lock (_gate)
        {
            if (_isWaiting && _bytes is > 0 and <= SmallBytes)
            {
                var sample = _time.GetElapsedTime(_begun);
                _roundTrip = sample < _roundTrip || _roundTrip == TimeSpan.Zero ? sample : _roundTrip + ((sample - _roundTrip) / 64);
            }

            (_isWaiting, _bytes) = (false, 0);
        }
    }

    /// <summary>What one packet carries.</summary>
    private const int SmallBytes = 1_200;

    private void Look()
    {
        lock (_gate)
        {
            if (!_isWaiting)
            {
                _isSet = false;
                return;
            }

            var pulse = TcpPulse.Of(_socket);
            if (pulse is { } seen && (!seen.IsDelivered || _acknowledged is not null) && seen.Acknowledged != _acknowledged)
            {
                (_acknowledged, _moved) = (seen.Acknowledged, _time.GetTimestamp());
            }

            var left = (_isVote ? _patience.Vote : _patience.Silence(_roundTrip, _bytes, pulse is not null)) - _time.GetElapsedTime(_isVote ? _begun : _moved);
            if (left > TimeSpan.Zero)
            {
                _timer.Change(left < Period ? left : Period, Timeout.InfiniteTimeSpan);
                return;
            }

            _isWaiting = false;
        }

        _giveUp();
    }

    public void Dispose() => _timer.Dispose();
}
