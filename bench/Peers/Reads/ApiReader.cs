using Google.Protobuf;
using Grpc.Net.Client;
using Quicksilver.Api.V1;
using Quicksilver.Load;

namespace Quicksilver.Peers.Reads;

/// <summary>The same servers as <see cref="QuicksilverReader"/>, read by a client that knows only HTTP, or gRPC.</summary>
internal sealed class ApiReader(ReadCluster cluster, ReadKeys keys, bool isGrpc) : IReadPeer
{
    private HttpClient? _http;
    private GrpcChannel? _channel;
    private ByteString[] _keys = [];
    private string[] _targets = [];

    public string Way => isGrpc ? "gRPC Get at the HTTP port of a region, one channel" : "GET over HTTP/1.1 at a region, one HttpClient";

    public IReadOnlyList<int> Processes => cluster.Processes;

    public Task StartAsync(string directory, CancellationToken stop)
    {
        var address = new Uri($"http://{cluster.Region.Http}");
        if (isGrpc)
        {
            _channel = GrpcChannel.ForAddress(address);
            _keys = Array.ConvertAll(keys.All, key => UnsafeByteOperations.UnsafeWrap(key));
        }
        else
        {
            _http = new() { BaseAddress = address };
            _targets = Array.ConvertAll(keys.All, key => $"/v1/{ReadCluster.Keyspace}/{Uri.EscapeDataString(System.Text.Encoding.ASCII.GetString(key))}");
        }

        return Task.CompletedTask;
    }

    public Operation Get(Func<Random, int> choose)
    {
        if (_channel is not null)
        {
            var client = new Api.V1.Quicksilver.QuicksilverClient(_channel);
            return async (random, _) =>
            {
                var answer = await client.GetAsync(new GetRequest { Keyspace = ReadCluster.Keyspace, Keys = { _keys[choose(random)] } });
                return answer.Entries is [{ Value.Length: Sizes.ValueBytes }] ? "get" : throw ReadKeys.Wrong(answer.Entries.Count == 0 ? null : answer.Entries[0].Value.Length);
            };
        }

        return async (random, _) =>
        {
            var value = await _http!.GetByteArrayAsync(new Uri(_targets[choose(random)], UriKind.Relative));
            return value.Length == Sizes.ValueBytes ? "get" : throw ReadKeys.Wrong(value.Length);
        };
    }

    public Operation? GetMany(Func<Random, int> choose) => null;

    public ValueTask DisposeAsync()
    {
        _channel?.Dispose();
        _http?.Dispose();
        return ValueTask.CompletedTask;
    }
}
