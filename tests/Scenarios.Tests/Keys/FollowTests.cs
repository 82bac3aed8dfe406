using System.Net;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Hosting;
using Quicksilver.Model;
using Quicksilver.Replica;
using Quicksilver.Testing;
using V1 = Quicksilver.Api.V1;

namespace Quicksilver.Scenarios.Tests;

/// <summary>Goal: load and follow works on every route, also for keys that are older than the log. Method: SDK, embedded replica, HTTP and gRPC at a cluster that has aged.</summary>
[Collection(Aged.Name)]
public sealed class FollowTests(AgedCluster aged) : IDisposable
{
    private readonly HttpClient _http = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => aged.Cluster;

    public void Dispose() => _http.Dispose();

    private async Task<HttpResponseMessage> GetAsync(string target, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://127.0.0.1:{Cluster.HttpPort("eu")}/v1/{target}");
        Array.ForEach(headers, header => request.Headers.Add(header.Name, header.Value));
        return await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Stop);
    }

    private static async Task<string> NextAsync(StreamReader lines)
    {
        while (true)
        {
            if ((await lines.ReadLineAsync(Stop) ?? throw new EndOfStreamException()) is { Length: > 0 } line)
            {
                return line;
            }
        }
    }

    [Fact]
    public async Task The_client_and_an_embedded_replica_load_old_and_large_values_and_follow()
    {
        using var directory = new TempDirectory();
        await using var client = Cluster.Connect("eu");
        var options = new QuicksilverReplicaOptions
        {
            HotRows = LiveCluster.HotRows,
            NodeId = "follow-app", Region = "app", DataDirectory = directory.Sub("replica"), Upstreams = { Cluster.Gateway("eu") },
            Deadline = Eventually.Deadline, Patience = Eventually.Deadline, StartTimeout = Eventually.Deadline,
        };
        await using var replica = new QuicksilverReplica(options, TimeProvider.System, NullLoggerFactory.Instance);
        await replica.StartAsync(Stop);

        // Each has a key of its own: the replica may get the client's write only after it has loaded.
        foreach (var (keyspace, counter) in new[] { (client.Keyspace("old-follow"), "new/client"), (replica.Keyspace("old-follow"), "new/replica") })
        {
            var map = new Dictionary<Key, Entry>();
            var follow = new WatchOptions { WithInitialState = true, Prefixes = ["shop/database", "shop/large", counter] };
            await using var watch = keyspace.WatchAsync(follow, Stop).GetAsyncEnumerator(Stop);
            while (await watch.MoveNextAsync() && watch.Current is WatchEvent.Loading loading)
            {
                loading.Changes.ApplyTo(map);
            }

            Assert.IsType<WatchEvent.Loaded>(watch.Current);
            Assert.Equal(("db1.example", false), (map["shop/database"].Text, map.ContainsKey("shop/lease")));
            Assert.True(map["shop/large"].Value.Span.SequenceEqual(AgedCluster.Large));
            var updated = await keyspace.UpdateJsonAsync<int>(counter, old => old + 1, cancellation: Stop);
            while (await watch.MoveNextAsync() && watch.Current is WatchEvent.Progress)
            {
            }

            Assert.Equal(updated.Revision, Assert.IsType<WatchEvent.Changed>(watch.Current).Revision);
        }
    }

    [Fact]
    public async Task Over_HTTP_rows_have_no_cursor_and_the_mark_is_followed_by_whole_transactions()
    {
        await using var client = Cluster.Connect("eu");
        await Cluster.LevelAsync("eu", Stop);
        using var response = await GetAsync("old-follow?watch&initial&prefix=shop/la&prefix=http/");
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(Stop));
        Assert.Matches($$"""^\{"changes":\[\{"put":"shop/large","length":{{AgedCluster.Large.Length}},"revision":\d+\}\]\}$""", await NextAsync(lines));
        Assert.Matches("""^\{"cursor":"[^"]+","revision":\d+,"loaded":true\}$""", await NextAsync(lines));

        var keyspace = client.Keyspace("old-follow");
        var other = await keyspace.PutAsync("other", "1", cancellation: Stop);
        Assert.Matches($$"""^\{"cursor":"[^"]+","revision":{{other.Revision}}\}$""", await NextAsync(lines));
        await keyspace.CommitAsync([], [Mutation.Put("http/a", "1"u8.ToArray()), Mutation.Delete("other"), Mutation.Delete("shop/last")], cancellation: Stop);
        using var changed = JsonDocument.Parse(await NextAsync(lines));
        Assert.Equal(["http/a", "shop/last"], changed.RootElement.GetProperty("changes").EnumerateArray().Select(change => change.EnumerateObject().First().Value.GetString()));
    }

    [Fact]
    public async Task A_browser_gets_its_first_ID_with_the_mark_and_resumes_without_a_load()
    {
        const string Target = "old-follow?watch&initial&prefix=shop/database";
        using var response = await GetAsync(Target, ("Accept", "text/event-stream"));
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(Stop));
        Assert.StartsWith("data: {\"changes\"", await NextAsync(lines), StringComparison.Ordinal);
        Assert.Contains("\"loaded\":true", await NextAsync(lines), StringComparison.Ordinal);
        var id = await NextAsync(lines);

        using var resumed = await GetAsync(Target, ("Last-Event-ID", id["id: ".Length..]));
        using var rest = new StreamReader(await resumed.Content.ReadAsStreamAsync(Stop));
        Assert.Matches("""^\{"cursor":"[^"]+","revision":\d+\}$""", await NextAsync(rest));

        foreach (var (query, expected) in new[]
        {
            ($"cursor={id["id: ".Length..]}", "Leave out"), (string.Join('&', Enumerable.Range(0, 33).Select(i => $"prefix={i}")), "the limit is 32"),
            ($"prefix=a&prefix={new string('b', 1_025)}", "1025 bytes"),
        })
        {
            using var refused = await GetAsync($"old-follow?watch&initial&{query}");
            Assert.Equal(HttpStatusCode.BadRequest, refused.StatusCode);
            Assert.Contains(expected, await refused.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Over_gRPC_rows_come_before_the_mark_and_the_selection_is_confirmed()
    {
        using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{Cluster.HttpPort("us")}");
        var request = new V1.WatchRequest { Keyspace = "old-follow", Prefixes = { ByteString.CopyFromUtf8("shop/d"), ByteString.CopyFromUtf8("shop/le") }, WithInitialState = true };
        using var watch = new V1.Quicksilver.QuicksilverClient(channel).Watch(request, cancellationToken: Stop);
        var responses = await watch.ResponseStream.ReadAllAsync(Stop).Take(3).ToListAsync(Stop);
        Assert.Equal([("", "shop/database"), ("", "shop/lease")], responses.Take(2).Select(response => (response.Cursor, response.Loading.Changes.Single().Put.Key.ToStringUtf8())));
        Assert.True(WatchCursor.TryParse(responses[2].Cursor, out var cursor));
        Assert.Equal((cursor.Position.Revision.Value, true), (responses[2].Loaded.Revision, responses.All(response => response.Selected)));
    }
}
