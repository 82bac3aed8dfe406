using Quicksilver.Client;

namespace Quicksilver.Replica;

/// <summary>Counts where values came from. Safe for concurrent use.</summary>
internal sealed class ValueCounts
{
    private readonly long[] _bySource = new long[(int)ValueSource.Nobody + 1];
    private long _mismatches;
    private long _upstreamCalls;

    /// <summary>Values that another node had for the same history and revision, with another hash: one of the two nodes is corrupted.</summary>
    public long Mismatches => Volatile.Read(ref _mismatches);

    /// <summary>For reads and for moves.</summary>
    public long UpstreamCalls => Volatile.Read(ref _upstreamCalls);

    public ValueSources Sources => new(Of(ValueSource.Cache), Of(ValueSource.Owner), Of(ValueSource.Log), Of(ValueSource.Upstream), Of(ValueSource.Nobody));

    public long Of(ValueSource source) => Volatile.Read(ref _bySource[(int)source]);

    public void Add(ValueSource source, int values = 1) => Interlocked.Add(ref _bySource[(int)source], values);

    public void AddMismatch(int values = 1) => Interlocked.Add(ref _mismatches, values);

    public void AddUpstreamCall() => Interlocked.Increment(ref _upstreamCalls);
}
