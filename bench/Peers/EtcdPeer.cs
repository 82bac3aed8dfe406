using System.Diagnostics;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Quicksilver.Load;

namespace Quicksilver.Peers;

/// <summary>Three members of etcd on loopback, as they come: every write is synced by a majority. Asked through their leader.</summary>
/// <param name="certificate">For TLS to clients and between the members; null for none.</param>
/// <param name="clientFile">The certificate of this client. With one, the members require one of every client.</param>
internal sealed class EtcdPeer(PeerCertificate? certificate = null, string? clientFile = null) : IPeer
{
    private readonly List<Process> _servers = [];
    private List<int> _ports = [];
    private GrpcChannel? _channel;
    private KV.KVClient? _client;

    public string Way => "leader";

    /// <summary>Asks the leader.</summary>
    public KV.KVClient Client => _client!;

    /// <summary>Ids of the members' processes.</summary>
    public List<int> Processes => _servers.ConvertAll(server => server.Id);

    /// <summary>A way to a member that does not lead.</summary>
    public GrpcChannel Follower() => Connect(_ports[FollowerOffset]);

    public string FollowerUrl => Url(_ports[FollowerOffset]);

    public int FollowerProcess => _servers[FollowerOffset].Id;

    public GrpcChannel Leader => _channel!;

    private int FollowerOffset => _ports.FindIndex(port => $"127.0.0.1:{port}" != _channel!.Target);

    private string Url(int port) => $"{(certificate is null ? "http" : "https")}://127.0.0.1:{port}";

    private GrpcChannel Connect(int port) => GrpcChannel.ForAddress(
        Url(port), new() { HttpHandler = new SocketsHttpHandler { EnableMultipleHttp2Connections = true, SslOptions = certificate?.Trust(clientFile) ?? new() } });

    public async Task StartAsync(string directory, CancellationToken stop)
    {
        var ports = Servers.FreePorts(6);
        var cluster = string.Join(',', Enumerable.Range(0, 3).Select(i => $"e{i}={Url(ports[i])}"));
        string[] tls = certificate is null ? [] : ["--cert-file", certificate.File, "--key-file", certificate.KeyFile, "--peer-auto-tls"];
        string[] clients = clientFile is null ? [] : ["--client-cert-auth", "--trusted-ca-file", certificate!.AuthorityFile];
        for (var i = 0; i < 3; i++)
        {
            _servers.Add(Servers.Start(
                "etcd",
                [
                    "--name", $"e{i}", "--data-dir", Path.Combine(directory, $"e{i}"), "--log-level", "error", "--quota-backend-bytes", "4294967296",
                    "--listen-peer-urls", Url(ports[i]), "--initial-advertise-peer-urls", Url(ports[i]),
                    "--listen-client-urls", Url(ports[3 + i]), "--advertise-client-urls", Url(ports[3 + i]),
                    "--initial-cluster", cluster, "--initial-cluster-state", "new", .. tls, .. clients,
                ]));
        }

        _ports = [.. ports.Skip(3)];
        _channel = await LeaderAsync(_ports, stop);
        _client = new(_channel);
    }

    private async Task<GrpcChannel> LeaderAsync(IReadOnlyList<int> ports, CancellationToken stop)
    {
        for (var tries = 0; ; tries++)
        {
            foreach (var port in ports)
            {
                var channel = Connect(port);
                try
                {
                    var status = await new Maintenance.MaintenanceClient(channel).StatusAsync(new(), cancellationToken: stop);
                    if (status.Leader == status.Header.MemberId)
                    {
                        return channel;
                    }
                }
                catch (RpcException) when (tries < 200)
                {
                    // Not there yet.
                }

                channel.Dispose();
            }

            await Task.Delay(100, stop);
        }
    }

    public Operation Put() => async (random, _) =>
    {
        await _client!.PutAsync(new() { Key = ByteString.CopyFrom(Sizes.Key(random)), Value = ByteString.CopyFrom(Sizes.Value(random)) });
        return "put";
    };

    public Operation Transaction() => async (random, _) =>
    {
        var request = new TxnRequest();
        foreach (var key in Sizes.DistinctKeys(random))
        {
            request.Success.Add(new RequestOp { RequestPut = new() { Key = ByteString.CopyFrom(key), Value = ByteString.CopyFrom(Sizes.Value(random)) } });
        }

        var answer = await _client!.TxnAsync(request);
        return answer.Succeeded ? "transaction" : throw new InvalidOperationException("etcd refused a transaction without conditions.");
    };

    public long LargestResidentBytes() => _servers.Max(server => Sizes.ResidentBytes(server.Id));

    public async ValueTask DisposeAsync()
    {
        _channel?.Dispose();
        await Servers.StopAsync(_servers);
    }
}
