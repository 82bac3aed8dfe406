using System.Diagnostics;
using System.Globalization;
using System.Text;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.KeyValueStore;
using Quicksilver.Load;

namespace Quicksilver.Peers.Reads;

/// <summary>
/// Three NATS servers with a bucket of JetStream's key-value store on all of them, which is a stream with one message of each subject. None syncs a
/// write before it is acknowledged (its default). Direct gets, which any server answers from its copy: at one that does not lead the stream.
/// </summary>
internal sealed class NatsReader(ReadKeys keys, TimeProvider time) : IReadPeer
{
    private const string Bucket = "reads";

    private readonly string[] _keys = Array.ConvertAll(keys.All, key => Encoding.ASCII.GetString(key));
    private readonly List<Process> _servers = [];
    private readonly List<NatsConnection> _connections = [];
    private INatsKVStore? _follower;

    public string Way => "direct get at one of three servers that does not lead the stream, NATS.Net over one connection";

    public IReadOnlyList<int> Processes => _servers.ConvertAll(server => server.Id);

    public async Task StartAsync(string directory, CancellationToken stop)
    {
        var ports = Servers.FreePorts(6);
        var routes = string.Join(", ", ports.Skip(3).Select(port => Text($"\"nats://127.0.0.1:{port}\"")));
        for (var i = 0; i < 3; i++)
        {
            var file = Path.Combine(directory, Text($"n{i}.conf"));
            var store = Path.Combine(directory, Text($"n{i}"));
            await File.WriteAllTextAsync(
                file,
                Text($"server_name: n{i}\nlisten: \"127.0.0.1:{ports[i]}\"\njetstream {{ store_dir: \"{store}\" }}\ncluster {{ name: reads, listen: \"127.0.0.1:{ports[3 + i]}\", routes: [ {routes} ] }}\n"), stop);
            _servers.Add(Servers.Start("nats-server", "-c", file));
        }

        foreach (var port in ports.Take(3))
        {
            await Servers.ListensAsync(port, stop);
        }

        var leader = await LeaderAsync(Connect(ports[0]), Bucket, time, stop);
        var writer = await Connect(ports[leader]).GetStoreAsync(Bucket, stop);
        var reader = _follower = await Connect(ports[(leader + 1) % 3]).GetStoreAsync(Bucket, stop);
        await keys.FillAsync(
            callers: 4,
            (first, values, cancellation) => Task.WhenAll(values.Select((value, i) => writer.PutAsync(_keys[first + i], value, cancellationToken: cancellation).AsTask())),
            stop);

        // A server applies in order: when it has what was put last, it has everything.
        await writer.PutAsync("filled", "filled", cancellationToken: stop);
        while (!(await reader.TryGetEntryAsync<string>("filled", cancellationToken: stop)).Success)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(100), time, stop);
        }
    }

    private NatsKVContext Connect(int port)
    {
        var connection = new NatsConnection(new() { Url = Text($"nats://127.0.0.1:{port}") });
        _connections.Add(connection);
        return new(new NatsJSContext(connection));
    }

    /// <summary>Makes the bucket as soon as the servers have found each other, and says which of them leads it.</summary>
    public static async Task<int> LeaderAsync(NatsKVContext buckets, string bucket, TimeProvider time, CancellationToken stop)
    {
        NatsException? last = null;
        for (var tries = 0; tries < 60; tries++)
        {
            try
            {
                var store = await buckets.CreateStoreAsync(new NatsKVConfig(bucket) { NumberOfReplicas = 3, History = 1, Storage = NatsKVStorageType.File }, stop);
                if ((await store.GetStatusAsync(stop)).Info.Cluster?.Leader is { Length: > 0 } leader)
                {
                    return int.Parse(leader.AsSpan(1), NumberStyles.None, CultureInfo.InvariantCulture);
                }
            }
            catch (NatsException e)
            {
                // The servers have not elected their leader yet.
                last = e;
            }

            await Task.Delay(TimeSpan.FromMilliseconds(500), time, stop);
        }

        throw new TimeoutException("The nats-servers have not made a stream that one of them leads.", last);
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    public Operation Get(Func<Random, int> choose) => async (random, _) =>
    {
        var entry = await _follower!.GetEntryAsync<byte[]>(_keys[choose(random)], cancellationToken: CancellationToken.None);
        return entry.Value?.Length == Sizes.ValueBytes ? "get" : throw ReadKeys.Wrong(entry.Value?.Length);
    };

    public Operation? GetMany(Func<Random, int> choose) => null;

    public async ValueTask DisposeAsync()
    {
        foreach (var connection in _connections)
        {
            await connection.DisposeAsync();
        }

        await Servers.StopAsync(_servers);
    }
}
