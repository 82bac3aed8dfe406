using Quicksilver.Cli.Streams;
using Quicksilver.Cli.Wording;

namespace Quicksilver.Cli.Import;

/// <summary>
/// Says why records are left out. To people a reason is said a few times and then counted: a file of the wrong kind has one fault, not thousands.
/// Scripts, with <c>--json</c>, get every record.
/// </summary>
/// <param name="skips">True if bad records do not prevent the import.</param>
internal sealed class Complaints(Invocation run, string unit, bool skips, ProgressLine progress)
{
    /// <summary>How often one reason is said.</summary>
    private const int MaxEqual = 3;

    /// <summary>How many are said of all reasons together.</summary>
    private const int MaxSaid = 20;

    private readonly Dictionary<string, int> _reasons = [];

    /// <summary>Of the records that are imported.</summary>
    public ImportWarnings Warnings { get; } = new(run, unit);

    /// <summary>The bad records.</summary>
    public long Count { get; private set; }

    /// <summary>The records that their format leaves out by design.</summary>
    public long ByDesign { get; private set; }

    /// <summary>The first bad record that cannot be skipped; null if there is none.</summary>
    public long? Unskippable { get; private set; }

    public bool IsRefused => (Count > 0 && !skips) || Unskippable is not null;

    public long Unsaid { get; private set; }

    public void Add(long number, string reason, bool isByDesign, bool isUnskippable)
    {
        Unskippable ??= isUnskippable ? number : null;
        (Count, ByDesign) = isByDesign ? (Count, ByDesign + 1) : (Count + 1, ByDesign);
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
        var isFirstBad = (!isByDesign && Count == 1) || Unskippable == number;
        if (!isFirstBad && (before == MaxEqual || Count + ByDesign - Unsaid > MaxSaid))
        {
            Unsaid++;
            return;
        }

        _reasons[reason] = before + 1;
        progress.Clear();
        var verdict = (skips && !isUnskippable) || isByDesign ? "is left out" : "cannot be imported";
        run.Errors.WriteLine(FormattableString.Invariant($"qs: {unit} {number} {verdict}: {reason.TrimEnd('.')}."));
    }

    public void SayRest()
    {
        Warnings.Print();
        if (Unsaid > 0)
        {
            run.Errors.WriteLine(
                $"qs: {English.Count(Unsaid, $"more {unit}")} cannot be imported. To list each with its reason, add --json.");
        }
    }
}
