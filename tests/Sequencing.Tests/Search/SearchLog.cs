using System.Collections.Concurrent;
using System.Globalization;

namespace Quicksilver.Sequencing.Tests.Search;

/// <summary>What happened in one schedule, and what of it must not happen. Safe for concurrent use.</summary>
internal sealed class SearchLog
{
    private readonly long _start = TimeProvider.System.GetTimestamp();
    private readonly ConcurrentQueue<string> _lines = new();
    private readonly ConcurrentQueue<string> _violations = new();

    public IReadOnlyCollection<string> Lines => _lines;

    public IReadOnlyCollection<string> Violations => _violations;

    public void Note(string what) =>
        _lines.Enqueue(string.Create(CultureInfo.InvariantCulture, $"{TimeProvider.System.GetElapsedTime(_start).TotalSeconds,7:0.000}  {what}"));

    public void Violation(string what)
    {
        Note($"VIOLATION: {what}");
        _violations.Enqueue(what);
    }
}
