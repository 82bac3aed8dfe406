using System.Text.Json;
using Quicksilver.Cli.Differences;
using Quicksilver.Cli.Ndjson;
using Quicksilver.Cli.Rollouts;
using Quicksilver.Cli.Wording;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;

namespace Quicksilver.Cli.Commands;

/// <summary>Shows the steps of an undo with their values. Scripts read the list of keys, so text values go to standard error.</summary>
internal sealed class UndoPreview(Invocation run, WriteTarget target, StagedPast? staged)
{
    /// <summary>The keys whose values are shown. The present value of each costs a request.</summary>
    private const int MaxKeys = 1_000;

    private const int MaxLines = 20, MaxLineLength = 300, ReadsAtOnce = 16;

    private static readonly ReadOptions s_read = ReadOptions.Session with { WithLargeValues = false };

    /// <summary>How many of the described keys do not come back, because their earlier values have expired.</summary>
    public int Expired { get; private set; }

    public async Task WriteAsync(IReadOnlyList<UndoStep> steps)
    {
        var earlier = new PastValues((KeyspaceHistory)target.Keyspace.History, staged, run.Cancellation);
        await foreach (var part in earlier.ReadInOrderAsync([.. steps.Take(MaxKeys)]).Chunk(ReadsAtOnce))
        {
            foreach (var ((step, _), values) in part.Zip(await Task.WhenAll(part.Select(one => CompareAsync(one.Step, one.Entry)))))
            {
                Write(step, values);
                if (!run.Json)
                {
                    var difference = await DescribeAsync(values);
                    if (step.Version is not null && values.After is null)
                    {
                        Expired++;
                        difference += "\n  (the earlier value has expired, so the key will not exist)";
                    }

                    await run.Errors.WriteLinesAsync($"qs: '{Terminal.Line(step.Key.ToString())}' would change:{difference}");
                }
            }
        }

        foreach (var step in steps.Skip(MaxKeys))
        {
            Write(step, null);
        }

        if (steps.Count > MaxKeys)
        {
            await run.Errors.WriteLineAsync(
                $"qs: Values are shown only for the first {English.Count(MaxKeys, "key")}. To see others, use a longer prefix.");
        }
    }

    private async Task<KeyDifference> CompareAsync(UndoStep step, Entry? after)
    {
        // The undo does not bring back a value whose time to live is over.
        after = after?.ExpiresAt <= TimeProvider.System.GetUtcNow() ? null : after;

        // A push replaces what readers have. If that stays, the undo still replaces what writers have written.
        var before = await run.Client.Keyspace(target.Served).GetAsync(step.Key, s_read, run.Cancellation);
        if (target.PushedTo is not null && RolloutClient.HashOf(before) == RolloutClient.HashOf(after))
        {
            before = await target.Keyspace.GetAsync(step.Key, s_read, run.Cancellation);
        }

        return new(step.Key, before, after);
    }

    private void Write(UndoStep step, KeyDifference? values)
    {
        var what = step.Version is null ? "deleted" : "put";
        if (!run.Json)
        {
            run.WriteRow(what, $"{step.Key}");
            return;
        }

        run.WriteJson(json =>
        {
            json.WriteString("event", what);
            RowJson.WriteBytes(json, "key", step.Key.Span);
            if (step.Version is { } version)
            {
                json.WriteNumber("fromRevision", version.Value);
            }

            WriteValue(json, "before", values?.Before);
            WriteValue(json, "after", values?.After);
        });
    }

    private static void WriteValue(Utf8JsonWriter json, string name, Entry? entry)
    {
        if (entry is { IsLeftOut: true })
        {
            json.WriteNumber($"{name}Length", entry.Length);
        }
        else if (entry is not null)
        {
            RowJson.WriteBytes(json, name, entry.Value.Span);
        }
    }

    private async Task<string> DescribeAsync(KeyDifference values)
    {
        var (_, before, after) = values;
        if (before is null && after is null)
        {
            return "\n  (the key stays absent)";
        }

        // A comparison would load large values.
        if (before is { IsLeftOut: true } || after is { IsLeftOut: true })
        {
            return Shorten(await ValueDifference.DescribeAsync(before, null, run.Cancellation))
                + Shorten(await ValueDifference.DescribeAsync(null, after, run.Cancellation));
        }

        return Shorten(await ValueDifference.DescribeAsync(before, after, run.Cancellation));
    }

    /// <summary>Keeps the first and the last lines, because a difference starts with the old text and ends with the new one.</summary>
    private static string Shorten(string difference)
    {
        var lines = difference.Split('\n')[1..];
        if (lines.Length > MaxLines)
        {
            lines = [.. lines[..(MaxLines / 2)], $"  ... ({lines.Length - MaxLines} more lines)", .. lines[^(MaxLines / 2)..]];
        }

        return string.Concat(lines.Select(line => line.Length > MaxLineLength ? $"\n{line[..MaxLineLength]}..." : $"\n{line}"));
    }
}
