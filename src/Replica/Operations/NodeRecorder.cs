using Quicksilver.Cluster;
using Quicksilver.Replication;
using Quicksilver.Storage;

namespace Quicksilver.Replica;

/// <summary>
/// Keeps figures of the last minutes at the node that makes them, so that whoever looks sees what was before. A few reads of memory for each sample, and
/// 180 samples. Safe for concurrent use.
/// </summary>
internal sealed class NodeRecorder(NodeContext node, TimeProvider time) : INodeRecorder, IAsyncDisposable
{
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    public const int MaxSamples = 180;

    private readonly BackgroundLoop _loop = new(LoopKind.Trend, Period, time);
    private readonly Lock _gate = new();
    private readonly NodeSample[] _samples = new NodeSample[MaxSamples];
    private int _count;
    private long _last;

    /// <summary>Takes the first sample, and one in each period from now on.</summary>
    public void Start()
    {
        _loop.Start(node.Store.Loops, Take);
        _loop.Wake();
    }

    private void Take()
    {
        var sample = new NodeSample(node.Store.Progress.Position.Revision, node.Clock.Age, node.Reads.Total)
        {
            LagRevisions = (node.Clock as ReplicaLogClock)?.LagRevisions,
        };
        lock (_gate)
        {
            _samples[_count++ % MaxSamples] = sample;
            _last = time.GetTimestamp();
        }
    }

    /// <inheritdoc/>
    public NodeTrend Trend
    {
        get
        {
            lock (_gate)
            {
                var kept = Math.Min(_count, MaxSamples);
                return new(Period, kept == 0 ? TimeSpan.Zero : time.GetElapsedTime(_last), [.. Enumerable.Range(_count - kept, kept).Select(i => _samples[i % MaxSamples])]);
            }
        }
    }

    /// <summary>When it is over, nothing asks the store any more.</summary>
    public ValueTask DisposeAsync() => _loop.DisposeAsync();
}
