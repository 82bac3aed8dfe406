using System.Buffers.Text;
using System.Diagnostics;
using System.Net.Http.Json;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace Quicksilver.Load;

/// <summary>What the watches of a round differ in.</summary>
internal enum WatchKind
{
    Equal,
    Prefix,
    Principal,
}

/// <param name="Cpu">Of the node beside the unrelated puts, in per cent of a core.</param>
/// <param name="Unrelated">Puts per second that it took meanwhile.</param>
/// <param name="Median">From sending a put until all have it, ms.</param>
internal sealed record WatchRound(double Cpu, double Unrelated, double Median, double Slowest, long MemoryMiB);

/// <summary>Many applications at one node: each loads and follows a keyspace over an HTTP connection of its own.</summary>
/// <param name="pid">Null if its CPU and memory are not measured.</param>
internal sealed class WatchedNode(HttpClient http, Uri url, int? pid, TimeProvider time)
{
    private const string Keyspace = "v1/watches";

    /// <summary>Watches that load at the same time: more connections at once would overflow the node's listen queue.</summary>
    private const int MaxLoading = 64;

    private const int KeysPerTransaction = 500;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan BetweenPuts = TimeSpan.FromSeconds(0.4);

    /// <summary>A multiple of the 3 s after which an idle watch gets its progress.</summary>
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(6);

    /// <summary>A node accepts a token for at most 15 minutes.</summary>
    private static readonly TimeSpan TokenLife = TimeSpan.FromMinutes(14);

    private ECDsa[] _keys = [];
    private string[] _tokens = [];
    private DateTimeOffset _tokensAt;
    private int _unrelatedPuts;

    /// <param name="principals">The key of each.</param>
    public async Task FillAsync(int keys, ECDsa[] principals, CancellationToken stop)
    {
        _keys = principals;
        await FillAsync(Keyspace, keys, i => $"base/{i:d6}", _ => new('v', 100), stop);
        await FillAsync($"{Keyspace}-other", 0, _ => "", _ => "", stop);
        if (principals.Length > 0)
        {
            string RuleOf(int i) => $"key {Convert.ToBase64String(principals[i].ExportSubjectPublicKeyInfo())}\nread watches\n";
            await FillAsync("v1/quicksilver.access", principals.Length, i => $"principal/watch-{i}", RuleOf, stop);
        }

        // A region must have the keys before the first watch starts.
        await Task.Delay(Settling, time, stop);
    }

    /// <summary>Connects the watches, measures, and closes them.</summary>
    public async Task<WatchRound> MeasureAsync(WatchKind kind, int count, int puts, int unrelated, CancellationToken stop)
    {
        var tokens = kind == WatchKind.Principal ? await SignAsync(count, stop) : null;
        var watches = Enumerable.Range(0, count).Select(_ => new WatchConnection()).ToArray();
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var following = new Task[count];
        try
        {
            var loading = new ParallelOptions { MaxDegreeOfParallelism = MaxLoading, CancellationToken = stop };
            await Parallel.ForAsync(0, count, loading, async (i, _) =>
            {
                var loaded = watches[i].Awaited = new("loaded\":true", 1);
                var own = kind == WatchKind.Prefix ? $"&prefix=instance/{i}/" : "";
                following[i] = watches[i].FollowAsync(new(url, $"{Keyspace}?watch&initial&prefix=base/&prefix=prod/{own}"), tokens?[i]);
                await await Task.WhenAny(loaded.Done, following[i]).WaitAsync(Patience, time, stop);
            });
            var failed = Task.WhenAny([.. following, WriteUnrelatedAsync(unrelated, end.Token)]).Unwrap();
            var idle = MeasureIdleAsync(stop);
            await await Task.WhenAny(idle, failed);
            var times = new double[puts];
            for (var i = 0; i < puts; i++)
            {
                await Task.Delay(BetweenPuts, time, stop);
                var arrival = new Arrival($"~{i}!", count);
                Array.ForEach(watches, watch => watch.Awaited = arrival);
                var start = time.GetTimestamp();
                await PutAsync($"{Keyspace}/prod/setting", $"~{i}!", stop);
                await await Task.WhenAny(arrival.Done, failed).WaitAsync(Patience, time, stop);
                times[i] = time.GetElapsedTime(start).TotalMilliseconds;
            }

            using var node = pid is { } id ? Process.GetProcessById(id) : null;
            var (cpu, rate) = await idle;
            return new(cpu, rate, Watches.Median(times), times.Max(), node?.WorkingSet64 >> 20 ?? 0);
        }
        finally
        {
            await end.CancelAsync();
            Array.ForEach(watches, static watch => watch.Dispose());
        }
    }

    private async Task<(double Cpu, double Unrelated)> MeasureIdleAsync(CancellationToken stop)
    {
        if (pid is not { } id)
        {
            return default;
        }

        using var node = Process.GetProcessById(id);
        await Task.Delay(Settling, time, stop);
        var (start, used, puts) = (time.GetTimestamp(), node.TotalProcessorTime, Volatile.Read(ref _unrelatedPuts));
        await Task.Delay(IdleTime, time, stop);
        node.Refresh();
        var took = time.GetElapsedTime(start);
        return (100 * (node.TotalProcessorTime - used) / took, (Volatile.Read(ref _unrelatedPuts) - puts) / took.TotalSeconds);
    }

    /// <summary>Ends only by an exception.</summary>
    private async Task WriteUnrelatedAsync(int perSecond, CancellationToken stop)
    {
        using var ticks = new PeriodicTimer(perSecond == 0 ? Timeout.InfiniteTimeSpan : TimeSpan.FromSeconds(1.0 / perSecond), time);
        while (await ticks.WaitForNextTickAsync(stop))
        {
            await PutAsync(_unrelatedPuts % 2 == 0 ? $"{Keyspace}-other/prod/setting" : $"{Keyspace}/test/setting", "unrelated", stop);
            Interlocked.Increment(ref _unrelatedPuts);
        }
    }

    /// <summary>Rounds reuse the tokens while they last, as applications do.</summary>
    private async Task<string[]> SignAsync(int count, CancellationToken stop)
    {
        if (_tokens.Length >= count && time.GetUtcNow() < _tokensAt + (TokenLife / 2))
        {
            return _tokens;
        }

        var cluster = (await http.GetFromJsonAsync<JsonElement>(new Uri(url, "status"), stop)).GetProperty("cluster").GetString();
        _tokensAt = time.GetUtcNow();
        _tokens = new string[count];
        var header = Base64Url.EncodeToString("""{"alg":"ES256","typ":"JWT"}"""u8);
        for (var i = 0; i < count; i++)
        {
            var claims = new { sub = $"watch-{i}", aud = cluster, exp = (_tokensAt + TokenLife).ToUnixTimeSeconds() };
            var signed = $"{header}.{Base64Url.EncodeToString(JsonSerializer.SerializeToUtf8Bytes(claims))}";
            var signature = _keys[i].SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256);
            _tokens[i] = $"{signed}.{Base64Url.EncodeToString(signature)}";
        }

        return _tokens;
    }

    private async Task FillAsync(string keyspace, int keys, Func<int, string> key, Func<int, string> value, CancellationToken stop)
    {
        await CheckAsync(await http.PutAsync(new Uri(url, keyspace), null, stop), stop);
        foreach (var chunk in Enumerable.Range(0, keys).Chunk(KeysPerTransaction))
        {
            var mutations = chunk.Select(i => new { put = key(i), value = value(i) });
            await CheckAsync(await http.PostAsJsonAsync(new Uri(url, keyspace), new { mutations }, stop), stop);
        }
    }

    private async Task PutAsync(string key, string value, CancellationToken stop)
    {
        using var content = new StringContent(value);
        await CheckAsync(await http.PutAsync(new Uri(url, key), content, stop), stop);
    }

    private static async Task CheckAsync(HttpResponseMessage response, CancellationToken stop)
    {
        using (response)
        {
            if (!response.IsSuccessStatusCode)
            {
                throw new IOException($"The node has rejected a write: {await response.Content.ReadAsStringAsync(stop)}");
            }
        }
    }
}
