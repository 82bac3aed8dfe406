using System.CommandLine;
using System.Diagnostics;
using System.Net.Http.Json;

namespace Quicksilver.Load;

/// <summary>Many applications at one node: each loads and follows a keyspace over an HTTP connection of its own. Measures the node's memory and idle CPU, and how soon all get a put.</summary>
/// <param name="keyspace">Its URL.</param>
/// <param name="isDistinct">Whether each watch also follows a prefix of its own.</param>
internal sealed class Watches(HttpClient http, string keyspace, bool isDistinct, TimeProvider time)
{
    /// <summary>Watches that load at the same time: more connections at once would overflow the node's listen queue.</summary>
    private const int MaxLoading = 64;

    private const int KeysPerTransaction = 500;

    private static readonly TimeSpan Goal = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(24);
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(12);

    private volatile Round? _round;
    private int _unrelatedPuts;

    /// <summary>One put, and the watches that have not received it yet.</summary>
    private sealed class Round(int number, int watches)
    {
        private int _left = watches;

        public string Value { get; } = $"round-{number}-end";

        public TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Count(string line)
        {
            if (line.Contains(Value, StringComparison.Ordinal) && Interlocked.Decrement(ref _left) == 0)
            {
                Done.SetResult();
            }
        }
    }

    public static Command CreateCommand()
    {
        var url = new Option<string>("--url") { Description = "The node's HTTP port.", DefaultValueFactory = _ => "http://127.0.0.1:8081" };
        var count = new Option<int>("--count") { Description = "Watches, each with its own connection.", DefaultValueFactory = _ => 5_000 };
        var keys = new Option<int>("--keys") { Description = "Keys of 100 bytes that each watch loads.", DefaultValueFactory = _ => 1_000 };
        var puts = new Option<int>("--puts") { Description = "Puts that are measured, one a second.", DefaultValueFactory = _ => 20 };
        var pid = new Option<int?>("--pid") { Description = "Process of the node, to show its memory and CPU." };
        var unrelated = new Option<int>("--unrelated")
        {
            Description = "Puts per second that no watch follows, to this keyspace and another one in turn.", DefaultValueFactory = _ => 20,
        };
        var distinct = new Option<bool>("--distinct") { Description = "Each watch also follows a prefix of its own, so that no two are equal." };
        var command = new Command("watches", "Connects many HTTP watches to one node. Exits with 1 if a put takes more than 1 s to reach all.")
        {
            url, count, keys, puts, pid, unrelated, distinct,
        };
        command.SetAction(async (parsed, stop) =>
        {
            if (parsed.GetValue(count) < 1 || parsed.GetValue(puts) < 1 || parsed.GetValue(keys) < 0 || parsed.GetValue(unrelated) is < 0 or > 1_000)
            {
                await Console.Error.WriteLineAsync("--count and --puts must be at least 1, --keys at least 0, and --unrelated 0 to 1000.");
                return 2;
            }

            using var handler = new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 };
            using var http = new HttpClient(handler);
            var watches = new Watches(http, $"{parsed.GetRequiredValue(url).TrimEnd('/')}/v1/watches", parsed.GetValue(distinct), TimeProvider.System);
            await watches.FillAsync(parsed.GetValue(keys), stop);
            return await watches.MeasureAsync(parsed.GetValue(count), parsed.GetValue(puts), parsed.GetValue(unrelated), parsed.GetValue(pid), stop) <= Goal ? 0 : 1;
        });
        return command;
    }

    private async Task FillAsync(int keys, CancellationToken stop)
    {
        using var created = (await http.PutAsync(new Uri(keyspace), null, stop)).EnsureSuccessStatusCode();
        foreach (var chunk in Enumerable.Range(0, keys).Chunk(KeysPerTransaction))
        {
            var mutations = chunk.Select(i => new { put = $"base/{i:d6}", value = new string('v', 100) });
            using var committed = (await http.PostAsJsonAsync(new Uri(keyspace), new { mutations }, stop)).EnsureSuccessStatusCode();
        }

        // A region must have the keys before the first watch starts.
        await Task.Delay(TimeSpan.FromSeconds(1), time, stop);
    }

    /// <summary>Returns the time of the slowest put.</summary>
    private async Task<TimeSpan> MeasureAsync(int count, int puts, int unrelated, int? pid, CancellationToken stop)
    {
        ShowMemory(pid, "without watches");
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var following = new Task[count];
        var start = time.GetTimestamp();
        await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = MaxLoading, CancellationToken = stop }, async (i, _) =>
        {
            var loaded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            following[i] = FollowAsync(i, loaded, end.Token);
            await await Task.WhenAny(loaded.Task, following[i]);
        });
        Console.WriteLine($"{count} watches loaded in {time.GetElapsedTime(start).TotalSeconds:f1} s");
        ShowMemory(pid, "loaded");

        var writing = WriteUnrelatedAsync(unrelated, end.Token);
        var failed = Task.WhenAny([.. following, writing]).Unwrap();
        await await Task.WhenAny(ShowIdleAsync(pid, stop), failed);
        var times = new List<TimeSpan>();
        for (var i = 0; i < puts; i++)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), time, stop);
            var round = _round = new(i, count);
            using var value = new StringContent(round.Value);
            start = time.GetTimestamp();
            using var put = (await http.PutAsync(new Uri($"{keyspace}/prod/setting"), value, stop)).EnsureSuccessStatusCode();
            await await Task.WhenAny(round.Done.Task, failed).WaitAsync(Patience, time, stop);
            times.Add(time.GetElapsedTime(start));
        }

        times.Sort();
        var median = (times[(puts - 1) / 2] + times[puts / 2]) / 2;
        Console.WriteLine($"From sending a put until all have it, {puts} puts: median {median.TotalMilliseconds:f0} ms, slowest {times[^1].TotalMilliseconds:f0} ms (goal: {Goal.TotalMilliseconds} ms)");
        ShowMemory(pid, "after the puts");
        await end.CancelAsync();
        await Task.WhenAll([.. following, writing]).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return times[^1];
    }

    /// <summary>Ends only by an exception.</summary>
    private async Task WriteUnrelatedAsync(int perSecond, CancellationToken stop)
    {
        using var created = (await http.PutAsync(new Uri($"{keyspace}-other"), null, stop)).EnsureSuccessStatusCode();
        using var ticks = new PeriodicTimer(perSecond == 0 ? Timeout.InfiniteTimeSpan : TimeSpan.FromSeconds(1.0 / perSecond), time);
        while (await ticks.WaitForNextTickAsync(stop))
        {
            using var value = new StringContent("unrelated");
            var key = _unrelatedPuts % 2 == 0 ? $"{keyspace}-other/prod/setting" : $"{keyspace}/test/setting";
            using var put = (await http.PutAsync(new Uri(key), value, stop)).EnsureSuccessStatusCode();
            Interlocked.Increment(ref _unrelatedPuts);
        }
    }

    /// <summary>The warm-up is not counted: the node still compiles the paths that the load has made hot.</summary>
    private async Task ShowIdleAsync(int? pid, CancellationToken stop)
    {
        if (pid is not { } id)
        {
            return;
        }

        using var node = Process.GetProcessById(id);
        await Task.Delay(WarmUp, time, stop);
        var (start, used, puts) = (time.GetTimestamp(), node.TotalProcessorTime, Volatile.Read(ref _unrelatedPuts));
        await Task.Delay(IdleTime, time, stop);
        node.Refresh();
        var (took, rate) = (time.GetElapsedTime(start), (Volatile.Read(ref _unrelatedPuts) - puts) / IdleTime.TotalSeconds);
        Console.WriteLine($"CPU of the node beside {rate:f0} unrelated puts/s: {100 * (node.TotalProcessorTime - used) / took:f1} % of a core");
    }

    /// <summary>Ends only by an exception.</summary>
    private async Task FollowAsync(int number, TaskCompletionSource loaded, CancellationToken stop)
    {
        var own = isDistinct ? $"&prefix=instance/{number}/" : "";
        using var lines = new StreamReader(await http.GetStreamAsync(new Uri($"{keyspace}?watch&initial&prefix=base/&prefix=prod/{own}"), stop));
        while (await lines.ReadLineAsync(stop) is { } line)
        {
            if (loaded.Task.IsCompleted)
            {
                _round?.Count(line);
            }
            else if (line.EndsWith("\"loaded\":true}", StringComparison.Ordinal))
            {
                loaded.SetResult();
            }
        }

        throw new IOException("The node has ended a watch.");
    }

    private static void ShowMemory(int? pid, string when)
    {
        if (pid is { } id)
        {
            using var node = Process.GetProcessById(id);
            Console.WriteLine($"Resident memory of the node, {when}: {node.WorkingSet64 >> 20} MiB; its processor time so far: {node.TotalProcessorTime.TotalSeconds:f1} s");
        }
    }
}
