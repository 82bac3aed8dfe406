using System.Collections.Concurrent;
using System.Text;
using Authpb;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Quicksilver.Peers.Fleet;

/// <summary>Three members of etcd with roles, and readers that fill a dictionary by a range and a watch.</summary>
internal sealed class EtcdFleet(int keys, TimeProvider time) : IFleetServers
{
    private const string Prefix = "f/";

    private static readonly ByteString Start = ByteString.CopyFromUtf8(Prefix);
    private static readonly ByteString End = ByteString.CopyFromUtf8("f0");

    private EtcdPeer? _peer;

    public int Node => _peer!.FollowerProcess;

    public IReadOnlyList<int> Processes => _peer!.Processes;

    public async Task<ReaderAccess> StartAsync(string directory, CancellationToken stop)
    {
        var certificate = new PeerCertificate(directory, time);
        var (writer, reader) = (certificate.IssueClient("writer", time), certificate.IssueClient("reader", time));
        _peer = new(certificate, writer.File);
        await _peer.StartAsync(directory, stop);
        await AddUsersAsync(writer.CommonName, reader.CommonName, stop);
        foreach (var rows in FleetRows.Initial(keys).Chunk(Sizes.PutsOfTransaction))
        {
            var puts = rows.Select(row => new RequestOp { RequestPut = Put(row.Key, row.Value) });
            await _peer.Client.TxnAsync(new() { Success = { puts } }, cancellationToken: stop);
        }

        // A linearizable read waits until the member has all writes.
        using var follower = _peer.Follower();
        await new KV.KVClient(follower).RangeAsync(new() { Key = Start }, cancellationToken: stop);
        return new(_peer.FollowerUrl, reader.File, certificate.AuthorityFile);
    }

    private async Task AddUsersAsync(string writer, string reader, CancellationToken stop)
    {
        var auth = new Auth.AuthClient(_peer!.Leader);
        var read = new Permission { PermType = Permission.Types.Type.Read, Key = Start, RangeEnd = End };
        await auth.RoleAddAsync(new() { Name = "root" }, cancellationToken: stop);
        await auth.RoleAddAsync(new() { Name = "read" }, cancellationToken: stop);
        await auth.RoleGrantPermissionAsync(new() { Name = "read", Perm = read }, cancellationToken: stop);
        foreach (var (user, role) in new[] { ("root", "root"), (writer, "root"), (reader, "read") })
        {
            await auth.UserAddAsync(new() { Name = user, Options = new() { NoPassword = true } }, cancellationToken: stop);
            await auth.UserGrantRoleAsync(new() { User = user, Role = role }, cancellationToken: stop);
        }

        await auth.AuthEnableAsync(new(), cancellationToken: stop);
    }

    public async Task PutAsync(string key, string value, CancellationToken stop) =>
        await _peer!.Client.PutAsync(Put(key, value), cancellationToken: stop);

    private static PutRequest Put(string key, string value) =>
        new() { Key = ByteString.CopyFromUtf8(Prefix + key), Value = ByteString.CopyFromUtf8(value) };

    public async Task<bool> HasSameLeaderAsync(CancellationToken stop)
    {
        var status = await new Maintenance.MaintenanceClient(_peer!.Leader).StatusAsync(new(), cancellationToken: stop);
        return status.Leader == status.Header.MemberId;
    }

    public ValueTask DisposeAsync() => _peer?.DisposeAsync() ?? ValueTask.CompletedTask;

    public static async Task<Func<IReadOnlyDictionary<string, string>>> OpenAsync(ReaderAccess access, Action<string> onChange)
    {
        var handler = new SocketsHttpHandler { SslOptions = PeerCertificate.Trust(access.Authority!, access.Credentials) };
        var channel = GrpcChannel.ForAddress(access.Address, new() { HttpHandler = handler, MaxReceiveMessageSize = null });
        var (map, revision) = await LoadAsync(channel);
        var watch = new Watch.WatchClient(channel).Watch();
        await watch.RequestStream.WriteAsync(new() { CreateRequest = new() { Key = Start, RangeEnd = End, StartRevision = revision + 1 } });
        FleetReaders.Follow(async () =>
        {
            await foreach (var answer in watch.ResponseStream.ReadAllAsync())
            {
                if (answer.Canceled)
                {
                    throw new InvalidOperationException($"etcd cancelled the watch: {answer.CancelReason}");
                }

                foreach (var change in answer.Events)
                {
                    var key = KeyOf(change.Kv);
                    map[key] = change.Kv.Value.ToStringUtf8();
                    onChange(key);
                }
            }
        });
        return () => map;
    }

    private static async Task<(ConcurrentDictionary<string, string> Map, long Revision)> LoadAsync(GrpcChannel channel)
    {
        var all = await new KV.KVClient(channel).RangeAsync(new() { Key = Start, RangeEnd = End, Serializable = true });

        // With spare capacity, the maps of all readers do not grow at the same measured put.
        var map = new ConcurrentDictionary<string, string>(concurrencyLevel: 1, 2 * all.Kvs.Count);
        foreach (var row in all.Kvs)
        {
            map[KeyOf(row)] = row.Value.ToStringUtf8();
        }

        return (map, all.Header.Revision);
    }

    private static string KeyOf(Mvccpb.KeyValue row) => Encoding.UTF8.GetString(row.Key.Span[Prefix.Length..]);
}
