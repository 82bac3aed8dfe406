using System.Text.Json;
using Google.Protobuf;
using Grpc.Net.Client;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Model;
using Quicksilver.Testing;
using V1 = Quicksilver.Api.V1;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: whoever asks who changed what hears all of it, the newest first, and lists of keyspaces come in pages. Method: the SDK, HTTP and gRPC at a cluster
/// that has aged, of which others use other keyspaces. Who may ask is in access-cells.txt.
/// </summary>
[Collection(Aged.Name)]
public sealed class AuditTests(AgedCluster aged)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => aged.Cluster;

    private string Hub => Cluster.Leader ?? Cluster.Hubs[0];

    [Theory]
    [InlineData("old-follow", true)]
    [InlineData("old-follow --since 30d", true)]
    [InlineData("old-follow --since 1", true)]
    [InlineData("old-follow --since NOW", false)]
    [InlineData("--since 30d", true)]
    [InlineData("--since NOW", false)]
    public async Task Audit_of_qs_says_if_it_cannot_reach_back_as_far_as_it_was_asked(string options, bool warns)
    {
        var now = $"{Cluster[Hub].Status.Position.Revision}";

        var run = await Cluster.QsAsync("eu", ["audit", .. options.Replace("NOW", now, StringComparison.Ordinal).Split(' ')]);

        Assert.True(run.ExitCode == 0, run.Errors);
        Assert.Equal(warns, run.Errors.Contains("are no longer retained, so they are not listed", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Changes_of_all_keyspaces_come_the_newest_first_over_every_protocol()
    {
        await using var client = Cluster.Connect("eu");
        var created = await client.Catalog.CreateAsync("audit-a", cancellation: Stop);
        var keys = client.Keyspace("audit-a");
        var put = await keys.CommitAsync([], [.. Enumerable.Range(0, 25).Select(i => Mutation.Put($"k{i:00}", "v"u8.ToArray()))], cancellation: Stop);
        var deleted = await keys.CommitAsync([], [Mutation.DeletePrefix("k0"), Mutation.Delete("k10")], cancellation: Stop);
        var own = await client.Catalog.ReadAuditPageAsync(new() { Keyspace = "audit-a" }, Stop);
        Assert.Equal([deleted.Revision, put.Revision], own.Entries.Select(entry => entry.Revision));
        Assert.Equal([new(ChangeKind.PrefixDeleted, "k0"), new(ChangeKind.Deleted, "k10")], own.Entries[0].Changes);
        Assert.Equal((20, 25), (own.Entries[1].Changes.Count, own.Entries[1].ChangeCount));
        Assert.Null(own.Next);

        // What was done to a keyspace is there, too, and its name after its end.
        var dropped = await client.Catalog.DeleteAsync("audit-a", Stop);
        var all = new List<AuditEntry>();
        Revision? before = dropped.Revision.Next;
        while (before > created.Revision)
        {
            var page = await client.Catalog.ReadAuditPageAsync(new() { Before = before, Limit = 3 }, Stop);
            all.AddRange(page.Entries);
            before = page.Next;
        }

        Assert.Equal(all.Select(entry => entry.Revision).OrderDescending(), all.Select(entry => entry.Revision));
        var about = all.Where(entry => entry.Revision == created.Revision || entry.Revision == put.Revision || entry.Revision == dropped.Revision).ToList();
        Assert.Equal([ChangeKind.KeyspaceDeleted, ChangeKind.Put, ChangeKind.KeyspaceCreated], about.Select(entry => entry.Changes[0].Kind));
        Assert.Equal(["audit-a", "audit-a"], [about[0].Keyspace, about[2].Keyspace]);

        using var http = new HttpClient();
        var json = JsonElement.Parse(await http.GetStringAsync(new Uri($"http://127.0.0.1:{Cluster.HttpPort("us")}/v1?history&limit=1&before={deleted.Revision.Value + 1}"), Stop));
        var revision = json.GetProperty("revisions")[0];
        Assert.Equal((deleted.Revision.Value, 2, "k0", "k10"), (
            revision.GetProperty("revision").GetInt64(), revision.GetProperty("changeCount").GetInt32(), revision.GetProperty("changes")[0].GetProperty("deletePrefix").GetString(),
            revision.GetProperty("changes")[1].GetProperty("delete").GetString()));
        Assert.Equal(deleted.Revision.Value, json.GetProperty("before").GetInt64());

        using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{Cluster.HttpPort("eu")}");
        var answer = await new V1.Quicksilver.QuicksilverClient(channel).AuditAsync(new() { Before = put.Revision.Value + 1, Limit = 1 }, cancellationToken: Stop);
        var told = Assert.Single(answer.Revisions);
        Assert.Equal((put.Revision.Value, V1.AuditedChange.Types.Kind.Put, ByteString.CopyFromUtf8("k00")), (told.Revision, told.Changes[0].Kind, told.Changes[0].Key));
        Assert.Empty((await client.Catalog.ReadAuditPageAsync(new() { Principal = "nobody", Before = put.Revision.Next }, Stop)).Entries);
    }

    /// <summary>With long keys, an answer of 10,000 revisions was too large for a message, and that closes the connection.</summary>
    [Fact]
    public async Task A_page_with_long_keys_ends_before_it_is_too_large_for_a_message()
    {
        await using var client = Cluster.Connect(Hub);
        await client.Catalog.CreateAsync("audit-long", cancellation: Stop);
        var keys = client.Keyspace("audit-long");
        await Task.WhenAll(Enumerable.Range(0, 60).Select(i => keys.CommitAsync([], [.. Enumerable.Range(0, 20).Select(k => Mutation.Put($"{i:00}/{k:00}/{new string('k', 1_000)}", "v"u8.ToArray()))], cancellation: Stop).AsTask()));
        var first = await client.Catalog.ReadAuditPageAsync(new() { Keyspace = "audit-long", Limit = Limits.MaxScanRows }, Stop);
        Assert.InRange(first.Entries.Sum(entry => entry.Changes.Sum(change => change.Key.Span.Length)), 1, 2 * Limits.MaxBatchBytes);
        var second = await client.Catalog.ReadAuditPageAsync(new() { Keyspace = "audit-long", Limit = Limits.MaxScanRows, Before = first.Next }, Stop);
        Assert.Equal((60, null), (first.Entries.Count + second.Entries.Count, second.Next));
        Assert.NotEmpty(second.Entries);
    }

    [Fact]
    public async Task A_watch_says_who_made_a_change_and_when_if_it_is_asked()
    {
        await using var client = Cluster.Connect(Hub);
        await client.Catalog.CreateAsync("audit-watch", cancellation: Stop);
        await Cluster.LevelAsync("eu", Stop);
        using var http = new HttpClient();
        using var stream = await http.GetStreamAsync(new Uri($"http://127.0.0.1:{Cluster.HttpPort("eu")}/v1/audit-watch?watch&authors"), Stop);
        using var lines = new StreamReader(stream);
        Assert.Contains("cursor", await lines.ReadLineAsync(Stop), StringComparison.Ordinal);
        await client.Keyspace("audit-watch").PutAsync("k", "v", cancellation: Stop);
        string? line;
        do
        {
            line = await lines.ReadLineAsync(Stop);
        }
        while (line?.Contains("changes", StringComparison.Ordinal) == false);

        Assert.True(JsonElement.Parse(line!).GetProperty("committedAt").GetDateTimeOffset() > DateTimeOffset.UnixEpoch);
    }

    [Fact]
    public async Task Keyspaces_are_listed_by_pages_and_by_the_beginning_of_their_names()
    {
        await using var client = Cluster.Connect(Hub);
        string[] names = ["audit-list", "audit-list-1", "audit-list-2", "audit-list-3", "audit-lisu"];
        await Task.WhenAll(names.Select(name => client.Catalog.CreateAsync(name, cancellation: Stop).AsTask()));
        foreach (var (prefix, limit, expected) in new[] { ("audit-list", 1, names[..4]), ("audit-list", 2, names[..4]), ("audit-list", 4, names[..4]), ("audit-list-", 10_000, names[1..4]), ("audit-lisz", 5, []), ("-", 5, []) })
        {
            var found = new List<string>();
            KeyspacePage page;
            string? next = null;
            do
            {
                page = await client.Catalog.ListPageAsync(prefix, next, limit, cancellation: Stop);
                Assert.InRange(page.Keyspaces.Count, Math.Min(1, expected.Length), limit);
                found.AddRange(page.Keyspaces.Select(keyspace => keyspace.Name.Value));
                next = page.Next;
            }
            while (next is not null);
            Assert.Equal(expected, found);
        }

        using var http = new HttpClient();
        var json = JsonElement.Parse(await http.GetStringAsync(new Uri($"http://127.0.0.1:{Cluster.HttpPort(Hub)}/v1?prefix=audit-list&limit=2&cursor=audit-list-1"), Stop));
        Assert.Equal(names[2..4], json.GetProperty("keyspaces").EnumerateArray().Select(keyspace => keyspace.GetProperty("name").GetString()));
        Assert.False(json.TryGetProperty("cursor", out _));
    }
}
