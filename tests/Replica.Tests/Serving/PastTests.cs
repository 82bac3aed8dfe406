using System.Text;
using CsCheck;
using Microsoft.Extensions.Time.Testing;
using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Replica.Tests;

/// <summary>
/// Goal: what a key was at a revision is what a client saw there, or is said to be gone; an undo brings back all of that and nothing else. Method: random
/// histories on real stores beside a list of what a map had at each revision. The log of hub and region is cut at random, and an answer looks at three records.
/// </summary>
public sealed class PastTests
{
    private static readonly string[] s_keys = ["a", "ab", "abc", "ac", "b", "ba"];

    private static readonly Gen<(int What, int Key, int Other)> s_step = Gen.Select(Gen.Int[0, 15], Gen.Int[0, 5], Gen.Int[0, 5]);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public Task Every_key_is_what_it_was_at_every_revision_or_said_to_be_gone() => CompareAsync(8);

    [Fact(Explicit = true)]
    public Task Every_key_is_what_it_was_at_every_revision_of_many_histories() => CompareAsync(40 * Soak.Rounds(10));

    private static async Task CompareAsync(int histories) => await s_step.Array[5, 40].SampleAsync(
        async steps =>
        {
            await using var past = new Past();
            foreach (var (what, key, other) in steps)
            {
                await past.DoAsync(what, s_keys[key], s_keys[other]);
            }

            await past.CompareAsync();
            await past.ScanAsync();
            await past.UndoAsync();
        },
        iter: histories, threads: 1);

    [Fact]
    public async Task A_time_stands_for_the_last_revision_that_was_committed_by_then()
    {
        await using var past = new Past();
        var start = past.Hub.Now;
        for (var i = 1; i <= 5; i++)
        {
            past.Hub.Commands.IssuedAt = past.Hub.Now = start.Add(TimeSpan.FromMinutes(i));
            past.Time.SetUtcNow(DateTimeOffset.FromUnixTimeMilliseconds(past.Hub.Now.Value));
            await past.DoAsync(9, "a", "b");
        }

        var history = past.Client.Keyspace("flags").History;
        Task<Revision> FindAsync(double minutes) => history.FindRevisionAsync(DateTimeOffset.FromUnixTimeMilliseconds(start.Value).AddMinutes(minutes), Stop).AsTask();
        Assert.Equal([1, 2, 2, 5, 6, 6], (await Task.WhenAll(new[] { 0.5, 1, 1.5, 4.9, 5, 99 }.Select(FindAsync))).Select(revision => revision.Value));
        past.Hub.Store.CutLog(new(4), Stop);
        Assert.Equal(QuicksilverErrorCode.TooOld, (await Assert.ThrowsAsync<QuicksilverException>(() => FindAsync(1.5))).Code);
        Assert.Equal(4, (await FindAsync(3.5)).Value);
    }

    [Fact]
    public async Task A_time_names_no_revision_while_the_hubs_time_is_wrong_nor_if_it_was_wrong_since()
    {
        await using var past = new Past();
        await past.DoAsync(9, "a", "b");
        var now = past.Time.GetUtcNow();
        async Task<Revision> FindAsync(SetClock clock, bool isInRegion, DateTimeOffset time)
        {
            await using var hub = new PastNode(past.Hub.Store, past.Time, clock: clock);
            await using var region = new PastNode(past.Hub.Store, past.Time, hub);
            await using var client = (isInRegion ? region : hub).Connect(past.Time);
            return await client.Keyspace("flags").History.FindRevisionAsync(time, Stop);
        }

        var right = new LogTime(now.ToUnixTimeMilliseconds());
        foreach (var isInRegion in new[] { false, true })
        {
            foreach (var clock in new SetClock[] { new(right.Add(TimeSpan.FromDays(30)), LogTime.None), new(right, right) })
            {
                var refusal = await Assert.ThrowsAsync<QuicksilverException>(() => FindAsync(clock, isInRegion, now.AddSeconds(-1)));
                Assert.Contains("Name a revision instead", refusal.Message, StringComparison.Ordinal);
            }

            Assert.Equal(2, (await FindAsync(new(right, right), isInRegion, now.AddMinutes(1))).Value);

            // The last write has a stamp that is an hour later than the time that is asked for.
            var (ahead, written) = (right.Add(TimeSpan.FromHours(1)), DateTimeOffset.FromUnixTimeMilliseconds(past.Hub.Store.Progress.LogTime.Value));
            Assert.Equal(2, (await FindAsync(new(ahead, ahead, TimeSpan.FromHours(1)), isInRegion, written.AddHours(-1))).Value);
        }
    }

    private sealed record SetClock(LogTime Now, LogTime SkewedUntil, TimeSpan? Measured = null) : ILogClock
    {
        public TimeSpan? Age => TimeSpan.Zero;

        public TimeSpan? SkewAt(LogTime wall) => Measured;
    }

    [Fact]
    public async Task A_session_that_knows_its_cluster_and_no_position_reads_the_past()
    {
        await using var past = new Past();
        await past.DoAsync(9, "a", "b");
        var flags = past.Client.Keyspace("flags");
        Assert.NotNull(await flags.GetAsync("a", cancellation: Stop));

        // As while a large value is uploaded.
        past.Client.Session = null;
        past.Client.SessionState.Learn(await past.HubNode.PingAsync(), default);
        Assert.NotNull(await flags.History.GetAsync("a", new(2), Stop));
    }

    [Fact]
    public async Task Whoever_has_no_right_to_the_past_hears_so_without_a_search()
    {
        using var directory = new TempDirectory();
        using var hub = new HubStore(directory.Sub("hub"));
        hub.JudgePrincipals();
        hub.ApplyOne(hub.Commands.Put(HubStore.Flags, "k", "before"));
        var before = hub.Store.Progress.Position.Revision;
        hub.ApplyOne(hub.Allow("web", "read flags\n"));
        for (var i = 0; i < 20; i++)
        {
            hub.ApplyOne(hub.Commands.Put(HubStore.Flags, "k", $"{i}"));
        }

        var node = new PastNode(hub.Store, TimeProvider.System);
        await using var client = node.Connect(TimeProvider.System, "web");
        var e = await Assert.ThrowsAsync<QuicksilverException>(async () => await client.Keyspace("flags").History.GetAsync("k", before, Stop));
        Assert.Equal((QuicksilverErrorCode.AccessDenied, 2), (e.Code, node.Asked));
    }

    [Fact(Explicit = true)]
    public async Task A_key_is_found_among_a_million_changes_in_answers_that_are_short()
    {
        using var directory = new TempDirectory();
        using var hub = new HubStore(directory.Sub("hub"));
        hub.ApplyOne(hub.Commands.Put(HubStore.Flags, "rare", "v"));
        for (var first = 0; first < 1_000_000; first += 4_000)
        {
            hub.Commands.IssuedAt = hub.Now = hub.Now.Add(TimeSpan.FromSeconds(1));
            hub.Apply([.. Enumerable.Range(first, 4_000).Select(i => hub.Commands.Put(HubStore.Flags, $"k{i % 100_000}", new string('v', 100)))]);
        }

        hub.ApplyOne(hub.Commands.Delete(HubStore.Flags, "rare"));
        var node = new PastNode(hub.Store, TimeProvider.System, options: new());
        var answers = new List<TimeSpan>();
        Core.HistoryAnswer answer;
        Revision? upTo = null;
        var found = 0;
        var used = Environment.CpuUsage.TotalTime;
        do
        {
            var start = TimeProvider.System.GetTimestamp();
            answer = await node.HistoryAsync(HubStore.Flags, new(new(Contracts.ReadConsistency.Eventual, default, default, false), new("rare"u8.ToArray()), default, upTo, default, 100), Stop);
            answers.Add(TimeProvider.System.GetElapsedTime(start));
            found += answer.Changes.Length > 0 ? 1 : 0;
            upTo = answer.Next;
        }
        while (answer.End == Core.HistoryEnd.More);

        TestContext.Current.TestOutputHelper?.WriteLine(
            $"{answers.Count} answers in {answers.Sum(took => took.TotalSeconds):N2} s, {(Environment.CpuUsage.TotalTime - used).TotalSeconds:N2} s of a processor, the longest {answers.Max().TotalMilliseconds:N0} ms, the median {answers.Order().ElementAt(answers.Count / 2).TotalMilliseconds:N0} ms");
        Assert.Equal(2, found);
        Assert.InRange(answers.Order().ElementAt(answers.Count / 2), TimeSpan.Zero, TimeSpan.FromSeconds(0.5));
    }

    /// <summary>A hub and a region that pulls from it, and what they must say.</summary>
    private sealed class Past : IAsyncDisposable
    {
        private readonly TempDirectory _directory = new();
        private readonly FakeTimeProvider _time = new(DateTimeOffset.FromUnixTimeMilliseconds(1_700_000_000_000));
        private readonly ReplicaStore _region;
        private readonly Replication.LogSource _source;

        /// <summary>What there was at each revision from 1 on, where the keyspace was made.</summary>
        private readonly List<Dictionary<string, (string Value, long Revision)>> _states = [[], []];

        /// <summary>For each revision the keys that it changed, whether they were there or not.</summary>
        private readonly List<HashSet<string>> _changed = [[], []];

        public Past()
        {
            Hub = new(_directory.Sub("hub"));
            _region = new(_directory.Sub("region"));
            _source = new(NodeId.Parse("hub-0"), Hub.Store, new Sequencing.HubLogClock(Hub.Store, () => true, _time), new(), _time);
            HubNode = new(Hub.Store, _time, apply: commands => Hub.Apply(commands));
            RegionNode = new(_region.Store, _time, HubNode);
            Client = HubNode.Connect(_time);
        }

        public FakeTimeProvider Time => _time;

        public HubStore Hub { get; }

        public PastNode HubNode { get; }

        public PastNode RegionNode { get; }

        public QuicksilverClient Client { get; }

        private long Now => _states.Count - 1;

        public async Task DoAsync(int what, string key, string other)
        {
            switch (what)
            {
                case 0:
                    // A region that has less could not go on.
                    await PullAsync();
                    Hub.Store.CutLog(new(Math.Max(Hub.Store.Progress.Oldest.Value, Now - 6)), Stop);
                    break;
                case 1:
                    await PullAsync();
                    _region.Store.CutLog(new(Math.Max(_region.Store.Progress.Oldest.Value, Now - 2)), Stop);
                    break;
                case 2 or 3 or 4:
                    Write([], [key], other);
                    break;
                case 5:
                    Write([key], [], other);
                    break;
                case 6:
                    // What is put stays, though it has the prefix that is deleted.
                    Write([key], [other], key);
                    break;
                case 7:
                    Hub.ApplyOne(Hub.Commands.Create($"other-{Now}"));
                    Add(_states[^1], []);
                    break;
                default:
                    Write([], [key, other], $"{Now}");
                    break;
            }
        }

        /// <summary>One transaction: prefixes are deleted, then keys are set, or deleted where the value is a key that begins with <c>b</c>.</summary>
        private void Write(string[] prefixes, string[] keys, string value)
        {
            var isDelete = value.StartsWith('b');
            var next = Now + 1;
            keys = [.. keys.Distinct()];
            Assert.Equal(
                CommitKind.Committed,
                Hub.ApplyOne(Hub.Commands.Transaction(
                    HubStore.Flags,
                    [.. prefixes.Select(prefix => Mutation.DeletePrefix(prefix)), .. keys.Select(key => isDelete ? Mutation.Delete(key) : Mutation.Put(key, Encoding.UTF8.GetBytes(value)))])).Kind);
            var state = new Dictionary<string, (string Value, long Revision)>(_states[^1]);
            var deleted = s_keys.Where(key => prefixes.Any(prefix => key.StartsWith(prefix, StringComparison.Ordinal))).ToList();
            deleted.ForEach(key => state.Remove(key));
            foreach (var key in keys)
            {
                state.Remove(key);
                if (!isDelete)
                {
                    state[key] = (value, next);
                }
            }

            Add(state, [.. deleted, .. keys]);
        }

        private void Add(Dictionary<string, (string Value, long Revision)> state, HashSet<string> changed)
        {
            _states.Add(state);
            _changed.Add(changed);
        }

        private async Task PullAsync()
        {
            var own = _region.Store.Progress;
            while (own.Position.Revision.Value < Now)
            {
                var opened = await _source.OpenAsync(new(NodeId.Parse("eu-0"), RegionName.Parse("eu"), "eu:1", own.Cluster, own.Position, own.Chain), Stop);
                new Replication.PageApplier(_region.Store).Apply(await _source.NextAsync(new(opened.Session, 0, default, 1_000_000, TimeSpan.Zero), Stop));
                own = _region.Store.Progress;
            }
        }

        public async Task CompareAsync()
        {
            await PullAsync();
            await using var region = RegionNode.Connect(_time);

            // Which of them has cut less of its log may differ.
            foreach (var (client, oldest) in new[] { (Client, Oldest), (region, Math.Min(Oldest, _region.Store.Progress.Oldest.Value)) })
            {
                var history = client.Keyspace("flags").History;
                foreach (var key in s_keys)
                {
                    for (var at = 1L; at <= Now; at++)
                    {
                        await CompareAsync(history, key, at, oldest);
                    }

                    var versions = await history.ListAsync(key, Stop).ToListAsync(Stop);
                    Assert.Equal(Told(key, oldest), versions.Select(version => (version.Revision.Value, version.Entry?.Text)));
                }
            }
        }

        private async Task CompareAsync(IKeyspaceHistory history, string key, long at, long oldest)
        {
            var from = KnownFrom(key, at, oldest);
            if (from > at)
            {
                var gone = await Assert.ThrowsAsync<QuicksilverException>(async () => await history.GetAsync(key, new(at), Stop));
                Assert.Equal(QuicksilverErrorCode.TooOld, gone.Code);
                var named = long.Parse(gone.Message.Split("as of revision ")[1].Split(' ')[0], System.Globalization.CultureInfo.InvariantCulture);
                Assert.InRange(named, from, oldest == Oldest ? from : Now);
                at = named;
            }

            var entry = await history.GetAsync(key, new(at), Stop);
            Assert.Equal(_states[(int)at].TryGetValue(key, out var row) ? row : default, entry is null ? default : (entry.Text, entry.Revision.Value));
        }

        private long Oldest => Hub.Store.Progress.Oldest.Value;

        /// <summary>The revision if the log tells what a key was there; else the first one behind it where it does.</summary>
        private long KnownFrom(string key, long at, long oldest)
        {
            var last = _states[^1].TryGetValue(key, out var row) ? row.Revision : 0;
            var later = Changes(key, Math.Max(oldest, at + 1), Now).FirstOrDefault();
            var isWhole = _changed.Take((int)oldest).All(keys => keys.Count == 0);
            return isWhole || (last > 0 && last <= at) || Changes(key, oldest, at).Any() || (later == 0 && last <= at && at >= oldest - 1) ? at
                : later > 0 ? later
                : last > 0 ? last
                : oldest - 1;
        }

        private IEnumerable<long> Changes(string key, long from, long to)
        {
            for (var revision = Math.Max(from, 1); revision <= to; revision++)
            {
                if (_changed[(int)revision].Contains(key))
                {
                    yield return revision;
                }
            }
        }

        /// <summary>What is to be listed of a key: its changes that are in the log, and the value of today also where that is older.</summary>
        private IEnumerable<(long Revision, string? Value)> Told(string key, long oldest)
        {
            foreach (var revision in Changes(key, oldest, Now).Reverse())
            {
                yield return (revision, _states[(int)revision].TryGetValue(key, out var row) ? row.Value : null);
            }

            if (_states[^1].TryGetValue(key, out var last) && last.Revision < oldest)
            {
                yield return (last.Revision, last.Value);
            }
        }

        /// <summary>Lists the keys with a prefix as of every revision that is retained, as <c>qs scan --at</c> does.</summary>
        public async Task ScanAsync()
        {
            for (var at = Math.Max(Oldest - 1, 1); at <= Now; at++)
            {
                var options = new ScanOptions { Prefix = "a"u8.ToArray(), Start = "ab"u8.ToArray(), Read = ReadOptions.Linearizable, Reverse = at % 2 == 0 };
                var scan = new PastScan(Client.Keyspace("flags"), options, new(at), long.MaxValue);
                var rows = await scan.ListAsync(Stop).Select(row => (row.Key.ToString(), row.Entry.Text, row.Entry.Revision.Value)).ToListAsync(Stop);
                var asked = s_keys.Where(key => key.StartsWith('a') && key != "a").ToLookup(key => KnownFrom(key, at, Oldest) == at);
                var had = asked[true].Where(_states[(int)at].ContainsKey).Select(key => (key, _states[(int)at][key].Value, _states[(int)at][key].Revision));
                Assert.Equal(options.Reverse ? had.Reverse() : had, rows);

                // What is left out is said.
                Assert.All(asked[false], key => Assert.True(
                    scan.Lost.Contains(key) || scan.LostPrefixes.Any(prefix => key.StartsWith(prefix.ToString(), StringComparison.Ordinal)), key));
            }
        }

        /// <summary>Goes back to the middle of what is retained, for the keys with a prefix.</summary>
        public async Task UndoAsync()
        {
            var to = Math.Max((Oldest - 1 + Now) / 2, 1);
            var history = Client.Keyspace("flags").History;
            var plan = await history.PlanUndoAsync("a"u8.ToArray(), new(to), Stop);
            var result = await history.UndoAsync(plan, cancellation: Stop);

            // A key that was changed and changed back is a step that changes nothing.
            var isSame = plan.Steps.Select(step => step.Key.ToString()).All(key => _states[(int)to].GetValueOrDefault(key).Value == _states[^1].GetValueOrDefault(key).Value);
            Assert.Equal(isSame ? CommitStatus.Unchanged : CommitStatus.Committed, result.Status);
            foreach (var key in s_keys)
            {
                var isMeant = key.StartsWith('a') && KnownFrom(key, to, Oldest) == to;
                Assert.Equal(_states[isMeant ? (int)to : (int)Now].TryGetValue(key, out var row) ? row.Value : null, Hub.Get(key));

                // What does not come back is said.
                Assert.True(
                    isMeant || !key.StartsWith('a') || plan.Lost.Contains(key) || plan.LostPrefixes.Any(prefix => key.StartsWith(prefix.ToString(), StringComparison.Ordinal)), key);
            }
        }

        public async ValueTask DisposeAsync()
        {
            await Client.DisposeAsync();
            _source.Dispose();
            _region.Dispose();
            Hub.Dispose();
            _directory.Dispose();
        }
    }
}
