namespace Quicksilver.Model;

/// <summary>For logs about strangers, who try again and again. Safe for concurrent use.</summary>
internal sealed class OncePerMinute(TimeProvider time)
{
    private const int MaxKept = 1_000;

    private static readonly TimeSpan Period = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, long> _told = [];

    /// <summary>Whether this is to be told now; it counts as told then.</summary>
    public bool IsNew(string what)
    {
        using var held = _gate.EnterScope();
        if (_told.TryGetValue(what, out var told) && time.GetElapsedTime(told) < Period)
        {
            return false;
        }

        // Bounded: what is told has names of strangers in it.
        if (_told.Count >= MaxKept)
        {
            _told.Clear();
        }

        _told[what] = time.GetTimestamp();
        return true;
    }
}
