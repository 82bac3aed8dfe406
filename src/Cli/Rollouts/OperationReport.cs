using System.Text.Json;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Commands;
using Quicksilver.Cluster;
using Quicksilver.Core;

namespace Quicksilver.Cli.Rollouts;

/// <summary>Shows the counts of requests and exceptions by which the gate judges a change.</summary>
internal static class OperationReport
{
    public static void Write(Invocation run, RolloutState state)
    {
        if (state.Operations?.Where(one => !one.IsException).ToList() is [_, ..] operations)
        {
            var table = new TextTable(
                ("ring", 0), ("application", 0), ("operation", 0), ("failed before", 0), ("with the change", 0), ("other regions", 0),
                ("client errors", 0), ("verdict", 0));
            foreach (var one in operations)
            {
                table.Add(
                    $"{one.Ring}", one.Application, one.Operation.Length == 0 ? "all requests" : one.Operation, Failures(one.Before),
                    Failures(one.WithChange), Failures(one.Elsewhere), $"{ClientErrors(one.WithChange)} (before: {ClientErrors(one.Before)})",
                    RolloutWords.Describe(one));
            }

            run.WriteLines(table.Render(width: null).TrimEnd('\n'));
            run.WriteLine("A request has failed if it got a server error, was aborted, or was far slower than usual.");
        }

        if (state.Operations?.Where(one => one.IsException).ToList() is [_, ..] exceptions)
        {
            var table = new TextTable(
                ("ring", 0), ("application", 0), ("exception", 0), ("before", 0), ("with the change", 0), ("other regions", 0), ("verdict", 0));
            foreach (var one in exceptions)
            {
                table.Add(
                    $"{one.Ring}", one.Application, one.Operation, Failures(one.Before), Failures(one.WithChange), Failures(one.Elsewhere),
                    RolloutWords.Describe(one));
            }

            run.WriteLines(table.Render(width: null).TrimEnd('\n'));
            run.WriteLine("These are the reports that had the exception, whether or not it was caught. An instance reports every 10 seconds.");
        }
    }

    public static void Write(Utf8JsonWriter json, RolloutState state)
    {
        json.WriteStartArray("operations");
        foreach (var one in state.Operations?.Where(one => !one.IsException) ?? [])
        {
            json.WriteStartObject();
            json.WriteNumber("ring", one.Ring);
            json.WriteString("application", one.Application);
            json.WriteString("operation", one.Operation);
            json.WriteString("verdict", JsonNamingPolicy.CamelCase.ConvertName($"{one.Verdict}"));
            json.WriteString("doubt", one.Doubt is { } doubt ? JsonNamingPolicy.CamelCase.ConvertName($"{doubt}") : null);
            Write(json, "before", one.Before);
            Write(json, "withChange", one.WithChange);
            Write(json, "otherRegions", one.Elsewhere);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartArray("exceptions");
        foreach (var one in state.Operations?.Where(one => one.IsException) ?? [])
        {
            json.WriteStartObject();
            json.WriteNumber("ring", one.Ring);
            json.WriteString("application", one.Application);
            json.WriteString("exception", one.Operation);
            json.WriteString("verdict", JsonNamingPolicy.CamelCase.ConvertName($"{one.Verdict}"));
            WriteReports(json, "before", one.Before);
            WriteReports(json, "withChange", one.WithChange);
            WriteReports(json, "otherRegions", one.Elsewhere);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartArray("ringsWithoutRequests");
        foreach (var ring in state.RingsWithoutRequests ?? [])
        {
            json.WriteNumberValue(ring);
        }

        json.WriteEndArray();
    }

    private static void Write(Utf8JsonWriter json, string name, RequestCount count)
    {
        json.WriteStartObject(name);
        json.WriteNumber("requests", count.Total);
        json.WriteNumber("failed", count.Failed);
        json.WriteNumber("clientErrors", count.ClientErrors);
        json.WriteNumber("redirects", count.Redirects);
        json.WriteEndObject();
    }

    private static void WriteReports(Utf8JsonWriter json, string name, RequestCount count)
    {
        json.WriteStartObject(name);
        json.WriteNumber("reports", count.Total);
        json.WriteNumber("withException", count.Failed);
        json.WriteEndObject();
    }

    private static string ClientErrors(RequestCount count) => count.Total == 0 ? "-" : $"{100.0 * count.ClientErrors / count.Total:0} %";

    private static string Failures(RequestCount count) => count.Total == 0 ? "-" : $"{count.Failed} of {count.Total}";
}
