using System.Text;
using System.Text.Json;
using DiffPlex.Chunkers;
using DiffPlex.DiffBuilder;
using DiffPlex.DiffBuilder.Model;
using Quicksilver.Cli.Commands;
using Quicksilver.Cli.Import;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Model;

namespace Quicksilver.Cli.Apply;

/// <summary>Prints the keys of a plan with the differences of their values, and how the run ended.</summary>
internal sealed class PlanPrinter(Invocation run, ApplyPlan plan, bool isKeysOnly)
{
    /// <summary>Longer values are shown by their size. The time of a comparison grows with the square of the lines.</summary>
    private const int MaxShownBytes = 256 * 1024;
    private const int MaxShownLines = 5_000;

    private const int ContextLines = 2;

    /// <summary>Only at LF, so that a difference in line ends is visible.</summary>
    private static readonly CustomFunctionChunker s_lines = new(text => text.Split('\n'));

    public void PrintSteps()
    {
        foreach (var step in plan.Steps)
        {
            run.Cancellation.ThrowIfCancellationRequested();

            // The value of another owner is not this run's to show.
            var showsValues = !isKeysOnly && step.Action is not (ApplyAction.Mark or ApplyAction.Conflict);
            var detail = new StringBuilder();
            if (step.Reason is not null)
            {
                detail.Append(NamedFlag.Shown($" (revision {step.Revision}: it {step.Reason})"));
            }

            if (showsValues && !run.Json)
            {
                AppendDifference(detail, step);
            }

            Preview.Say(run, NameOf(step.Action), step.Key, detail.ToString(), json => WriteStep(json, step, showsValues));
        }
    }

    /// <summary>The last line.</summary>
    /// <param name="outcome">For scripts.</param>
    /// <param name="text">For people.</param>
    public void PrintOutcome(string outcome, string text, Revision revision)
    {
        var counts = Enum.GetValues<ApplyAction>().Select(action => (Name: NameOf(action), Keys: plan.Count(action))).ToList();
        if (!run.Json)
        {
            var some = string.Concat(counts.Where(count => count.Keys > 0).Select(count => $"{count.Keys} {count.Name}, "));
            run.WriteLine($"plan {plan.Id}: {some}{plan.Unchanged} unchanged; {text}");
            return;
        }

        run.WriteJson(json =>
        {
            json.WriteString("outcome", outcome);
            json.WriteString("plan", plan.Id);
            json.WriteNumber("revision", revision.Value);
            counts.ForEach(count => json.WriteNumber(count.Name, count.Keys));
            json.WriteNumber("unchanged", plan.Unchanged);
        });
    }

    private static string NameOf(ApplyAction action) => action.ToString().ToLowerInvariant();

    private static void WriteStep(Utf8JsonWriter json, ApplyStep step, bool showsValues)
    {
        json.WriteNumber("revision", step.Revision.Value);
        if (step.Reason is not null)
        {
            json.WriteString("reason", step.Reason);
        }

        if (showsValues && step.Stored is { } stored)
        {
            WriteValue(json, "before", stored.Value.Span, stored.Length);
        }

        if (showsValues && step.Value is { } value)
        {
            WriteValue(json, "value", value, value.Length);
        }
    }

    private static void WriteValue(Utf8JsonWriter json, string name, ReadOnlySpan<byte> value, int length)
    {
        if (length > Limits.MaxValueBytes)
        {
            json.WriteNumber(name + "_length", length);
        }
        else
        {
            RowJson.WriteBytes(json, name, value);
        }
    }

    private static void AppendDifference(StringBuilder text, ApplyStep step)
    {
        var before = step.Stored is { } stored ? TextOf(stored.Value.Span, stored.Length) : null;
        var after = step.Value is { } value ? TextOf(value, value.Length) : null;
        if (before is not null && after is not null && (before.Contains('\n') || after.Contains('\n')))
        {
            AppendChangedLines(text, InlineDiffBuilder.Diff(before, after, ignoreWhiteSpace: false, ignoreCase: false, s_lines).Lines);
            return;
        }

        AppendWhole(text, '-', before, step.Stored?.Length);
        AppendWhole(text, '+', after, step.Value?.Length);
    }

    /// <summary>Null if it is not shown.</summary>
    private static string? TextOf(ReadOnlySpan<byte> value, int length) =>
        length <= MaxShownBytes && value.Count((byte)'\n') <= MaxShownLines && CheckedOutText.IsText(value)
            ? Encoding.UTF8.GetString(value)
            : null;

    private static void AppendWhole(StringBuilder text, char sign, string? value, int? length)
    {
        if (length is not null)
        {
            Array.ForEach((value ?? $"({length} bytes, not shown)").Split('\n'), line => AppendLine(text, sign, line));
        }
    }

    private static void AppendChangedLines(StringBuilder text, List<DiffPiece> lines)
    {
        var isSkipping = false;
        for (var i = 0; i < lines.Count; i++)
        {
            var near = lines[Math.Max(0, i - ContextLines)..Math.Min(lines.Count, i + ContextLines + 1)];
            var isShown = near.Exists(line => line.Type != ChangeType.Unchanged);
            if (isShown)
            {
                AppendLine(text, lines[i].Type switch { ChangeType.Inserted => '+', ChangeType.Deleted => '-', _ => '|' }, lines[i].Text);
            }
            else if (!isSkipping)
            {
                text.Append("\n  ...");
            }

            isSkipping = !isShown;
        }
    }

    /// <summary>Every line has a sign, so that no value can pass for a step, or for a command to the pipeline that reads the log.</summary>
    private static void AppendLine(StringBuilder text, char sign, string line) =>
        text.Append("\n  ").Append(sign).Append(' ').AppendJoin('\t', line.Split('\t').Select(NamedFlag.Shown));
}
