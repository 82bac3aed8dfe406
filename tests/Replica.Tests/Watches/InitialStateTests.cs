using System.Text;
using Quicksilver.Client;
using Quicksilver.Contracts;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// Goal: from the mark on, the map of a watch with the initial state is exactly one revision, or the watch says why not. Method: the client over real stores, with
/// pages of two rows; the test writes between the requests.
/// </summary>
public sealed class InitialStateTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly HubStore _hub;
    private readonly SteeredNode _node;
    private readonly Dictionary<Key, Entry> _map = [];

    public InitialStateTests()
    {
        _hub = new(_directory.Sub("hub"));
        _node = new(_hub.Store);
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private Revision Here => _hub.Store.Progress.Position.Revision;

    public void Dispose()
    {
        _hub.Dispose();
        _directory.Dispose();
    }

    private static Mutation Put(string key, string value) => Mutation.Put(key, Encoding.UTF8.GetBytes(value));

    private void Commit(params Mutation[] mutations) => Assert.True(_hub.ApplyOne(_hub.Commands.Transaction(HubStore.Flags, mutations)).IsSuccess);

    private void Fill() => Commit([.. "a/1 a/2 a/3 b/1 b/2 b/3 c/1".Split(' ').Select(key => Put(key, "old"))]);

    private void BeforeSecondPage(Action act)
    {
        var pages = 0;
        _node.OnScan = _ =>
        {
            if (++pages == 2)
            {
                act();
            }

            return null;
        };
    }

    private IAsyncEnumerator<WatchEvent> Watch(Key[] prefixes, string? principal = null) =>
        _node.Connect(principal).Keyspace("flags").WatchAsync(new() { WithInitialState = true, Prefixes = prefixes }, Stop).GetAsyncEnumerator(Stop);

    /// <summary>Applies the initial state to the map, and returns the event after it.</summary>
    private async Task<WatchEvent> LoadAsync(IAsyncEnumerator<WatchEvent> watch)
    {
        while (await watch.MoveNextAsync() && watch.Current is WatchEvent.Loading loading)
        {
            Assert.Equal(default, loading.Cursor);
            loading.Changes.ApplyTo(_map);
        }

        return watch.Current;
    }

    private string Shown() => string.Join(' ', _map.OrderBy(row => row.Key).Select(row => $"{row.Key}={row.Value.Text}"));

    [Fact]
    public async Task Writes_between_pages_are_in_the_state_at_the_mark()
    {
        Fill();
        BeforeSecondPage(() =>
        {
            Commit(Put("a/1", "new"), Put("a/0", "new"), Put("c/1", "new"), Mutation.Delete("a/2"));
            Commit(Mutation.DeletePrefix("b/"), Put("b/2", "new"));
            _hub.ApplyOne(_hub.Commands.Create("other"));
        });
        await using var watch = Watch([]);
        var mark = Assert.IsType<WatchEvent.Loaded>(await LoadAsync(watch));
        Assert.Equal((Here, Here, "a/0=new a/1=new a/3=old b/2=new c/1=new"), (mark.Revision, mark.Cursor.Position.Revision, Shown()));
    }

    [Fact]
    public async Task An_empty_selection_has_a_mark_and_no_rows()
    {
        Fill();
        await using var watch = Watch(["none/"]);
        Assert.True(await watch.MoveNextAsync());
        Assert.Equal(Here, Assert.IsType<WatchEvent.Loaded>(watch.Current).Revision);
    }

    [Fact]
    public async Task Overlapping_prefixes_deliver_each_key_once_and_a_transaction_whole()
    {
        Fill();
        _node.PageRows = 100;
        await using var watch = Watch(["b/1", "a/", "a/2", "b/1", "b/3"]);
        var rows = new List<string>();
        while (await watch.MoveNextAsync() && watch.Current is WatchEvent.Loading loading)
        {
            rows.AddRange(loading.Changes.Select(change => ((Change.Put)change).Key.ToString()));
        }

        Assert.Equal(["a/1", "a/2", "a/3", "b/1", "b/3"], rows);
        Commit(Mutation.DeletePrefix("b"), Put("a/2", "new"), Put("c/1", "new"));
        Assert.True(await watch.MoveNextAsync());
        var changes = Assert.IsType<WatchEvent.Changed>(watch.Current).Changes;
        Assert.Equal([new Change.PrefixDeleted("b/1"), new Change.PrefixDeleted("b/3")], changes.Take(2));
        Assert.Equal("a/2", Assert.IsType<Change.Put>(Assert.Single(changes.Skip(2))).Key.ToString());
    }

    [Fact]
    public async Task A_log_that_is_truncated_during_the_load_ends_it_without_mark_or_cursor()
    {
        Fill();
        BeforeSecondPage(() =>
        {
            Commit(Mutation.Delete("a/1"));
            Commit(Put("c/1", "new"));
            _hub.Store.CutLog(Here, Stop);
        });
        await using var watch = Watch([]);
        var end = await LoadAsync(watch);
        Assert.Equal(new WatchEvent.TooOld(default, Here), end);
        Assert.False(await watch.MoveNextAsync());
    }

    [Fact]
    public async Task A_keyspace_that_is_replaced_during_the_load_ends_it_without_rows_of_the_new_one()
    {
        Fill();
        BeforeSecondPage(() =>
        {
            _hub.ApplyOne(_hub.Commands.Drop("flags"));
            _hub.ApplyOne(_hub.Commands.Create("flags"));
            _hub.ApplyOne(_hub.Commands.Put(new(2), "z", "new"));
        });
        await using var watch = Watch([]);
        Assert.Equal(new WatchEvent.KeyspaceDeleted(default), await LoadAsync(watch));
        Assert.Equal("a/1=old a/2=old", Shown());
    }

    [Fact]
    public async Task A_restore_during_the_load_fails_it_without_rows_of_the_new_history()
    {
        Fill();
        BeforeSecondPage(() => _hub.PretendRestore());
        await using var watch = Watch([]);
        var e = await Assert.ThrowsAsync<QuicksilverException>(() => LoadAsync(watch));
        Assert.Equal((QuicksilverErrorCode.ForeignPosition, "a/1=old a/2=old"), (e.Code, Shown()));
    }

    [Fact]
    public async Task Each_prefix_needs_its_right_at_the_start_later_and_for_the_past()
    {
        _hub.JudgePrincipals();
        Fill();
        _hub.ApplyOne(_hub.Allow("web", "read flags/a/\nread flags/b/\n"));
        await using var denied = Watch(["a/", "c/"], "web");
        Assert.Equal(QuicksilverErrorCode.AccessDenied, (await Assert.ThrowsAsync<QuicksilverException>(async () => await denied.MoveNextAsync())).Code);

        await using var watch = Watch(["a/", "b/"], "web");
        var mark = Assert.IsType<WatchEvent.Loaded>(await LoadAsync(watch));
        _hub.ApplyOne(_hub.Allow("web", "read flags/a/\n"));
        Commit(Put("b/1", "secret"));
        Assert.Equal(QuicksilverErrorCode.AccessDenied, (await Assert.ThrowsAsync<QuicksilverException>(async () => await watch.MoveNextAsync())).Code);

        _hub.ApplyOne(_hub.Allow("web", "read flags\n"));
        await using var client = _node.Connect("web");
        Assert.IsType<WatchEvent.TooOld>(await client.Keyspace("flags").WatchAsync(new() { Prefixes = ["a/", "b/"], From = mark.Cursor }, Stop).FirstAsync(Stop));
    }

    [Fact]
    public async Task Too_many_prefixes_and_contradicting_options_are_rejected_by_client_and_node()
    {
        await using var client = _node.Connect();
        Key[] many = [.. Enumerable.Range(0, Limits.MaxWatchPrefixes + 1).Select(i => Key.From($"{i}/"))];
        WatchOptions[] wrong = [new() { Prefixes = many }, new() { Prefixes = ["a"], Prefix = "b"u8.ToArray() }, new() { WithInitialState = true, From = default(WatchCursor) }];
        Assert.All(wrong, options => Assert.Throws<ArgumentException>(() => client.Keyspace("flags").WatchAsync(options, Stop)));
        await using var most = Watch(many[1..]);
        Assert.IsType<WatchEvent.Loaded>(await LoadAsync(most));

        foreach (var more in new[] { WatchPrefixes.Of([.. many.Select(key => key.Memory)]).PackMore(), new Payload(new byte[] { 5, 1 }) })
        {
            var request = new WatchRequest(new(ReadConsistency.Session, default, default, false), new("a"u8.ToArray()), null, 1, default) { MorePrefixes = more };
            Assert.Equal(ReadStatus.Invalid, (await _node.WatchAsync(HubStore.Flags, request, Stop)).Status);
        }
    }

    /// <summary>Requests go to the hub or to a node that lags as far as the request permits. The model has the state of each revision.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task The_map_is_exactly_one_revision_at_the_mark_and_after_each_event(int seed)
    {
        var random = new Random(seed);
        using var lagging = new HubStore(_directory.Sub("lagging"));
        var unapplied = new Queue<ReadOnlyMemory<byte>>();
        var model = new SortedDictionary<string, string>(StringComparer.Ordinal);
        var states = new Dictionary<Revision, KeyValuePair<string, string>[]> { [Here] = [] };
        string Name(int length) => string.Concat(Enumerable.Range(0, length).Select(_ => (char)('a' + random.Next(3))));

        void Write()
        {
            var deleted = random.Next(6) == 0 ? Name(random.Next(1, 4)) : null;
            List<Mutation> mutations = deleted is null ? [] : [Mutation.DeletePrefix(deleted)];
            model.Keys.Where(key => deleted is not null && key.StartsWith(deleted, StringComparison.Ordinal)).ToList().ForEach(key => model.Remove(key));
            foreach (var key in Enumerable.Range(0, random.Next(1, 4)).Select(_ => Name(3)).Distinct())
            {
                var isDelete = deleted is null && random.Next(4) == 0;
                mutations.Add(isDelete ? Mutation.Delete(key) : Put(key, model[key] = $"{Here}"));
                _ = isDelete && model.Remove(key);
            }

            var command = _hub.Commands.Transaction(HubStore.Flags, [.. mutations]);
            Assert.True(_hub.ApplyOne(command).IsSuccess);
            unapplied.Enqueue(command);
            states[Here] = [.. model];
        }

        NodeStore? Select(Revision least)
        {
            for (var left = random.Next(3); left > 0; left--)
            {
                Write();
            }

            while (unapplied.Count > 0 && (lagging.Store.Progress.Position.Revision < least || random.Next(3) == 0))
            {
                lagging.ApplyOne(unapplied.Dequeue());
            }

            return random.Next(2) == 0 ? lagging.Store : null;
        }

        _node.OnScan = request => Select(request.Requirement.AtLeast.Revision);
        _node.OnWatch = request => Select(request.After is null ? request.Requirement.AtLeast.Revision : Revision.None);
        for (var round = 0; round < 25; round++)
        {
            string[] prefixes = [.. Enumerable.Range(0, random.Next(4)).Select(_ => Name(random.Next(1, 3)))];
            (_node.PageRows, _node.AnswerBytes) = (random.Next(1, 6), random.Next(1, 80));
            _map.Clear();
            await using var watch = Watch([.. prefixes.Select(prefix => Key.From(prefix))]);
            var at = Assert.IsType<WatchEvent.Loaded>(await LoadAsync(watch)).Revision;
            for (var events = 0; events < 4; events++)
            {
                var selected = states[at].Where(row => prefixes.Length == 0 || prefixes.Any(prefix => row.Key.StartsWith(prefix, StringComparison.Ordinal)));
                Assert.Equal((round, at, string.Join(' ', selected.Select(row => $"{row.Key}={row.Value}"))), (round, at, Shown()));
                Assert.True(await watch.MoveNextAsync());
                Assert.True(watch.Current.Cursor.Position.Revision > at);
                (watch.Current as WatchEvent.Changed)?.Changes.ApplyTo(_map);
                at = watch.Current.Cursor.Position.Revision;
            }
        }
    }
}
