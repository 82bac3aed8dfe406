using System.Buffers;
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Testing;
using V1 = Quicksilver.Api.V1;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: a value that is too long for a row goes wherever others go, byte for byte, and is all there or not at all. Method: values a little over the limit, by
/// each way in and out of a hub and its regions.
/// </summary>
public sealed class LargeValueTests(SharedCluster shared) : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(60) };

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => shared.Cluster;

    public void Dispose()
    {
        _http.Dispose();
        _directory.Dispose();
    }

    /// <summary>A value of several parts, the last of them short.</summary>
    private static byte[] NewValue(int seed, int length = Limits.MaxValueBytes + 1_000)
    {
        var value = new byte[length];
        new Random(seed).NextBytes(value);
        return value;
    }

    /// <summary>A client of a region, and a new keyspace of a hub that takes large values.</summary>
    private async Task<QuicksilverClient> ConnectAsync(string region, string keyspace)
    {
        var client = Cluster.Connect(region, TimeSpan.FromSeconds(60));
        await client.Catalog.CreateAsync(keyspace, cancellation: Stop);
        return client;
    }

    /// <summary>An embedded replica of one keyspace, behind a region.</summary>
    private async Task<QuicksilverReplica> StartReplicaAsync(string keyspace)
    {
        var options = new QuicksilverReplicaOptions
        {
            HotRows = LiveCluster.HotRows,
            NodeId = keyspace, Region = "app", DataDirectory = _directory.Sub(keyspace), Keyspaces = { keyspace }, Upstreams = { Cluster.Gateway("eu") },
            Deadline = Eventually.Deadline, Patience = Eventually.Deadline, StartTimeout = Eventually.Deadline,
        };
        var replica = new QuicksilverReplica(options, TimeProvider.System, NullLoggerFactory.Instance);
        await replica.StartAsync(Stop);
        return replica;
    }

    private static async Task<byte[]> ReadAsync(Stream value)
    {
        await using (value)
        {
            using var all = new MemoryStream();
            await value.CopyToAsync(all, Stop);
            return all.ToArray();
        }
    }

    [Fact]
    public async Task All_reads_of_another_region_return_what_was_put_as_bytes_and_from_a_stream()
    {
        await using var eu = await ConnectAsync("eu", "large-all");
        var (first, second) = (NewValue(1), NewValue(2));
        var files = eu.Keyspace("large-all");
        await files.PutAsync("a", "small", cancellation: Stop);
        await using var us = Cluster.Connect("us", TimeSpan.FromSeconds(60));
        us.Session = eu.Session;
        await using var watch = us.Keyspace("large-all").WatchAsync(cancellation: Stop).GetAsyncEnumerator(Stop);
        Assert.True(await watch.MoveNextAsync());
        var put = await files.PutAsync("b", first, new() { Metadata = "m"u8.ToArray(), TimeToLive = TimeSpan.FromHours(1) }, Stop);
        using var stream = new MemoryStream(second);
        await files.PutAsync("c", stream, cancellation: Stop);
        us.Session = eu.Session;

        var keyspace = us.Keyspace("large-all");
        var entry = await keyspace.GetAsync("b", cancellation: Stop);
        Assert.Equal((first.Length, put.Revision, false), (entry!.Length, entry.Revision, entry.IsLeftOut));
        Assert.Equal(first, entry.Value.ToArray());
        Assert.Equal("m"u8.ToArray(), entry.Metadata.ToArray());
        Assert.NotNull(entry.ExpiresAt);
        Assert.Equal([5, first.Length, second.Length], (await keyspace.GetManyAsync(["a", "b", "c"], cancellation: Stop)).Select(one => one!.Value.Length));
        var rows = await keyspace.ScanAsync(cancellation: Stop).ToListAsync(Stop);
        Assert.Equal(["a", "b", "c"], rows.Select(row => row.Key.ToString()));
        Assert.Equal(second, rows[2].Entry.Value.ToArray());
        Assert.Equal(["a", "b", "c"], await keyspace.ScanKeysAsync(cancellation: Stop).Select(row => row.Key.ToString()).ToListAsync(Stop));

        // In pieces, and ranges across the ends of parts.
        var known = await keyspace.GetAsync("b", new() { WithLargeValues = false }, Stop);
        Assert.Equal((first.Length, true, 0), (known!.Length, known.IsLeftOut, known.Value.Length));
        Assert.Equal(first, await ReadAsync(known.OpenRead()));
        foreach (var (start, length) in new[] { (0, 1), (Limits.DefaultPartBytes - 1, 2), (Limits.DefaultPartBytes, 3 * Limits.DefaultPartBytes), (first.Length - 5, 100), (first.Length, 1) })
        {
            Assert.Equal(first[start..Math.Min(start + length, first.Length)], await ReadAsync(known.OpenRead(start, length)));
        }

        // Of a watch, in the order of the writes.
        var heard = new List<Change.Put>();
        while (heard.Count < 2)
        {
            Assert.True(await watch.MoveNextAsync());
            heard.AddRange(watch.Current is WatchEvent.Changed changed ? changed.Changes.Cast<Change.Put>() : []);
        }

        Assert.Equal([first, second], heard.Select(change => change.Entry.Value.ToArray()), SameBytes.Comparer);

        // Nobody hears of the parts.
        Assert.Equal(["c", "b", "a"], (await eu.Catalog.ReadAuditPageAsync(new() { Keyspace = "large-all" }, Stop)).Entries.Select(made => Assert.Single(made.Changes).Key.ToString()));
    }

    [Fact]
    public async Task A_transaction_has_all_of_its_large_values_or_none_and_a_retry_happens_once()
    {
        await using var client = await ConnectAsync("eu", "large-commit");
        var keyspace = client.Keyspace("large-commit");
        var (first, second) = (NewValue(3), NewValue(4));
        var failed = await keyspace.CommitAsync([Condition.RevisionIs("none", new(1))], [Mutation.Put("a", first), Mutation.Put("b", second)], cancellation: Stop);
        Assert.Equal(CommitStatus.ConditionFailed, failed.Status);
        Assert.Empty(await keyspace.ScanKeysAsync(cancellation: Stop).ToListAsync(Stop));

        var done = await keyspace.CommitAsync([Condition.Absent("a")], [Mutation.Put("a", first), Mutation.Put("b", second), Mutation.Put("c", "small"u8.ToArray())], cancellation: Stop);
        var found = await keyspace.GetManyAsync(["a", "b", "c"], cancellation: Stop);
        Assert.Equal([first, second, "small"u8.ToArray()], found.Select(entry => entry!.Value.ToArray()), SameBytes.Comparer);
        Assert.All(found, entry => Assert.Equal(done.Revision, entry!.Revision));

        // Another process that has only the operation id, and the value as a stream.
        var put = await keyspace.PutAsync("d", first, cancellation: Stop);
        await keyspace.PutAsync("d", "later", cancellation: Stop);
        await using var other = Cluster.Connect("us", TimeSpan.FromSeconds(60));
        using var again = new MemoryStream(first);
        Assert.Equal(put.Revision, (await other.Keyspace("large-commit").PutAsync("d", again, new() { OperationId = put.OperationId }, Stop)).Revision);
        Assert.Equal("later", (await keyspace.GetAsync("d", cancellation: Stop))!.Text);

        // The same bytes need neither an upload nor a revision.
        Assert.Equal(CommitStatus.Unchanged, (await keyspace.PutAsync("a", first, new() { SkipUnchanged = true }, Stop)).Status);
    }

    [Fact]
    public async Task The_past_has_large_values_and_brings_them_back()
    {
        await using var client = await ConnectAsync("hub", "large-past");
        var keyspace = client.Keyspace("large-past");
        var value = NewValue(5);
        var put = await keyspace.PutAsync("k", value, cancellation: Stop);
        await keyspace.DeleteAsync("k", cancellation: Stop);
        Assert.Null(await keyspace.GetAsync("k", cancellation: Stop));
        Assert.Equal(value, (await keyspace.History.GetAsync("k", put.Revision, Stop))!.Value.ToArray());
        var versions = await keyspace.History.ListAsync("k", Stop).ToListAsync(Stop);
        Assert.Equal([null, value.Length], versions.Select(version => version.Entry?.Length));
        var plan = await keyspace.History.PlanUndoAsync(default, put.Revision, Stop);
        Assert.Equal(CommitStatus.Committed, (await keyspace.History.UndoAsync(plan, cancellation: Stop)).Status);
        Assert.Equal(value, (await keyspace.GetAsync("k", cancellation: Stop))!.Value.ToArray());
    }

    [Fact]
    public async Task HTTP_takes_and_gives_large_values_and_ranges_of_any_value()
    {
        await using var client = await ConnectAsync("us", "large-http");
        var value = NewValue(6);
        string At(string node, string target) => $"http://127.0.0.1:{Cluster.HttpPort(node)}/v1/large-http{target}";
        using var content = new ByteArrayContent(value);
        using var put = await _http.PutAsync(At("eu", "/k"), content, Stop);
        Assert.Equal(HttpStatusCode.OK, put.StatusCode);
        var session = Assert.Single(put.Headers.GetValues("Quicksilver-Session"));
        async Task<HttpResponseMessage> GetAsync(string target, string? range = null, string? ifRange = null)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, At("us", target));
            request.Headers.Add("Quicksilver-Session", session);
            foreach (var (name, header) in new[] { ("Range", range), ("If-Range", ifRange) }.Where(header => header.Item2 is not null))
            {
                Assert.True(request.Headers.TryAddWithoutValidation(name, header));
            }

            return await _http.SendAsync(request, Stop);
        }

        using (var whole = await GetAsync("/k"))
        {
            Assert.Equal((HttpStatusCode.OK, value.Length), (whole.StatusCode, (int)whole.Content.Headers.ContentLength!));
            Assert.Equal(value, await whole.Content.ReadAsByteArrayAsync(Stop));
        }

        await client.Keyspace("large-http").PutAsync("small", "0123456789", cancellation: Stop);
        session = client.Session.ToString()!;
        foreach (var (key, bytes) in new[] { ("/k", value), ("/small", "0123456789"u8.ToArray()) })
        {
            foreach (var (range, start, end) in new[] { ("bytes=0-0", 0, 1), ("bytes=3-", 3, bytes.Length), ("bytes=-4", bytes.Length - 4, bytes.Length), ("bytes=5-999999999", 5, bytes.Length), ("bytes=0-9223372036854775807", 0, bytes.Length) })
            {
                using var part = await GetAsync(key, range);
                Assert.Equal(HttpStatusCode.PartialContent, part.StatusCode);
                Assert.Equal(new ContentRangeHeaderValue(start, end - 1, bytes.Length), part.Content.Headers.ContentRange);
                Assert.Equal(bytes[start..end], await part.Content.ReadAsByteArrayAsync(Stop));
            }

            using var beyond = await GetAsync(key, $"bytes={bytes.Length}-");
            Assert.Equal((HttpStatusCode.RequestedRangeNotSatisfiable, bytes.Length), (beyond.StatusCode, (int)beyond.Content.Headers.ContentRange!.Length!));
            foreach (var (range, ifRange) in new[] { ("bytes=1-2,4-5", null), ("lines=1-2", null), ("bytes=1-2", "\"1\"") })
            {
                using var all = await GetAsync(key, range, ifRange);
                Assert.Equal((HttpStatusCode.OK, bytes.Length), (all.StatusCode, (int)all.Content.Headers.ContentLength!));
            }
        }

        // A page says how long it is: a node has no memory for the values of everybody.
        using var page = await GetAsync("?prefix=k");
        using var json = JsonDocument.Parse(await page.Content.ReadAsStringAsync(Stop));
        var row = Assert.Single(json.RootElement.GetProperty("entries").EnumerateArray());
        Assert.Equal((value.Length, false), (row.GetProperty("length").GetInt32(), row.TryGetProperty("value", out _)));
    }

    [Fact]
    public async Task GRPC_streams_large_values_and_leaves_them_out_only_for_who_knows()
    {
        await using var client = await ConnectAsync("us", "large-grpc");
        using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{Cluster.HttpPort("eu")}");
        var node = new V1.Quicksilver.QuicksilverClient(channel);
        var (value, key) = (NewValue(7), ByteString.CopyFromUtf8("k"));
        using var write = node.Write(cancellationToken: Stop);
        await write.RequestStream.WriteAsync(new() { Put = new() { Keyspace = "large-grpc", Key = key, Value = ByteString.CopyFrom(value, 0, 10) } }, Stop);
        foreach (var chunk in value.Skip(10).Chunk(500_000))
        {
            await write.RequestStream.WriteAsync(new() { Data = UnsafeByteOperations.UnsafeWrap(chunk) }, Stop);
        }

        await write.RequestStream.CompleteAsync();
        var written = await write;
        Assert.Equal(value, (await client.Keyspace("large-grpc").GetAsync("k", ReadOptions.Linearizable, Stop))!.Value.ToArray());
        async Task<(V1.Entry? Head, byte[] Bytes)> ReadAsync(V1.ReadRequest request)
        {
            using var read = node.Read(request, cancellationToken: Stop);
            V1.Entry? head = null;
            var bytes = new ArrayBufferWriter<byte>();
            await foreach (var response in read.ResponseStream.ReadAllAsync(Stop))
            {
                head ??= response.Entry;
                bytes.Write(response.Data.Span);
            }

            return (head, bytes.WrittenSpan.ToArray());
        }

        var (whole, all) = await ReadAsync(new() { Keyspace = "large-grpc", Key = key, Session = written.Session });
        Assert.Equal((written.Revision, 0, value.Length), (whole!.Revision, whole.Value.Length, whole.LargeValueLength));
        Assert.Equal(value, all);
        Assert.Equal(value[7..1_000_000], (await ReadAsync(new() { Keyspace = "large-grpc", Key = key, Session = written.Session, Start = 7, Length = 999_993 })).Bytes);
        Assert.Null((await ReadAsync(new() { Keyspace = "large-grpc", Key = ByteString.CopyFromUtf8("none") })).Head);
        var get = new V1.GetRequest { Keyspace = "large-grpc", Keys = { key }, Session = written.Session };
        Assert.Contains("without_large_values", (await Assert.ThrowsAsync<RpcException>(async () => await node.GetAsync(get, cancellationToken: Stop))).Status.Detail, StringComparison.Ordinal);
        get.WithoutLargeValues = true;
        Assert.Equal(value.Length, Assert.Single((await node.GetAsync(get, cancellationToken: Stop)).Entries).LargeValueLength);
    }

    /// <summary>With the longest value that a hub takes by default.</summary>
    [Fact]
    public Task Qs_writes_and_reads_files_moves_them_to_another_keyspace_and_restores_them_from_a_backup() => UseQsAsync((5 << 20) + 1);

    [Fact(Explicit = true)]
    public Task Qs_does_that_with_a_file_of_25_MiB() => UseQsAsync(25 << 20);

    private async Task UseQsAsync(int length)
    {
        var (name, copy) = ($"large-qs-{length}", $"large-copy-{length}");
        await using var client = await ConnectAsync("us", name);
        await client.Catalog.CreateAsync(copy, cancellation: Stop);
        var value = NewValue(8, length);
        await File.WriteAllBytesAsync(_directory.Sub("in"), value, Stop);
        await using var watch = client.Keyspace(name).WatchAsync(cancellation: Stop).GetAsyncEnumerator(Stop);
        Assert.True(await watch.MoveNextAsync());

        // Each qs has a session of its own, so it reads what its region has.
        await QsAsync("put", name, "k", "--file", _directory.Sub("in"));
        await Cluster.LevelAsync("eu", Stop);
        Same((await QsAsync("get", name, "k")).OutputBytes);
        Assert.Equal(value[^100..], (await QsAsync("get", name, "k", "--range", "-100")).OutputBytes);
        Assert.Contains(value.Length.ToString("N0", CultureInfo.InvariantCulture), (await QsAsync("scan", name)).Output, StringComparison.Ordinal);

        // Who changed what is told without the value, which may be gone.
        await using (var line = new TcpProxy(GatewayAddress.Parse(Cluster.Gateway("eu")).Port))
        {
            var audit = await QsRun.StartAsync("audit", name, "--gateway", line.Address, "--timeout", "60");
            Assert.EndsWith("\tput\tk\n", audit.Output, StringComparison.Ordinal);
            Assert.InRange(line.BytesToClients, 1, value.Length / 2);
        }

        while (watch.Current is not WatchEvent.Changed)
        {
            Assert.True(await watch.MoveNextAsync());
        }

        Same(Assert.IsType<Change.Put>(Assert.Single(((WatchEvent.Changed)watch.Current).Changes)).Entry.Value.Span);
        await QsAsync("export", name, _directory.Sub("rows"));
        Assert.Contains("\"imported\":1", (await QsAsync("import", copy, _directory.Sub("rows"), "--json")).Output, StringComparison.Ordinal);
        Assert.Contains("\"unchanged\":1", (await QsAsync("import", copy, _directory.Sub("rows"), "--json")).Output, StringComparison.Ordinal);
        Same((await client.Keyspace(copy).GetAsync("k", ReadOptions.Linearizable, Stop))!.Value.Span);

        await Cluster.LevelAsync("eu", Stop);
        await QsAsync("backup", _directory.Sub("backup"));
        var restored = Cluster["hub"].Settings with
        {
            DataDirectory = _directory.Sub("restored"), Ports = new(Ports.Free(), Ports.Free(), Ports.Free()), HubMembers = [new(NodeId.Parse("hub"), new(IPAddress.Loopback, Ports.Free()))],
        };
        Assert.Equal(0, (await QsRun.StartAsync("restore", "--accept-loss", _directory.Sub("backup"), restored.DataDirectory)).ExitCode);
        await using var hub = await NodeHost.StartAsync(restored, TimeProvider.System, logging => logging.SetMinimumLevel(LogLevel.None), Stop);
        Same((await QsRun.StartAsync("get", copy, "k", "--gateway", restored.GatewayText, "--timeout", "60")).OutputBytes);

        async Task<QsRun> QsAsync(params string[] args)
        {
            var run = await Cluster.QsAsync("eu", args);
            Assert.Equal((0, ""), (run.ExitCode, run.Errors));
            return run;
        }

        void Same(ReadOnlySpan<byte> found) => Assert.True(found.SequenceEqual(value), $"{found.Length} bytes that are not those that were put");
    }

    [Fact]
    public async Task An_embedded_replica_has_large_values_in_its_process()
    {
        await using var client = await ConnectAsync("eu", "large-local");
        var value = NewValue(9);
        await client.Keyspace("large-local").PutAsync("k", value, cancellation: Stop);
        await using var replica = await StartReplicaAsync("large-local");
        await Eventually.TrueAsync(() => replica.Status!.Position.Covers(client.Session!.Value.Position), "a replica with the value", Stop);
        var local = new ArrayBufferWriter<byte>();
        var keyspace = replica.Keyspace("large-local");
        Assert.True(keyspace.TryGet("k"u8, local));
        Assert.Equal(value, local.WrittenSpan.ToArray());

        // The row cache has only the reference.
        await Eventually.TrueAsync(() => replica.Engines!.Store.Database.Hot.Count > 0, "the row to be cached", Stop);
        local.ResetWrittenCount();
        Assert.True(keyspace.TryGet("k"u8, local));
        Assert.Equal(value, local.WrittenSpan.ToArray());
        Assert.Equal(value, (await keyspace.GetAsync("k", cancellation: Stop))!.Value.ToArray());
        using var stream = new MemoryStream(value);
        await keyspace.PutAsync("k2", stream, cancellation: Stop);
        Assert.Equal(value, await ReadAsync((await keyspace.GetAsync("k2", new() { WithLargeValues = false }, Stop))!.OpenRead()));
    }

    /// <summary>Calls back when it is asked for room: the row was found then, and its parts were not.</summary>
    private sealed class SlowWriter(Action onSpan) : IBufferWriter<byte>
    {
        private readonly ArrayBufferWriter<byte> _written = new();

        public byte[] Written => _written.WrittenSpan.ToArray();

        public void Advance(int count) => _written.Advance(count);

        public Memory<byte> GetMemory(int sizeHint = 0) => _written.GetMemory(sizeHint);

        public Span<byte> GetSpan(int sizeHint = 0)
        {
            onSpan();
            return _written.GetSpan(sizeHint);
        }
    }

    [Fact]
    public async Task An_embedded_replica_reads_a_large_value_to_its_end_while_another_keyspace_takes_the_name()
    {
        await using var client = await ConnectAsync("eu", "large-again");
        var value = NewValue(11);
        await client.Keyspace("large-again").PutAsync("k", value, cancellation: Stop);
        await using var replica = await StartReplicaAsync("large-again");
        await LevelAsync();
        var keyspace = replica.Keyspace("large-again");
        using var isReading = new SemaphoreSlim(0);
        using var mayGoOn = new SemaphoreSlim(0);
        var writer = new SlowWriter(() =>
        {
            isReading.Release();
            mayGoOn.Wait(Eventually.Deadline, Stop);
        });
        var reading = Task.Run(() => keyspace.TryGet("k"u8, writer), Stop);
        Assert.True(await isReading.WaitAsync(Eventually.Deadline, Stop), reading.Exception?.ToString());

        await client.Catalog.DeleteAsync("large-again", Stop);
        await client.Catalog.CreateAsync("large-again", cancellation: Stop);
        await client.Keyspace("large-again").PutAsync("k", "small", cancellation: Stop);
        await LevelAsync();
        var small = new ArrayBufferWriter<byte>();
        Assert.True(keyspace.TryGet("k"u8, small));
        Assert.Equal("small"u8, small.WrittenSpan);

        mayGoOn.Release();
        Assert.True(await reading);
        Assert.Equal(value, writer.Written);

        Task LevelAsync() =>
            Eventually.TrueAsync(() => replica.Status!.Position.Covers(client.Session!.Value.Position), "a replica at the session's revision", Stop);
    }

    [Fact]
    public async Task The_manual_sends_a_file_and_reads_it_piece_by_piece()
    {
        await using var client = await ConnectAsync("eu", "files");
        var (path, cancellation, bytes) = (_directory.Sub("intro.mp4"), Stop, NewValue(10));
        await File.WriteAllBytesAsync(path, bytes, Stop);
        using var output = new MemoryStream();

        // snippet: large values
        var files = client.Keyspace("files");
        await using (var file = File.OpenRead(path))
        {
            await files.PutAsync("intro.mp4", file, cancellation: cancellation);
        }

        var entry = await files.GetAsync("intro.mp4", new() { WithLargeValues = false }, cancellation);
        Console.WriteLine($"{entry!.Length} bytes");
        await using (var value = entry.OpenRead())           // OpenRead(start, length) reads a range
        {
            await value.CopyToAsync(output, cancellation);
        }

        // end snippet
        Assert.Equal(bytes, output.ToArray());
    }

    [Fact]
    public async Task A_value_that_the_hub_does_not_take_is_refused_before_it_is_sent()
    {
        await using var client = await ConnectAsync("eu", "large-limit");
        using var value = new MemoryStream(new byte[26_214_401]);
        var refused = await Assert.ThrowsAsync<QuicksilverException>(async () => await client.Keyspace("large-limit").PutAsync("k", value, cancellation: Stop));
        Assert.Equal((QuicksilverErrorCode.InvalidRequest, WriteOutcome.NotCommitted), (refused.Code, refused.Outcome));
        Assert.Contains("Limits:MaxValueBytes", refused.Message, StringComparison.Ordinal);
        Assert.InRange(value.Position, 1, 2 * Limits.MaxValueBytes);
        using var content = new ByteArrayContent(new byte[Limits.MaxLargeValueBytes + 1]);
        using var request = new HttpRequestMessage(HttpMethod.Put, $"http://127.0.0.1:{Cluster.HttpPort("eu")}/v1/large-limit/k") { Content = content, Headers = { ExpectContinue = true } };
        using var answer = await _http.SendAsync(request, Stop);
        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, answer.StatusCode);
        Assert.Null(await client.Keyspace("large-limit").GetAsync("k", cancellation: Stop));
    }
}
