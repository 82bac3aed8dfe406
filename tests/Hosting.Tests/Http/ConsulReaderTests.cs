using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>Goal: a list at the Consul port is of one revision. Method: a node, and a write between two pages of the list.</summary>
public sealed class ConsulReaderTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_list_is_read_again_if_the_revision_between_its_pages_is_too_large_for_a_watch()
    {
        await using var server = await QuicksilverTestServer.StartAsync(Stop);
        await server.Client.Catalog.CreateAsync("routes", cancellation: Stop);
        var keys = server.Client.Keyspace("routes");
        await keys.PutAsync("a/old", "v", cancellation: Stop);
        Mutation[] list =
            [Mutation.Delete("a/old"), .. Enumerable.Range(0, Limits.MaxMutations).Select(i => Mutation.Put($"b/{i}", new byte[1]))];

        // The node's own client has this limit.
        await using var client = new QuicksilverClient(
            new() { Gateways = { server.Gateway }, MaxReadBytes = Limits.MaxReadBytes }, TimeProvider.System, NullLoggerFactory.Instance);
        var query = ConsulQuery.Parse(new DefaultHttpContext { Request = { Method = "GET" } }, "/v1/kv/?keys");
        var scope = ConsulScope.Of(query, new("web", new(["a/"u8.ToArray(), "b/"u8.ToArray()]), default));
        var written = new Lazy<CommitResult>(() => keys.CommitAsync([], list, cancellation: Stop).AsTask().GetAwaiter().GetResult());
        var rows = new ConsulRows(bytes => _ = written.Value);

        var position = await new ConsulReader(client, "routes", query, ReadOptions.Linearizable, TimeProvider.System)
            .ReadAsync(scope, rows, Stop);

        Assert.Equal((written.Value.Revision, Limits.MaxMutations), (position.Revision, rows.All.Count));
    }
}
