using System.Text.Json;
using System.Text.RegularExpressions;

namespace Quicksilver.Processes.Tests;

/// <summary>A line of the audit trail, as a log system reads it.</summary>
internal sealed record TrailLine(string Id, DateTimeOffset At, string? By, string What, string? Keyspace, string? Key, bool Live)
{
    public long Revision => long.Parse(Id.Split(':')[1]);

    public static List<TrailLine> In(string text) =>
    [
        .. Regex.Matches(text, """\{"id":".*?"live":(true|false)\}""")
            .Select(line => JsonSerializer.Deserialize<TrailLine>(line.Value, JsonSerializerOptions.Web)!),
    ];

    /// <summary>The standard error of all members.</summary>
    public static string LogOf(ProcessCluster cluster) =>
        string.Join('\n', cluster.Nodes.Hubs.Select(hub => File.ReadAllText(cluster.Nodes[hub].Log)));
}
