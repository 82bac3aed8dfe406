using Quicksilver.Cli.Wording;

namespace Quicksilver.Cli.Import;

/// <summary>How an imported record differs from what the readers of its file made of it.</summary>
/// <param name="Number">As <see cref="ReadRecord.Number"/>.</param>
/// <param name="Text">A sentence without its full stop. It never has a value.</param>
internal readonly record struct ImportWarning(long Number, string Text);

/// <summary>Prints each warning of an import once, with all its lines. They go to standard error, also with <c>--json</c>.</summary>
internal sealed class ImportWarnings(Invocation run, string unit)
{
    /// <summary>How many are kept. The others are counted.</summary>
    private const int MaxKept = 10_000;

    private readonly List<ImportWarning> _kept = [];
    private long _more;

    public void Add(IReadOnlyList<ImportWarning> warnings)
    {
        foreach (var warning in warnings)
        {
            if (_kept.Count < MaxKept)
            {
                _kept.Add(warning);
            }
            else
            {
                _more++;
            }
        }
    }

    public void Print()
    {
        foreach (var equal in _kept.OrderBy(warning => warning.Number).GroupBy(warning => warning.Text, warning => warning.Number))
        {
            var numbers = equal.Distinct().ToList();
            run.Errors.WriteLine($"qs: warning: {unit}{(numbers.Count > 1 ? "s" : "")} {string.Join(", ", numbers)}: {equal.Key}.");
        }

        if (_more > 0)
        {
            run.Errors.WriteLine($"qs: {English.Count(_more, "more warning is", "more warnings are")} not shown.");
        }
    }
}
