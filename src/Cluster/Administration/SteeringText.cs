using System.Globalization;
using Quicksilver.Client;

namespace Quicksilver.Cluster;

/// <summary>How nodes and tools word a pause or a pin.</summary>
internal static class SteeringText
{
    public const string OfHub = "It is a member of the hub, which replicates by Raft. Only the replication of a region's nodes can be steered.";

    /// <summary>Without the date: no pause or pin lasts a day.</summary>
    public static string Time(DateTimeOffset time) => time.UtcDateTime.ToString("HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);

    public static string ByAndUntil(PullOverride set) => $"by {set.By} until {Time(set.Until)}";
}
