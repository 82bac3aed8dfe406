using Quicksilver.Model;

namespace Quicksilver.Cli.Streams;

/// <summary>
/// Says on standard error how far a long job is, and how long it will take. A terminal gets one line that is written over itself, and a
/// log gets a line each minute. Silent with <c>--json</c>. Safe for concurrent use.
/// </summary>
internal sealed class ProgressLine(Invocation run) : IDisposable
{
    private readonly TimeSpan _period = run.Around.ErrorsAreSeen ? TimeSpan.FromMilliseconds(250) : TimeSpan.FromMinutes(1);
    private readonly long _begun = TimeProvider.System.GetTimestamp();
    private readonly Lock _gate = new();
    private Forecast _forecast = new(TimeProvider.System);
    private string? _step;
    private TimeSpan? _shownAt;
    private bool _isThere;

    /// <param name="step">What is being done, if the job has several steps. The time left is that of the step.</param>
    /// <param name="share">Of the step that is done, 0 to 1; null if it is not known.</param>
    /// <param name="amount">Is asked only if the line is written.</param>
    public void Show(string? step, double? share, Func<string>? amount = null)
    {
        lock (_gate)
        {
            (_forecast, _step) = (step == _step ? _forecast : new(TimeProvider.System), step);
            var left = share is { } known ? _forecast.Left(known) : null;
            var now = TimeProvider.System.GetElapsedTime(_begun);
            if (run.Json || ((_shownAt is not null || !run.Around.ErrorsAreSeen) && now - _shownAt.GetValueOrDefault() < _period))
            {
                return;
            }

            string?[] parts = [share is { } done ? Forecast.Describe(done, left) : null, amount?.Invoke()];
            var text = (step is null ? "" : $"{step}: ") + string.Join(", ", parts.OfType<string>());
            (_shownAt, _isThere) = (now, run.Around.ErrorsAreSeen);
            if (_isThere)
            {
                run.Errors.Overwrite(text);
            }
            else
            {
                run.Errors.WriteLine($"qs: {text}");
            }
        }
    }

    /// <summary>Before anything else is written.</summary>
    public void Clear()
    {
        lock (_gate)
        {
            if (_isThere)
            {
                run.Errors.Overwrite("");
                _isThere = false;
            }
        }
    }

    public void Dispose() => Clear();
}
