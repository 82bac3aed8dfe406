namespace Quicksilver.Core.Tests;

/// <summary>A heap whose figures the test sets.</summary>
internal sealed class TestHeap : IHeap
{
    public long LimitBytes { get; init; } = 100 << 20;

    /// <summary>If it is true, all that is not alive is garbage.</summary>
    public bool IsFullOfGarbage { get; init; } = true;

    public long LiveBytes { get; set; }

    public long UsedBytes => IsFullOfGarbage ? LimitBytes : LiveBytes;

    public long ClaimedBytes { get; private set; }

    public void Claim(long bytes) => ClaimedBytes += bytes;

    public long Collect() => LiveBytes;
}
