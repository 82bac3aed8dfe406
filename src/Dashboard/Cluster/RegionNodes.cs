using System.Collections.Concurrent;
using System.Text.Json;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Dashboard;

/// <summary>The nodes of the hub or of one region, looked at once for all who see them.</summary>
internal sealed class RegionNodes(IClusterView view, OverviewFeed feed, TimeProvider time) : IAsyncDisposable
{
    /// <summary>For the first look, which has to connect.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<RegionName, SharedLook<ClusterStatus>> _looks = new();

    /// <summary>Throws <see cref="QuicksilverException"/> (Unavailable) where they were never seen, and returns null where there is no such region.</summary>
    public async Task<ReadOnlyMemory<byte>?> GetAsync(string name, CancellationToken cancellation)
    {
        if (await FindAsync(name, cancellation).ConfigureAwait(false) is not { Value: { } status, At: var at })
        {
            return null;
        }

        return JsonText.Of(json => Write(json, status, time.GetElapsedTime(at)));
    }

    /// <summary>How a node was over the last minutes. As <see cref="GetAsync"/>, and null where the region has no such node.</summary>
    public async Task<ReadOnlyMemory<byte>?> GetTrendAsync(string name, string node, CancellationToken cancellation)
    {
        if (await FindAsync(name, cancellation).ConfigureAwait(false) is not { Value: { } status } || Array.Find(status.Nodes, known => known.Node.Value == node) is not { } found)
        {
            return null;
        }

        var trend = await view.TrendAsync(RegionName.Parse(name), found.Node, cancellation).ConfigureAwait(false);
        return JsonText.Of(json => Write(json, trend));
    }

    private async Task<Seen<ClusterStatus>?> FindAsync(string name, CancellationToken cancellation)
    {
        // Only what there is: what is made here is kept.
        var overview = await feed.FindAsync(cancellation).ConfigureAwait(false);
        if (!RegionName.TryParse(name, out var region) || (overview is not null && overview.Hub?.Region != region && !overview.Regions.Any(known => known.Region == region)))
        {
            return null;
        }

        var problem = "No gateway has answered yet.";
        if (overview is not null)
        {
            var seen = await _looks.GetOrAdd(region, _ => new(stop => view.NodesAsync(region, stop), time, Patience)).GetAsync(cancellation).ConfigureAwait(false);
            if (seen.Value is not null)
            {
                return seen;
            }

            problem = seen.Problem ?? $"The region '{region}' has not answered yet.";
        }

        throw new QuicksilverException(QuicksilverErrorCode.Unavailable, problem);
    }

    private static void Write(Utf8JsonWriter json, NodeTrend trend)
    {
        json.WriteNumber("seconds", trend.Period.TotalSeconds);
        WriteRates(json, "changes", trend, sample => sample.Revision.Value);
        WriteRates(json, "reads", trend, sample => sample.Reads);
        json.WriteStartArray("lag");
        foreach (var sample in trend.Samples)
        {
            json.WriteFigure(WriteReach.ShownLag(sample.Lag, sample.LagRevisions)?.TotalSeconds);
        }

        json.WriteEndArray();
    }

    /// <summary>What a total grew by, a second. Not of the first sample, nor where a node was filled anew.</summary>
    private static void WriteRates(Utf8JsonWriter json, string name, NodeTrend trend, Func<NodeSample, long> totalOf)
    {
        json.WriteStartArray(name);
        for (var i = 0; i < trend.Samples.Length; i++)
        {
            var grown = i == 0 ? -1 : totalOf(trend.Samples[i]) - totalOf(trend.Samples[i - 1]);
            json.WriteFigure(grown < 0 ? null : grown / trend.Period.TotalSeconds);
        }

        json.WriteEndArray();
    }

    private static void Write(Utf8JsonWriter json, ClusterStatus status, TimeSpan age)
    {
        json.WriteFigure("age", age.TotalSeconds);
        json.WriteStartArray("nodes");
        foreach (var node in status.Nodes)
        {
            json.WriteStartObject();
            json.WriteString("level", OverviewJson.Name(node.GetLevel()));
            NodeStatusJson.Write(json, node);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteNames("silent", status.Silent);
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(_looks.Values.Select(look => look.DisposeAsync().AsTask())).ConfigureAwait(false);
}
