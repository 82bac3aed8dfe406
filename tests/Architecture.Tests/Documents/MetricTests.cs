using System.Text.Json;
using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests.Documents;

/// <summary>
/// Goal: an operator finds every metric and alert in the manual. Method: each alert of infra/prometheus must have a section in docs/troubleshooting.md, and
/// use metrics that are in the manual's tables, as must the dashboard of infra/grafana. SecureClusterTests compares those tables with running nodes.
/// </summary>
public sealed partial class MetricTests
{
    private static readonly HashSet<string> Documented =
        [.. Document.TablesWith("metric", "type").SelectMany(table => table.Rows).Select(row => row[0].Trim('`'))];

    [Fact]
    public void Every_alert_uses_documented_metrics_and_has_a_section_in_troubleshooting()
    {
        var rules = File.ReadAllText(Repository.PathOf("infra", "prometheus", "quicksilver.rules.yml"));
        Assert.Empty(Metric().Matches(rules).Select(match => match.Value).Except(Documented));
        var sections = Document.Read("docs/troubleshooting.md").Prose().Where(line => line.Text.StartsWith("### ", StringComparison.Ordinal)).Select(line => line.Text[4..]);
        var alerts = Alert().Matches(rules).Select(match => match.Groups[1].Value).ToList();
        Assert.NotEmpty(alerts);
        Assert.Equal(alerts, sections.Where(section => section.StartsWith("Quicksilver", StringComparison.Ordinal)));
    }

    [Fact]
    public void The_dashboard_uses_documented_metrics()
    {
        using var board = JsonDocument.Parse(File.ReadAllText(Repository.PathOf("infra", "grafana", "quicksilver.json")));
        var used = Metric().Matches(board.RootElement.GetRawText()).Select(match => match.Value).ToHashSet();
        Assert.NotEmpty(used);
        Assert.Empty(used.Except(Documented));
    }

    /// <summary>Without the endings of a histogram's parts. Histograms measure seconds; other names may end with <c>_count</c> themselves.</summary>
    [GeneratedRegex(@"quicksilver_\w+?(?=(?:(?<=_seconds)(?:_bucket|_count))?\b)")]
    private static partial Regex Metric();

    [GeneratedRegex(@"- alert: (\w+)")]
    private static partial Regex Alert();
}
