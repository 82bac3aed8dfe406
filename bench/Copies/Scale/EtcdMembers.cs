using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using Quicksilver.Testing;

namespace Quicksilver.Copies;

/// <summary>A new member of an etcd of one, with the same rows and the same proxies. Its peers use TLS. It joins as a learner.</summary>
internal static class EtcdMembers
{
    private const int RowsPerTransaction = 100;

    public static async Task RunAsync(string directory, long keys, TimeSpan roundTrip, CancellationToken stop)
    {
        using var http = new HttpClient { Timeout = TimeSpan.FromMinutes(1) };
        await using var first = new Member("first", directory, http, stop);
        first.Start([first], "new");
        await first.AwaitAsync(rows: null);
        var writers = new ParallelOptions { MaxDegreeOfParallelism = 8, CancellationToken = stop };
        await Parallel.ForAsync(0, keys / RowsPerTransaction, writers, async (batch, _) =>
        {
            var puts = Enumerable.Range(0, RowsPerTransaction).Select(i => (batch * RowsPerTransaction) + i).Select(i =>
                new { request_put = new { key = Encoding.UTF8.GetBytes(JsonRows.Key(i)), value = Encoding.UTF8.GetBytes(FarJobs.Rows.Value(i)) } });
            await first.CallAsync("kv/txn", new { success = puts });
        });

        foreach (var (name, delay) in new[] { ("near", TimeSpan.Zero), ("far", roundTrip / 2) })
        {
            await using var joining = new Member(name, directory, http, stop);
            first.Link.Set(ProxyMode.Open, ProxyMode.Open, delay);
            joining.Link.Set(ProxyMode.Open, ProxyMode.Open, delay);
            var added = await first.CallAsync("cluster/member/add", new { peerURLs = new[] { joining.PeerUrl }, isLearner = true });
            var seconds = await ScaleCluster.TimeAsync(() =>
            {
                joining.Start([first, joining], "existing");
                return joining.AwaitAsync(keys);
            });
            Console.WriteLine($"new etcd member, {name}: {seconds:0.0} s");
            await first.CallAsync("cluster/member/remove", new { ID = added.GetProperty("member").GetProperty("ID") });
        }
    }

    private sealed class Member(string name, string directory, HttpClient http, CancellationToken stop) : IAsyncDisposable
    {
        private readonly string _clientUrl = $"http://127.0.0.1:{Ports.Free()}";
        private ChildProcess? _process;

        public string Name => name;

        public TcpProxy Link { get; } = new(Ports.Free());

        public string PeerUrl => $"https://{Link.Address}";

        /// <summary>With few entries between snapshots its log is short, as that of the restored hub.</summary>
        public void Start(Member[] all, string state) => _process = ChildProcess.StartFile(
            "etcd",
            [
                "--name", name, "--data-dir", Path.Combine(directory, name), "--quota-backend-bytes", "8589934592", "--snapshot-count", "1000",
                "--listen-peer-urls", $"https://127.0.0.1:{Link.Target}", "--initial-advertise-peer-urls", PeerUrl, "--peer-auto-tls",
                "--listen-client-urls", _clientUrl, "--advertise-client-urls", _clientUrl,
                "--heartbeat-interval", "200", "--election-timeout", "2000",
                "--initial-cluster", string.Join(',', all.Select(member => $"{member.Name}={member.PeerUrl}")), "--initial-cluster-state", state,
            ]);

        public async Task<JsonElement> CallAsync(string method, object request)
        {
            using var answer = await http.PostAsJsonAsync($"{_clientUrl}/v3/{method}", request, JsonSerializerOptions.Default, stop);
            return await answer.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>(stop);
        }

        /// <summary>Until it answers a read, and has the last of so many rows.</summary>
        public async Task AwaitAsync(long? rows)
        {
            for (; ; await Task.Delay(100, stop))
            {
                try
                {
                    var read = await CallAsync("kv/range", new { key = Encoding.UTF8.GetBytes(JsonRows.Key(rows - 1 ?? 0)), serializable = true });
                    if (rows is null || read.TryGetProperty("kvs", out _))
                    {
                        return;
                    }
                }
                catch (HttpRequestException e) when (_process!.HasExited)
                {
                    throw new InvalidOperationException($"etcd has ended: {_process.Errors}", e);
                }
                catch (HttpRequestException)
                {
                    // It does not listen yet.
                }
            }
        }

        public async ValueTask DisposeAsync()
        {
            if (_process is not null)
            {
                await _process.DisposeAsync();
            }

            await Link.DisposeAsync();
        }
    }
}
