using Microsoft.Extensions.Logging.Abstractions;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Cli.Tests.Live;

/// <summary>
/// Goal: <c>qs apply</c> remembers its keys at any size, through staging, beside other runs and with a pipeline's rights. Method: qs
/// against a node. <c>EmergencyDriftTests</c> has the acts that are drift.
/// </summary>
public sealed class InventoryTests(LiveNode node, IssuerCluster secured) : KeyspaceStory(node), IClassFixture<IssuerCluster>
{
    private const string Keys = "~/keys --format env --keys-only --max-delete 100%";

    private IKeyspace Keyspace => Node.Client.Keyspace(Name);

    private IEnumerable<Key> Rows => Enumerable.Range(0, InventoryRows.Count).Select(row => InventoryRows.KeyOf("default", row, []));

    private void WriteKeys(int count) => Write("keys", string.Join('\n', Enumerable.Range(0, count).Select(i => $"k{i}=1").Append("stays=1")));

    private async Task AssertDriftAsync(string counts, string copy = "") => Assert.Contains(
        $": {counts}", (await QsAsync($"apply KS{copy} {Keys}", ExitCodes.ConditionFailed)).Output, StringComparison.Ordinal);

    [Fact]
    public async Task Deletion_of_more_keys_than_an_ordinary_transaction_has_is_drift_until_it_is_overwritten()
    {
        WriteKeys(1_500);
        await QsAsync($"apply KS {Keys}");
        await Keyspace.DeletePrefixAsync("k", cancellation: Stop);
        await AssertDriftAsync("1,500 keys with drift");
        Assert.Contains("1,500 keys to create", (await QsAsync($"apply KS {Keys} --overwrite-drift")).Output, StringComparison.Ordinal);
        await QsAsync($"plan KS {Keys} --check");
    }

    [Theory]
    [InlineData("rollout discard KS")]
    [InlineData("put KS.next price 10")]
    public async Task Withdrawn_value_stays_drift_for_its_input_although_another_input_agrees(string withdrawal)
    {
        const string Base = "~/base --format env", Own = "~/own --format env";
        Write("base", "price=10\nbanner=a\n");
        Write("own", "limit=1\n");
        await QsAsync($"apply KS {Base}");
        await QsAsync($"apply KS {Own}");
        await StageAsync();
        Write("own", "limit=1\nprice=1\n");
        await QsAsync($"apply KS.next {Own}");
        await QsAsync(withdrawal);

        await QsAsync($"apply KS.next {Base}");
        await QsAsync($"apply KS.next {Own}", ExitCodes.ConditionFailed);

        Write("own", "limit=1\n");
        await QsAsync($"apply KS.next {Own}");
        Write("base", "price=11\nbanner=a\n");
        await QsAsync($"apply KS.next {Base}");
        Assert.Equal("banner=a limit=1 price=11", await KeysAsync(".next"));
    }

    [Fact]
    public async Task Own_deletions_are_not_drift_and_an_ordinary_run_takes_one_revision_or_none()
    {
        foreach (var count in new[] { 3, 0, 3, 3 })
        {
            WriteKeys(count);
            await QsAsync($"apply KS {Keys}");
        }

        var rows = await Keyspace.GetManyAsync([.. Rows], ReadOptions.Linearizable, Stop);
        Assert.Equal((await Keyspace.GetAsync("k0", cancellation: Stop))!.Revision, rows.Max(row => row?.Revision));
    }

    [Fact]
    public async Task Discard_of_more_deletions_than_the_inventory_keeps_is_drift()
    {
        WriteKeys(12_000);
        await QsAsync($"apply KS {Keys}");
        await StageAsync();
        WriteKeys(0);
        await QsAsync($"apply KS.next {Keys}");
        await QsAsync("rollout discard KS");
        await AssertDriftAsync("12,000 keys with drift", ".next");
    }

    [Fact]
    public async Task Inventory_follows_the_writers_when_staging_begins_and_ends()
    {
        WriteKeys(2);
        await QsAsync($"apply KS {Keys}");
        await QsAsync("delete KS k1");
        await QsAsync("rollout set KS --ring - --bake 0s --quiet 0 --timed");
        await AssertDriftAsync("1 key with drift", ".next");

        WriteKeys(1);
        await QsAsync($"apply KS.next {Keys}");
        await QsAsync("rollout wait KS");
        await QsAsync($"apply KS {Keys}");
        await QsAsync("rollout off KS");
        await QsAsync("delete KS k0");
        WriteKeys(2);
        await AssertDriftAsync("1 key to create, 1 key with drift");
    }

    [Fact]
    public async Task Run_of_another_input_between_plan_and_commit_fails_neither_and_both_are_remembered()
    {
        WriteKeys(100);
        Write("other", string.Join('\n', Enumerable.Range(0, 100).Select(i => $"o{i}=1")));
        await using var output = new InterruptedOutput(() => QsAsync("apply KS ~/other --format env"));
        var (code, errors) = await Task.Run(() => Node.QsAsync(new Surroundings(output, TextWriter.Null), WordsOf($"apply KS {Keys}")), Stop);
        Assert.True(code == 0, errors);

        await Keyspace.DeletePrefixAsync("k", cancellation: Stop);
        await Keyspace.DeletePrefixAsync("o", cancellation: Stop);
        await AssertDriftAsync("100 keys with drift");
        var other = await QsAsync("plan KS ~/other --format env", ExitCodes.ConditionFailed);
        Assert.Contains("100 keys with drift", other.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Hot_fix_belongs_to_its_own_input_and_can_go_to_another_owner()
    {
        WriteKeys(1);
        await QsAsync($"apply KS {Keys}");
        await QsAsync("put KS k0 2");
        Write("other", "o=1");
        await QsAsync("apply KS ~/other --format env");
        WriteKeys(0);
        await AssertDriftAsync("1 key with drift");

        Write("theirs", "k0=2");
        await QsAsync("apply KS ~/theirs --format env --owner them");
        await QsAsync($"apply KS {Keys}");
        await QsAsync("put KS k0 3");
        await QsAsync($"plan KS {Keys} --check");
    }

    [Fact]
    public async Task Keys_without_an_inventory_get_one_and_until_then_a_new_key_is_warned_of()
    {
        var mark = new WriteOptions { Metadata = new ApplyMark("default", ApplyMark.HashOf("1"u8)).ToMetadata("") };
        await Keyspace.PutAsync("stays", "1", mark, Stop);
        WriteKeys(1);
        Assert.Contains("not known whether new keys", (await QsAsync($"plan KS {Keys}")).Errors, StringComparison.Ordinal);
        WriteKeys(0);
        await QsAsync($"apply KS {Keys}");
        await QsAsync("delete KS stays");
        await AssertDriftAsync("1 key with drift");
    }

    [Fact]
    public async Task Unreadable_inventory_stops_the_run()
    {
        WriteKeys(100);
        await Keyspace.CommitAsync([], [Mutation.OfInventory(MutationKind.Put, Rows.First(), new byte[] { 9 })], cancellation: Stop);
        var refused = await Node.QsAsync(WordsOf($"apply KS {Keys}"));
        Assert.True(refused.Code != 0 && refused.Errors.Contains("drift is unknown", StringComparison.Ordinal), refused.Errors);
        await QsAsync($"apply KS {Keys} --overwrite-drift");
        await QsAsync($"plan KS {Keys} --check");
    }

    [Fact]
    public async Task Pipeline_that_may_write_a_part_of_its_prefix_has_an_inventory_which_other_prefixes_cannot_reach()
    {
        await secured.RunAsync("keyspace create shop");
        (string Name, string Rights)[] jobs =
        [
            ("merge", "--read shop/prod/ --write shop/prod/k/"), ("review", "--read shop/prod/"), ("stranger", "--read shop/test/ --write shop/test/"),
        ];
        foreach (var (job, rights) in jobs)
        {
            await secured.RunAsync($"access trust {job} --issuer idp --claim sub={job}");
            await secured.QsAsync($"access grant {job} {rights}");
        }

        var gateway = $"127.0.0.1:{secured.Live.HttpPort("eu")}";
        async Task<int> RunAsync(string job, string command) => (await Testing.QsRun.StartAsync(WordsOf(
            $"{command} shop {Keys} --into prod/ --gateway {gateway} --timeout 60 "
            + $"--authorities {secured.Authorities} --token-file {secured.Save(secured.Issuer.Sign(job))}"))).ExitCode;
        await Eventually.TrueAsync(async () => (await secured.GetAsync(secured.Issuer.Sign("merge"))).Status == 200, "the issuer's keys", Stop);
        Write("keys", "k/1=1\nk/2=1");
        Assert.Equal(0, await RunAsync("merge", "apply"));
        await secured.RunAsync("delete shop prod/k/1");
        Assert.Equal((4, 4), (await RunAsync("merge", "apply"), await RunAsync("review", "plan")));

        var row = InventoryRows.KeyOf("default", 0, "prod/"u8);
        await using var stranger = new QuicksilverClient(
            new()
            {
                Gateways = { gateway }, Authorities = secured.Authorities, TokenFile = secured.Save(secured.Issuer.Sign("stranger")),
                Deadline = Eventually.Deadline,
            },
            TimeProvider.System, NullLoggerFactory.Instance);
        var shop = stranger.Keyspace("shop");
        Func<Task>[] calls =
        [
            async () => await shop.GetManyAsync([row], cancellation: Stop),
            async () => await shop.CommitAsync([], [Mutation.OfInventory(MutationKind.Delete, row)], cancellation: Stop),
        ];
        foreach (var call in calls)
        {
            Assert.Equal(QuicksilverErrorCode.AccessDenied, (await Assert.ThrowsAsync<QuicksilverException>(call)).Code);
        }
    }
}
