using System.Text;
using System.Text.Json;
using Quicksilver.Cli.Commands;
using Quicksilver.Cli.Differences;
using Quicksilver.Cli.Import;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Cli.Wording;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Apply;

/// <summary>Prints the keys of a plan with the differences of their values, and how the run ended.</summary>
internal sealed class PlanPrinter(Invocation run, ApplyPlan plan, bool isKeysOnly)
{
    public async Task PrintStepsAsync()
    {
        foreach (var step in plan.Steps)
        {
            run.Cancellation.ThrowIfCancellationRequested();

            // The value of another owner is not this run's to show.
            var showsValues = !isKeysOnly && step.Action is not (ApplyAction.Mark or ApplyAction.Conflict);
            var detail = new StringBuilder();
            if (step.Reason is not null)
            {
                detail.Append(Terminal.Line(step.Stored is null ? $" (it {step.Reason})" : $" (revision {step.Revision}: it {step.Reason})"));
            }

            if (showsValues && !run.Json)
            {
                var after = step.Value is { } value ? new Entry(value, default, Revision.None) : null;
                detail.Append(await ValueDifference.DescribeAsync(step.Stored, after, run.Cancellation));
            }

            Preview.Say(run, NameOf(step.Action), step.Key, detail.ToString(), json => WriteStep(json, step, showsValues));
        }
    }

    /// <summary>The last line. Workflows read the number after its word "revision".</summary>
    /// <param name="outcome">For scripts.</param>
    /// <param name="text">For people.</param>
    public void PrintOutcome(string outcome, string text, Revision revision, bool readersWait = false)
    {
        if (!run.Json)
        {
            run.WriteLine($"Plan {plan.Id}: {DescribeCounts()}. {English.Sentence(text)}");
            return;
        }

        var counts = Enum.GetValues<ApplyAction>().Select(action => (Name: NameOf(action), Keys: plan.Count(action))).ToList();
        run.WriteJson(json =>
        {
            json.WriteString("outcome", outcome);
            json.WriteString("plan", plan.Id);
            json.WriteNumber("revision", revision.Value);
            counts.ForEach(count => json.WriteNumber(count.Name, count.Keys));
            json.WriteNumber("unchanged", plan.Unchanged);
            if (readersWait)
            {
                json.WriteBoolean("readersWait", true);
            }
        });
    }

    private string DescribeCounts()
    {
        (int Keys, string What)[] groups =
        [
            (plan.Count(ApplyAction.Create), "to create"),
            (plan.Count(ApplyAction.Update), "to update"),
            (plan.Count(ApplyAction.Delete), "to delete"),
            (plan.Count(ApplyAction.Mark), "to mark as applied"),
            (plan.Count(ApplyAction.Drift), "with drift"),
            (plan.Count(ApplyAction.Conflict), "of another owner"),
            (plan.Unchanged, "unchanged"),
        ];
        var parts = groups.Where(group => group.Keys > 0).Select(group => $"{English.Count(group.Keys, "key")} {group.What}");
        return string.Join(", ", parts.DefaultIfEmpty("no keys"));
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
}
