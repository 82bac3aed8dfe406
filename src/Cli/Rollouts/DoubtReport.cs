using System.Text.Json;
using Quicksilver.Cluster;
using Quicksilver.Core;

namespace Quicksilver.Cli.Rollouts;

/// <summary>Shows the result of a rollout, and its doubts.</summary>
internal static class DoubtReport
{
    /// <summary>One indented line for each doubt, each after a line break.</summary>
    public static string List(IEnumerable<RolloutDoubt> doubts) =>
        string.Concat(doubts.Select(one => $"{Environment.NewLine}  {Terminal.Line(RolloutWords.Describe(one))}"));

    public static void Write(Utf8JsonWriter json, RolloutResult result)
    {
        json.WriteString("result", result.Name);
        json.WriteStartArray("doubts");
        foreach (var doubt in result.Doubts)
        {
            json.WriteStartObject();
            json.WriteString("kind", doubt.IsSkip ? "skipped" : JsonNamingPolicy.CamelCase.ConvertName($"{doubt.Kind}"));
            json.WriteNumber("ring", doubt.Ring);
            json.WriteString("application", doubt.Application);
            json.WriteString("operation", doubt.Operation);
            json.WriteString("text", RolloutWords.Describe(doubt));
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
