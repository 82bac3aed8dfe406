using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: the wait for a staged write returns that write or throws, and no other wait is held up by a rollout. Method: each kind of
/// client has a table in the second ring, from before the keyspace is staged. Only the test moves the rollout.
/// </summary>
public sealed class StagedWaitTests(StagedReaders readers) : IClassFixture<StagedReaders>, IAsyncLifetime
{
    private const string Discarded = "NotRolledOut.*discarded", Held = "NotRolledOut.*held";

    private static int s_count;

    private readonly string _name = $"k{Interlocked.Increment(ref s_count)}-staged";
    private readonly Dictionary<string, LiveTable<int>> _tables = [];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private IKeyspace Next => readers.Writer.Keyspace($"{_name}.next");

    public async ValueTask InitializeAsync()
    {
        await readers.Writer.Catalog.CreateAsync(_name, cancellation: Stop);
        await readers.Writer.Keyspace(_name).PutAsync("a/k", "1");
        foreach (var (kind, client) in readers.Clients)
        {
            _tables[kind] = await OpenAsync(client, "a/");
        }

        await readers.RunAsync($"rollout set {_name} --ring us --ring eu --bake 1h --quiet 0");
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(_tables.Values.Select(table => table.DisposeAsync().AsTask()));

    [Theory]
    [InlineData("put", "rollout next NAME --skip-bake", "^a/k=2$")]
    [InlineData("delete", "rollout next NAME --skip-bake", "^$")]
    [InlineData("prefix", "rollout next NAME --skip-bake", "^a/new=2$")]
    [InlineData("put", "rollout push NAME a/k", "^a/k=2$")]
    [InlineData("put", "rollout discard NAME", Discarded)]
    [InlineData("put", "put NAME.next a/k 1", Discarded)]
    [InlineData("put", "rollout set NAME --freeze true", "NotRolledOut.*frozen")]
    public async Task The_wait_for_a_write_ends_as_its_rollout_does(string write, string command, string expected)
    {
        Mutation[] mutations = write switch
        {
            "put" => [Mutation.Put("a/k", "2")],
            "delete" => [Mutation.Delete("a/k")],
            _ => [Mutation.DeletePrefix("a"), Mutation.Put("a/new", "2")],
        };
        var waits = ExpectAsync((await Next.CommitAsync([], mutations, cancellation: Stop)).Revision, expected);
        await BakesAsync(1);

        // All tables get past the revision of the write while they still lack it.
        await ExpectAsync(readers.Writer.Session!.Value.Position.Revision, "^a/k=1$");

        await readers.RunAsync(command.Replace("NAME", _name, StringComparison.Ordinal));

        await waits;
    }

    [Fact]
    public async Task A_write_that_was_taken_back_throws_until_it_is_resumed_and_an_urgent_one_passes_the_hold()
    {
        var revision = await PutAsync("a/k", 2);
        await PassAsync(1);
        await ExpectAsync(revision, "a/k=2");
        await readers.RunAsync($"rollout abort {_name}");
        await Task.WhenAll(_tables.Values.Select(table => table.HasAsync("a/k", 1)));
        await ExpectAsync(revision, Held);

        var urgent = await PutAsync("a/urgent", 3);
        await readers.RunAsync($"rollout push {_name} a/urgent");
        await ExpectAsync(urgent, "^a/k=1 a/urgent=3$");

        await readers.RunAsync($"rollout resume {_name}");
        await Task.WhenAll(ExpectAsync(revision, "a/k=2"), PassAsync(1));
    }

    [Fact]
    public async Task A_late_caller_tells_an_overwritten_write_from_a_discarded_one_and_staging_can_end()
    {
        var discarded = await PutAsync("a/lost", 2);
        await readers.RunAsync($"rollout discard {_name}");
        var overwritten = await PutAsync("a/k", 2);
        await PassAsync(1, 2);
        await PutAsync("a/k", 3);
        await readers.RunAsync($"rollout discard {_name}");
        var last = await PutAsync("a/k", 4);
        _tables["stable copy"] = await OpenAsync(readers.Writer, "a/");
        await Task.WhenAll(ExpectAsync(last, "^a/k=4$"), PassAsync(1, 2));

        await ExpectAsync(discarded, Discarded);
        await ExpectAsync(overwritten, "^a/k=4$");

        last = await PutAsync("a/k", 5);
        await PassAsync(1, 2);
        await readers.RunAsync($"rollout off {_name}");
        await ExpectAsync(last, "^a/k=5$");
        await ExpectAsync((await readers.Writer.Keyspace(_name).PutAsync("a/k", "6")).Revision, "^a/k=6$");
    }

    [Fact]
    public async Task Other_revisions_do_not_wait_for_a_change_that_bakes()
    {
        await using var other = await OpenAsync(readers.Clients["gateway"], "b/");
        await PutAsync("a/k", 2);
        await BakesAsync(1);
        await ExpectAsync(await PutAsync("b/k", 1), "^a/k=1$");

        // The newest revision that the other table has reached is a staged write to the keys of these tables.
        await other.WaitForAsync(await PutAsync("a/later", 3), Stop);
        await ExpectAsync(other.Current.Revision, "^a/k=1$");

        await readers.RunAsync($"rollout push {_name} b/k");
        await other.HasAsync("b/k", 1);
        await ExpectAsync(other.Current.Revision, "^a/k=1$");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_table_that_loads_after_a_staged_write_does_not_show_its_revision(bool endsWithDelete)
    {
        await readers.RunAsync($"rollout set {_name} --freeze true");
        if (endsWithDelete)
        {
            await readers.RunAsync($"put {_name}.next a/gone 1 --now");
            await Next.DeleteAsync("a/gone");
            await readers.RunAsync($"rollout push {_name} a/gone");
        }

        var write = await PutAsync("a/k", 2);
        await readers.Cluster.LevelAsync("eu", Stop);
        foreach (var client in readers.Clients.Values)
        {
            await client.Keyspace(_name).GetAsync("a/k", ReadOptions.AtLeast(readers.Writer.Session!.Value.Position), Stop);
            await using var loaded = await OpenAsync(client, "a/");
            Assert.True(loaded.Current.Revision < write);
            await ExpectAsync(loaded.Current.Revision, "^a/k=1$");
        }

        await Task.WhenAll(ExpectAsync(write, "^a/k=2$"), readers.RunAsync($"rollout push {_name} a/k"));
    }

    [Theory]
    [InlineData(false, "^a/k=2 a/new=1$")]
    [InlineData(true, Discarded)]
    public async Task A_finished_write_is_judged_by_all_its_keys_while_a_later_one_bakes(bool isPartReverted, string expected)
    {
        await readers.RunAsync($"rollout set {_name} --freeze true");
        var write = await Next.CommitAsync([], [Mutation.Put("a/k", isPartReverted ? "3" : "1"), Mutation.Put("a/new", "1")], cancellation: Stop);
        if (isPartReverted)
        {
            await Next.DeleteAsync("a/new");
        }

        await readers.RunAsync($"rollout set {_name} --freeze false");
        await PassAsync(1, 2);
        await readers.RunAsync($"rollout wait {_name}");
        await Task.WhenAll(ExpectAsync(await PutAsync("a/k", 2), "a/k=2"), PassAsync(1));

        await ExpectAsync(write.Revision, expected);
    }

    [Theory]
    [InlineData("gateway", false)]
    [InlineData("embedded", false)]
    [InlineData("gateway", true)]
    public async Task A_write_that_changes_nothing_waits_for_the_earlier_one(string kind, bool isImport)
    {
        await PutAsync("a/k", 2);
        await BakesAsync(1);
        await readers.Cluster.LevelAsync("eu", Stop);
        var next = readers.Clients[kind].Keyspace($"{_name}.next");
        var revision = isImport
            ? (await next.ReplaceAsync([Mutation.Put("a/k", "2"), Mutation.Put("b/k", "2")], cancellation: Stop)).Revision
            : (await next.PutAsync("a/k", "2", new() { SkipUnchanged = true }, Stop)).Revision;
        var outcome = DescribeAsync(_tables[kind], revision);

        // Another caller's wait shows that the table has reached the revision before the rollout goes on.
        await ExpectAsync(await PutAsync("b/other", 1), "^a/k=1$");
        await PassAsync(1);

        Assert.Equal("a/k=2", await outcome);
    }

    [Fact]
    public async Task Callers_share_one_check()
    {
        await using var link = new ObservedLink((QuicksilverClient)readers.Clients["prefix"]);
        await using var client = link.NewClient();
        await using var table = await OpenAsync(client, "a/");
        var revision = await PutAsync("a/k", 2);
        await PassAsync(1);
        await table.HasAsync("a/k", 2);
        var before = link.Requests;

        var outcomes = await Task.WhenAll(Enumerable.Range(0, 1_000).Select(_ => DescribeAsync(table, revision)));

        Assert.Equal(["a/k=2"], outcomes.Distinct());
        Assert.InRange(link.Requests - before, 1, 20);
        Assert.True(table.WaitForAsync(revision, Stop).AsTask().IsCompletedSuccessfully);
    }

    private Task<LiveTable<int>> OpenAsync(IQuicksilverClient client, string prefix) =>
        client.Keyspace(_name).OpenTableAsync<int>(new() { Prefix = prefix, StartTimeout = Eventually.Deadline }, Stop);

    private async Task<Revision> PutAsync(string key, int value) => (await Next.PutAsync(key, $"{value}")).Revision;

    private async Task BakesAsync(int ring) => await new RolloutClient(readers.Writer).FollowAsync(_name, Stop)
        .FirstAsync(state => state.Phase == RolloutPhase.Baking && state.Ring == ring, Stop).AsTask().WaitAsync(Eventually.Deadline, Stop);

    private async Task PassAsync(params int[] rings)
    {
        foreach (var ring in rings)
        {
            await BakesAsync(ring);
            await readers.RunAsync($"rollout next {_name} --skip-bake");
        }
    }

    private async Task ExpectAsync(Revision revision, string pattern) => Assert.All(
        await Task.WhenAll(_tables.Select(async table => (Kind: table.Key, Outcome: await DescribeAsync(table.Value, revision)))),
        one => Assert.Matches(pattern, one.Outcome));

    private static async Task<string> DescribeAsync(LiveTable<int> table, Revision revision)
    {
        try
        {
            var state = await table.WaitForAsync(revision, Stop).AsTask().WaitAsync(Eventually.Deadline, Stop);
            Assert.True(state.Revision >= revision);
            return string.Join(' ', state.Select(row => $"{row.Key}={row.Value}").Order(StringComparer.Ordinal));
        }
        catch (Exception e) when (e is QuicksilverException or TimeoutException)
        {
            return $"{(e as QuicksilverException)?.Code}: {e.Message}";
        }
    }
}
