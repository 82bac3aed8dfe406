namespace Quicksilver.FeatureManagement;

/// <summary>A clock that stands still, to evaluate a flag at another time than now.</summary>
internal sealed class FixedTime(DateTimeOffset now) : TimeProvider
{
    public override DateTimeOffset GetUtcNow() => now.ToUniversalTime();
}
