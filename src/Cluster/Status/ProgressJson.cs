using System.Text.Json;

namespace Quicksilver.Cluster;

/// <summary>How far a long job of a node is, as fields of its status.</summary>
internal static class ProgressJson
{
    /// <summary>What is not known is left out.</summary>
    public static void Write(Utf8JsonWriter json, double? share, TimeSpan? left)
    {
        if (share is { } done && double.IsFinite(done))
        {
            json.WriteNumber("progress", Math.Round(done, 3));
        }

        if (left is { } time)
        {
            json.WriteNumber("secondsLeft", (long)time.TotalSeconds);
        }
    }
}
