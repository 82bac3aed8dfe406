using System.Diagnostics;
using Quicksilver.Client;

namespace Quicksilver.Load;

/// <param name="GrownBytes">The highest resident memory of the leader during the step, less that at its start.</param>
/// <param name="Before">Latencies of the puts that started before the step, in milliseconds.</param>
internal sealed record StepResult(TimeSpan Time, long GrownBytes, List<double> Before, List<double> During);

/// <summary>Puts at a fixed rate before and during a step. No put waits for an earlier one.</summary>
internal sealed class StepMeter(IKeyspace others, Process leader, TimeProvider time)
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(4);
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(2);

    private readonly byte[] _value = new byte[100];

    /// <param name="step">Returns the timestamps of its start and end.</param>
    public async Task<StepResult> MeasureAsync(Func<Task<(long Start, long End)>> step, CancellationToken stop)
    {
        var (puts, memory) = (new List<Task<(long Start, double Latency)>>(), new List<(long At, long Bytes)>());
        var first = time.GetTimestamp();
        Task<(long Start, long End)>? running = null;
        using var timer = new PeriodicTimer(Period, time);
        while (await timer.WaitForNextTickAsync(stop) && running?.IsCompleted != true)
        {
            if (puts.Count % 5 == 0)
            {
                leader.Refresh();
                memory.Add((time.GetTimestamp(), leader.WorkingSet64));
            }

            puts.Add(PutAsync($"key-{puts.Count % 1_000}", stop));
            running ??= time.GetElapsedTime(first) > Rest ? step() : null;
        }

        var ((start, end), all) = (await running!, await Task.WhenAll(puts));
        var resident = memory.FindLast(sample => sample.At < start).Bytes;
        return new(
            time.GetElapsedTime(start, end),
            memory.Where(sample => sample.At >= start).Select(sample => sample.Bytes - resident).Append(0).Max(),
            [.. all.Where(put => time.GetElapsedTime(first, put.Start) < Rest).Select(put => put.Latency)],
            [.. all.Where(put => put.Start >= start && put.Start <= end).Select(put => put.Latency)]);
    }

    private async Task<(long Start, double Latency)> PutAsync(string key, CancellationToken stop)
    {
        var start = time.GetTimestamp();
        await others.PutAsync(key, _value, cancellation: stop);
        return (start, time.GetElapsedTime(start).TotalMilliseconds);
    }
}
