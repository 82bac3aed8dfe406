using Microsoft.Extensions.Time.Testing;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// Goal: whoever asks with the end of the last answer hears of every change once, in order, or is told why not. Method: the engine over a real
/// store with random changes and answers of random size; fake time; the hub answers as a test says.
/// </summary>
public sealed class WatchHandlerTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly FakeTimeProvider _time = new();
    private readonly HubStore _hub;
    private readonly Hub _asked = new();
    private readonly CancellationTokenSource _stopping = new();

    /// <summary>If it is set, it answers all requests; otherwise each has a handler of its own.</summary>
    private WatchHandler? _shared;

    public WatchHandlerTests() => _hub = new(_directory.Sub("hub"));

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private LogPosition Here => _hub.Store.Progress.Position;

    private sealed class Hub : IHubReader
    {
        public WatchAnswer? Forwarded { get; set; }

        public ValueTask<Revision?> ReadBarrierAsync(CancellationToken cancellation) => new(default(Revision?));

        public ValueTask<TAnswer?> ForwardAsync<TAnswer>(Func<IGrainFactory, CancellationToken, ValueTask<TAnswer>> call, CancellationToken cancellation)
            where TAnswer : class => new((TAnswer?)(object?)Forwarded);
    }

    private WatchHandler NewHandler(NodeStore store, NodeRole role, TimeSpan pace)
    {
        var node = new NodeContext(NodeId.Parse("n-0"), role, RegionName.Parse("eu"), "eu:1", [], store, new HubLogClock(store, () => true, _time));
        return new(node, new(node, _asked, new(), _time), new() { Stopping = _stopping.Token, Pace = pace }, _time);
    }

    private ValueTask<WatchAnswer> Ask(
        KeyspaceId keyspace, LogPosition? after, string prefix = "", int maxBytes = 1_000_000, double seconds = 0, NodeStore? store = null, NodeRole role = NodeRole.Hub,
        ClusterUuid cluster = default, string? principal = null)
    {
        var watches = _shared ?? NewHandler(store ?? _hub.Store, role, new WatchHandlerOptions().Pace);
        var request = new WatchRequest(
            new(ReadConsistency.Session, cluster, default, false) { OnBehalf = principal }, new(System.Text.Encoding.UTF8.GetBytes(prefix)), after, maxBytes, TimeSpan.FromSeconds(seconds));
        return watches.NextAsync(keyspace, request, (_, _) => throw new InvalidOperationException("The hub of the test calls nobody."), Stop);
    }

    /// <summary>Each change as text, "revision key=value", "revision key" or "revision prefix*".</summary>
    private static List<string> Changes(WatchAnswer answer)
    {
        var changes = new List<string>();
        var reader = new ByteReader(answer.Changes.Span);
        while (reader.Remaining > 0)
        {
            var revision = reader.ReadVarint();
            for (var left = reader.ReadCount(Limits.MaxMutations, "changes"); left > 0; left--)
            {
                var key = System.Text.Encoding.UTF8.GetString(ReadBlocks.ReadKey(ref reader));
                changes.Add(ReadBlocks.ReadChange(ref reader, out var row) switch
                {
                    RowState.Found => $"{revision} {key}={System.Text.Encoding.UTF8.GetString(row.Value)}{(row.ExpiresAt == LogTime.None ? "" : " expires")}",
                    RowState.PrefixDeleted => $"{revision} {key}*",
                    _ => $"{revision} {key}",
                });
            }
        }

        return changes;
    }

    [Fact]
    public async Task A_cursor_of_a_restored_hub_is_retried_at_a_region_that_has_the_data_from_before()
    {
        var restored = Here with { History = Here.History.Restored(DateTimeOffset.UnixEpoch.AddYears(50), 1) };
        Assert.Equal(ReadStatus.Unavailable, (await Ask(HubStore.Flags, restored, role: NodeRole.Replica)).Status);
    }

    [Theory]
    [InlineData(1, "")]
    [InlineData(2, "k1")]
    [InlineData(3, "k")]
    [InlineData(4, "none")]
    public async Task Every_change_comes_once_and_in_order_whatever_the_answers_hold(int seed, string prefix)
    {
        var random = new Random(seed);
        var other = new KeyspaceId(2);
        _hub.ApplyOne(_hub.Commands.Create("other"));
        var expected = new List<string>();
        var (start, at) = (Here, Here);
        var heard = new List<string>();
        for (var i = 0; i < 400; i++)
        {
            var (key, key2) = ($"k{random.Next(30)}", $"l{random.Next(30)}");
            var next = Here.Revision.Next;
            string[] changes = [];
            switch (random.Next(6))
            {
                case 0:
                    _hub.ApplyOne(_hub.Commands.Put(other, key, "not this one"));
                    break;
                case 1:
                    _hub.ApplyOne(_hub.Commands.Delete(HubStore.Flags, key));
                    changes = [$"{next} {key}"];
                    break;
                case 2:
                    _hub.ApplyOne(_hub.Commands.Transaction(HubStore.Flags, [Mutation.Put(key, "t"u8.ToArray()), Mutation.Put(key2, "u"u8.ToArray())]));
                    changes = [$"{next} {key}=t", $"{next} {key2}=u"];
                    break;
                case 3:
                    _hub.ApplyOne(_hub.Commands.PutFor(HubStore.Flags, key, $"{i}", TimeSpan.FromHours(1)));
                    changes = [$"{next} {key}={i} expires"];
                    break;
                case 4:
                    // Told of as much as the watch is about, and before what is put in its place.
                    var deleted = random.Next(3) == 0 ? "k" : key;
                    _hub.ApplyOne(_hub.Commands.Transaction(HubStore.Flags, [Mutation.DeletePrefix(deleted), Mutation.Put(key2, "u"u8.ToArray())]));
                    string[] told = deleted.StartsWith(prefix, StringComparison.Ordinal) ? [$"{next} {deleted}*"]
                        : prefix.StartsWith(deleted, StringComparison.Ordinal) ? [$"{next} {prefix}*"] : [];
                    changes = [.. told, $"{next} {key2}=u"];
                    break;
                default:
                    _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, key, $"{i}"));
                    changes = [$"{next} {key}={i}"];
                    break;
            }

            if (Here.Revision == next)
            {
                expected.AddRange(changes.Where(change => change.Split(' ')[1].StartsWith(prefix, StringComparison.Ordinal)));
            }

            if (random.Next(4) == 0)
            {
                var answer = await Ask(HubStore.Flags, at, prefix, random.Next(1, 100));
                Assert.Equal(ReadStatus.Ok, answer.Status);
                Assert.InRange(answer.To.Revision.Value, at.Revision.Value, Here.Revision.Value);
                heard.AddRange(Changes(answer));
                at = answer.To;
            }
        }

        while (at != Here)
        {
            var answer = await Ask(HubStore.Flags, at, prefix, random.Next(1, 100));
            Assert.True(answer.To.Revision > at.Revision);
            heard.AddRange(Changes(answer));
            at = answer.To;
        }

        Assert.Equal(expected, heard);
        Assert.Equal(expected, Changes(await Ask(HubStore.Flags, start, prefix)));
    }

    [Fact]
    public void A_prefix_delete_has_no_place_among_the_rows_of_a_read_and_asking_again_none_among_changes()
    {
        foreach (var (state, isRow, isChange) in new[]
        {
            (RowState.Absent, true, true), (RowState.AskAgain, true, false), (RowState.PrefixDeleted, false, true), (RowState.Deferred, true, false),
            ((RowState)5, false, false),
        })
        {
            byte[] block = [(byte)state];
            Assert.Equal(isRow, Reads(block, isChange: false));
            Assert.Equal(isChange, Reads(block, isChange: true));
        }
    }

    private static bool Reads(byte[] block, bool isChange)
    {
        var reader = new ByteReader(block);
        try
        {
            _ = isChange ? ReadBlocks.ReadChange(ref reader, out _) : ReadBlocks.ReadRow(ref reader, out _);
            return true;
        }
        catch (MalformedDataException)
        {
            return false;
        }
    }

    [Fact]
    public async Task A_new_watch_begins_behind_what_is_there()
    {
        var answer = await Ask(HubStore.Flags, null);
        Assert.Equal((ReadStatus.Ok, Here, 0), (answer.Status, answer.To, answer.Changes.Length));
        Assert.Equal(ReadStatus.KeyspaceNotFound, (await Ask(new(99), null)).Status);
    }

    [Fact]
    public async Task An_answer_ends_where_much_was_read_and_nothing_of_it_was_asked_for()
    {
        var (start, large) = (Here, new string('x', Limits.MaxValueBytes));
        for (var i = 0; i < 18; i++)
        {
            _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, $"k{i}", large));
        }

        var first = await Ask(HubStore.Flags, start, "none");
        Assert.Equal((start.Revision.Value + 16, 0), (first.To.Revision.Value, first.Changes.Length));
        Assert.Equal(Here, (await Ask(HubStore.Flags, first.To, "none")).To);

        // The same for the keys of a scan.
        using var view = _hub.Store.AcquireView();
        var node = new NodeContext(
            NodeId.Parse("n-0"), NodeRole.Hub, RegionName.Parse("hub"), "hub:1", [], _hub.Store, new HubLogClock(_hub.Store, () => true, _time));
        var page = StateReader.Scan(node, view, HubStore.Flags, new(default, default, default, default, 100, default) { Flags = ScanFlags.KeysOnly }, default);
        var rows = new ByteReader(page.Rows.Span);
        Assert.Equal((16, false), (rows.ReadCount(100, "rows"), page.Cursor.Length == 0));
    }

    [Fact]
    public async Task A_wait_ends_with_the_first_change_or_with_its_time_and_then_says_how_far_it_looked()
    {
        var ask = Ask(HubStore.Flags, Here, seconds: 3).AsTask();
        Assert.Equal((1, false), (_hub.Store.Watches.Inside, ask.IsCompleted));
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "k", "v"));
        Assert.Equal([$"{Here.Revision} k=v"], Changes(await ask));

        // Another keyspace: nothing to tell.
        ask = Ask(HubStore.Flags, Here, seconds: 3).AsTask();
        _hub.ApplyOne(_hub.Commands.Create("other"));
        await Eventually.TrueAsync(
            () =>
            {
                _time.Advance(TimeSpan.FromMilliseconds(100));
                return ask.IsCompleted;
            },
            "an answer when the time is over", Stop);
        Assert.Equal((ReadStatus.Ok, Here, 0), ((await ask).Status, (await ask).To, (await ask).Changes.Length));
        Assert.Equal(0, _hub.Store.Watches.Inside);
    }

    [Fact]
    public async Task A_write_wakes_only_the_watches_that_follow_it_and_they_share_a_read()
    {
        _hub.JudgePrincipals();
        _hub.ApplyOne(_hub.Commands.Create("other"));
        KeyspaceId other;
        using (var view = _hub.Store.AcquireView())
        {
            other = view.FindKeyspace(KeyspaceName.Parse("other"))!.Id;
        }

        _hub.ApplyOne(_hub.Allow("web", "read flags\n"));
        var watches = _shared = NewHandler(_hub.Store, NodeRole.Hub, TimeSpan.Zero);
        async Task WakesAsync(ReadOnlyMemory<byte> command, long expected)
        {
            var before = watches.Router.Woken;
            Assert.True(_hub.ApplyOne(command).IsSuccess);
            await Eventually.TrueAsync(() => watches.Router.Scanned == Here.Revision, "a scan of the write", Stop);
            Assert.Equal(expected, watches.Router.Woken - before);
        }

        // Their cursors and principals differ.
        var equal = new List<Task<WatchAnswer>>();
        for (var i = 0; i < 20; i++)
        {
            equal.Add(Ask(HubStore.Flags, Here, "shop/", seconds: 3, principal: i % 2 == 0 ? "web" : null).AsTask());
            await WakesAsync(_hub.Commands.Put(other, "shop/a", $"{i}"), 0);
        }

        var own = Enumerable.Range(0, 20).Select(i => Ask(HubStore.Flags, Here, $"app/{i}/", seconds: 3).AsTask()).ToList();
        var (idle, dropped) = (Ask(HubStore.Flags, Here, "idle", seconds: 3).AsTask(), Ask(other, Here, "x", seconds: 3).AsTask());
        var reads = watches.Reads.Count;
        await WakesAsync(_hub.Commands.Put(HubStore.Flags, "shop", "v"), 0);
        await WakesAsync(_hub.Commands.Put(HubStore.Flags, "app/20/a", "v"), 0);
        await WakesAsync(_hub.Commands.Create("third"), 0);
        Assert.Equal(reads, watches.Reads.Count);

        await WakesAsync(_hub.Commands.Put(HubStore.Flags, "shop/a", "v"), 20);
        Assert.All(await Task.WhenAll(equal), answer => Assert.Equal([$"{Here.Revision} shop/a=v"], Changes(answer)));
        Assert.Equal(1, watches.Reads.Count - reads);

        await WakesAsync(_hub.Commands.Put(HubStore.Flags, "app/1/a", "v"), 1);
        await own[1];
        reads = watches.Reads.Count;
        await WakesAsync(_hub.Commands.Transaction(HubStore.Flags, [Mutation.DeletePrefix("app/")]), 19);
        Assert.All(await Task.WhenAll(own), answer => Assert.NotEmpty(Changes(answer)));
        Assert.Equal(1, watches.Reads.Count - reads);
        await WakesAsync(_hub.Commands.Drop("other"), 1);
        Assert.Equal(ReadStatus.KeyspaceDeleted, (await dropped).Status);

        var revoked = Ask(HubStore.Flags, Here, "shop/", seconds: 3, principal: "web").AsTask();
        await WakesAsync(_hub.Allow("web", "read flags/app/\n"), 1);
        Assert.Equal(ReadStatus.Denied, (await revoked).Status);

        // Its progress needs neither a read nor the records that it has passed.
        _hub.Store.CutLog(Here.Revision.Next, Stop);
        reads = watches.Reads.Count;
        _time.Advance(TimeSpan.FromSeconds(3));
        Assert.Equal((ReadStatus.Ok, Here, reads), ((await idle).Status, (await idle).To, watches.Reads.Count));
    }

    /// <summary>The clock stands still, so a watch that misses its wake-up waits for ever.</summary>
    [Fact]
    public async Task Watches_that_wait_while_others_write_get_every_change_once()
    {
        const int Writes = 600;
        _shared = NewHandler(_hub.Store, NodeRole.Hub, TimeSpan.Zero);
        string[] prefixes = ["", "k", "k1", "k1", "k2", "k3/", "l"];
        var (start, written) = (Here, new List<string>());
        var following = prefixes.Select(prefix => Task.Run(async () =>
        {
            var (at, heard) = (start, new List<string>());
            while (heard.Count == 0 || !heard[^1].EndsWith("=end", StringComparison.Ordinal))
            {
                var answer = await Ask(HubStore.Flags, at, prefix, seconds: 3);
                Assert.Equal(ReadStatus.Ok, answer.Status);
                heard.AddRange(Changes(answer));
                at = answer.To;
            }

            return heard;
        })).ToList();
        string[] keys = ["k1", "k2", "k3/", "l"];
        var random = new Random(1);
        for (var i = 0; i < Writes; i++)
        {
            var key = $"{keys[random.Next(keys.Length)]}{random.Next(3)}";
            _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, key, $"{i}"));
            written.Add($"{Here.Revision} {key}={i}");
        }

        _hub.ApplyOne(_hub.Commands.Transaction(HubStore.Flags, [.. keys.Select(key => Mutation.Put(key, "end"u8.ToArray()))]));
        written.AddRange(keys.Select(key => $"{Here.Revision} {key}=end"));
        foreach (var (prefix, heard) in prefixes.Zip(await Task.WhenAll(following).WaitAsync(Eventually.Deadline, Stop)))
        {
            Assert.Equal(written.Where(change => change.Split(' ')[1].StartsWith(prefix, StringComparison.Ordinal)), heard);
        }
    }

    [Fact]
    public async Task A_change_that_is_cut_from_the_log_before_it_was_scanned_is_an_error_and_not_progress()
    {
        var watches = _shared = NewHandler(_hub.Store, NodeRole.Hub, pace: TimeSpan.FromSeconds(1));
        var ask = Ask(HubStore.Flags, Here, "k", seconds: 3).AsTask();
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "unrelated", "v"));
        await Eventually.TrueAsync(() => watches.Router.Scanned == Here.Revision, "a router that pauses", Stop);
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "k", "v"));
        _hub.Store.CutLog(Here.Revision.Next, Stop);
        _time.Advance(TimeSpan.FromSeconds(3));
        Assert.Equal(ReadStatus.TooOld, (await ask).Status);
    }

    [Fact]
    public async Task A_node_that_stops_tells_those_who_wait_so_and_not_that_there_is_nothing_new()
    {
        var ask = Ask(HubStore.Flags, Here, seconds: 3).AsTask();
        Assert.False(ask.IsCompleted);
        await _stopping.CancelAsync();
        Assert.Equal((ReadStatus.Unavailable, "The node is shutting down."), ((await ask).Status, (await ask).Problem));
    }

    [Fact]
    public async Task A_node_that_is_behind_says_nothing_until_it_is_there()
    {
        var ahead = Here with { Revision = new(Here.Revision.Value + 1) };
        var answer = await Ask(HubStore.Flags, ahead);
        Assert.Equal((ReadStatus.Ok, ahead, 0), (answer.Status, answer.To, answer.Changes.Length));

        // Also of a keyspace that it has not heard of yet.
        Assert.Equal(ReadStatus.Ok, (await Ask(new(2), ahead)).Status);
    }

    [Fact]
    public async Task A_keyspace_that_is_gone_and_a_log_that_is_cut_are_said()
    {
        var before = Here;
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "k", "v"));
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "k", "w"));
        _hub.Store.CutLog(Here.Revision, Stop);
        var old = await Ask(HubStore.Flags, before);
        Assert.Equal((ReadStatus.TooOld, Here.Revision), (old.Status, old.Oldest));
        Assert.Equal([$"{Here.Revision} k=w"], Changes(await Ask(HubStore.Flags, before with { Revision = before.Revision.Next })));

        _hub.ApplyOne(_hub.Commands.Drop("flags"));
        Assert.Equal(ReadStatus.KeyspaceDeleted, (await Ask(HubStore.Flags, before)).Status);
        _hub.ApplyOne(_hub.Commands.Create("flags"));
        Assert.Equal(ReadStatus.KeyspaceDeleted, (await Ask(HubStore.Flags, Here with { Revision = new(Here.Revision.Value - 1) })).Status);
    }

    /// <summary>As with the past of a key. In a region too, where the hub would say the same.</summary>
    [Theory]
    [InlineData(NodeRole.Hub)]
    [InlineData(NodeRole.Replica)]
    internal async Task An_old_cursor_does_not_show_what_was_before_the_rights(NodeRole role)
    {
        _hub.JudgePrincipals();
        _hub.ApplyOne(_hub.Commands.Create("other"));
        var start = Here;
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "secret/x", "v"));
        _hub.ApplyOne(_hub.Commands.Delete(HubStore.Flags, "secret/x"));
        var deleted = Here;
        _hub.ApplyOne(_hub.Commands.Create("more"));
        _hub.ApplyOne(_hub.Allow("web", "read flags\n"));
        var granted = Here.Revision;
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "k", "v"));

        foreach (var prefix in new[] { "", "secret/", "none" })
        {
            var refused = await Ask(HubStore.Flags, start, prefix, role: role, principal: "web");
            Assert.Equal((ReadStatus.TooOld, granted, 0), (refused.Status, refused.Oldest, refused.Changes.Length));
        }

        Assert.Equal(3, Changes(await Ask(HubStore.Flags, start, role: role)).Count);

        // Nothing was missed in between: rights that change do not end the watches of those who were up to date.
        Assert.Equal([$"{Here.Revision} k=v"], Changes(await Ask(HubStore.Flags, deleted, role: role, principal: "web")));
    }

    /// <summary>In a busy keyspace there is always a change that a watch has missed when its policies change.</summary>
    [Fact]
    public async Task A_change_of_policies_ends_no_watch_that_could_read_all_the_time()
    {
        _hub.JudgePrincipals();
        ReadOnlyMemory<byte> Role(string policy) => _hub.Commands.Put(HubStore.Access, "role/apps", policy);
        _hub.ApplyOne(Role("read flags/a\n"));
        _hub.ApplyOne(_hub.Allow("web", "role apps\n"));
        var start = Here;
        async Task<WatchAnswer> AskAfter(ReadOnlyMemory<byte> change, string prefix)
        {
            var cursor = Here;
            _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "a", "1"));
            Assert.True(_hub.ApplyOne(change).IsSuccess);
            _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "a", "2"));
            return await Ask(HubStore.Flags, cursor, prefix, principal: "web");
        }

        // A limit, a right for something else, and the same right in another place.
        Assert.Equal(2, Changes(await AskAfter(_hub.Allow("web", "role apps\ncalls 5\n"), "a")).Count);
        Assert.Equal(2, Changes(await AskAfter(Role("read flags/a\nread other\n"), "a")).Count);
        Assert.Equal(2, Changes(await AskAfter(_hub.Allow("web", "read flags/a\n"), "a")).Count);
        Assert.Equal(6, Changes(await Ask(HubStore.Flags, start, "a", principal: "web")).Count);

        // More than he could read before.
        var more = await AskAfter(_hub.Allow("web", "read flags\n"), "");
        Assert.Equal((ReadStatus.TooOld, new Revision(Here.Revision.Value - 1)), (more.Status, more.Oldest));
        Assert.Equal(8, Changes(await Ask(HubStore.Flags, start, "a", principal: "web")).Count);

        // A right that was gone for a while, and one that had expired.
        var lost = Here;
        _hub.ApplyOne(_hub.Allow("web", "read other\n"));
        var back = await AskAfter(_hub.Allow("web", $"read flags\nexpires {_hub.Now.Add(TimeSpan.FromSeconds(1)).Value}\n"), "a");
        Assert.Equal(ReadStatus.TooOld, back.Status);
        Assert.Equal(ReadStatus.TooOld, (await Ask(HubStore.Flags, lost, "a", principal: "web")).Status);
        _hub.Now = _hub.Now.Add(TimeSpan.FromSeconds(1));
        Assert.Equal(ReadStatus.TooOld, (await AskAfter(_hub.Allow("web", "read flags\n"), "a")).Status);

        // If the log does not tell what the rights were, those that the node judged by count, and else their last change.
        var cut = Here;
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "a", "3"));
        _hub.Store.CutLog(Here.Revision, Stop);
        Assert.Single(Changes(await Ask(HubStore.Flags, cut, "a", principal: "web")));
        Assert.Equal(2, Changes(await AskAfter(_hub.Allow("web", "read flags\ncalls 5\n"), "a")).Count);
        _hub.ApplyOne(_hub.Allow("web", "read flags\ncalls 6\n"));
        _hub.Store.CutLog(Here.Revision.Next, Stop);
        Assert.Equal(ReadStatus.TooOld, (await AskAfter(_hub.Allow("web", "read flags\ncalls 7\n"), "a")).Status);
    }

    [Fact]
    public async Task A_region_whose_log_begins_later_asks_the_hub()
    {
        var before = Here;
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "k", "v"));
        _hub.Store.CutLog(Here.Revision.Next, Stop);
        Assert.Equal(ReadStatus.Unavailable, (await Ask(HubStore.Flags, before, role: NodeRole.Replica)).Status);
        _asked.Forwarded = new(ReadStatus.Ok, default, default, Here, new(1), null);
        Assert.Same(_asked.Forwarded, await Ask(HubStore.Flags, before, role: NodeRole.Replica));
    }

    [Fact]
    public async Task Another_history_or_cluster_and_a_prefix_that_no_key_has_are_refused()
    {
        _hub.ApplyOne(_hub.Commands.Put(HubStore.Flags, "k", "v"));
        Assert.Equal(ReadStatus.ForeignPosition, (await Ask(HubStore.Flags, Here with { History = new(9, 9), Revision = new(1) })).Status);
        Assert.Equal(ReadStatus.ForeignPosition, (await Ask(HubStore.Flags, Here, cluster: new(9, 9))).Status);
        Assert.Equal(ReadStatus.Invalid, (await Ask(HubStore.Flags, Here, new('p', Limits.MaxKeyBytes + 1))).Status);
    }

    [Fact]
    public async Task A_partial_replica_tells_a_keyspace_that_it_does_not_hold_from_one_that_is_gone()
    {
        _hub.ApplyOne(_hub.Commands.Create("other"));
        using var replica = new ReplicaStore(_directory.Sub("replica"));
        Assert.True(Subscription.TryCreate(["flags"], out var flags, out _));
        replica.Store.Subscribe(flags);
        using var source = new Replication.LogSource(NodeId.Parse("hub-0"), _hub.Store, new HubLogClock(_hub.Store, () => true, _time), new(), _time);
        await PullAsync(source, replica);
        var start = Here with { Revision = new(Here.Revision.Value - 1) };
        Assert.Equal(ReadStatus.KeyspaceNotHeld, (await Ask(new(2), start, store: replica.Store, role: NodeRole.Replica)).Status);
        _hub.ApplyOne(_hub.Commands.Drop("other"));
        await PullAsync(source, replica);
        Assert.Equal(ReadStatus.KeyspaceDeleted, (await Ask(new(2), start, store: replica.Store, role: NodeRole.Replica)).Status);
    }

    private static async Task PullAsync(Replication.LogSource source, ReplicaStore replica)
    {
        var own = replica.Store.Progress;
        var opened = await source.OpenAsync(
            new(NodeId.Parse("eu-0"), RegionName.Parse("eu"), "eu:1", own.Cluster, own.Position, own.Chain, Keyspaces: own.Subscription.Patterns?.ToArray()), Stop);
        new Replication.PageApplier(replica.Store).Apply(await source.NextAsync(new(opened.Session, 0, default, 1_000_000, TimeSpan.Zero), Stop));
    }

    public void Dispose()
    {
        _stopping.Dispose();
        _hub.Dispose();
        _directory.Dispose();
    }
}
