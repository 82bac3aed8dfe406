using Quicksilver.Cli.Streams;
using Quicksilver.Cli.Wording;

namespace Quicksilver.Cli.Import;

/// <summary>
/// Says why records are left out. To people a reason is said a few times and then counted: a file of the wrong kind has one fault, not thousands.
/// Scripts, with <c>--json</c>, get every record.
/// </summary>
internal sealed class Complaints(Invocation run, string unit, ProgressLine progress)
{
    /// <summary>How often one reason is said.</summary>
    private const int MaxEqual = 3;

    /// <summary>How many are said of all reasons together.</summary>
    private const int MaxSaid = 20;

    private readonly Dictionary<string, int> _reasons = [];

    /// <summary>Of the records that are imported.</summary>
    public ImportWarnings Warnings { get; } = new(run, unit);

    public long Count { get; private set; }

    public long Unsaid { get; private set; }

    public void Add(long number, string reason)
    {
        Count++;
        if (run.Json)
        {
            run.WriteJson(json =>
            {
                json.WriteNumber("line", number);
                json.WriteString("error", reason);
            });
            return;
        }

        var before = _reasons.GetValueOrDefault(reason);
        if (before == MaxEqual || Count - Unsaid > MaxSaid)
        {
            Unsaid++;
            return;
        }

        _reasons[reason] = before + 1;
        progress.Clear();
        run.Errors.WriteLine(FormattableString.Invariant($"qs: {unit} {number} is left out: {reason.TrimEnd('.')}."));
    }

    public void SayRest()
    {
        Warnings.Print();
        if (Unsaid > 0)
        {
            run.Errors.WriteLine(
                $"qs: Skipped {English.Count(Unsaid, $"more {unit}")}. To list every skipped {unit} with its reason, add --json.");
        }
    }
}
