using System.Text.Json;
using Google.Protobuf;
using Grpc.Net.Client;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;
using V1 = Quicksilver.Api.V1;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: people and applications read what was and bring it back, at any region and over every protocol. Method: the SDK, qs, HTTP and gRPC at a cluster
/// that has aged. What they must say of random histories is in <see cref="PastTests"/>.
/// </summary>
[Collection(Aged.Name)]
public sealed class UndoTests(AgedCluster aged)
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LiveCluster Cluster => aged.Cluster;

    private string Hub => Cluster.Leader ?? Cluster.Hubs[0];

    [Fact]
    public async Task An_application_reads_what_was_and_brings_it_back()
    {
        await using var client = Cluster.Connect("eu");
        await client.Catalog.CreateAsync("prices", cancellation: Stop);
        var prices = client.Keyspace("prices");
        await prices.PutAsync("bread", "3", cancellation: Stop);
        var before = await prices.PutAsync("fruit/apple", "1", cancellation: Stop);
        var noon = (await prices.History.ListAsync("fruit/apple", Stop).FirstAsync(Stop)).CommittedAt!.Value;
        DateTimeOffset? later;
        do
        {
            // Until the hub's clock tells the changes apart.
            await prices.PutAsync("bread", "4", cancellation: Stop);
            later = (await prices.History.ListAsync("bread", Stop).FirstAsync(Stop)).CommittedAt;
        }
        while (later == noon);

        await prices.CommitAsync([], [Mutation.DeletePrefix("fruit/"), Mutation.Put("fruit/pear", "2"u8.ToArray())], cancellation: Stop);
        var cancellation = Stop;

        // snippet: the past
        var history = client.Keyspace("prices").History;
        var revision = await history.FindRevisionAsync(noon, cancellation);            // the last one that was committed by then
        var then = await history.GetAsync("bread", revision, cancellation);            // null if the key did not exist
        await foreach (var version in history.ListAsync("bread", cancellation))        // newest first
        {
            Console.WriteLine($"{version.Revision} {version.CommittedAt} {version.Entry?.Text ?? "deleted"}");
        }

        var plan = await history.PlanUndoAsync("fruit/", revision, cancellation);  // changes nothing
        var undone = await history.UndoAsync(plan, cancellation: cancellation);
        // end snippet

        Assert.True(revision >= before.Revision);
        Assert.NotNull(then);
        Assert.Equal((CommitStatus.Committed, 2, 1), (undone.Status, undone.Keys, undone.Transactions));
        Assert.Equal(["fruit/apple"], await prices.ScanKeysAsync(new() { Prefix = "fruit/"u8.ToArray() }, Stop).Select(row => row.Key.ToString()).ToListAsync(Stop));

        // What came after the plan is never overwritten.
        var again = await history.UndoAsync(plan, cancellation: Stop);
        Assert.Equal((CommitStatus.ConditionFailed, "fruit/apple"), (again.Status, again.Changed.ToString()));
    }

    [Fact]
    public async Task Tools_list_what_was_show_what_an_undo_would_change_and_do_it_when_told()
    {
        await Cluster.QsAsync(Hub, "keyspace", "create", "qs-past");
        var first = RevisionOf(await Cluster.QsAsync(Hub, "put", "qs-past", "a/1", "old", "--metadata", "m", "--json"));
        var second = RevisionOf(await Cluster.QsAsync(Hub, "put", "qs-past", "a/1", "new", "--json"));
        await Cluster.QsAsync(Hub, "put", "qs-past", "a/2", "more");
        var last = RevisionOf(await Cluster.QsAsync(Hub, "delete", "qs-past", "--prefix", "a/1", "--yes", "--json"));

        // Each question is a session of its own, and hears what has come to its region.
        await Cluster.LevelAsync("us", Stop);
        await Cluster.LevelAsync("eu", Stop);

        var listed = (await Cluster.QsAsync("us", "history", "qs-past", "a/1")).Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal([$"{last}\t-\tprefixDeleted\ta/1", $"{second}\t-\tput\tnew", $"{first}\t-\tput\told"], listed.Select(line => line[(line.IndexOf('\t', StringComparison.Ordinal) + 1)..]));
        Assert.Equal(["prefixDeleted", "put"], (await Cluster.QsAsync("us", "history", "qs-past", "a/1", "--limit", "2", "--json")).Output
            .Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonElement.Parse(line).GetProperty("event").GetString()));
        Assert.Equal("old\n", (await Cluster.QsAsync("us", "get", "qs-past", "a/1", "--at", $"{first}")).Output);
        Assert.Equal(3, (await Cluster.QsAsync("us", "get", "qs-past", "a/1", "--at", "0s")).ExitCode);

        Assert.Equal("a/1\told\tm\n", (await Cluster.QsAsync("us", "scan", "qs-past", "--at", $"{first}", "--metadata")).Output);
        Assert.Equal("a/1\tnew\na/2\tmore\n", (await Cluster.QsAsync("us", "scan", "qs-past", "--at", $"{last - 1}")).Output);
        Assert.Equal("a/2\n", (await Cluster.QsAsync("us", "scan", "qs-past", "--at", $"{last - 1}", "--keys-only", "--reverse", "--limit", "1")).Output);
        Assert.Equal("a/1\tnew\n", (await Cluster.QsAsync("us", "scan", "qs-past", "--at", $"{last - 1}", "--end", "a/2")).Output);
        Assert.Contains("There is no revision", (await Cluster.QsAsync("us", "scan", "qs-past", "--at", "999999999")).Errors, StringComparison.Ordinal);

        using var http = new HttpClient();
        var page = JsonElement.Parse(await http.GetStringAsync(At("eu", "history&limit=1"), Stop));
        Assert.True(page.GetProperty("versions")[0].GetProperty("deleted").GetBoolean());
        page = JsonElement.Parse(await http.GetStringAsync(At("eu", $"history&before={page.GetProperty("before")}"), Stop));
        Assert.Equal(["new", "old"], page.GetProperty("versions").EnumerateArray().Select(version => version.GetProperty("value").GetString()));
        Assert.False(page.TryGetProperty("before", out _));
        Assert.Equal("new", await http.GetStringAsync(At("us", $"at={second}"), Stop));
        using var channel = GrpcChannel.ForAddress($"http://127.0.0.1:{Cluster.HttpPort("us")}");
        var grpc = new V1.Quicksilver.QuicksilverClient(channel);
        var versions = await grpc.HistoryAsync(new V1.HistoryRequest { Keyspace = "qs-past", Key = ByteString.CopyFromUtf8("a/1") }, cancellationToken: Stop);
        Assert.Equal(["", "new", "old"], versions.Versions.Select(version => version.Entry?.Value.ToStringUtf8() ?? ""));
        var old = await grpc.GetAsync(new V1.GetRequest { Keyspace = "qs-past", Keys = { ByteString.CopyFromUtf8("a/1") }, At = first }, cancellationToken: Stop);
        Assert.Equal("old", Assert.Single(old.Entries).Value.ToStringUtf8());

        var shown = await Cluster.QsAsync("us", "undo", "qs-past", "a/", "--to", $"{first}");
        Assert.Equal((2, "put\ta/1\ndeleted\ta/2\n"), (shown.ExitCode, shown.Output));
        Assert.Contains("This would roll back 1 key", shown.Errors, StringComparison.Ordinal);
        Assert.Equal(4, (await Cluster.QsAsync("us", "undo", "qs-past", "a/", "--to", $"{first}", "--yes", "--if-unchanged-since", $"{last - 1}")).ExitCode);
        var undone = await Cluster.QsAsync("us", "undo", "qs-past", "a/", "--to", $"{first}", "--yes", "--if-unchanged-since", $"{last}");
        Assert.True(undone.ExitCode == 0, undone.Errors);
        Assert.Equal("a/1\told\tm\n", (await Cluster.QsAsync(Hub, "scan", "qs-past", "--metadata")).Output);
        Assert.Equal(0, (await Cluster.QsAsync(Hub, "undo", "qs-past", "", "--to", "0s")).ExitCode);
        var future = await Cluster.QsAsync(Hub, "undo", "qs-past", "a/", "--to", "999999999", "--yes");
        Assert.Equal((6, ""), (future.ExitCode, future.Output));
        Assert.Matches("There is no revision 999999999 yet: the last one is [1-9]", future.Errors);

        Uri At(string node, string query) => new($"http://127.0.0.1:{Cluster.HttpPort(node)}/v1/qs-past/a/1?{query}");
    }

    [Fact]
    public async Task A_scan_of_the_past_is_what_was_while_others_write_and_delete()
    {
        const int Keys = 200;
        await using var client = Cluster.Connect(Hub);
        await client.Catalog.CreateAsync("past-scan", cancellation: Stop);
        var keyspace = client.Keyspace("past-scan");
        var then = await keyspace.CommitAsync([], [.. Enumerable.Range(0, Keys).Select(i => Mutation.Put($"{i % 10}/{i}", "then"u8.ToArray()))], cancellation: Stop);
        var had = (await Cluster.QsAsync(Hub, "scan", "past-scan")).Output;
        Assert.Equal(Keys, had.Count(c => c == '\n'));
        using var enough = new CancellationTokenSource();
        var writing = Task.Run(
            async () =>
            {
                for (var i = 0; !enough.IsCancellationRequested; i = (i + 7) % Keys)
                {
                    var change = (i % 5) switch
                    {
                        0 => keyspace.DeletePrefixAsync($"{i % 10}/{i}", cancellation: Stop),
                        1 or 2 => keyspace.DeleteAsync($"{i % 10}/{i}", cancellation: Stop),
                        3 => keyspace.PutAsync($"{i % 10}/new/{i}", "now", cancellation: Stop),
                        _ => keyspace.PutAsync($"{i % 10}/{i}", "now", cancellation: Stop),
                    };
                    await change;
                }
            },
            Stop);
        for (var round = 0; round < 2; round++)
        {
            var run = await Cluster.QsAsync(round == 0 ? Hub : "eu", "scan", "past-scan", "--at", $"{then.Revision}", "--page-size", "20");
            Assert.Equal((0, "", had), (run.ExitCode, run.Errors, run.Output));
        }

        await enough.CancelAsync();
        await writing;
    }

    private static long RevisionOf(QsRun run) => JsonElement.Parse(run.Output).GetProperty("revision").GetInt64();
}
