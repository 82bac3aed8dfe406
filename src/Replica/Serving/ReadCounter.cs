namespace Quicksilver.Replica;

/// <summary>
/// Counts what a node reads, once for each answer. Spread over cells, so that processors which answer at the same time do not wait for each other.
/// Safe for concurrent use.
/// </summary>
internal sealed class ReadCounter
{
    private const int Cells = 16;

    /// <summary>Numbers between two cells: they must not share a line of a processor's cache.</summary>
    private const int Distance = 16;

    private readonly long[] _counts = new long[Cells * Distance];

    public void Add(int reads) => Interlocked.Add(ref _counts[(Thread.GetCurrentProcessorId() & (Cells - 1)) * Distance], reads);

    /// <summary>Since the node started.</summary>
    public long Total
    {
        get
        {
            var total = 0L;
            for (var i = 0; i < _counts.Length; i += Distance)
            {
                total += Volatile.Read(ref _counts[i]);
            }

            return total;
        }
    }
}
