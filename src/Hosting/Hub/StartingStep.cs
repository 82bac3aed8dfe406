namespace Quicksilver.Hosting;

/// <summary>Adds to the step of a starting hub member why its calls to the other members fail. Safe for concurrent use.</summary>
/// <param name="report">As <see cref="StartingServer.Report"/>.</param>
internal sealed class StartingStep(Action<string> report)
{
    private readonly Lock _gate = new();
    private string? _step;

    public void Enter(string step)
    {
        lock (_gate)
        {
            if (step != _step)
            {
                report(_step = step);
            }
        }
    }

    /// <param name="why">Null if the last call has worked.</param>
    public void Explain(string? why)
    {
        lock (_gate)
        {
            if (_step is not null)
            {
                report(why is null ? _step : $"{_step}: {why.TrimEnd('.')}");
            }
        }
    }
}
