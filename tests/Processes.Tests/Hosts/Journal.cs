using System.Collections.Concurrent;
using System.Globalization;

namespace Quicksilver.Processes.Tests.Hosts;

/// <summary>What a run has done so far, with the clock of the nodes' logs. Each line is printed at once. Thread-safe.</summary>
internal sealed class Journal
{
    private readonly ConcurrentQueue<string> _lines = new();

    public void Say(string text)
    {
        var line = string.Create(CultureInfo.InvariantCulture, $"{TimeProvider.System.GetUtcNow():HH:mm:ss.f} {text}");
        _lines.Enqueue(line);
        Console.Error.WriteLine(line);
    }

    public static string Text(TimeSpan time) => string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds:0.0} s");

    public override string ToString() => string.Join('\n', _lines);
}
