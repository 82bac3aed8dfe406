using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests.Reference;

/// <summary>
/// docs/reference/metrics.md and log-messages.md, from the text of the sources. SecureClusterTests compares the metrics with running nodes.
/// </summary>
internal static partial class SourcePage
{
    public static Page WriteMetrics()
    {
        var rows =
            from source in Sources()
            where source.Project != "Core"
            from found in Instrument().Matches(source.Text)
            let kind = found.Groups["kind"].Value.ToLowerInvariant()
            let unit = Regex.Match(found.Value, "unit: \"(\\w+)\"").Groups[1].Value switch { "s" => "_seconds", "By" => "_bytes", _ => "" }
            let name = found.Groups["name"].Value.Replace('.', '_')
            select new[]
            {
                $"`{name}{(name.EndsWith(unit, StringComparison.Ordinal) ? "" : unit)}{(kind == "counter" ? "_total" : "")}`", kind,
                Page.Escape(found.Groups["text"].Value),
            };
        return new Page(
                "Metrics",
                "The meter `Quicksilver`, with the names of `/metrics`. Each metric has the labels `otel_scope_node` and `otel_scope_region`. "
                + "[Monitoring](../monitoring.md) shows how to collect them. The .NET client has [its own](client-reference.md#health-checks-and-metrics).")
            .Table(["metric", "type", "meaning"], rows.OrderBy(row => row[0], StringComparer.Ordinal));
    }

    public static Page WriteLogMessages()
    {
        var page = new Page(
            "Warnings and errors",
            "All that nodes and packages log, by project. [Troubleshooting](../troubleshooting.md) has the repairs that take several steps.");
        foreach (var project in Sources().GroupBy(source => source.Project))
        {
            var found = project.SelectMany(source => Message().Matches(source.Text)).ToList();
            Assert.True(
                found.Count == project.Sum(source => source.Text.Split("[LoggerMessage(").Length - 1),
                $"{project.Key} has a LoggerMessage in another form. Give it a number, a level and one literal.");
            var rows = found.Where(message => message.Groups[1].Value is "Warning" or "Error" or "Critical")
                .Select(message => new[] { message.Groups[1].Value.ToLowerInvariant(), Page.Escape(message.Groups[2].Value) }).ToList();
            _ = rows.Count == 0 ? page : page.Add($"## {project.Key}").Table(["level", "message"], rows);
        }

        return page;
    }

    private static IEnumerable<(string Project, string Text)> Sources() =>
        from path in Directory.EnumerateFiles(Repository.PathOf("src"), "*.cs", SearchOption.AllDirectories).Order(StringComparer.Ordinal)
        select (Path.GetRelativePath(Repository.PathOf("src"), path).Split(Path.DirectorySeparatorChar)[0], File.ReadAllText(path));

    [GeneratedRegex("""\.Create(?:Observable)?(?<kind>Gauge|Counter|Histogram)(?:<\w+>)?\(\s*"(?<name>quicksilver[\w.]+)"[\s\S]*?description: "(?<text>[^"]+)"[^;]*;""")]
    private static partial Regex Instrument();

    [GeneratedRegex("""\[LoggerMessage\(\d+, LogLevel\.(\w+), "([^"]+)"\)\]""")]
    private static partial Regex Message();
}
