using Quicksilver.Model;

namespace Quicksilver.Core;

/// <summary>
/// Stops one load of a table, or its growth, before it fills the heap (docs/internals/design/client.md). It measures the heap only
/// after the table has taken a step of memory, so a small table or change never fails. Until it publishes, it claims
/// what it may take before its next measurement, so that the tables of a process do not all count on the same free memory. For one
/// thread at a time, except for <see cref="IsSpacious"/>.
/// </summary>
internal sealed class HeapGuard(IHeap heap, TimeProvider time) : IDisposable
{
    private const long MinReserveBytes = 10 << 20;
    private const long MinStepBytes = 2 << 20;

    /// <summary>The parsed rows of all pages that wait for their measurement fit into this.</summary>
    private const long SpareBytes = 256 << 20;

    /// <summary>Small changes add up only within this time, as the batches of an import do.</summary>
    private static readonly TimeSpan s_growthPeriod = TimeSpan.FromMinutes(1);

    private readonly long _stepBytes = Math.Max(MinStepBytes, heap.LimitBytes / 100);

    /// <summary>Stays free for the application's requests, for pages in flight and for the collector itself.</summary>
    private readonly long _reserveBytes = Math.Max(MinReserveBytes, heap.LimitBytes / 20);
    private long _unpublishedBytes;
    private long _grownBytes;
    private long _claimedBytes;
    private long _owedBytes;

    /// <summary>Null during the load.</summary>
    private long? _periodStart;

    /// <summary>Is larger, because growth is published and stays. The next load needs the difference.</summary>
    private long GrowthReserveBytes => 2 * _reserveBytes;

    /// <summary>True if pages may be parsed before their memory is measured.</summary>
    public bool IsSpacious => heap.UsedBytes + heap.ClaimedBytes + SpareBytes < heap.LimitBytes;

    /// <summary>Throws <see cref="InsufficientMemoryException"/> if the bytes that the table is about to receive do not fit.</summary>
    public void BeforeBytes(long bytes)
    {
        if ((_unpublishedBytes += bytes) >= _stepBytes)
        {
            Require(_owedBytes + bytes + _reserveBytes);
            _unpublishedBytes = 0;
        }
    }

    /// <summary>Throws <see cref="InsufficientMemoryException"/> if a large value does not fit.</summary>
    public void BeforeValue(int bytes)
    {
        if (bytes >= _stepBytes)
        {
            Require(bytes + _reserveBytes);
        }
    }

    /// <summary>Throws <see cref="InsufficientMemoryException"/> if the table must not take more memory.</summary>
    /// <param name="takenBytes">At least what the change has added to the heap, and to the owed bytes.</param>
    /// <param name="grownBytes">By how much the stored size of the table has changed.</param>
    /// <param name="owedBytes">What the table still has to allocate for the rows that it has.</param>
    public void AfterChange(long takenBytes, long grownBytes, long owedBytes)
    {
        (_unpublishedBytes, _owedBytes) = (_unpublishedBytes + takenBytes, owedBytes);
        _grownBytes = _periodStart is null ? 0 : _grownBytes + grownBytes;

        // Parsed rows take several times their stored size.
        if (_grownBytes >= _stepBytes / 4)
        {
            Require(owedBytes + GrowthReserveBytes);
            (_grownBytes, _unpublishedBytes) = (0, 0);
        }
        else if (_unpublishedBytes >= _stepBytes)
        {
            Require(owedBytes + _reserveBytes);
            _unpublishedBytes = 0;
        }
    }

    public void OnPublished()
    {
        (_unpublishedBytes, _owedBytes) = (0, 0);
        Claim(0);
        if (_periodStart is not { } start || time.GetElapsedTime(start) > s_growthPeriod)
        {
            (_periodStart, _grownBytes) = (time.GetTimestamp(), 0);
        }
    }

    /// <summary>True if the heap has space for work that the table could also do without.</summary>
    public bool Permits(long bytes) => bytes < _stepBytes || Fits(bytes + GrowthReserveBytes);

    public void Dispose() => Claim(0);

    private void Claim(long bytes)
    {
        if (bytes != _claimedBytes)
        {
            heap.Claim(bytes - _claimedBytes);
            _claimedBytes = bytes;
        }
    }

    private void Require(long bytes)
    {
        // The next step, and the answer that the table is receiving.
        Claim(_owedBytes + _stepBytes + (2 * Limits.MaxBatchBytes));
        if (!Fits(bytes))
        {
            throw new InsufficientMemoryException();
        }
    }

    private bool Fits(long bytes)
    {
        var most = heap.LimitBytes - bytes - (heap.ClaimedBytes - _claimedBytes);
        return heap.UsedBytes <= most || heap.Collect() <= most;
    }
}
