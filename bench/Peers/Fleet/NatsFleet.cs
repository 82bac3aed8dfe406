using System.Collections.Concurrent;
using System.Diagnostics;
using System.Security.Cryptography;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.KeyValueStore;
using Quicksilver.Peers.Reads;

namespace Quicksilver.Peers.Fleet;

/// <summary>Three NATS servers with a KV bucket on all of them, and readers that fill a dictionary by a watch.</summary>
internal sealed class NatsFleet(int keys, TimeProvider time) : IFleetServers
{
    private const string Stream = $"KV_{FleetRows.List}";

    private readonly string _writerPassword = RandomNumberGenerator.GetHexString(32);
    private readonly string _readerPassword = RandomNumberGenerator.GetHexString(32);
    private readonly List<Process> _servers = [];
    private NatsConnection? _writer;
    private INatsKVStore? _bucket;
    private int _leader;

    public int Node => _servers[Follower].Id;

    public IReadOnlyList<int> Processes => _servers.ConvertAll(server => server.Id);

    private int Follower => (_leader + 1) % 3;

    public async Task<ReaderAccess> StartAsync(string directory, CancellationToken stop)
    {
        var certificate = new PeerCertificate(directory, time);
        var ports = Servers.FreePorts(6);
        for (var i = 0; i < 3; i++)
        {
            var file = Path.Combine(directory, $"n{i}.conf");
            await File.WriteAllTextAsync(file, Configuration(i, ports, directory, certificate), stop);
            _servers.Add(Servers.Start("nats-server", "-c", file));
            await Servers.ListensAsync(ports[i], stop);
        }

        ReaderAccess At(int member, string password) => new($"tls://127.0.0.1:{ports[member]}", password, certificate.AuthorityFile);
        await using (var first = Connect("writer", At(0, _writerPassword)))
        {
            _leader = await NatsReader.LeaderAsync(Buckets(first), FleetRows.List, time, stop);
        }

        _writer = Connect("writer", At(_leader, _writerPassword));
        _bucket = await Buckets(_writer).GetStoreAsync(FleetRows.List, stop);
        foreach (var rows in FleetRows.Initial(keys).Chunk(Sizes.PutsOfTransaction))
        {
            await Task.WhenAll(rows.Select(row => PutAsync(row.Key, row.Value, stop)));
        }

        while ((await _bucket.GetStatusAsync(stop)).Info.Cluster!.Replicas!.Any(replica => !replica.Current || replica.Lag > 0))
        {
            await Task.Delay(TimeSpan.FromMilliseconds(100), time, stop);
        }

        return At(Follower, _readerPassword);
    }

    private string Configuration(int member, List<int> ports, string directory, PeerCertificate certificate)
    {
        var routes = string.Join(", ", ports.Skip(3).Select(port => $"\"nats://127.0.0.1:{port}\""));
        var tls = $$"""tls { cert_file: "{{certificate.File}}", key_file: "{{certificate.KeyFile}}", ca_file: "{{certificate.AuthorityFile}}", timeout: 15 }""";

        // Without no_advertise, a reader that reconnects may move to another member.
        return $$"""
            server_name: n{{member}}
            listen: "127.0.0.1:{{ports[member]}}"
            {{tls}}
            jetstream { store_dir: "{{directory}}/n{{member}}" }
            cluster { name: fleet, listen: "127.0.0.1:{{ports[3 + member]}}", routes: [ {{routes}} ], no_advertise: true, {{tls}} }
            authorization { timeout: 15, users: [
              { user: writer, password: "{{_writerPassword}}" }
              { user: reader, password: "{{_readerPassword}}", permissions: {
                publish: [ "$JS.API.STREAM.INFO.{{Stream}}", "$JS.API.CONSUMER.*.{{Stream}}.>", "$JS.FC.{{Stream}}.>" ]
                subscribe: "_INBOX.>"
              } }
            ] }

            """;
    }

    private static NatsConnection Connect(string user, ReaderAccess access) => new(new()
    {
        Url = access.Address,
        AuthOpts = new() { Username = user, Password = access.Credentials },
        TlsOpts = new() { CaFile = access.Authority },
        ConnectTimeout = TimeSpan.FromSeconds(15),
        RequestTimeout = TimeSpan.FromSeconds(15),
    });

    private static NatsKVContext Buckets(NatsConnection connection) => new(new NatsJSContext(connection));

    public async Task PutAsync(string key, string value, CancellationToken stop) =>
        await _bucket!.PutAsync(key, value, cancellationToken: stop);

    public async Task<bool> HasSameLeaderAsync(CancellationToken stop) =>
        (await _bucket!.GetStatusAsync(stop)).Info.Cluster?.Leader == $"n{_leader}";

    public async ValueTask DisposeAsync()
    {
        await (_writer?.DisposeAsync() ?? ValueTask.CompletedTask);
        await Servers.StopAsync(_servers);
    }

    public static async Task<Func<IReadOnlyDictionary<string, string>>> OpenAsync(ReaderAccess access, Action<string> onChange)
    {
        var bucket = await Buckets(Connect("reader", access)).GetStoreAsync(FleetRows.List);
        var entries = bucket.WatchAsync<string>().GetAsyncEnumerator();
        ConcurrentDictionary<string, string>? loaded = null;
        while (await entries.MoveNextAsync())
        {
            // Delta is the number of entries that follow. The capacity is that of etcd's readers.
            loaded ??= new(concurrencyLevel: 1, 2 * ((int)entries.Current.Delta + 1));
            loaded[entries.Current.Key] = entries.Current.Value!;
            if (entries.Current.Delta == 0)
            {
                break;
            }
        }

        var map = loaded ?? throw new InvalidOperationException("The watch ended before its first entry.");
        FleetReaders.Follow(async () =>
        {
            while (await entries.MoveNextAsync())
            {
                map[entries.Current.Key] = entries.Current.Value!;
                onChange(entries.Current.Key);
            }
        });
        return () => map;
    }
}
