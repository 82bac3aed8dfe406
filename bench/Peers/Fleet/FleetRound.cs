namespace Quicksilver.Peers.Fleet;

/// <summary>A measured value, of which less is better. Its name ends with the unit.</summary>
internal sealed record Figure(string Name, double Value);

/// <summary>The results of one way in one round. They are printed as they come, so that a profiler can follow the phases.</summary>
internal sealed class FleetRound(string way, int number, TimeProvider time)
{
    private readonly long _start = time.GetTimestamp();

    public string Way => way;

    public int Number => number;

    public OrderedDictionary<(string Phase, string Name), double> Figures { get; } = [];

    public int FailedStarts { get; set; }

    public bool HasFailed { get; private set; }

    public void Add(string phase, Figure[] figures)
    {
        foreach (var figure in figures)
        {
            Figures[(phase, figure.Name)] = figure.Value;
        }

        Say($"{phase}: {string.Join(", ", figures.Select(figure => $"{figure.Name} {FleetReport.Text(figure.Value)}"))}");
    }

    public void Fail(string reason)
    {
        HasFailed = true;
        Say($"FAILED: {reason}");
    }

    public void Say(string text) => Console.WriteLine($"round {number} {way,-7} {time.GetElapsedTime(_start).TotalSeconds,3:0} s  {text}");
}
