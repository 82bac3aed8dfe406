using System.Collections;
using System.Collections.Concurrent;
using System.CommandLine;
using System.Text.Json;

namespace Quicksilver.Peers.Fleet;

/// <summary>What the readers' process has to do.</summary>
/// <param name="Puts">The number of puts in each phase.</param>
internal sealed record FleetJob(string Way, ReaderAccess Access, int Readers, int Starting, int Keys, int[] Puts, TimeSpan Timeout);

/// <summary>
/// The process of all readers. It reads its job, and then answers each line of its input with the result of its next step, as JSON:
/// the failed starts, the arrivals of each phase, and the number of wrong maps.
/// </summary>
internal sealed class FleetReaders(FleetJob job, TimeProvider time)
{
    public const string CommandName = "fleet-readers";

    private readonly ConcurrentBag<Func<IReadOnlyDictionary<string, string>>> _maps = [];

    /// <summary>For each put, how many readers have it, and the timestamp at which the last one got it.</summary>
    private readonly (int Readers, long At)[] _arrivals = new (int, long)[job.Puts.Sum()];
    private int _started;

    public static Command CreateCommand()
    {
        var command = new Command(CommandName) { Hidden = true };
        command.SetAction((_, stop) =>
            new FleetReaders(JsonSerializer.Deserialize<FleetJob>(Console.ReadLine()!)!, TimeProvider.System).RunAsync(stop));
        return command;
    }

    /// <summary>Runs the watch of a reader. If it fails, the puts that it misses fail the round.</summary>
    public static void Follow(Func<Task> watch) => _ = Task.Run(watch).ContinueWith(
        ended => Console.Error.WriteLine($"A watch has ended. {ended.Exception?.InnerException?.Message}"), TaskScheduler.Default);

    private async Task RunAsync(CancellationToken stop)
    {
        await AnswerAsync(() => Task.FromResult(true));
        await AnswerAsync(() => LoadAsync(stop));
        var first = 0;
        foreach (var count in job.Puts)
        {
            await AnswerAsync(() => ArrivalsAsync(first..(first + count), stop));
            first += count;
        }

        await AnswerAsync(() => Task.FromResult(CountWrongMaps()));
        await ReadLineAsync();
    }

    private static async Task AnswerAsync<T>(Func<Task<T>> step)
    {
        _ = await ReadLineAsync() ?? throw new OperationCanceledException("The benchmark has ended.");
        Console.WriteLine(JsonSerializer.Serialize(await step()));
    }

    /// <summary>The console blocks its thread, which must not be one of the pool that the readers use.</summary>
    private static Task<string?> ReadLineAsync() =>
        Task.Factory.StartNew(Console.ReadLine, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private async Task<string[]> LoadAsync(CancellationToken stop)
    {
        using var starting = new SemaphoreSlim(job.Starting);
        var errors = await Task.WhenAll(Enumerable.Range(0, job.Readers).Select(async number =>
        {
            await starting.WaitAsync(stop);
            var error = await StartAsync(number, stop);
            starting.Release();
            return error;
        }));
        _started = _maps.Count;
        return [.. errors.OfType<string>()];
    }

    /// <summary>Returns why the start failed, or null.</summary>
    private async Task<string?> StartAsync(int number, CancellationToken stop)
    {
        // Stays null for a reader that failed, which must not count if it loads later.
        BitArray? seen = null;
        var open = Task.Run(() => FleetWay.Named(job.Way).Open(job.Access, number, key => OnChange(key, seen)), stop);
        try
        {
            var map = await open.WaitAsync(job.Timeout, time, stop);
            if (map().Count != job.Keys)
            {
                return "The reader has loaded, but does not have all keys.";
            }

            seen = new(_arrivals.Length);
            _maps.Add(map);
            return null;
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            return $"{e.GetType().Name}: {e.Message}";
        }
    }

    private void OnChange(string key, BitArray? seen)
    {
        // A reader that loads again reports its keys again.
        if (seen is null || FleetRows.PutOf(key) is not { } put || seen[put])
        {
            return;
        }

        seen[put] = true;
        if (Interlocked.Increment(ref _arrivals[put].Readers) == _started)
        {
            Volatile.Write(ref _arrivals[put].At, time.GetTimestamp());
        }
    }

    /// <summary>Returns 0 for a put that has not reached all readers in time.</summary>
    private async Task<long[]> ArrivalsAsync(Range puts, CancellationToken stop)
    {
        var start = time.GetTimestamp();
        while (_arrivals[puts].Any(put => put.At == 0) && time.GetElapsedTime(start) < job.Timeout)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(20), time, stop);
        }

        if (_arrivals[puts].Min(put => put.Readers) is var fewest && fewest < _started)
        {
            await Console.Error.WriteLineAsync($"A put has reached only {fewest} of {_started} readers.", CancellationToken.None);
        }

        return Array.ConvertAll(_arrivals[puts], put => put.At);
    }

    private int CountWrongMaps()
    {
        var rows = FleetRows.Initial(job.Keys).Concat(Enumerable.Range(0, _arrivals.Length).Select(FleetRows.Put)).ToList();
        return _maps.AsParallel().Select(current => current())
            .Count(map => map.Count != rows.Count || rows.Exists(row => map.GetValueOrDefault(row.Key) != row.Value));
    }
}
