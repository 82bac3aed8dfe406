using System.Text.Json;
using Quicksilver.Cluster;

namespace Quicksilver.Dashboard;

/// <summary>The overview as the page reads it: names in camelCase, times in seconds, null for what is not known.</summary>
internal static class OverviewJson
{
    /// <param name="age">How long ago it was seen.</param>
    /// <param name="tried">The gateways that are asked.</param>
    public static void Write(Utf8JsonWriter json, Seen<Overview> seen, TimeSpan age, IReadOnlyList<string> tried, Trend trend)
    {
        var overview = seen.Value;
        var (level, headline) = Headline.Of(seen, age, tried);
        json.WriteFigure("age", overview is null ? null : age.TotalSeconds);
        json.WriteString("headline", headline);
        json.WriteString("level", Name(level));
        json.WriteBoolean("isStale", seen.Problem is not null);
        WriteHub(json, overview?.Hub, (overview?.HubAge ?? default) + age);
        json.WriteStartArray("regions");
        foreach (var region in overview?.Regions ?? [])
        {
            Write(json, region, age);
        }

        json.WriteEndArray();
        json.WriteStartArray("problems");
        if (seen.Problem is { } problem)
        {
            Write(json, new(HealthLevel.Failed, problem, null, null, null, null), "The dashboard cannot reach the cluster");
        }

        // Every region that a caller uses reports the end of its access.
        foreach (var known in (overview?.Problems ?? []).DistinctBy(one => ProblemPlaces.IsOfCaller(one) ? one with { Region = null } : one))
        {
            Write(json, known, ProblemWords.Of(known)?.Title ?? known.Text);
        }

        json.WriteEndArray();
        json.WriteStartObject("recent");
        trend.Write(json);
        json.WriteEndObject();
    }

    public static string Name(HealthLevel level) => level switch
    {
        HealthLevel.Attention => "attention",
        HealthLevel.Silent => "silent",
        HealthLevel.Failed => "failed",
        _ => "ok",
    };

    private static void WriteHub(Utf8JsonWriter json, HubOverview? hub, TimeSpan age)
    {
        if (hub is null)
        {
            json.WriteNull("hub");
            return;
        }

        json.WriteStartObject("hub");
        json.WriteString("region", hub.Region.Value);
        json.WriteString("level", Name(ProblemPlaces.LevelOf(hub)));
        json.WriteFigure("age", age.TotalSeconds);
        json.WriteNumber("revision", hub.Revision.Value);
        json.WriteFigure("writesPerSecond", hub.WritesPerSecond);
        json.WriteString("leader", hub.Leader?.Value);
        json.WriteNumber("term", hub.Term.Value);
        json.WriteNumber("queuedCommands", hub.QueuedCommands);
        json.WriteNames("members", hub.Members);
        json.WriteNames("missing", hub.Missing);
        json.WriteNumber("heldRollouts", hub.Problems.Count(problem => problem.Kind == ProblemKind.RolloutHeld));
        WriteFaults(json, hub.Problems);
        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, RegionOverview region, TimeSpan age)
    {
        json.WriteStartObject();
        json.WriteString("region", region.Region.Value);
        json.WriteString("level", Name(ProblemPlaces.LevelOf(region)));
        json.WriteString("state", region.State);
        WriteFaults(json, region.Problems);
        json.WriteString("upstream", region.Upstream?.Value);
        json.WriteNumber("nodes", region.Nodes);
        json.WriteNumber("silentNodes", region.SilentNodes);
        json.WriteNumber("revision", region.Revision.Value);

        // The last report of a silent region says nothing about now.
        var current = region.Level == HealthLevel.Silent ? null : region;
        json.WriteFigure("lagRevisions", current?.LagRevisions);
        json.WriteFigure("lag", current?.Lag?.TotalSeconds);
        json.WriteFigure("readsPerSecond", region.ReadsPerSecond);
        json.WriteFigure("age", (region.Age + age).TotalSeconds);
        json.WriteEndObject();
    }

    /// <summary>Each place lists its own faults, because the list of all problems has a limit.</summary>
    private static void WriteFaults(Utf8JsonWriter json, Problem[] problems)
    {
        json.WriteStartArray("faults");
        foreach (var problem in problems.Where(ProblemPlaces.IsOfNodes))
        {
            json.WriteStartObject();
            json.WriteString("level", Name(problem.Severity));
            json.WriteString("kind", $"{problem.Kind}");
            json.WriteString("node", problem.Node?.Value);
            json.WriteString("label", ProblemWords.Of(problem)?.Label ?? "needs attention");
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void Write(Utf8JsonWriter json, Problem problem, string title)
    {
        json.WriteStartObject();
        json.WriteString("level", Name(problem.Severity));
        json.WriteString("kind", $"{problem.Kind}");
        json.WriteString("title", title);
        json.WriteString("keyspace", ProblemPlaces.IsOfRollout(problem) ? problem.Subject : null);
        json.WriteString("caller", ProblemPlaces.IsOfCaller(problem) ? problem.Subject : null);
        json.WriteString("text", problem.Text);
        json.WriteString("command", problem.Command);
        json.WriteString("region", problem.Region?.Value);
        json.WriteString("node", problem.Node?.Value);
        json.WriteString("help", problem.Help);
        json.WriteEndObject();
    }
}
