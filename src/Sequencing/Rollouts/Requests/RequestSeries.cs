using Quicksilver.Core;

namespace Quicksilver.Sequencing;

/// <summary>The requests of one operation over time. Times are log times in milliseconds.</summary>
internal sealed class RequestSeries
{
    private const long SliceMilliseconds = 5_000;

    /// <summary>Beyond this many slices, the older half is thinned out.</summary>
    private const int MaxSlices = 400;

    /// <summary>For each slice that had requests: when it began, and the sum of all requests before it.</summary>
    private readonly List<(long At, RequestCount Earlier)> _slices = [];

    public RequestCount All { get; private set; }

    /// <summary>When the last request was counted that was <see cref="RequestCount.Accepted"/>; null if none was.</summary>
    public long? AcceptedAt { get; private set; }

    public void Add(long now, RequestCount requests)
    {
        AcceptedAt = requests.Accepted() > 0 ? now : AcceptedAt;
        if (_slices.Count == 0 || now - _slices[^1].At >= SliceMilliseconds)
        {
            _slices.Add((now, All));
        }

        All += requests;
        if (_slices.Count > MaxSlices)
        {
            for (var i = MaxSlices / 2; i > 0; i -= 2)
            {
                _slices.RemoveAt(i);
            }
        }
    }

    public RequestCount Since(long time) => All - Before(time);

    public RequestCount Between(long from, long to) => Before(to) - Before(from);

    /// <summary>Moves the start of a period back until the period has enough requests, or all of them.</summary>
    public long Extend(long start, int minRequests)
    {
        var index = Math.Max(0, _slices.FindLastIndex(slice => All.Total - slice.Earlier.Total >= minRequests));
        return _slices.Count == 0 ? start : Math.Min(start, _slices[index].At);
    }

    private RequestCount Before(long time)
    {
        var index = _slices.Count;
        while (index > 0 && _slices[index - 1].At >= time)
        {
            index--;
        }

        return index == _slices.Count ? All : _slices[index].Earlier;
    }
}
