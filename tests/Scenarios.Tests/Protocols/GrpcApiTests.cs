using Google.Protobuf;
using Grpc.Core;
using Grpc.Health.V1;
using Grpc.Net.Client;
using Quicksilver.Api.V1;
using Quicksilver.Model;
using Quicksilver.Testing;
using Condition = Quicksilver.Api.V1.Condition;
using Mutation = Quicksilver.Api.V1.Mutation;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: the gRPC API does what the SDK does, on the HTTP port, without TLS. Method: a client that was generated from the description, at all regions.
/// </summary>
public sealed class GrpcApiTests(SharedCluster shared) : IDisposable
{
    private readonly List<GrpcChannel> _channels = [];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _channels.ForEach(channel => channel.Dispose());

    private Quicksilver.Api.V1.Quicksilver.QuicksilverClient At(string node, LiveCluster? cluster = null)
    {
        var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{(cluster ?? shared.Cluster).HttpPort(node)}");
        _channels.Add(channel);
        return new(channel);
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    [Fact]
    public async Task What_one_region_writes_another_reads_and_a_watch_hears_of_it()
    {
        var (eu, us) = (At("eu"), At("us"));
        Assert.Equal(CommitResponse.Types.Status.Committed, (await eu.CreateKeyspaceAsync(new() { Name = "grpc" }, cancellationToken: Stop)).Status);
        var put = await eu.PutAsync(new() { Keyspace = "grpc", Key = Bytes("k"), Value = Bytes("v"), Metadata = Bytes("m"), TimeToLive = new() { Seconds = 1_000 } }, cancellationToken: Stop);
        var read = await us.GetAsync(new() { Keyspace = "grpc", Keys = { Bytes("none"), Bytes("k") }, Session = put.Session }, cancellationToken: Stop);
        var entry = Assert.Single(read.Entries);
        Assert.Equal(("k", "v", "m", put.Revision), (entry.Key.ToStringUtf8(), entry.Value.ToStringUtf8(), entry.Metadata.ToStringUtf8(), entry.Revision));
        Assert.NotNull(entry.ExpiresAt);

        using var watch = us.Watch(new() { Keyspace = "grpc", Session = put.Session }, cancellationToken: Stop);
        Assert.True(await watch.ResponseStream.MoveNext(Stop));
        Assert.Equal(WatchResponse.EventOneofCase.Progress, watch.ResponseStream.Current.EventCase);
        var committed = await eu.CommitAsync(
            new()
            {
                Keyspace = "grpc", Conditions = { new Condition { RevisionIs = new() { Key = Bytes("k"), Revision = put.Revision } }, new Condition { Absent = Bytes("new") } },
                Mutations = { new Mutation { DeletePrefix = Bytes("k") }, new Mutation { Put = new() { Key = Bytes("new"), Value = Bytes("1") } } },
            },
            cancellationToken: Stop);
        Assert.Equal(CommitResponse.Types.Status.Committed, committed.Status);
        do
        {
            Assert.True(await watch.ResponseStream.MoveNext(Stop));
        }
        while (watch.ResponseStream.Current.EventCase == WatchResponse.EventOneofCase.Progress);

        Assert.Equal(committed.Revision, watch.ResponseStream.Current.Changes.Revision);
        Assert.Equal([Change.ChangeOneofCase.DeletePrefix, Change.ChangeOneofCase.Put], watch.ResponseStream.Current.Changes.Changes_.Select(change => change.ChangeCase));

        var page = await us.ScanAsync(new() { Keyspace = "grpc", Session = committed.Session, Limit = 1 }, cancellationToken: Stop);
        Assert.Equal("new", Assert.Single(page.Entries).Key.ToStringUtf8());
        Assert.Contains("grpc", (await us.ListKeyspacesAsync(new() { Consistency = Consistency.Linearizable }, cancellationToken: Stop)).Keyspaces.Select(keyspace => keyspace.Name));
        Assert.Equal("us", (await us.StatusAsync(new(), cancellationToken: Stop)).Region);
        var absent = await eu.PutAsync(new() { Keyspace = "grpc", Key = Bytes("new"), Value = Bytes("2"), IfAbsent = true }, cancellationToken: Stop);
        Assert.Equal((CommitResponse.Types.Status.ConditionFailed, committed.Revision), (absent.Status, absent.Revision));
        Assert.Equal(
            CommitResponse.Types.Status.Committed,
            (await eu.DeleteAsync(new() { Keyspace = "grpc", Key = Bytes("new"), IfRevision = committed.Revision }, cancellationToken: Stop)).Status);
        Assert.Equal(CommitResponse.Types.Status.Committed, (await eu.DeleteKeyspaceAsync(new() { Name = "grpc" }, cancellationToken: Stop)).Status);
    }

    [Fact]
    public async Task A_compressed_message_is_understood_and_has_the_limit_of_others()
    {
        var hub = At("hub");
        await hub.CreateKeyspaceAsync(new() { Name = "grpc-packed" }, cancellationToken: Stop);
        foreach (var coding in new[] { "gzip", "deflate" })
        {
            var packed = new Metadata { { "grpc-internal-encoding-request", coding } };
            await hub.PutAsync(new() { Keyspace = "grpc-packed", Key = Bytes("k"), Value = Bytes(coding) }, packed, cancellationToken: Stop);
            var e = await Assert.ThrowsAsync<RpcException>(async () => await hub.PutAsync(
                new() { Keyspace = "grpc-packed", Key = Bytes("k"), Value = ByteString.CopyFrom(new byte[Limits.MaxMessageBytes]) }, packed, cancellationToken: Stop));
            Assert.Equal((StatusCode.ResourceExhausted, true), (e.StatusCode, e.Status.Detail.Contains("after decoding", StringComparison.Ordinal)));
            Assert.Equal(coding, (await hub.GetAsync(new() { Keyspace = "grpc-packed", Keys = { Bytes("k") } }, cancellationToken: Stop)).Entries[0].Value.ToStringUtf8());
        }
    }

    [Fact]
    public async Task Health_is_told_to_whoever_asks_and_other_calls_hear_what_a_proxy_must_set()
    {
        using var http = new HttpClient { DefaultRequestHeaders = { Host = "backend", Authorization = new("Basic", "YTpi") } };
        using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{shared.Cluster.HttpPort("hub")}", new() { HttpClient = http });
        var health = new Health.HealthClient(channel);
        Assert.Equal(HealthCheckResponse.Types.ServingStatus.Serving, (await health.CheckAsync(new(), cancellationToken: Stop)).Status);
        Assert.Equal(StatusCode.NotFound, (await Assert.ThrowsAsync<RpcException>(async () => await health.CheckAsync(new() { Service = "other" }, cancellationToken: Stop))).StatusCode);
        using var watch = health.Watch(new() { Service = "quicksilver.v1.Quicksilver" }, cancellationToken: Stop);
        Assert.True(await watch.ResponseStream.MoveNext(Stop));
        Assert.Equal(HealthCheckResponse.Types.ServingStatus.Serving, watch.ResponseStream.Current.Status);

        var e = await Assert.ThrowsAsync<RpcException>(async () => await new Quicksilver.Api.V1.Quicksilver.QuicksilverClient(channel).StatusAsync(new(), cancellationToken: Stop));
        Assert.Equal((StatusCode.PermissionDenied, true), (e.StatusCode, e.Status.Detail.Contains("A proxy must", StringComparison.Ordinal)));
    }

    /// <summary>Takes 30 s, in a cluster where nobody else writes.</summary>
    [Fact(Explicit = true)]
    public async Task A_watch_tells_that_it_lives_while_nothing_changes()
    {
        await using var cluster = await LiveCluster.StartAsync(Stop);
        var hub = At("hub", cluster);
        await hub.CreateKeyspaceAsync(new() { Name = "grpc-silent" }, cancellationToken: Stop);
        using var watch = hub.Watch(new() { Keyspace = "grpc-silent" }, cancellationToken: Stop);
        Assert.True(await watch.ResponseStream.MoveNext(Stop));
        var first = watch.ResponseStream.Current;
        for (var i = 0; i < 2; i++)
        {
            Assert.True(await watch.ResponseStream.MoveNext(Stop).WaitAsync(TimeSpan.FromSeconds(25), Stop));
            Assert.Equal(first, watch.ResponseStream.Current);
        }
    }

    [Fact]
    public async Task A_call_that_is_wrong_hears_why()
    {
        var eu = At("eu");
        await eu.CreateKeyspaceAsync(new() { Name = "grpc-bad" }, cancellationToken: Stop);
        await shared.Cluster.LevelAsync("eu", Stop);
        async Task RefusedAsync(Func<Task> call, StatusCode status, string error, string expected)
        {
            var e = await Assert.ThrowsAsync<RpcException>(call);
            Assert.Equal(status, e.StatusCode);
            Assert.Equal(error, e.Trailers.GetValue("quicksilver-error"));
            Assert.Contains(expected, e.Status.Detail, StringComparison.Ordinal);
        }

        await RefusedAsync(async () => await eu.GetAsync(new() { Keyspace = "No such" }, cancellationToken: Stop), StatusCode.InvalidArgument, "InvalidRequest", "name");
        await RefusedAsync(async () => await eu.GetAsync(new() { Keyspace = "grpc-none", Keys = { Bytes("k") } }, cancellationToken: Stop), StatusCode.NotFound, "KeyspaceNotFound", "Create it first");
        await RefusedAsync(async () => await eu.GetAsync(new() { Keyspace = "grpc-bad", Keys = { Bytes("") } }, cancellationToken: Stop), StatusCode.InvalidArgument, "InvalidRequest", "empty");
        await RefusedAsync(
            async () => await eu.GetAsync(new() { Keyspace = "grpc-bad", Keys = { Bytes("k") }, Session = "x" }, cancellationToken: Stop), StatusCode.InvalidArgument, "InvalidRequest", "session");
        await RefusedAsync(
            async () => await eu.CommitAsync(new() { Keyspace = "grpc-bad", Mutations = { new Mutation() } }, cancellationToken: Stop), StatusCode.InvalidArgument, "InvalidRequest", "mutation");
        await RefusedAsync(
            async () => await eu.PutAsync(new() { Keyspace = "grpc-bad", Key = Bytes("k"), Metadata = ByteString.CopyFrom(new byte[Limits.MaxMetadataBytes + 1]) }, cancellationToken: Stop),
            StatusCode.InvalidArgument, "InvalidRequest", "limit");
        await RefusedAsync(
            async () => await eu.GetAsync(new() { Keyspace = "grpc-bad", Keys = { Bytes("k") }, Consistency = (Consistency)9 }, cancellationToken: Stop),
            StatusCode.InvalidArgument, "InvalidRequest", "consistency");
        using var watch = eu.Watch(new() { Keyspace = "grpc-none" }, cancellationToken: Stop);
        await RefusedAsync(() => watch.ResponseStream.MoveNext(Stop), StatusCode.NotFound, "KeyspaceNotFound", "does not exist");
        var tooLarge = await Assert.ThrowsAsync<RpcException>(async () => await eu.PutAsync(
            new() { Keyspace = "grpc-bad", Key = Bytes("k"), Value = ByteString.CopyFrom(new byte[10 * Limits.MaxValueBytes]) }, cancellationToken: Stop));
        Assert.Equal(StatusCode.ResourceExhausted, tooLarge.StatusCode);
    }
}
