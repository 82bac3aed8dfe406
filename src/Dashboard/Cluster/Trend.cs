using System.Text.Json;
using Quicksilver.Cluster;

namespace Quicksilver.Dashboard;

/// <summary>Figures of the last 15 minutes, from overviews and from what nodes have recorded. Longer ones are for monitoring.</summary>
internal sealed class Trend(TimeProvider time)
{
    private const int SecondsPerSample = 5;
    private const int MaxSamples = 15 * 60 / SecondsPerSample;

    private readonly Lock _gate = new();
    private readonly long _start = time.GetTimestamp();
    private readonly Sample[] _samples = new Sample[MaxSamples];

    private readonly record struct Sample(long Slot, double? Writes, double? Lag);

    /// <summary>All slots that are shown are above 0, which unused samples have.</summary>
    private long Slot => MaxSamples + (long)(time.GetElapsedTime(_start).TotalSeconds / SecondsPerSample);

    /// <summary>Returns true if it is the first overview after a gap.</summary>
    public bool Add(Overview overview)
    {
        lock (_gate)
        {
            var slot = Slot;
            var isAfterGap = (Find(slot) ?? Find(slot - 1)) is null;
            var lag = overview.Regions.Where(region => region.Level != HealthLevel.Silent)
                .Max(region => WriteReach.ShownLag(region.Lag, region.LagRevisions));
            Add(new Sample(slot, overview.Hub is { Level: not HealthLevel.Silent } hub ? hub.WritesPerSecond : null, lag?.TotalSeconds));
            return isAfterGap;
        }
    }

    /// <summary>Takes the writes of a hub node, or the lag of another node.</summary>
    public void Add(NodeTrend recorded, bool isOfHub)
    {
        var samples = recorded.Samples;
        lock (_gate)
        {
            var now = Slot;
            for (var i = 0; i < samples.Length; i++)
            {
                var back = (long)((recorded.Age + (recorded.Period * (samples.Length - 1 - i))).TotalSeconds / SecondsPerSample);
                var grown = i == 0 || !isOfHub ? -1 : samples[i].Revision.Value - samples[i - 1].Revision.Value;
                if (back < MaxSamples)
                {
                    var lag = isOfHub ? null : WriteReach.ShownLag(samples[i].Lag, samples[i].LagRevisions)?.TotalSeconds;
                    Add(new Sample(now - back, grown < 0 ? null : grown / recorded.Period.TotalSeconds, lag));
                }
            }
        }
    }

    private void Add(Sample sample)
    {
        static double? Max(double? one, double? other) => one > other ? one : other ?? one;
        var known = Find(sample.Slot);
        _samples[sample.Slot % MaxSamples] = new(sample.Slot, Max(known?.Writes, sample.Writes), Max(known?.Lag, sample.Lag));
    }

    /// <summary>The oldest first, from the first one on that there is; null for a figure that is not known.</summary>
    public void Write(Utf8JsonWriter json)
    {
        lock (_gate)
        {
            var first = Slot - MaxSamples + 1;
            var samples = Enumerable.Range(0, MaxSamples).Select(i => Find(first + i)).SkipWhile(sample => sample is null).ToList();
            json.WriteNumber("seconds", SecondsPerSample);
            WriteAll(json, "writes", samples.Select(sample => sample?.Writes));
            WriteAll(json, "worstLag", samples.Select(sample => sample?.Lag));
        }
    }

    private Sample? Find(long slot) => _samples[slot % MaxSamples] is var sample && sample.Slot == slot ? sample : null;

    private static void WriteAll(Utf8JsonWriter json, string name, IEnumerable<double?> figures)
    {
        json.WriteStartArray(name);
        foreach (var figure in figures)
        {
            json.WriteFigure(figure);
        }

        json.WriteEndArray();
    }
}
